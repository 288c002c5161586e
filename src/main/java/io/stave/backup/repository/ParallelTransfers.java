package io.stave.backup.repository;

import io.stave.engine.common.Parallel;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CancellationException;

/** Processes several files concurrently, since one thread saturates neither a network nor a fast disk. */
public final class ParallelTransfers {

    static final int THREADS = 4;

    private ParallelTransfers() {}

    /**
     * Runs the task for every item, or until the first failure, which is thrown after the workers have stopped.
     *
     * @throws UncheckedIOException if the task threw an {@link IOException}
     * @throws CancellationException if the calling thread was interrupted. Its flag stays set
     */
    public static <T> void each(Collection<T> items, Parallel.Task<T> task) {
        each(items, THREADS, task);
    }

    static <T> void each(Collection<T> items, int threads, Parallel.Task<T> task) {
        Thread caller = Thread.currentThread();
        try {
            Parallel.forEach("stave-backup-copy", List.copyOf(items), threads, item -> {
                checkNotInterrupted(caller);
                task.run(item);
            });
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        checkNotInterrupted(caller);
    }

    private static void checkNotInterrupted(Thread caller) {
        if (caller.isInterrupted()) {
            throw new CancellationException("the backup was interrupted");
        }
    }
}
