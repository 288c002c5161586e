package io.stave.server.redis.lua;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A call of a library function that is in progress. It makes what the function holds on the Java stack visible to
 * memory measurement, also while its coroutine is suspended.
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
