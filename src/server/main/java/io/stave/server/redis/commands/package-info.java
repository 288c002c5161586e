/** The Redis command implementations, grouped by topic. */
@NullMarked
package io.stave.server.redis.commands;

import org.jspecify.annotations.NullMarked;
