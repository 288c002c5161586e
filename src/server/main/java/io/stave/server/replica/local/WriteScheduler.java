package io.stave.server.replica.local;

import io.stave.server.jvm.DaemonThreads;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Decides which thread writes the next batch of a {@link LocalWriteQueue}, and ensures that only one does at a time.
 *
 * <p>Normally that is a dedicated writer thread. Without fsync, however, a batch takes less time than waking that
 * thread, so the event loop that submitted the first request writes the batch itself, once it has read its other
 * pending requests. The disk can stall such a write too, so after a slow batch only the writer thread is used for a
 * while.
 *
 * <p>All state is guarded by the monitor of the {@link Queue}.
 */
final class WriteScheduler {

    /** The requests to be written. */
    interface Queue {

        /** Called with the monitor held. */
        boolean isEmpty();

        /** Whether all waiting requests fit into one batch. Called with the monitor held. */
        boolean fitsOneBatch();

        /** Writes the next batch; returns false if the store has failed. */
        boolean writeBatch();

        /** Reopens a failed store. Called on the writer thread. */
        void recover();
    }

    /** A batch that takes longer counts as slow. */
    private static final long QUICK_NANOS = 1_000_000;

    /** After a slow batch, event loops do not write for this multiple of its duration. */
    private static final int SPARED_TIMES = 10;

    private final Queue queue;
    private final Supplier<@Nullable Executor> eventLoop;
    private final Thread thread;

    /** Whether no thread is writing or about to. */
    private boolean idle;

    private boolean isLent;

    /** How long event loops have been writing consecutive batches. */
    private long lentNanos;

    private long sparedUntil = System.nanoTime();
    private boolean needsRecovery;
    private boolean closed;

    /** {@code eventLoop} returns the event loop of the calling thread, or null if it has none that may write. */
    WriteScheduler(Queue queue, Supplier<@Nullable Executor> eventLoop) {
        this.queue = queue;
        this.eventLoop = eventLoop;
        this.thread = DaemonThreads.create("stave-writer", this::run);
    }

    void start() {
        thread.start();
    }

    /** Called with the monitor held. */
    boolean isClosed() {
        return closed;
    }

    /** Called with the monitor held, after a request has been queued. */
    void requestAdded() {
        if (idle) {
            lentNanos = 0;
            startWriting();
        }
    }

    private void startWriting() {
        idle = false;
        Executor loop = System.nanoTime() - sparedUntil < 0 || !queue.fitsOneBatch() ? null : eventLoop.get();
        if (loop != null) {
            try {
                loop.execute(this::writeOnLoop);
                isLent = true;
                return;
            } catch (RejectedExecutionException | OutOfMemoryError e) {
                // The writer thread takes over.
            }
        }
        queue.notifyAll();
    }

    private void writeOnLoop() {
        long begun = System.nanoTime();
        boolean working = true;
        try {
            working = queue.writeBatch();
        } finally {
            giveBack(working, System.nanoTime() - begun);
        }
    }

    private void giveBack(boolean working, long nanos) {
        synchronized (queue) {
            isLent = false;
            lentNanos += nanos;
            needsRecovery |= !working;
            took(nanos);
            if (needsRecovery || closed) {
                queue.notifyAll();
            } else if (queue.isEmpty()) {
                idle = true;
            } else if (lentNanos > QUICK_NANOS) {
                // A loop runs tasks for up to a second before it reads again, and other loops could keep it that busy.
                queue.notifyAll();
            } else {
                startWriting();
            }
        }
    }

    /** The writer thread's batches count too, so that no event loop has to probe whether the store still stalls. */
    private void took(long nanos) {
        if (nanos > QUICK_NANOS) {
            synchronized (queue) {
                sparedUntil = Math.max(sparedUntil, System.nanoTime() + SPARED_TIMES * nanos);
            }
        }
    }

    private enum Task {
        WRITE,
        RECOVER,
        EXIT
    }

    private void run() {
        for (Task task = awaitTask(); task != Task.EXIT; task = awaitTask()) {
            long begun = System.nanoTime();
            boolean working = task == Task.WRITE && queue.writeBatch();
            took(System.nanoTime() - begun);
            if (!working) {
                queue.recover();
            }
        }
    }

    private Task awaitTask() {
        synchronized (queue) {
            while (isLent || (queue.isEmpty() && !needsRecovery)) {
                if (closed && !isLent) {
                    return Task.EXIT;
                }
                idle = !isLent;
                try {
                    queue.wait();
                } catch (InterruptedException e) {
                    // Only close() ends this thread.
                }
            }
            idle = false;
            return needsRecovery ? Task.RECOVER : Task.WRITE;
        }
    }

    /** Makes the writer thread call {@link Queue#recover}. */
    void requestRecovery() {
        synchronized (queue) {
            needsRecovery = true;
            queue.notifyAll();
        }
    }

    /** Called with the monitor held, when the queue accepts requests again. */
    void recovered() {
        needsRecovery = false;
    }

    /** Waits until the queued requests are written and the writer thread has ended. */
    void close() {
        synchronized (queue) {
            closed = true;
            queue.notifyAll();
        }
        boolean interrupted = false;
        while (thread.isAlive()) {
            try {
                thread.join();
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
