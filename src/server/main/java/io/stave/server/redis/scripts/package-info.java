/** Redis scripting: the {@code EVAL} commands, the script cache, and the bridge between Lua and Redis commands. */
@NullMarked
package io.stave.server.redis.scripts;

import org.jspecify.annotations.NullMarked;
