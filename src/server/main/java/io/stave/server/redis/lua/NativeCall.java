package io.stave.server.redis.lua;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The stack frame of a running library function, which is implemented in Java. It records the values that the function
 * holds, so that {@link LuaMemoryMeter} can count them, even while its coroutine is suspended.
 */
final class NativeCall {

    /** The enclosing call of a library function. */
    final @Nullable NativeCall outer;

    /** The innermost Lua function at the time of the call. */
    final @Nullable CallFrame frame;

    /** The size of what the function has built and not yet returned. */
    long built;

    /** The arguments, followed by any values passed to {@link #hold}. */
    private Object[] held;

    NativeCall(@Nullable NativeCall outer, @Nullable CallFrame frame, Object[] arguments) {
        this.outer = outer;
        this.frame = frame;
        this.held = arguments;
    }

    void hold(Object value) {
        held = Arrays.copyOf(held, held.length + 1);
        held[held.length - 1] = value;
    }
}
