package io.stave.engine.common;

import io.stave.engine.lock.Platform;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;

/** Runs the warm-ups of all stores one after the other, on one thread that exists while there are any. Thread-safe. */
public final class WarmUpQueue {

    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private final Queue<BooleanSupplier> waiting = new ConcurrentLinkedQueue<>();
    private final AtomicBoolean running = new AtomicBoolean();

    /**
     * Returns false if there is no thread for it. Never blocks.
     *
     * @param attempt returns false if it has to be repeated later
     */
    public boolean add(BooleanSupplier attempt, Scheduler scheduler) {
        waiting.add(attempt);
        if (!running.compareAndSet(false, true) || scheduler.tryRun("stave-warm", this::drain)) {
            return true;
        }
        running.set(false);
        return !waiting.remove(attempt);
    }

    public boolean isRunning() {
        return running.get();
    }

    private void drain() {
        do {
            try {
                BooleanSupplier attempt = waiting.poll();
                if (attempt != null && !attempt.getAsBoolean()) {
                    waiting.add(attempt);
                    Platform.park(this, POLL_NANOS);
                }
            } finally {
                running.set(false);
            }
        } while (!waiting.isEmpty() && running.compareAndSet(false, true));
    }
}
