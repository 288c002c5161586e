/**
 * A node's persistent state outside Raft: its identity ({@link io.stave.server.cluster.node.NodeFile}), what it
 * remembers of its peers, and its hand-offs.
 */
@NullMarked
package io.stave.server.cluster.node;

import org.jspecify.annotations.NullMarked;
