/**
 * The service on several nodes that hold the same data: {@link io.stave.server.cluster.ReplicatedStore}. The engine is
 * SOFAJRaft; its log and the data lie in stores of Stave ({@link io.stave.server.cluster.group.RaftLog},
 * {@link io.stave.server.replica.Replica}), and its messages pass through Netty
 * ({@link io.stave.server.cluster.wire.Network}).
 */
@NullMarked
package io.stave.server.cluster;

import org.jspecify.annotations.NullMarked;
