package io.stave.internal;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.lang.reflect.UndeclaredThrowableException;
import java.util.Arrays;
import java.util.function.Supplier;

/**
 * Calls a task without letting the JIT compiler inline it into the caller.
 *
 * <p>A put or a scan passes a dozen nested methods that are all equally hot. HotSpot compiles each of them with
 * everything below it inlined, and again whenever a rare branch is first taken. That keeps a processor busy for
 * seconds, while they run at a quarter of their speed. A few boundaries keep the compilation units small. The JDK's
 * {@code @DontInline} is not available to libraries, but a method handle that is not a constant has the same effect,
 * for a few nanoseconds.
 */
public final class NoInline {

    // Not final: the compiler would inline through constants.
    private static MethodHandle run = find(Runnable.class, "run", void.class);
    private static MethodHandle accept = find(Step.class, "accept", void.class, Object.class);
    private static MethodHandle compare = findCompare();
    private static MethodHandle get = find(Supplier.class, "get", Object.class);

    /** A task that may throw a checked exception. */
    @FunctionalInterface
    public interface Step<T, E extends Exception> {
        void accept(T target) throws E;
    }

    private NoInline() {}

    private static MethodHandle find(Class<?> type, String method, Class<?> result, Class<?>... parameters) {
        try {
            return MethodHandles.lookup().findVirtual(type, method, MethodType.methodType(result, parameters));
        } catch (ReflectiveOperationException e) {
            throw new LinkageError(type + " has no method " + method, e);
        }
    }

    private static MethodHandle findCompare() {
        MethodType type = MethodType.methodType(int.class, byte[].class, byte[].class);
        try {
            return MethodHandles.lookup().findStatic(Arrays.class, "compareUnsigned", type);
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("Arrays has no method compareUnsigned", e);
        }
    }

    /** Compares two keys. A transaction does that in dozens of places, and each inlined copy would have its loops. */
    static int compareUnsigned(byte[] one, byte[] other) {
        try {
            return (int) compare.invokeExact(one, other);
        } catch (Throwable e) {
            throw unchecked(e);
        }
    }

    /** Runs {@code task} on the calling thread. */
    public static void run(Runnable task) {
        try {
            run.invokeExact(task);
        } catch (Throwable e) {
            throw unchecked(e);
        }
    }

    /** Runs {@code task} on the calling thread and returns its result. */
    @SuppressWarnings("unchecked")
    public static <T> T get(Supplier<T> task) {
        try {
            return (T) get.invokeExact(task);
        } catch (Throwable e) {
            throw unchecked(e);
        }
    }

    /** Runs {@code step} on the calling thread. Allocates nothing if it is a reference to a method of the target. */
    @SuppressWarnings("unchecked") // the step can throw no other checked exception
    public static <T, E extends Exception> void run(Step<T, E> step, T target) throws E {
        try {
            accept.invokeExact(step, (Object) target);
        } catch (Exception e) {
            throw (E) e;
        } catch (Throwable e) {
            throw unchecked(e);
        }
    }

    private static RuntimeException unchecked(Throwable thrown) {
        if (thrown instanceof Error error) {
            throw error;
        }
        return thrown instanceof RuntimeException exception ? exception : new UndeclaredThrowableException(thrown);
    }
}
