package io.stave.server.lua;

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

    Frame(Run run, Closure function, int locals, Object[] more) {
        this.run = run;
        this.function = function;
        this.locals = new Object[locals];
        this.more = more;
        this.caller = run.top;
        this.line = function.line();
    }

    void measure(Memory memory) {
        memory.add(function);
        for (Object local : locals) {
            if (local != null) {
                memory.add(local);
            }
        }
        for (Object value : more) {
            memory.add(value);
        }
    }
}
