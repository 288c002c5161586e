package io.stave.server.redis.lua;

import java.util.Objects;

/** A local variable of a function. */
final class Local {

    final String name;
    private final int place;

    /** Whether functions inside use it, too; known when the whole function was read. */
    private boolean shared;

    Local(String name, int place) {
        this.name = name;
        this.place = place;
    }

    void share() {
        shared = true;
    }

    /** Begins with a value: each time a new variable. */
    void begin(Frame frame, Object value) {
        frame.locals[place] = shared ? new Cell(value) : value;
    }

    Cell cell(Frame frame) {
        return (Cell) Objects.requireNonNull(frame.locals[place]);
    }

    Object get(Frame frame) {
        return shared ? cell(frame).value : Objects.requireNonNull(frame.locals[place]);
    }

    void set(Frame frame, Object value) {
        if (shared) {
            cell(frame).value = value;
        } else {
            frame.locals[place] = value;
        }
    }
}
