package io.stave.crash.cluster;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** Detects pauses of this process, during which a response may arrive long before a client reads it. */
final class StallDetector {

    private static final long TICK_NANOS = TimeUnit.MILLISECONDS.toNanos(10);
    private static final long STALL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private static volatile long ticked = System.nanoTime();
    private static volatile long stalled = ticked;

    static {
        Thread ticker = new Thread(StallDetector::watch, "stalls");
        ticker.setDaemon(true);
        ticker.start();
    }

    private StallDetector() {}

    private static void watch() {
        while (true) {
            LockSupport.parkNanos(TICK_NANOS);
            long now = System.nanoTime();
            if (now - ticked > STALL_NANOS) {
                stalled = now;
            }
            ticked = now;
        }
    }

    /** {@return the earliest time at which the response just read can have arrived: now, unless there was a stall} */
    static long earliestArrival(long asked) {
        long now = System.nanoTime();
        return now - ticked > STALL_NANOS || stalled - asked > 0 ? asked : now;
    }
}
