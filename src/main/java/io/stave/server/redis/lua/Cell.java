package io.stave.server.redis.lua;

/** A local variable that functions inside of its own one use too. */
final class Cell {
    Object value;

    Cell(Object value) {
        this.value = value;
    }
}
