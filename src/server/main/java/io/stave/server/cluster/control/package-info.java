/**
 * The control plane: decides membership, voters and shard placement. {@link io.stave.server.cluster.control.Controller}
 * runs the planners and executes their steps.
 */
@NullMarked
package io.stave.server.cluster.control;

import org.jspecify.annotations.NullMarked;
