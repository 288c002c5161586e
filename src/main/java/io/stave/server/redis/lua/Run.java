package io.stave.server.redis.lua;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** One run of a script, with its limits. It belongs to one thread at a time; {@link #stop} may be called by any. */
public class Run {

    /** The memory that scripts may have. */
    public interface Budget {

        /** {@return how many bytes one may hold} */
        long most();

        /** {@return whether there are so many; if so, they have to be given back} */
        boolean take(long bytes);

        /** Gives some back. */
        void give(long bytes);
    }

    /** How long the stack of a thread has to be that runs scripts, in bytes. */
    public static final long STACK_BYTES = 16L << 20;

    /** So many calls may be under way inside each other. */
    private static final int MOST_DEPTH = 4_000;

    /** How many steps pass between two looks at the clock; a power of two. */
    private static final int STEPS_BETWEEN_LOOKS = 1 << 10;

    /** With a value of so many bytes a single step may take long, and far fewer may pass. */
    private static final int LARGE_BYTES = 64 << 10;

    private static final int STEPS_WITH_LARGE_VALUES = 1 << 3;

    private final Table globals;
    private final Memory memory;
    private final long began = System.nanoTime();
    private final long nanos;
    private volatile @Nullable String stopped;

    /** The innermost call of a library function. The outermost one stands for the host, which builds the reply. */
    NativeCall nativeCall = new NativeCall(null, null, Function.NOTHING);

    private int depth;
    private long steps;
    private int stepsBetweenLooks = STEPS_BETWEEN_LOOKS;

    /** The function that is running; null if none is. */
    @Nullable
    Frame top;

    private final List<Coroutine> coroutines = new ArrayList<>();

    /** That which is running; null if the script itself is. */
    @Nullable
    Coroutine coroutine;

    /** What libraries keep for this run, by its type. */
    private final Map<Class<?>, Object> kept = new HashMap<>();

    /**
     * Creates it.
     *
     * @param globals the global variables; scripts cannot change them once the table is sealed
     * @param millis how long it may take
     * @param budget where it gets its memory
     */
    public Run(Table globals, long millis, Budget budget) {
        this.globals = globals;
        this.nanos = TimeUnit.MILLISECONDS.toNanos(millis);
        this.memory = new Memory(budget);
    }

    /**
     * Runs a script and returns its first value.
     *
     * @throws LuaError if it has ended with one
     * @throws StoppedException if it has reached a limit
     */
    public Object run(Script script) {
        try {
            allocate(script.bytes());
            return Operators.first(call(function(script), Function.NOTHING));
        } catch (StackOverflowError e) {
            throw error("stack overflow");
        } finally {
            coroutines.forEach(Coroutine::end);
        }
    }

    /** Gives back its memory. */
    public void release() {
        memory.release();
    }

    /** Has it end soon, with this message. */
    public void stop(String why) {
        stopped = why;
    }

    /** The global variables. */
    Table globals() {
        return globals;
    }

    /** Counts a step, so that no script goes on for ever. */
    public final void step() {
        if ((++steps & stepsBetweenLooks - 1) == 0) {
            look();
        }
    }

    private void look() {
        String why = stopped;
        if (why != null) {
            throw new StoppedException(why);
        }
        if (System.nanoTime() - began > nanos) {
            stopped = "the script took longer than " + TimeUnit.NANOSECONDS.toMillis(nanos) + " ms";
            throw new StoppedException(stopped);
        }
    }

    /** Asks for memory before something is made that takes so many bytes. */
    public final void allocate(long bytes) {
        if (bytes >= LARGE_BYTES) {
            stepsBetweenLooks = STEPS_WITH_LARGE_VALUES;
        }
        memory.ask(this, bytes);
    }

    /** Likewise for what a function of a library builds: nobody can reach that before the function returns it. */
    public final void build(long bytes) {
        nativeCall.built += bytes;
        allocate(bytes);
    }

    /** Counts a value, with everything it refers to, until the running library function returns. */
    public final void hold(Object value) {
        nativeCall.hold(value);
    }

    /** {@return how many bytes of memory it holds beside its values} */
    protected long bytesHeld() {
        return 0;
    }

    /** Calls a function of a library, which has built nothing more when it has returned. */
    final Object[] callNative(Function.Body body, Arguments arguments) {
        NativeCall outer = nativeCall;
        nativeCall = new NativeCall(outer, top, arguments.all());
        Object[] results;
        try {
            allocate((long) Integer.BYTES * arguments.count());
            results = body.call(this, arguments);
        } finally {
            nativeCall = outer;
        }
        // Every call is charged, so that a function which declares nothing still leads to a measurement.
        allocate(Coroutine.BYTES);
        return results;
    }

    /** Counts all that functions under way refer to. */
    void measure(Memory into) {
        into.add(bytesHeld());
        into.add(nativeCall);
        into.add(globals);
        if (top != null) {
            into.add(top);
        }
        coroutines.forEach(into::add);
    }

    /** Calls a function, or what its metatable has for that. */
    public final Object[] call(Object function, Object... arguments) {
        if (function instanceof Function found) {
            return call(found, arguments);
        }
        Object other = Operators.metamethod(function, Operators.CALL);
        if (!(other instanceof Function found)) {
            throw error("attempt to call a " + Operators.type(function) + " value");
        }
        return call(found, Function.prepend(function, arguments));
    }

    private Object[] call(Function function, Object[] arguments) {
        step();
        if (++depth > MOST_DEPTH) {
            depth--;
            throw error("stack overflow");
        }
        Frame before = top;
        try {
            return function.call(this, arguments);
        } finally {
            top = before;
            depth--;
        }
    }

    /** {@return what a library keeps for this run} */
    public final <T> T kept(Class<T> type, Supplier<T> first) {
        return type.cast(kept.computeIfAbsent(type, unused -> first.get()));
    }

    /** {@return the function that a script is} */
    public final Function function(Script script) {
        return new Closure(script.function(), new Cell[0]);
    }

    /** Adds a coroutine that is to end with this run. */
    void add(Coroutine coroutine) {
        coroutines.add(coroutine);
    }

    /** Forgets a coroutine that has ended. */
    void remove(Coroutine coroutine) {
        coroutines.remove(coroutine);
    }

    int coroutines() {
        return coroutines.size();
    }

    /** {@return an error with a message that says where the script is} */
    public final LuaError error(String message) {
        return raise(LuaString.of(where(1) + message));
    }

    /** {@return an error that scripts catch as this value} */
    public final LuaError raise(Object value) {
        allocate(value instanceof LuaString text ? text.length() : 0);
        Frame at = top;
        return new LuaError(value, at == null ? "" : at.function.source(), at == null ? 0 : at.line);
    }

    /**
     * {@return the position of the running Lua function at level 1, of its caller at level 2, and so on} As in Lua 5.1,
     * a running library function is level 0, and one that has called back, such as {@code pcall}, has no position.
     */
    public String where(int level) {
        Frame frame = top;
        NativeCall call = nativeCall;
        for (int at = call.frame == frame ? 0 : 1; frame != null && at <= level; at++) {
            if (call.frame == frame && call.outer != null) {
                call = call.outer;
            } else if (at == level) {
                return frame.function.source() + ":" + frame.line + ": ";
            } else {
                frame = frame.caller;
            }
        }
        return "";
    }
}
