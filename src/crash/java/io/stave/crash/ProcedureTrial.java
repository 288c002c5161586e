package io.stave.crash;

import static io.stave.crash.TestCluster.NOBODY;
import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;

import io.stave.crash.Procedure.Run;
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
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;

/**
 * Changes a cluster while clients use it, and has something go wrong at each step of each {@link Procedure}: the node
 * that comes to the step is held there, and it or another one is killed, paused, cut off or lost. Runs in a
 * {@link Namespace#MACHINE}.
 */
public final class ProcedureTrial {

    /** What is done to a node. */
    private enum Damage {
        KILL,
        PAUSE,
        CUT,
        /** It never starts again; a new node gets its address. */
        LOSS
    }

    /** To which node. */
    private enum Victim {
        /** The one that came to the step. */
        HELD,
        LEADER,
        /** The one that the procedure is about. */
        SUBJECT,
        ANOTHER
    }

    /** One of all that is to be tried; the step was seen so many times at one node. */
    private record Case(Procedure procedure, String step, long times, Victim victim, Damage damage) {
        String place() {
            return procedure + " " + step;
        }

        /** A founder is alone, and nothing survives the loss of the last node. */
        boolean makesSense() {
            return switch (procedure) {
                case FOUND -> victim == Victim.HELD && damage == Damage.KILL;
                case RECOVER -> damage != Damage.LOSS;
                default -> true;
            };
        }
    }

    /** What has come of the cases of a procedure. */
    private static final class Tally {
        private int steps;
        private int cases;
        private int tried;
        private int missed;
        private long longestNanos;
    }

    private static final int MOST_TIMES = 3;
    private static final int MOST_WRITES = 30;
    private static final int LONGEST_ABSENCE_MILLIS = 6_000;

    /** Ten seconds are promised to users, but all nodes and clients share this machine. */
    private static final long LONGEST_NANOS = TimeUnit.SECONDS.toNanos(30);

    private final Map<String, String> settings;
    private final SplittableRandom random;
    private final long end;

    /** Those whose steps are not known yet. */
    private final Deque<Procedure> unknown = new ArrayDeque<>();

    private final List<Case> cases = new ArrayList<>();
    private final Map<Procedure, Tally> tallies = new EnumMap<>(Procedure.class);

    private ProcedureTrial(String[] arguments) {
        this.settings = Trials.settings(arguments);
        this.random = new SplittableRandom(Long.parseLong(settings.get("seed")));
        this.end = System.nanoTime() + TimeUnit.MINUTES.toNanos(Long.parseLong(settings.get("minutes")));
        Arrays.stream(settings.get("procedures").split(","))
                .map(Procedure::valueOf)
                .forEach(unknown::add);
    }

    /**
     * Arguments, each as {@code name=value}: {@code directory}, {@code seed}, {@code minutes}, {@code procedures} by
     * their names, and with what a cluster begins: so many {@code shards}, and the class path {@code release}.
     */
    public static void main(String[] arguments) {
        int exit = 1;
        try {
            exit = new ProcedureTrial(arguments).run();
        } catch (Throwable e) {
            e.printStackTrace(System.out);
        }
        System.exit(exit);
    }

    private int run() throws Exception {
        Path directory = Path.of(settings.get("directory"));
        List<String> rules = Rules.options(Rules.STEPS, "step", 1, directory);
        String release = settings.getOrDefault("release", System.getProperty("java.class.path"));
        boolean survived;
        do {
            try (JudgedCluster judged =
                    new JudgedCluster(directory.resolve("cluster"), rules, release, 0, random.split())) {
                judged.clients.slowDown();
                survived = judged.survives(() -> useUp(judged));
            }
        } while (survived && isUnfinished());
        System.out.println("| Procedure | Steps | Cases | Tried | Step did not come | Longest wait |");
        tallies.forEach((procedure, tally) -> System.out.printf(
                "| %s | %d | %d | %d | %d | %.1f s |%n",
                procedure, tally.steps, tally.cases, tally.tried, tally.missed, tally.longestNanos / 1e9));
        return survived ? 0 : ClusterTrial.CONVICTED;
    }

    private boolean isUnfinished() {
        return !(unknown.isEmpty() && cases.isEmpty()) && System.nanoTime() < end;
    }

    /** Goes on until something is wrong, or until the next procedure takes a new cluster. */
    private void useUp(JudgedCluster judged) throws Exception {
        TestCluster cluster = judged.cluster;
        int shards = Integer.parseInt(settings.getOrDefault("shards", "1"));
        if (shards > 1) {
            cluster.operator.divide(shards);
        }
        for (boolean isNew = true; isUnfinished() && judged.judge(); isNew = false) {
            Case next = unknown.isEmpty() ? next(cluster) : null;
            Procedure procedure = next == null ? unknown.getFirst() : next.procedure;
            if (!procedure.isPossible(cluster)) {
                if (isNew) {
                    throw new IllegalArgumentException(procedure + " cannot be done with such a cluster");
                }
                return;
            }
            while (cluster.members().size() != procedure.nodes()) {
                Procedure means = cluster.members().size() < procedure.nodes() ? Procedure.JOIN : Procedure.REMOVE;
                means.begin(cluster, random).finish(cluster);
            }
            if (next == null) {
                learn(cluster, unknown.removeFirst());
            } else {
                cases.remove(next);
                attempt(cluster, next);
            }
            cluster.heal();
            cluster.probes.awaitService(node -> false);
        }
    }

    /** Does a procedure undisturbed to learn its steps, and combines them with all that may go wrong. */
    private void learn(TestCluster cluster, Procedure procedure) throws Exception {
        Map<String, Long> steps;
        int times = 0;
        do { // On a busy machine a node that starts may take the others for down, and ask for a restart later.
            if (times++ == MOST_TIMES) {
                throw new AssertionError("a node has to be helped, though nothing disturbs " + procedure);
            }
            cluster.heal();
            Run run = procedure.begin(cluster, random);
            cluster.steps.begin();
            run.finish(cluster);
            steps = cluster.steps.end();
        } while (cluster.wasHelped());
        System.out.println(procedure + ": " + steps);
        int before = cases.size();
        steps.forEach((step, seen) -> {
            for (Victim victim : Victim.values()) {
                for (Damage damage : Damage.values()) {
                    cases.add(new Case(procedure, step, seen, victim, damage));
                }
            }
        });
        cases.removeIf(one -> !one.makesSense());
        Tally tally = tallies.computeIfAbsent(procedure, unused -> new Tally());
        tally.steps = steps.size();
        tally.cases = cases.size() - before;
    }

    /** One of a step that was tried least, so that a run that ends early has been everywhere. */
    private Case next(TestCluster cluster) {
        Map<String, Long> left = cases.stream().collect(groupingBy(Case::place, counting()));
        Comparator<Case> order = Comparator.comparingLong((Case one) -> {
                    Tally tally = tallies.get(one.procedure);
                    return tally.cases / tally.steps - left.get(one.place());
                })
                .thenComparing(one -> one.procedure.nodes() != cluster.members().size());
        Case first = Collections.min(cases, order);
        List<Case> equal =
                cases.stream().filter(one -> order.compare(one, first) == 0).toList();
        return equal.get(random.nextInt(equal.size()));
    }

    private void attempt(TestCluster cluster, Case now) throws Exception {
        cluster.awaitWrites(random.nextInt(MOST_WRITES)); // that there is something to lose
        Run run = now.procedure.begin(cluster, random);
        int leader = cluster.leaderNow(cluster.operator.anyMember(random));
        System.out.printf(
                "%tT %-8s %-32s %-8s %-6s",
                System.currentTimeMillis(), now.procedure, now.step, now.victim, now.damage);
        System.out.flush();
        cluster.steps.hold(now.step, 1 + random.nextInt((int) Math.min(MOST_TIMES, now.times)));
        cluster.operator.begin(run.action());
        int held = cluster.steps.held();
        while (held == NOBODY && !cluster.operator.isIdle()) {
            TimeUnit.MILLISECONDS.sleep(2);
            held = cluster.steps.held();
        }
        Tally tally = tallies.get(now.procedure);
        if (held == NOBODY) {
            tally.missed++;
            System.out.print(" did not come");
        } else {
            tally.tried++;
            int victim =
                    switch (now.victim) {
                        case HELD -> held;
                        case LEADER -> leader;
                        case SUBJECT -> run.subject();
                        case ANOTHER -> cluster.operator.other(held, random.nextInt(Integer.MAX_VALUE));
                    };
            System.out.printf(" node %d at node %d", held, victim);
            tally.longestNanos = Math.max(tally.longestNanos, interrupt(cluster, now, run, victim));
        }
        cluster.steps.release();
        cluster.repair();
        cluster.operator.finish();
        System.out.println();
    }

    /** Returns how long it took until all others served clients again; 0 if they were no majority. */
    private long interrupt(TestCluster cluster, Case now, Run run, int victim)
            throws IOException, InterruptedException {
        boolean isNewcomer = victim == run.subject() && now.procedure == Procedure.REPLACE;
        boolean hasMajority =
                now.procedure != Procedure.RECOVER && (run.absent() == NOBODY || run.absent() == victim || isNewcomer);
        TestNode node = cluster.node(victim);
        boolean wasLost = node.isLost;
        cluster.disturb();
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
            cluster.probes.awaitService(other -> other == victim || other == run.subject() || other == run.absent());
            waited = System.nanoTime() - start;
            System.out.printf(", served after %5d ms", waited / 1_000_000);
            if (waited > LONGEST_NANOS) {
                throw new AssertionError("some node did not serve for " + waited / 1_000_000 + " ms");
            }
        }
        if (!hasMajority || random.nextBoolean()) {
            TimeUnit.MILLISECONDS.sleep(random.nextInt(LONGEST_ABSENCE_MILLIS)); // for timeouts to strike
        }
        boolean isLoss = now.damage == Damage.LOSS && hasMajority;
        if (isLoss && cluster.spoil(victim)) {
            cluster.wipe(victim);
        }
        node.isLost = (wasLost || isLoss && node.isLeaving) && cluster.members().contains(victim);
        cluster.calm();
        return waited;
    }
}
