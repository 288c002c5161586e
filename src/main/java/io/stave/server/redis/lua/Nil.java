package io.stave.server.redis.lua;

/** The value of what has none. */
public enum Nil {
    NIL
}
