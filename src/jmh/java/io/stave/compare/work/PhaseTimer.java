package io.stave.compare.work;

import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Times the phases that share a JVM. They take turns, both in the warm-up and in the measurement, so that all of them
 * run the same compiled code with the same caches, whatever their order.
 */
final class PhaseTimer {
    private static final int TURNS = 4;

    /** Runs a phase for the given time. */
    interface Runner {
        WorkerGroup.Done run(Phase phase, double seconds) throws Exception;
    }

    /** The sums over a phase's turns. */
    private static final class Totals {
        final Map<String, Long> costs = new HashMap<>();
        long operations;
        long nanos;
        long compilingNanos;
    }

    private final List<Phase> phases;
    private final Runner runner;
    private final Results results;

    PhaseTimer(List<Phase> phases, Runner runner, Results results) {
        this.phases = phases;
        this.runner = runner;
        this.results = results;
    }

    void warmUp(double seconds) throws Exception {
        results.set(Results.WARM_UP_SECONDS, Jit.warmUp(seconds, step -> {
            for (Phase phase : phases) {
                turn(phase, step / phases.size(), new Totals());
            }
        }));
    }

    /** Runs each phase for the given time in all, and records its rate and its costs per operation. */
    void measure(double seconds) throws Exception {
        Map<Phase, Totals> all = new EnumMap<>(Phase.class);
        List<Phase> order = new ArrayList<>(phases);
        for (int i = 0; i < TURNS; i++) {
            for (Phase phase : order) {
                turn(phase, seconds / TURNS, all.computeIfAbsent(phase, unused -> new Totals()));
            }
            Collections.reverse(order);
        }
        all.forEach((phase, totals) -> {
            totals.costs.forEach((name, sum) -> results.set(phase.figure(name), (double) sum / totals.operations));
            results.set(phase.figure(Results.RATE), totals.operations * 1e9 / totals.nanos)
                    .set(phase.figure(Results.COMPILING_SHARE), (double) totals.compilingNanos / totals.nanos);
        });
    }

    private void turn(Phase phase, double seconds, Totals totals) throws Exception {
        Map<String, Long> before = ProcessStats.costs();
        Jit.Times start = Jit.Times.now();
        WorkerGroup.Done done = runner.run(phase, seconds);
        totals.compilingNanos += Jit.Times.now().since(start).compilingNanos();
        ProcessStats.costs().forEach((name, after) -> totals.costs.merge(name, after - before.get(name), Long::sum));
        totals.operations += done.operations();
        totals.nanos += done.nanos();
    }
}
