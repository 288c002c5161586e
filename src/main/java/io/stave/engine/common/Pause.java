package io.stave.engine.common;

import java.util.concurrent.locks.LockSupport;

/** The pause between a limited number of attempts, which an interrupted thread would otherwise use up at once (I13). */
public final class Pause {

    private Pause() {}

    /** Sleeps for the whole duration, and preserves the interrupt flag. */
    public static void uninterruptibly(long nanos) {
        boolean interrupted = false;
        long deadline = System.nanoTime() + nanos;
        for (long left = nanos; left > 0; left = deadline - System.nanoTime()) {
            interrupted |= Thread.interrupted();
            LockSupport.parkNanos(left);
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
