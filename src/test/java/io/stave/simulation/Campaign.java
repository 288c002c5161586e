package io.stave.simulation;

import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** Runs one seed after the other, and adds up what they have done. */
final class Campaign {

    private static final boolean SHRINKS = !"false".equals(System.getProperty("stave.simulation.shrink"));

    final Ledger ledger = new Ledger();

    private final Set<Milestone> reached = EnumSet.noneOf(Milestone.class);
    private final Set<Operation> operations = EnumSet.noneOf(Operation.class);
    private final long started = System.nanoTime();
    private int runs;
    private long calls;
    private long simulatedNanos;

    /** Throws the shrunk failure if the seed has one. */
    void run(long seed) {
        Scenario scenario = Scenario.of(seed);
        Simulation.Result result = Simulation.run(scenario);
        if (result.failure() != null) {
            System.out.println(
                    "Seed " + seed + " fails after " + this + (SHRINKS ? ". Shrinking it may take minutes" : ""));
            Failure failure = new Failure(scenario, result);
            throw (SHRINKS ? failure.shrink() : failure).toError();
        }
        reached.addAll(result.reached());
        ledger.add(result.ledger());
        scenario.steps().forEach(step -> operations.add(step.operation()));
        runs++;
        calls += result.calls();
        simulatedNanos += result.nanos();
    }

    int runs() {
        return runs;
    }

    long seconds() {
        return TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - started);
    }

    /** The milestones that no run has reached, the operations that none has included, and the rare checks. */
    List<Enum<?>> missing() {
        return Stream.<Stream<? extends Enum<?>>>of(
                        ledger.rare().stream(),
                        Stream.of(Milestone.values()).filter(milestone -> !reached.contains(milestone)),
                        Stream.of(Operation.values()).filter(operation -> !operations.contains(operation)))
                .<Enum<?>>flatMap(kinds -> kinds)
                .toList();
    }

    @Override
    public String toString() {
        return runs + (runs == 1 ? " run in " : " runs in ") + seconds() + " s, " + calls / Math.max(1, seconds())
                + " calls per second, " + TimeUnit.NANOSECONDS.toMinutes(simulatedNanos) + " simulated minutes";
    }
}
