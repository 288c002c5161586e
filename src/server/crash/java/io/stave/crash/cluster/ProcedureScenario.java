package io.stave.crash.cluster;

import static io.stave.crash.cluster.TestCluster.NO_NODE;
import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;

import io.stave.crash.cluster.Procedure.Run;
import io.stave.crash.cluster.StepMonitor.Held;
import io.stave.crash.support.Namespace;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;

/**
 * Reconfigures a cluster under client load and injects a fault at each step of each {@link Procedure}: the node that
 * reaches the step is held there, while it or another node is killed, paused, partitioned or lost. Runs in a
 * {@link Namespace#MACHINE}.
 */
public final class ProcedureScenario {

    /** The fault injected into a node. */
    private enum Fault {
        KILL,
        PAUSE,
        CUT,
        /** The node never restarts, and a new one gets its address. */
        LOSS
    }

    /** The node that gets the fault. */
    private enum Victim {
        /** The node that reached the step. */
        HELD,
        LEADER,
        /** The node that the procedure operates on. */
        SUBJECT,
        ANOTHER
    }

    /** A test case. {@code times} is how often the step was seen on one node. */
    private record Case(Procedure procedure, String step, long times, Victim victim, Fault damage) {
        /** A bootstrapping node is alone, and nothing survives the loss of the last node. */
        boolean isValid() {
            return switch (procedure) {
                case BOOTSTRAP -> victim == Victim.HELD && damage == Fault.KILL;
                case RECOVER -> damage != Fault.LOSS;
                default -> true;
            };
        }
    }

    /** The results of a procedure's cases. */
    private static final class Tally {
        private int steps;
        private int cases;
        private int tried;
        private int missed;
        private long longestNanos;
    }

    private static final int MAX_OCCURRENCES = 3;
    private static final int DISTANCE_MILLIS = 150;
    private static final int MAX_HOLD_MILLIS = 300;
    private static final int MAX_DOWNTIME_MILLIS = 6_000;

    /** The documented limit is ten seconds, but here all nodes and clients share one machine. */
    private static final long MAX_OUTAGE_NANOS = TimeUnit.SECONDS.toNanos(30);

    private final Map<String, String> settings;
    private final SplittableRandom random;
    private final long end;

    /** The procedures whose steps have not been recorded yet. */
    private final Deque<Procedure> unknown = new ArrayDeque<>();

    private final List<Case> cases = new ArrayList<>();
    private final Map<Procedure, Tally> tallies = new EnumMap<>(Procedure.class);

    private ProcedureScenario(String[] arguments) {
        this.settings = Scenarios.settings(arguments);
        this.random = new SplittableRandom(Long.parseLong(settings.get("seed")));
        this.end = System.nanoTime() + TimeUnit.MINUTES.toNanos(Long.parseLong(settings.get("minutes")));
        Arrays.stream(settings.get("procedures").split(","))
                .map(Procedure::valueOf)
                .forEach(unknown::add);
    }

    /**
     * Runs the scenario. Arguments have the form {@code name=value}: {@code directory}, {@code seed}, {@code minutes},
     * {@code procedures} by name, and a cluster's initial number of {@code shards} and class path, {@code release}.
     */
    public static void main(String[] arguments) {
        int exit = 1;
        try {
            exit = new ProcedureScenario(arguments).run();
        } catch (Throwable e) {
            e.printStackTrace(System.out);
        }
        System.exit(exit);
    }

    private int run() throws Exception {
        Path directory = Path.of(settings.get("directory"));
        List<String> rules = ClusterRules.options("step", directory);
        String release = settings.getOrDefault("release", System.getProperty("java.class.path"));
        boolean survived;
        do {
            try (CheckedCluster checked =
                    new CheckedCluster(directory.resolve("cluster"), rules, release, 0, 0, random.split())) {
                checked.clients.slowDown();
                survived = checked.survives(() -> runCases(checked));
            }
        } while (survived && isUnfinished());
        System.out.println("| Procedure | Steps | Cases | Tried | Step did not come | Longest wait |");
        tallies.forEach((procedure, tally) -> System.out.printf(
                "| %s | %d | %d | %d | %d | %.1f s |%n",
                procedure, tally.steps, tally.cases, tally.tried, tally.missed, tally.longestNanos / 1e9));
        return survived ? 0 : ClusterScenario.VIOLATION_EXIT_CODE;
    }

    private boolean isUnfinished() {
        return !(unknown.isEmpty() && cases.isEmpty()) && System.nanoTime() < end;
    }

    /** Runs cases until one fails or the next procedure needs a new cluster. */
    private void runCases(CheckedCluster checked) throws Exception {
        TestCluster cluster = checked.cluster;
        int shards = Integer.parseInt(settings.getOrDefault("shards", "1"));
        if (shards > 1) {
            cluster.operator.split(shards);
        }
        for (boolean isNew = true; isUnfinished() && checked.check(); isNew = false) {
            Procedure procedure = unknown.isEmpty() ? next() : unknown.getFirst();
            if (!procedure.isPossible(cluster)) {
                if (isNew) {
                    throw new IllegalArgumentException(procedure + " is not possible on this cluster");
                }
                return;
            }
            while (cluster.members().size() != procedure.nodes()) {
                Procedure preparation =
                        cluster.members().size() < procedure.nodes() ? Procedure.JOIN : Procedure.REMOVE;
                preparation.begin(cluster, random).finish(cluster);
            }
            if (!unknown.isEmpty()) {
                recordSteps(cluster, unknown.removeFirst());
            } else {
                attempt(cluster, checked.clients, procedure);
            }
            cluster.heal();
            cluster.probes.awaitService(node -> false);
        }
    }

    private Run begin(TestCluster cluster, Procedure procedure, boolean isFar) throws Exception {
        Run run = procedure.begin(cluster, random);
        if (isFar) {
            System.out.println(procedure + " with high latency between nodes");
            for (int node = 0; node < TestCluster.MAX_NODES; node++) {
                cluster.turnOn(node, FaultSwitches.DISTANCE, DISTANCE_MILLIS);
            }
        }
        return run;
    }

    /** Runs a procedure without faults to record its steps, and combines them with every possible fault. */
    private void recordSteps(TestCluster cluster, Procedure procedure) throws Exception {
        Map<String, Long> steps;
        int times = 0;
        do { // Under load, a starting node may consider its peers down and ask for a restart later.
            if (times++ == MAX_OCCURRENCES) {
                throw new AssertionError("a node needed operator intervention without any fault during " + procedure);
            }
            cluster.heal();
            Run run = begin(cluster, procedure, true);
            cluster.steps.begin();
            run.finish(cluster);
            steps = cluster.steps.end();
        } while (cluster.neededIntervention());
        System.out.println(procedure + ": " + steps);
        int before = cases.size();
        steps.forEach((step, seen) -> {
            for (Victim victim : Victim.values()) {
                for (Fault damage : Fault.values()) {
                    cases.add(new Case(procedure, step, seen, victim, damage));
                }
            }
        });
        cases.removeIf(one -> !one.isValid());
        Collections.shuffle(cases, new Random(random.nextLong()));
        Tally tally = tallies.computeIfAbsent(procedure, unused -> new Tally());
        tally.steps = steps.size();
        tally.cases = cases.size() - before;
    }

    /** The procedure with the largest share of cases left, so that a run that ends early has covered all of them. */
    private Procedure next() {
        Map<Procedure, Long> left = cases.stream().collect(groupingBy(Case::procedure, counting()));
        return Collections.max(
                left.keySet(), Comparator.comparingDouble(one -> (double) left.get(one) / tallies.get(one).cases));
    }

    /** The procedure's least tested steps, each with the occurrence to interrupt. */
    private Map<String, Integer> due(Procedure procedure) {
        Map<String, List<Case>> left =
                cases.stream().filter(one -> one.procedure == procedure).collect(groupingBy(Case::step));
        int maxCases = left.values().stream().mapToInt(List::size).max().orElse(0);
        Map<String, Integer> due = new TreeMap<>();
        left.forEach((step, itsCases) -> {
            if (itsCases.size() == maxCases) {
                due.put(step, 1 + random.nextInt((int) Math.min(MAX_OCCURRENCES, itsCases.get(0).times)));
            }
        });
        return due;
    }

    /**
     * Runs a procedure once. That takes much longer than an interruption, so later steps are interrupted too: on the
     * same node, unless it has recovered.
     */
    private void attempt(TestCluster cluster, ClusterClients clients, Procedure procedure) throws Exception {
        Run run = begin(cluster, procedure, random.nextInt(3) == 0);
        int leader = cluster.leaderNow(cluster.operator.anyMember(random));
        int another = random.nextInt(Integer.MAX_VALUE);
        Map<String, Integer> due = due(procedure);
        Tally tally = tallies.get(procedure);
        int injected = NO_NODE;
        cluster.steps.hold(due);
        cluster.operator.begin(run.action());
        while (!cluster.operator.isIdle()) {
            Held held = cluster.steps.held();
            if (held == null) {
                TimeUnit.MILLISECONDS.sleep(10);
                continue;
            }
            Map<Victim, Integer> victims = Map.of(
                    Victim.HELD, held.node(),
                    Victim.LEADER, leader,
                    Victim.SUBJECT, run.subject(),
                    Victim.ANOTHER, another(cluster, held.node(), another));
            int before = injected == NO_NODE || cluster.isReady(injected) ? NO_NODE : injected;
            List<Case> possible = cases.stream()
                    .filter(one -> one.procedure == procedure && one.step.equals(held.step()))
                    .filter(one -> cluster.node(victims.get(one.victim)).isAlive())
                    .filter(one -> before == NO_NODE || victims.get(one.victim) == before)
                    .toList();
            if (possible.isEmpty()) {
                cluster.steps.pass(held);
                continue;
            }
            Case now = possible.get(random.nextInt(possible.size()));
            cases.remove(now);
            due.remove(now.step);
            tally.tried++;
            injected = victims.get(now.victim);
            System.out.printf(
                    "%tT %-8s %-28s node %d: %-5s of %-7s node %d",
                    System.currentTimeMillis(), procedure, now.step, held.node(), now.damage, now.victim, injected);
            System.out.flush();
            clients.throttle(false);
            TimeUnit.MILLISECONDS.sleep(random.nextInt(MAX_HOLD_MILLIS)); // so that requests run into it
            tally.longestNanos = Math.max(tally.longestNanos, interrupt(cluster, now, run, injected));
            System.out.println();
            clients.throttle(true);
            if (now.damage != Fault.LOSS) {
                cluster.steps.hold(due);
            }
            cluster.repair();
        }
        cluster.steps.release();
        if (injected == NO_NODE) {
            System.out.println(procedure + " did not reach " + due);
            for (String step : due.keySet()) {
                cases.stream()
                        .filter(one -> one.procedure == procedure && one.step.equals(step))
                        .findAny()
                        .ifPresent(cases::remove);
                tally.missed++;
            }
        }
    }

    /** Picks a running node other than the held one, or the held one if there is no other. */
    private static int another(TestCluster cluster, int held, int which) {
        List<Integer> others = cluster.members().stream()
                .filter(node -> node != held && cluster.node(node).isAlive())
                .toList();
        return others.isEmpty() ? held : others.get(which % others.size());
    }

    /** Returns how long it took until all other nodes served clients again, or 0 if they were not a majority. */
    private long interrupt(TestCluster cluster, Case now, Run run, int victim)
            throws IOException, InterruptedException {
        TestNode node = cluster.node(victim);
        boolean isNewcomer = victim == run.subject() && now.procedure == Procedure.REPLACE;
        boolean hasMajority = now.procedure == Procedure.RECOVER
                ? !node.hasData()
                : run.absent() == NO_NODE || run.absent() == victim || isNewcomer;
        boolean wasLost = node.isLost;
        cluster.beginFaults();
        node.isLost = true;
        switch (now.damage) {
            case KILL, LOSS -> cluster.kill(victim);
            case PAUSE -> cluster.pause(victim);
            case CUT -> cluster.isolate(victim);
        }
        cluster.steps.release();
        long start = System.nanoTime();
        long waited = 0;
        if (hasMajority) {
            cluster.probes.awaitService(other -> other == run.subject() && now.procedure != Procedure.RECOVER);
            waited = System.nanoTime() - start;
            System.out.printf(", served after %5d ms", waited / 1_000_000);
            if (waited > MAX_OUTAGE_NANOS) {
                throw new AssertionError("a node was unavailable for " + waited / 1_000_000 + " ms");
            }
        }
        if (!hasMajority || random.nextBoolean()) {
            TimeUnit.MILLISECONDS.sleep(random.nextInt(MAX_DOWNTIME_MILLIS)); // so that timeouts fire
        }
        boolean isLoss = now.damage == Fault.LOSS && hasMajority;
        if (isLoss && cluster.allowDataLoss(victim)) {
            cluster.wipe(victim);
        }
        node.isLost = (wasLost || isLoss && node.isLeaving) && cluster.members().contains(victim);
        cluster.endFaults();
        return waited;
    }
}
