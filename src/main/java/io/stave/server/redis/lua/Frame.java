package io.stave.server.redis.lua;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** A call of a function of a script. */
final class Frame {

    final Run run;
    final Closure function;
    final Object[] more;

    /** The local variables; a {@link Cell} where functions inside use one too. */
    final @Nullable Object[] locals;

    final @Nullable Frame caller;

    /** Which line it is at, as far as errors have to know. */
    int line;

    /** What is to be called in its place when it has ended, and with what. */
    Object next = Nil.NIL;

    Object[] arguments = Function.NOTHING;

    private Object[] temporaries = Function.NOTHING;
    private int depth;

    Frame(Run run, Closure function, int locals, Object[] more) {
        this.run = run;
        this.function = function;
        this.locals = new Object[locals];
        this.more = more;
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
