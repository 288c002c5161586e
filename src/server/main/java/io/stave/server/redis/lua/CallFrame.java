package io.stave.server.redis.lua;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** The activation record of a Lua function call. */
final class CallFrame {

    final LuaState run;
    final Closure function;
    final Object[] varargs;

    /** The local variables. Captured ones are boxed in a {@link Cell}. */
    final @Nullable Object[] locals;

    final @Nullable CallFrame caller;

    /** The current line, updated only where an error can occur. */
    int line;

    /** The callee and arguments of a pending tail call. */
    Object next = Nil.NIL;

    Object[] arguments = LuaFunction.NO_VALUES;

    private Object[] temporaries = LuaFunction.NO_VALUES;
    private int depth;

    CallFrame(LuaState run, Closure function, int locals, Object[] more) {
        this.run = run;
        this.function = function;
        this.locals = new Object[locals];
        this.varargs = more;
        this.caller = run.top;
        this.line = function.line();
    }

    /** Keeps an intermediate result visible to memory measurement until {@link #drop}. An error discards the frame. */
    void hold(Object value) {
        if (depth == temporaries.length) {
            temporaries = Arrays.copyOf(temporaries, 2 * depth + 4);
        }
        temporaries[depth++] = value;
    }

    /** Releases the intermediate result that was held last. */
    void drop() {
        temporaries[--depth] = Nil.NIL;
    }
}
