/** Scripts of Redis clients: the commands for them, what they are run with, and what they may call. */
@NullMarked
package io.stave.server.redis.scripts;

import org.jspecify.annotations.NullMarked;
