package io.stave.server.redis.lua;

import static io.stave.server.redis.lua.Nil.NIL;

import io.stave.server.runtime.DaemonThreads;
import java.util.concurrent.SynchronousQueue;
import org.jspecify.annotations.Nullable;

/** A function that stops in between and goes on later. It has a thread of its own, which works while others wait. */
public final class Coroutine {

    /** So many may have begun, and not ended. */
    private static final int MOST = 16;

    /** Approximate heap size of a coroutine that has not started; no library function returns a larger handle. */
    static final int BYTES = 256;

    private static final Object[] END = {};

    /** What the other side is told: values, or how it has ended. */
    private record Message(Object[] values, @Nullable RuntimeException failure, boolean isOver) {}

    private final Run run;
    private final Function function;
    private final SynchronousQueue<Object[]> in = new SynchronousQueue<>();
    private final SynchronousQueue<Message> out = new SynchronousQueue<>();
    private String status = "suspended";
    private boolean begun;
    private @Nullable Frame top;

    /** The frame that waits for this coroutine, kept here so that it is measured. */
    private @Nullable Frame resumer;

    /** The library call that waits: the resumer's while this coroutine runs, its own while it is suspended. */
    @SuppressWarnings("UnusedVariable") // Read by reflection when memory is measured.
    private @Nullable NativeCall waiting;

    private Coroutine(Run run, Function function) {
        this.run = run;
        this.function = function;
    }

    /** {@return the library {@code coroutine}} */
    public static Table library() {
        Table library = new Table();
        Function.add(library, "create", (run, with) -> Function.values(new Coroutine(run, with.function(1))));
        Function.add(library, "resume", (run, with) -> {
            try {
                return Function.prepend(true, of(with).resume(with.from(2)));
            } catch (LuaError e) {
                return new Object[] {false, e.value()};
            }
        });
        Function.add(library, "wrap", (run, with) -> {
            Coroutine coroutine = new Coroutine(run, with.function(1));
            return Function.values(new Function() {
                @Override
                public Object[] call(Run unused, Object[] arguments) {
                    return coroutine.resume(arguments);
                }
            });
        });
        Function.add(library, "yield", (run, with) -> {
            Coroutine current = run.coroutine;
            if (current == null) {
                throw run.error("attempt to yield across metamethod/C-call boundary");
            }
            return current.yield(with.all());
        });
        Function.add(library, "status", (run, with) -> Function.values(LuaString.of(of(with).status)));
        Function.add(library, "running", (run, with) -> Function.values(run.coroutine == null ? NIL : run.coroutine));
        return library;
    }

    private static Coroutine of(Arguments with) {
        if (with.get(1) instanceof Coroutine coroutine) {
            return coroutine;
        }
        throw with.wrong(1, "coroutine expected");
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
        if (run.coroutines() >= MOST) {
            status = "suspended";
            throw run.error("more than " + MOST + " coroutines have begun, and not ended");
        }
        begun = true;
        run.add(this);
        DaemonThreads.create("stave-script-coroutine", Run.STACK_BYTES, () -> work(arguments))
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
                Thread.currentThread().interrupt(); // nobody waits any more
            }
        }
    }

    private Object[] yield(Object[] values) {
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

    /** The script has ended, and will not go on with this. */
    void end() {
        try {
            in.put(END);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Nobody will resume it. */
    private static final class Abandoned extends RuntimeException {
        private static final long serialVersionUID = 1;

        Abandoned() {
            super(null, null, false, false);
        }
    }
}
