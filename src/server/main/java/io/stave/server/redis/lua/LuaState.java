package io.stave.server.redis.lua;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The interpreter state of one script execution, including its time, memory and depth limits. Used by one thread at a
 * time, except that any thread may call {@link #stop}.
 */
public class LuaState {

    /** The memory budget that scripts draw on. */
    public interface Budget {

        /** {@return the maximum number of bytes that one script may hold} */
        long limit();

        /** {@return whether the bytes were reserved, in which case they must be released later} */
        boolean take(long bytes);

        /** Releases reserved bytes. */
        void give(long bytes);
    }

    /** The stack size, in bytes, required by a thread that runs scripts. */
    public static final long STACK_BYTES = 16L << 20;

    private static final int MAX_CALL_DEPTH = 4_000;

    /** The number of steps between checks of the clock; a power of two. */
    private static final int CHECK_INTERVAL_STEPS = 1 << 10;

    /** Steps on values this large can be slow, so the clock is then checked far more often. */
    private static final int LARGE_BYTES = 64 << 10;

    private static final int LARGE_VALUE_CHECK_INTERVAL_STEPS = 1 << 3;

    private final LuaTable globals;
    private final LuaMemoryMeter memory;
    private final long began = System.nanoTime();
    private final long nanos;
    private volatile @Nullable String stopped;

    /** The innermost call of a library function. The outermost one stands for the host, which builds the reply. */
    NativeCall nativeCall = new NativeCall(null, null, LuaFunction.NO_VALUES);

    private int depth;
    private long steps;
    private int checkInterval = CHECK_INTERVAL_STEPS;

    /** The frame of the running Lua function, or null. */
    @Nullable
    CallFrame top;

    private final List<Coroutine> coroutines = new ArrayList<>();

    /** The running coroutine; null while the main script runs. */
    @Nullable
    Coroutine coroutine;

    /** Per-execution library state, by type. */
    private final Map<Class<?>, Object> libraryState = new HashMap<>();

    /**
     * Creates the state for one execution.
     *
     * @param globals the global variables, which scripts cannot change once the table is sealed
     * @param millis the time limit
     * @param budget the source of its memory
     */
    public LuaState(LuaTable globals, long millis, Budget budget) {
        this.globals = globals;
        this.nanos = TimeUnit.MILLISECONDS.toNanos(millis);
        this.memory = new LuaMemoryMeter(budget);
    }

    /**
     * Runs a script and returns its first result.
     *
     * @throws LuaError if the script raises an error that it does not catch
     * @throws StoppedException if it reaches a limit
     */
    public Object run(Script script) {
        try {
            allocate(script.bytes());
            return Operators.first(call(function(script), LuaFunction.NO_VALUES));
        } catch (StackOverflowError e) {
            throw error("stack overflow");
        } finally {
            coroutines.forEach(Coroutine::end);
        }
    }

    /** Returns the script's memory to the budget. */
    public void release() {
        memory.release();
    }

    /** Asks the script to stop at its next check, with this message. */
    public void stop(String why) {
        stopped = why;
    }

    LuaTable globals() {
        return globals;
    }

    /** Counts a step, and periodically checks for a timeout or stop request. */
    public final void step() {
        if ((++steps & checkInterval - 1) == 0) {
            checkLimits();
        }
    }

    private void checkLimits() {
        String why = stopped;
        if (why != null) {
            throw new StoppedException(why);
        }
        if (System.nanoTime() - began > nanos) {
            stopped = "the script took longer than " + TimeUnit.NANOSECONDS.toMillis(nanos) + " ms";
            throw new StoppedException(stopped);
        }
    }

    /** Accounts for an allocation. Call it before allocating. */
    public final void allocate(long bytes) {
        if (bytes >= LARGE_BYTES) {
            checkInterval = LARGE_VALUE_CHECK_INTERVAL_STEPS;
        }
        memory.charge(this, bytes);
    }

    /**
     * Accounts for an allocation by a library function, whose result is unreachable from the script until it returns.
     */
    public final void build(long bytes) {
        nativeCall.built += bytes;
        allocate(bytes);
    }

    /** Counts a value, with everything it refers to, until the running library function returns. */
    public final void hold(Object value) {
        nativeCall.hold(value);
    }

    /** {@return the memory held outside of Lua values, in bytes} */
    protected long bytesHeld() {
        return 0;
    }

    /** Calls a library function. Its {@link #build} charges end when it returns. */
    final Object[] callNative(LuaFunction.Body body, LuaArguments arguments) {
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

    /** Adds the roots to a measurement: the globals, active calls and coroutines. */
    void measure(LuaMemoryMeter into) {
        into.add(bytesHeld());
        into.add(nativeCall);
        into.add(globals);
        if (top != null) {
            into.add(top);
        }
        coroutines.forEach(into::add);
    }

    /** Calls a function, or a value's {@code __call} metamethod. */
    public final Object[] call(Object function, Object... arguments) {
        if (function instanceof LuaFunction found) {
            return call(found, arguments);
        }
        Object other = Operators.metamethod(function, Operators.CALL);
        if (!(other instanceof LuaFunction found)) {
            throw error("attempt to call a " + Operators.type(function) + " value");
        }
        return call(found, LuaFunction.prepend(function, arguments));
    }

    private Object[] call(LuaFunction function, Object[] arguments) {
        step();
        if (++depth > MAX_CALL_DEPTH) {
            depth--;
            throw error("stack overflow");
        }
        CallFrame before = top;
        try {
            return function.call(this, arguments);
        } finally {
            top = before;
            depth--;
        }
    }

    /** {@return a library's state for this execution, created on first use} */
    public final <T> T libraryState(Class<T> type, Supplier<T> first) {
        return type.cast(libraryState.computeIfAbsent(type, unused -> first.get()));
    }

    /** {@return the script's main chunk as a function} */
    public final LuaFunction function(Script script) {
        return new Closure(script.function(), new Cell[0]);
    }

    /** Registers a coroutine, to be terminated when this execution ends. */
    void add(Coroutine coroutine) {
        coroutines.add(coroutine);
    }

    /** Unregisters a finished coroutine. */
    void remove(Coroutine coroutine) {
        coroutines.remove(coroutine);
    }

    int coroutines() {
        return coroutines.size();
    }

    /** {@return an error whose message starts with the current source position} */
    public final LuaError error(String message) {
        return raise(LuaString.of(where(1) + message));
    }

    /** {@return an error that carries this value} */
    public final LuaError raise(Object value) {
        allocate(value instanceof LuaString text ? text.length() : 0);
        CallFrame at = top;
        return new LuaError(value, at == null ? "" : at.function.source(), at == null ? 0 : at.line);
    }

    /**
     * {@return the position of the running Lua function at level 1, of its caller at level 2, and so on} As in Lua 5.1,
     * a running library function is level 0, and one that has called back, such as {@code pcall}, has no position.
     */
    public String where(int level) {
        CallFrame frame = top;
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
