/**
 * Request routing: which shard owns a key, and which node leads it. {@link io.stave.server.cluster.route.Router} passes
 * each request to its {@link io.stave.server.cluster.route.ShardHandle}.
 */
@NullMarked
package io.stave.server.cluster.route;

import org.jspecify.annotations.NullMarked;
