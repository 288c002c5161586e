/** Messages to those who listen to a channel. */
@NullMarked
package io.stave.server.redis.channels;

import org.jspecify.annotations.NullMarked;
