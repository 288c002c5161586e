/** Who a node is, and what it and the others remember of that: {@link io.stave.server.cluster.node.NodeFile}. */
@NullMarked
package io.stave.server.cluster.node;

import org.jspecify.annotations.NullMarked;
