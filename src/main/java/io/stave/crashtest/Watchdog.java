package io.stave.crashtest;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Decides when to give up on a workload, and tells one that is blocked from one that is slow.
 *
 * <p>A workload hangs if it has been idle for the timeout. One that is still active gets the timeout in CPU time, so
 * that a busy machine does not fail it, but at most {@link #MAX_TIMEOUTS} times as much in real time.
 */
final class Watchdog {

    static final int MAX_TIMEOUTS = 5;

    /** A process that uses less than 1/N of a processor is idle. The JVM's and the store's own threads use some. */
    private static final int IDLE_CPU_DIVISOR = 20;

    /**
     * What a child has consumed and achieved so far.
     *
     * @param events the number of writes and other events in its journal
     */
    record Sample(long nanos, long cpuNanos, long events) {}

    private final long timeout;
    private final Sample first;
    private Sample previous;
    private long lastActive;

    Watchdog(Duration timeout, Sample first) {
        this.timeout = timeout.toNanos();
        this.first = first;
        this.previous = first;
        this.lastActive = first.nanos;
    }

    /** Returns why the workload must be stopped, or null if it may continue. */
    @Nullable
    String check(Sample now) {
        boolean active = now.events > previous.events
                || (now.cpuNanos - previous.cpuNanos) * IDLE_CPU_DIVISOR > now.nanos - previous.nanos;
        previous = now;
        if (active) {
            lastActive = now.nanos;
        }
        if (now.nanos - lastActive >= timeout) {
            return "the workload hangs: it has been idle for " + millis(now.nanos - lastActive);
        }
        long elapsed = now.nanos - first.nanos;
        long cpu = now.cpuNanos - first.cpuNanos;
        if ((active && Math.min(elapsed, cpu) >= timeout) || elapsed >= MAX_TIMEOUTS * timeout) {
            return "the workload was still running after " + millis(elapsed) + ", with " + millis(cpu)
                    + " of CPU time; shorten it, or raise CrashTest.timeout from " + millis(timeout);
        }
        return null;
    }

    private static String millis(long nanos) {
        return Duration.ofNanos(nanos).toMillis() + " ms";
    }
}
