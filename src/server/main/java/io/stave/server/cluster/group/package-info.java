/**
 * One replica and its role in a Raft group; start with {@link io.stave.server.cluster.group.RaftMember}. The Raft
 * implementation is SOFAJRaft, with its log kept in a Stave store ({@link io.stave.server.cluster.group.RaftLog}).
 */
@NullMarked
package io.stave.server.cluster.group;

import org.jspecify.annotations.NullMarked;
