package io.stave;

import java.util.concurrent.TimeUnit;
import org.jetbrains.lincheck.datastructures.StressOptions;

/**
 * Runs Lincheck's stress mode within a time budget. Its threads synchronize several times per invocation. On shared
 * processors each synchronization costs a time slice, and the run takes 15 times as long as on an idle machine.
 */
public final class TimedStress {

    private static final long NANOS =
            TimeUnit.SECONDS.toNanos(Long.getLong("stave.stress.seconds", TestDepth.of(1, 15, 600)));

    private TimedStress() {}

    /**
     * Runs each scenario {@code invocations} times, in 50 slices, until time runs out; reports it if fewer were run.
     */
    public static void check(StressOptions options, int invocations, Class<?> test) {
        int some = Math.max(1, invocations / 50);
        options.invocationsPerIteration(some);
        long end = System.nanoTime() + NANOS;
        int done = 0;
        do {
            options.check(test);
            done += some;
        } while (done < invocations && System.nanoTime() - end < 0);
        if (done < invocations) {
            System.out.printf(
                    "%s: %,d of %,d invocations of each scenario, for the processors are busy%n",
                    test.getSimpleName(), done, invocations);
        }
    }
}
