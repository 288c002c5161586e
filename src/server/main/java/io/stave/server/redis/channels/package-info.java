/** Redis pub/sub and keyspace notifications. */
@NullMarked
package io.stave.server.redis.channels;

import org.jspecify.annotations.NullMarked;
