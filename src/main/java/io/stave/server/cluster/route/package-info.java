/**
 * Which shard has a key, and who leads it, here or elsewhere: {@link io.stave.server.cluster.route.Router} passes each
 * request to its {@link io.stave.server.cluster.route.Shard}.
 */
@NullMarked
package io.stave.server.cluster.route;

import org.jspecify.annotations.NullMarked;
