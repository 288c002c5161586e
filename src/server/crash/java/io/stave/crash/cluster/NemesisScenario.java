package io.stave.crash.cluster;

import io.stave.crash.cluster.TestCluster.NodeEvent;
import io.stave.crash.support.Namespace;
import java.io.IOException;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;

/**
 * Runs clients against a cluster while random {@link Schedule}s inject overlapping faults. After each round the cluster
 * is healed and the responses are checked. Runs in a {@link Namespace#MACHINE}.
 */
public final class NemesisScenario {

    /** Printed before a schedule that found a violation. */
    static final String FOUND = "FOUND BY ";

    private static final int LENGTH = 30;

    /** After this many rounds a new cluster is created, because splits and upgrades cannot be undone. */
    private static final int ROUNDS_PER_CLUSTER = 8;

    /** By then nearly all nodes are upgraded. */
    private static final int ROUNDS_PER_UPGRADE = 2;

    private final Map<String, String> settings;
    private final String release;
    private final boolean upgrades;
    private final Map<NodeEvent, Integer> events = new EnumMap<>(NodeEvent.class);
    private final long end;

    /** The faults applied to the current cluster so far. */
    private Schedule schedule;

    private int clusters;
    private int rounds;
    private long writes;
    private long reads;

    private NemesisScenario(String[] arguments) {
        this.settings = Scenarios.settings(arguments);
        this.release = settings.getOrDefault("release", System.getProperty("java.class.path"));
        this.upgrades = TestCluster.isOld(release);
        this.end = System.nanoTime() + TimeUnit.MINUTES.toNanos(Long.parseLong(settings.get("minutes")));
    }

    /**
     * Runs the scenario. Arguments have the form {@code name=value}: {@code directory}, {@code seed}, {@code minutes},
     * and optionally a {@code schedule} to replay and {@code release}, an alternative class path for the nodes.
     */
    public static void main(String[] arguments) {
        int exit = 1;
        try {
            exit = new NemesisScenario(arguments).run();
        } catch (Throwable e) {
            e.printStackTrace(System.out);
        }
        System.exit(exit);
    }

    private int run() throws Exception {
        Path directory = Path.of(settings.get("directory"));
        SplittableRandom random = new SplittableRandom(Long.parseLong(settings.get("seed")));
        String given = settings.get("schedule");
        List<String> rules = ClusterRules.options("fault", directory);
        boolean survived;
        do {
            schedule = given != null
                    ? Schedule.parse(given)
                    : upgrades ? new Schedule(0, 0, List.of()) : Schedule.founding(random);
            Path place = directory.resolve("cluster-" + rounds);
            try (CheckedCluster checked =
                    new CheckedCluster(place, rules, release, schedule.clock(), schedule.drift(), random.split())) {
                survived = checked.survives(() -> {
                    if (given != null ? playGiven(checked) : playRandom(checked, random)) {
                        backUp(checked.cluster);
                    }
                });
                checked.cluster.events().forEach((event, times) -> events.merge(event, times, Integer::sum));
                writes += checked.clients.writes.get();
                reads += checked.clients.reads.get();
            }
        } while (survived && given == null && System.nanoTime() < end);
        System.out.println("In all " + rounds + " rounds, " + writes + " writes, " + reads + " reads: " + events);
        if (!survived) {
            System.out.println(FOUND + schedule);
        }
        return survived ? 0 : ClusterScenario.VIOLATION_EXIT_CODE;
    }

    private boolean playGiven(CheckedCluster checked) throws IOException, InterruptedException {
        for (Schedule round : schedule.rounds()) {
            if (!play(checked, round)) {
                return false;
            }
        }
        return true;
    }

    private boolean playRandom(CheckedCluster checked, SplittableRandom random)
            throws IOException, InterruptedException {
        // Splits are permanent, so otherwise nearly all rounds would have shards.
        boolean maySplit = clusters++ % 2 == 1;
        do {
            schedule = schedule.withRound(random.split(), LENGTH, maySplit, upgrades);
            if (!play(checked, schedule.lastRound())) {
                return false;
            }
        } while (schedule.rounds().size() < (upgrades ? ROUNDS_PER_UPGRADE : ROUNDS_PER_CLUSTER)
                && System.nanoTime() < end);
        return true;
    }

    /** Returns whether no violation was found. */
    private boolean play(CheckedCluster checked, Schedule round) throws IOException, InterruptedException {
        System.out.println(round);
        round.play(checked.cluster, checked.clients);
        rounds++;
        return checked.check();
    }

    /** Faults may prevent a schedule's backups, but a healed cluster must complete one. */
    private static void backUp(TestCluster cluster) throws IOException, InterruptedException {
        long begun = System.nanoTime();
        int before = backups(cluster);
        while (backups(cluster) == before) {
            if (cluster.isOverdue(begun)) {
                throw new AssertionError("a healthy cluster failed to complete a backup");
            }
            cluster.backUp(cluster.members().first());
        }
    }

    private static int backups(TestCluster cluster) {
        return cluster.events().getOrDefault(NodeEvent.BACKUP, 0)
                + cluster.events().getOrDefault(NodeEvent.BACKUP_OF_SHARDS, 0);
    }
}
