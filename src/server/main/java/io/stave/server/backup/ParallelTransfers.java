package io.stave.server.backup;

import io.stave.server.jvm.DaemonThreads;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/** Processes several files concurrently, since a single connection rarely saturates the network. */
final class ParallelTransfers {

    static final int THREADS = 4;
    private static final long SHUTDOWN_TIMEOUT_SECONDS = 60;

    private ParallelTransfers() {}

    /** The task to run for each item. */
    interface Work<T> {
        void run(T item) throws IOException;
    }

    /**
     * Runs the task for every item, or until the first failure, which is thrown after the workers have stopped.
     *
     * @throws UncheckedIOException if the task threw an {@link IOException}
     * @throws CancellationException if the calling thread was interrupted
     */
    static <T> void each(Collection<T> items, Work<T> work) {
        ExecutorService pool = Executors.newFixedThreadPool(THREADS, DaemonThreads.named("stave-backup-copy"));
        try {
            List<Future<?>> ends = new ArrayList<>();
            for (T item : items) {
                ends.add(pool.submit(() -> {
                    work.run(item);
                    return null;
                }));
            }
            for (Future<?> end : ends) {
                Object unused = end.get();
            }
        } catch (ExecutionException e) {
            if (e.getCause() instanceof IOException failure) {
                throw new UncheckedIOException(failure);
            }
            if (e.getCause() instanceof RuntimeException failure) {
                throw failure;
            }
            throw new IllegalStateException(e.getCause());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CancellationException("the backup was interrupted");
        } finally {
            stop(pool);
        }
    }

    private static void stop(ExecutorService pool) {
        var unused = pool.shutdownNow();
        boolean interrupted = Thread.interrupted();
        try {
            boolean unusedToo = pool.awaitTermination(SHUTDOWN_TIMEOUT_SECONDS, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            interrupted = true;
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
