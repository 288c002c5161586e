package io.stave.engine.io;

import java.lang.ref.WeakReference;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * An object for each thread, reused by the next call. Threads refer to it weakly, because the threads of a web server
 * outlive its applications, and a strong reference would keep all classes of an application that was removed. So it may
 * be created again after a garbage collection, and must hold nothing that matters from one call to the next.
 *
 * @param <T> the type of the objects
 */
public final class PerThread<T> {

    private final ThreadLocal<@Nullable WeakReference<T>> references = new ThreadLocal<>();
    private final Supplier<T> factory;

    public PerThread(Supplier<T> factory) {
        this.factory = factory;
    }

    /** The calling thread's. */
    public T get() {
        WeakReference<T> reference = references.get();
        T object = reference == null ? null : reference.get();
        return object == null ? create() : object;
    }

    private T create() {
        T object = factory.get();
        references.set(new WeakReference<>(object));
        return object;
    }
}
