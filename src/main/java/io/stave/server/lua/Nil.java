package io.stave.server.lua;

/** The value of what has none. */
public enum Nil {
    NIL
}
