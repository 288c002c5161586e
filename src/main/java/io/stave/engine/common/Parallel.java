package io.stave.engine.common;

import io.stave.engine.lock.Platform;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** Runs a task for each element of a list, on several threads. */
public final class Parallel {

    private Parallel() {}

    /** The task for one element. */
    @FunctionalInterface
    public interface Task<T> {
        void run(T part) throws IOException;
    }

    /**
     * Runs {@code task} for each element on the calling thread and helper threads, and returns when all have stopped.
     * Uses fewer threads if more cannot be created. No further element is started after a failure.
     *
     * @param name the name of the helper threads
     * @param threads the maximum number of threads, including the caller
     * @throws IOException the first failure, with later ones suppressed; unchecked exceptions are treated the same way
     */
    public static <T> void forEach(String name, List<T> parts, int threads, Task<T> task) throws IOException {
        Work<T> work = new Work<>(parts, task);
        int count = Math.max(0, Math.min(parts.size(), threads) - 1);
        List<CompletableFuture<?>> helpers = new ArrayList<>(count);
        try {
            while (helpers.size() < count) {
                helpers.add(Scheduler.SHARED.start(name, work));
            }
        } catch (VirtualMachineError | LinkageError e) {
            // No memory for another thread. The running ones take over its share.
        }
        work.run();
        for (int i = 0; i < helpers.size(); i++) {
            Platform.join(helpers.get(i));
        }
        work.throwFailure();
    }

    /** The loop of each thread: processes elements until none is left or one has failed. */
    private static final class Work<T> implements Runnable {
        private final List<T> parts;
        private final Task<T> task;
        private final AtomicInteger next = new AtomicInteger();
        private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();

        Work(List<T> parts, Task<T> task) {
            this.parts = parts;
            this.task = task;
            failure.compareAndSet(null, null); // the first call in a JVM allocates, which could lose a failure
        }

        @Override
        public void run() {
            try {
                for (int i = next.getAndIncrement();
                        i < parts.size() && failure.get() == null;
                        i = next.getAndIncrement()) {
                    task.run(parts.get(i));
                }
            } catch (Throwable e) {
                if (!failure.compareAndSet(null, e)) {
                    suppress(e);
                }
            }
        }

        /** Drops the additional failure if there is no memory to record it. */
        @SuppressWarnings("ReferenceEquality") // identity is meant
        private void suppress(Throwable other) {
            Throwable first = failure.get();
            try {
                if (first != null && first != other) {
                    first.addSuppressed(other);
                }
            } catch (OutOfMemoryError noMemory) {
                return;
            }
        }

        void throwFailure() throws IOException {
            Throwable first = failure.get();
            if (first instanceof IOException e) {
                throw e;
            }
            if (first instanceof RuntimeException e) {
                throw e;
            }
            if (first != null) {
                throw (Error) first;
            }
        }
    }
}
