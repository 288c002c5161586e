package io.stave.server.redis.lua;

/** The box that holds a local variable captured by a closure (an upvalue). */
final class Cell {
    Object value;

    Cell(Object value) {
        this.value = value;
    }
}
