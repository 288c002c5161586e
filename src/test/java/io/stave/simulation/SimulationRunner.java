package io.stave.simulation;

import com.sun.management.OperatingSystemMXBean;
import java.lang.management.ManagementFactory;
import java.util.concurrent.TimeUnit;

/**
 * Simulates a range of seeds in a process of its own. The arguments are the first seed, the end of the range, and a
 * limit in CPU-seconds. Its last line that starts with a number names the first seed that has not passed.
 */
public final class SimulationRunner {

    public static final int EXIT_FAILED = 3;
    public static final int EXIT_PASSED = 4;

    private static final long POLL_MILLIS = 200;

    /** Twice the CPU time of the slowest runs. */
    private static final long MAX_RUN_NANOS = TimeUnit.SECONDS.toNanos(40);

    private static volatile long seed;

    private SimulationRunner() {}

    public static void main(String[] arguments) throws InterruptedException {
        seed = Long.parseLong(arguments[0]);
        long end = Long.parseLong(arguments[1]);
        long limit = TimeUnit.SECONDS.toNanos(Long.parseLong(arguments[2]));
        Thread simulation = new Thread(() -> simulate(end));
        simulation.start();
        long current = seed;
        for (long since = cpuNanos(); simulation.isAlive(); simulation.join(POLL_MILLIS)) {
            if (cpuNanos() > limit) {
                exit(EXIT_PASSED, "is beyond the time limit");
            } else if (seed != current) {
                current = seed;
                since = cpuNanos();
            } else if (cpuNanos() - since > MAX_RUN_NANOS) {
                exit(EXIT_FAILED, "loops endlessly");
            }
        }
        exit(EXIT_FAILED, "has thrown outside its steps");
    }

    private static void simulate(long end) {
        for (; seed < end; seed++) {
            System.out.println(seed + " fills the heap"); // if no other line follows
            Scenario scenario = Scenario.of(seed);
            Simulation.Result result = Simulation.run(scenario);
            if (result.failure() != null) {
                exit(EXIT_FAILED, "fails with " + new Failure(scenario, result).kind());
            }
        }
        exit(EXIT_PASSED, "is the end");
    }

    private static long cpuNanos() {
        return ((OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean()).getProcessCpuTime();
    }

    /** Halts, because the threads of a failed run may never end. */
    private static synchronized void exit(int exitCode, String outcome) {
        System.out.println(seed + " " + outcome.replace('\n', ' '));
        System.out.flush();
        Runtime.getRuntime().halt(exitCode);
    }
}
