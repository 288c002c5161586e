/**
 * A replica and its part in the group that agrees on its log: {@link io.stave.server.cluster.group.Member}. Raft is
 * that of SOFAJRaft; its log lies in a store of Stave ({@link io.stave.server.cluster.group.RaftLog}).
 */
@NullMarked
package io.stave.server.cluster.group;

import org.jspecify.annotations.NullMarked;
