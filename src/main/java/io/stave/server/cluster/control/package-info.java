/**
 * Decides who is in the cluster, who votes, and which nodes have which shards:
 * {@link io.stave.server.cluster.control.Controller} asks planners, and does what they want.
 */
@NullMarked
package io.stave.server.cluster.control;

import org.jspecify.annotations.NullMarked;
