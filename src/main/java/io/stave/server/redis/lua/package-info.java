/**
 * Lua 5.1 as scripts for Redis know it: an interpreter that walks the syntax tree. Nothing in it reaches the machine.
 * Each run has limits of time, memory and depth ({@link io.stave.server.redis.lua.Run}).
 *
 * <p>Values are Java objects: {@link io.stave.server.redis.lua.Nil#NIL}, {@link java.lang.Boolean},
 * {@link java.lang.Double}, {@link io.stave.server.redis.lua.LuaString}, {@link io.stave.server.redis.lua.Table},
 * {@link io.stave.server.redis.lua.Function} and {@link io.stave.server.redis.lua.Coroutine}.
 */
@NullMarked
package io.stave.server.redis.lua;

import org.jspecify.annotations.NullMarked;
