/**
 * Lua 5.1 as scripts for Redis know it: an interpreter that walks the syntax tree. Nothing in it reaches the machine.
 * Each run has limits of time, memory and depth ({@link io.stave.server.lua.Run}).
 *
 * <p>Values are Java objects: {@link io.stave.server.lua.Nil#NIL}, {@link java.lang.Boolean}, {@link java.lang.Double},
 * {@link io.stave.server.lua.LuaString}, {@link io.stave.server.lua.Table}, {@link io.stave.server.lua.Function} and
 * {@link io.stave.server.lua.Coroutine}.
 */
@NullMarked
package io.stave.server.lua;

import org.jspecify.annotations.NullMarked;
