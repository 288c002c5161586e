package io.stave.compare.work;

import java.lang.management.CompilationMXBean;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/** Keeps JIT compilation out of measurements, and reports how much of it remains. */
final class Jit {
    /** The compiler has settled when it is busy for at most this share of a window. */
    private static final double QUIET_SHARE = 0.05;

    // The following are multiples of a timed workload's duration. A compilation is counted only when it ends, so the
    // window has to be longer than the longest one.
    private static final double WINDOW = 0.5;
    private static final double STEP = 0.125;
    private static final double MAX_WARM_UP = 8;

    private static final CompilationMXBean COMPILER = ManagementFactory.getCompilationMXBean();

    /** Runs the operation that will be measured, for about the given time. */
    interface Step {
        void run(double seconds) throws Exception;
    }

    /** Readings of the clock and of the total compilation time, or the difference between two readings. */
    record Times(long nanos, long compilingNanos) {
        static Times now() {
            return new Times(System.nanoTime(), COMPILER.getTotalCompilationTime() * 1_000_000);
        }

        Times since(Times start) {
            return new Times(nanos - start.nanos, compilingNanos - start.compilingNanos);
        }

        Times plus(Times other) {
            return new Times(nanos + other.nanos, compilingNanos + other.compilingNanos);
        }

        /** Can exceed 1, because there are several compiler threads. */
        double compilingShare() {
            return (double) compilingNanos / nanos;
        }
    }

    private Jit() {}

    /**
     * Repeats a step until compilation has settled or the time limit is reached.
     *
     * @param seconds the duration of a timed workload
     * @return how long the warm-up took, in seconds
     */
    static double warmUp(double seconds, Step step) throws Exception {
        return warmUp(seconds, step, Times::now);
    }

    static double warmUp(double seconds, Step step, Supplier<Times> clock) throws Exception {
        return warmUp(seconds, maxWarmUp(seconds), step, clock);
    }

    /** The default time limit of the warm-up for a workload of the given duration. */
    static double maxWarmUp(double seconds) {
        return MAX_WARM_UP * seconds;
    }

    static double warmUp(double seconds, double maxSeconds, Step step, Supplier<Times> clock) throws Exception {
        List<Times> readings = new ArrayList<>(List.of(clock.get()));
        while (true) {
            step.run(STEP * seconds);
            Times now = clock.get();
            double elapsed = now.since(readings.get(0)).nanos / 1e9;
            boolean settled = readings.stream()
                    .map(now::since)
                    .anyMatch(
                            window -> window.nanos >= WINDOW * seconds * 1e9 && window.compilingShare() <= QUIET_SHARE);
            if (settled || elapsed >= maxSeconds) {
                return elapsed;
            }
            readings.add(now);
        }
    }

    /** Returns the share of the time since a reading for which the compiler was busy. */
    static double shareSince(Times start) {
        return Times.now().since(start).compilingShare();
    }
}
