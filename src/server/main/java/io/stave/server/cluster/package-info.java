/**
 * The clustered service; start with {@link io.stave.server.cluster.ClusterService}. Consensus comes from SOFAJRaft. The
 * Raft log and the data are kept in Stave stores ({@link io.stave.server.cluster.group.RaftLog},
 * {@link io.stave.server.replica.Replica}), and messages travel over Netty
 * ({@link io.stave.server.cluster.wire.PeerNetwork}).
 */
@NullMarked
package io.stave.server.cluster;

import org.jspecify.annotations.NullMarked;
