package io.stave.server.redis.lua;

/** Lua's {@code nil}. */
public enum Nil {
    NIL
}
