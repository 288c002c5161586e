package io.stave.engine.io;

import java.lang.ref.WeakReference;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A thread-local scratch object that is held weakly. A web server's threads outlive its applications, so a strong
 * reference would leak the classes of an undeployed one. The object may be recreated after any garbage collection and
 * must not carry state between calls.
 *
 * @param <T> the type of the object
 */
public final class PerThread<T> {

    @SuppressWarnings("ThreadLocalUsage") // each instance is held in a static field
    private final ThreadLocal<@Nullable WeakReference<T>> references = new ThreadLocal<>();

    private final Supplier<T> factory;

    public PerThread(Supplier<T> factory) {
        this.factory = factory;
    }

    /** Returns the calling thread's instance. */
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
