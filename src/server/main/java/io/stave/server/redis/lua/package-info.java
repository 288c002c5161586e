/**
 * A sandboxed, tree-walking interpreter for Lua 5.1 as used by Redis scripts. Scripts have no access to the host, and
 * each execution has time, memory and depth limits ({@link io.stave.server.redis.lua.LuaState}).
 *
 * <p>Lua values are Java objects: {@link io.stave.server.redis.lua.Nil#NIL}, {@link java.lang.Boolean},
 * {@link java.lang.Double}, {@link io.stave.server.redis.lua.LuaString}, {@link io.stave.server.redis.lua.LuaTable},
 * {@link io.stave.server.redis.lua.LuaFunction} and {@link io.stave.server.redis.lua.Coroutine}.
 */
@NullMarked
package io.stave.server.redis.lua;

import org.jspecify.annotations.NullMarked;
