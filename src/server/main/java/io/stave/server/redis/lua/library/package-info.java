/** The libraries available to scripts: those of Lua 5.1, and those that Redis adds. */
@NullMarked
package io.stave.server.redis.lua.library;

import org.jspecify.annotations.NullMarked;
