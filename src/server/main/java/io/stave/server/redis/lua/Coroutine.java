package io.stave.server.redis.lua;

import static io.stave.server.redis.lua.Nil.NIL;

import io.stave.server.jvm.DaemonThreads;
import java.util.concurrent.SynchronousQueue;
import org.jspecify.annotations.Nullable;

/** A Lua coroutine. Each runs on its own thread, and only one thread of a script runs at a time. */
public final class Coroutine {

    /** The maximum number of coroutines that have started but not finished. */
    private static final int MAX_ACTIVE = 16;

    /** Approximate heap size of a coroutine that has not started; no library function returns a larger handle. */
    static final int BYTES = 256;

    private static final Object[] END = {};

    /** What a coroutine passes to its resumer: yielded values, final results or a failure. */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    private record Message(Object[] values, @Nullable RuntimeException failure, boolean isOver) {}

    private final LuaState run;
    private final LuaFunction function;
    private final SynchronousQueue<Object[]> in = new SynchronousQueue<>();
    private final SynchronousQueue<Message> out = new SynchronousQueue<>();
    private String status = "suspended";
    private boolean begun;
    private @Nullable CallFrame top;

    /** The frame that waits for this coroutine, kept here so that it is measured. */
    private @Nullable CallFrame resumer;

    /** The library call that waits: the resumer's while this coroutine runs, its own while it is suspended. */
    @SuppressWarnings("UnusedVariable") // Read by reflection when memory is measured.
    private @Nullable NativeCall waiting;

    private Coroutine(LuaState run, LuaFunction function) {
        this.run = run;
        this.function = function;
    }

    /** {@return the {@code coroutine} library} */
    public static LuaTable library() {
        LuaTable library = new LuaTable();
        LuaFunction.add(library, "create", (run, with) -> LuaFunction.values(new Coroutine(run, with.function(1))));
        LuaFunction.add(library, "resume", (run, with) -> {
            try {
                return LuaFunction.prepend(true, of(with).resume(with.from(2)));
            } catch (LuaError e) {
                return new Object[] {false, e.value()};
            }
        });
        LuaFunction.add(library, "wrap", (run, with) -> {
            Coroutine coroutine = new Coroutine(run, with.function(1));
            return LuaFunction.values(new LuaFunction() {
                @Override
                public Object[] call(LuaState unused, Object[] arguments) {
                    return coroutine.resume(arguments);
                }
            });
        });
        LuaFunction.add(library, "yield", (run, with) -> {
            Coroutine current = run.coroutine;
            if (current == null) {
                throw run.error("attempt to yield across metamethod/C-call boundary");
            }
            return current.suspend(with.all());
        });
        LuaFunction.add(library, "status", (run, with) -> LuaFunction.values(LuaString.of(of(with).status)));
        LuaFunction.add(
                library, "running", (run, with) -> LuaFunction.values(run.coroutine == null ? NIL : run.coroutine));
        return library;
    }

    private static Coroutine of(LuaArguments with) {
        if (with.get(1) instanceof Coroutine coroutine) {
            return coroutine;
        }
        throw with.badArgument(1, "coroutine expected");
    }

    private Object[] resume(Object[] arguments) {
        if (!status.equals("suspended")) {
            throw run.raise(
                    LuaString.of("cannot resume " + (status.equals("dead") ? "dead" : "non-suspended") + " coroutine"));
        }
        Coroutine before = run.coroutine;
        resumer = run.top;
        NativeCall resuming = run.nativeCall;
        waiting = resuming;
        if (before != null) {
            before.status = "normal";
        }
        status = "running";
        run.coroutine = this;
        try {
            if (begun) {
                in.put(arguments);
            } else {
                begin(arguments);
            }
            Message message = out.take();
            if (message.isOver) {
                status = "dead";
                run.remove(this);
            }
            if (message.failure != null) {
                throw message.failure;
            }
            return message.values;
        } catch (InterruptedException e) {
            throw new StoppedException("the script was interrupted");
        } finally {
            run.coroutine = before;
            run.top = resumer;
            waiting = status.equals("dead") ? null : run.nativeCall;
            run.nativeCall = resuming;
            resumer = null;
            if (before != null) {
                before.status = "running";
            }
        }
    }

    private void begin(Object[] arguments) {
        if (run.coroutines() >= MAX_ACTIVE) {
            status = "suspended";
            throw run.error("more than " + MAX_ACTIVE + " coroutines are active");
        }
        begun = true;
        run.add(this);
        DaemonThreads.create("stave-script-coroutine", LuaState.STACK_BYTES, () -> work(arguments))
                .start();
    }

    private void work(Object[] arguments) {
        Message last;
        try {
            last = new Message(run.call(function, arguments), null, true);
        } catch (RuntimeException e) {
            last = new Message(END, e, true);
        } catch (StackOverflowError e) {
            last = new Message(END, run.error("stack overflow"), true);
        } catch (OutOfMemoryError e) {
            last = new Message(END, new StoppedException("not enough memory"), true);
        }
        if (!(last.failure instanceof Abandoned)) {
            try {
                out.put(last);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt(); // the resumer is no longer waiting
            }
        }
    }

    @SuppressWarnings("ReferenceEquality") // identity is meant
    private Object[] suspend(Object[] values) {
        top = run.top;
        NativeCall yielding = run.nativeCall;
        status = "suspended";
        Object[] next;
        try {
            out.put(new Message(values, null, false));
            next = in.take();
        } catch (InterruptedException e) {
            throw new Abandoned();
        }
        if (next == END) {
            throw new Abandoned();
        }
        run.top = top;
        run.nativeCall = yielding;
        top = null;
        return next;
    }

    /** Terminates a suspended coroutine's thread when the script ends. */
    void end() {
        try {
            in.put(END);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Unwinds a coroutine that will never be resumed. */
    private static final class Abandoned extends RuntimeException {
        private static final long serialVersionUID = 1;

        Abandoned() {
            super(null, null, false, false);
        }
    }
}
