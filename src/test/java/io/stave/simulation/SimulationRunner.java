package io.stave.simulation;

import com.sun.management.OperatingSystemMXBean;
import java.lang.management.ManagementFactory;
import java.util.concurrent.TimeUnit;

/**
 * Simulates seeds in a process of its own, until one fails or the CPU time is used up. It takes the first seed and the
 * seconds as arguments, and prints one line with the outcome.
 */
public final class SimulationRunner {

    public static final int EXIT_FAILED = 3;
    public static final int EXIT_PASSED = 4;

    private static final long POLL_MILLIS = 200;

    private static volatile long seed;

    private SimulationRunner() {}

    public static void main(String[] arguments) throws InterruptedException {
        long first = Long.parseLong(arguments[0]);
        long limit = TimeUnit.SECONDS.toNanos(Long.parseLong(arguments[1]));
        seed = first;
        Thread simulation = new Thread(SimulationRunner::simulate);
        simulation.start();
        long longestRun = limit / 2;
        long current = first;
        for (long since = cpuNanos(); simulation.isAlive() && cpuNanos() < limit; simulation.join(POLL_MILLIS)) {
            if (seed != current) {
                current = seed;
                since = cpuNanos();
            } else if (cpuNanos() - since > longestRun) {
                end(EXIT_FAILED, "seed " + seed + ": an endless loop");
            }
        }
        end(simulation.isAlive() ? EXIT_PASSED : EXIT_FAILED, (seed - first) + " runs");
    }

    private static void simulate() {
        for (; ; seed++) {
            Scenario scenario = Scenario.of(seed);
            Simulation.Result result = Simulation.run(scenario);
            if (result.failure() != null) {
                end(EXIT_FAILED, "seed " + seed + ": " + new Failure(scenario, result).kind());
            }
        }
    }

    private static long cpuNanos() {
        return ((OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean()).getProcessCpuTime();
    }

    /** The threads of a failed run may never end. */
    private static void end(int exitCode, String outcome) {
        System.out.println(outcome + ", after " + TimeUnit.NANOSECONDS.toSeconds(cpuNanos()) + " s");
        System.out.flush();
        Runtime.getRuntime().halt(exitCode);
    }
}
