package io.stave.server.redis.lua;

import java.util.Objects;

/** A local variable of a function. */
final class Local {

    final String name;
    private final int slot;

    /** Whether a nested function captures it. Final only once the whole function has been parsed. */
    private boolean captured;

    Local(String name, int place) {
        this.name = name;
        this.slot = place;
    }

    void markCaptured() {
        captured = true;
    }

    /** Creates a fresh instance of the variable with this value. */
    void declare(CallFrame frame, Object value) {
        frame.locals[slot] = captured ? new Cell(value) : value;
    }

    Cell cell(CallFrame frame) {
        return (Cell) Objects.requireNonNull(frame.locals[slot]);
    }

    Object get(CallFrame frame) {
        return captured ? cell(frame).value : Objects.requireNonNull(frame.locals[slot]);
    }

    void set(CallFrame frame, Object value) {
        if (captured) {
            cell(frame).value = value;
        } else {
            frame.locals[slot] = value;
        }
    }
}
