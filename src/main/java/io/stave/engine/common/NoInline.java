package io.stave.engine.common;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.lang.reflect.UndeclaredThrowableException;
import java.util.function.Supplier;

/**
 * Calls a task without letting the JIT compiler inline it into the caller.
 *
 * <p>A put passes a dozen nested methods that are all equally hot. HotSpot compiles each of them with everything below
 * it inlined, and again whenever a rare branch is first taken. That keeps a processor busy for seconds, while puts run
 * at a quarter of their speed. A few boundaries keep the compilation units small. The JDK's {@code @DontInline} is not
 * available to libraries, but a method handle that is not a constant has the same effect, for a few nanoseconds.
 */
public final class NoInline {

    // Not final: the compiler would inline through constants.
    private static MethodHandle run = find(Runnable.class, "run", void.class);
    private static MethodHandle get = find(Supplier.class, "get", Object.class);

    private NoInline() {}

    private static MethodHandle find(Class<?> type, String method, Class<?> result) {
        try {
            return MethodHandles.publicLookup().findVirtual(type, method, MethodType.methodType(result));
        } catch (ReflectiveOperationException e) {
            throw new LinkageError(type + " has no method " + method, e);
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

    private static RuntimeException unchecked(Throwable thrown) {
        if (thrown instanceof Error error) {
            throw error;
        }
        return thrown instanceof RuntimeException exception ? exception : new UndeclaredThrowableException(thrown);
    }
}
