package io.stave.engine.read;

import io.stave.engine.common.Scheduler;
import io.stave.engine.lock.Interrupts;
import io.stave.engine.lock.Platform;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Overlaps the disk reads of one call. The caller and any available helper threads each claim the next read until none
 * is left. So the caller waits only for its own reads that are in flight, never for a helper to become free (I11).
 */
final class ParallelReads {

    /** The maximum number of helpers in the process. */
    static final int MAX_HELPERS = 16;

    static final Semaphore HELPERS = new Semaphore(MAX_HELPERS);

    /** While this many of a call's helpers have yet to start, more would only wait for a processor too. */
    private static final int MAX_STARTING = 2;

    private final int count;
    private final IntConsumer read;
    private final AtomicInteger next = new AtomicInteger();
    private final AtomicInteger starting = new AtomicInteger();
    private final AtomicInteger unfinished;
    private final Thread caller = Thread.currentThread();
    private volatile @Nullable Throwable failure;

    private ParallelReads(int count, IntConsumer read) {
        this.count = count;
        this.read = read;
        this.unfinished = new AtomicInteger(count);
    }

    /** Runs the reads 0 to {@code count - 1} to completion, even if the thread is interrupted (I13). */
    static void run(int count, IntConsumer read) {
        if (count == 0) {
            return;
        }
        ParallelReads reads = new ParallelReads(count, read);
        reads.work();
        boolean interrupted = false;
        while (reads.unfinished.get() > 0) {
            interrupted |= Thread.interrupted();
            Platform.park(reads, Long.MAX_VALUE);
        }
        Interrupts.restore(interrupted);
        if (reads.failure instanceof RuntimeException e) {
            throw e;
        }
        if (reads.failure instanceof Error e) {
            throw e;
        }
    }

    private void work() {
        for (int i = next.getAndIncrement(); i < count; i = next.getAndIncrement()) {
            try {
                recruit();
                read.accept(i);
            } catch (RuntimeException | Error e) {
                failure = e;
            }
            if (unfinished.decrementAndGet() == 0 && !caller.equals(Thread.currentThread())) {
                Platform.unpark(caller);
            }
        }
    }

    /** Adds one helper before each read. Waking threads is costly, and this way a fast disk gets by with few. */
    private void recruit() {
        if (next.get() < count && starting.get() < MAX_STARTING && HELPERS.tryAcquire()) {
            starting.incrementAndGet();
            boolean started = false;
            try {
                started = Scheduler.SHARED.tryRun("stave-read", this::help);
            } finally {
                if (!started) {
                    HELPERS.release();
                }
            }
        }
    }

    private void help() {
        starting.decrementAndGet();
        try {
            work();
        } finally {
            HELPERS.release();
        }
    }
}
