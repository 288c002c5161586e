package io.stave.engine.transaction;

import io.stave.engine.common.NanoClock;
import io.stave.engine.support.Background;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/** Lets tests of the public API get a call into the {@link TurnQueue}. */
public final class Turns {

    private Turns() {}

    /** Called by a function. At first, a call retries without entering the queue. */
    public static void outlastUnqueuedRetries() {
        long start = System.nanoTime();
        Background.await(() -> System.nanoTime() - start > TurnQueue.UNQUEUED_NANOS);
    }

    /**
     * The system's clock until it is stopped. From then on no attempt counts as slow, however busy the machine is. A
     * call in the queue parks on it.
     */
    public static final class Clock implements NanoClock {
        private final AtomicLong stoppedAt = new AtomicLong();
        private volatile boolean stopped;

        public void stop() {
            if (!stopped) {
                stoppedAt.set(System.nanoTime());
                stopped = true;
            }
        }

        /** Like {@link Turns#outlastUnqueuedRetries}, once it is stopped. */
        public void outlastUnqueuedRetries() {
            stoppedAt.addAndGet(TurnQueue.UNQUEUED_NANOS);
        }

        @Override
        public long nanos() {
            return stopped ? stoppedAt.get() : System.nanoTime();
        }

        @Override
        public void sleep(long nanos) {
            LockSupport.parkNanos(this, nanos);
        }
    }
}
