package io.stave.engine.lock;

import java.io.IOException;
import java.nio.channels.ClosedByInterruptException;

/** Blocking operations that an interrupt neither shortens nor fails, and that preserve the interrupt flag (I13). */
public final class Interrupts {

    private Interrupts() {}

    /** An operation that opens its own interruptible channel. */
    public interface ChannelCall<T> {
        T call() throws IOException;
    }

    /** Sleeps for the whole duration. Otherwise an interrupted thread would use up all its retries at once. */
    public static void sleepThrough(long nanos) {
        boolean interrupted = false;
        long deadline = Platform.nanoTime() + nanos;
        for (long left = nanos; left > 0; left = deadline - Platform.nanoTime()) {
            interrupted |= Thread.interrupted();
            Platform.park(null, left);
        }
        restore(interrupted);
    }

    /** Runs {@code call} with the flag cleared, and repeats it if an interrupt closes its channel. */
    public static <T> T deferDuring(ChannelCall<T> call) throws IOException {
        boolean interrupted = Thread.interrupted();
        try {
            while (true) {
                try {
                    return call.call();
                } catch (ClosedByInterruptException e) {
                    interrupted |= Thread.interrupted();
                }
            }
        } finally {
            restore(interrupted);
        }
    }

    /** Sets the flag again if the caller cleared it in order to wait. */
    public static void restore(boolean interrupted) {
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
