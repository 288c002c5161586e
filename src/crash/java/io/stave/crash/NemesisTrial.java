package io.stave.crash;

import io.stave.crash.Schedule.Entry;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;

/**
 * Has clients use a cluster while everything goes wrong at once, as random {@link Schedule}s have it. After each all is
 * well again, and what the clients were answered is judged. Runs in a {@link Namespace#MACHINE}.
 */
public final class NemesisTrial {

    /** Printed before a schedule that has found something. */
    static final String FOUND = "FOUND BY ";

    private static final int LENGTH = 30;

    private final Map<String, String> settings;
    private Schedule last = new Schedule(List.of());
    private int schedules;
    private int moves;

    private NemesisTrial(String[] arguments) {
        this.settings = Trials.settings(arguments);
    }

    /**
     * Arguments, each as {@code name=value}: {@code directory}, {@code seed}, {@code schedules} or {@code minutes}, or
     * one {@code schedule} to be played, and {@code release}, the class path that the nodes run, if it is another one.
     */
    public static void main(String[] arguments) {
        int exit = 1;
        try {
            exit = new NemesisTrial(arguments).run();
        } catch (Throwable e) {
            e.printStackTrace(System.out);
        }
        System.exit(exit);
    }

    private int run() throws Exception {
        Path directory = Path.of(settings.get("directory"));
        SplittableRandom random = new SplittableRandom(Long.parseLong(settings.get("seed")));
        String release = settings.getOrDefault("release", System.getProperty("java.class.path"));
        long end =
                System.nanoTime() + TimeUnit.MINUTES.toNanos(Long.parseLong(settings.getOrDefault("minutes", "600")));
        String given = settings.get("schedule");
        int most = given != null ? 1 : Integer.parseInt(settings.getOrDefault("schedules", "1000000"));
        List<String> rules = Rules.options(Rules.CLUSTER, "fault", 1, directory);
        try (JudgedCluster judged = new JudgedCluster(directory, rules, release, random.split())) {
            boolean survived = judged.survives(() -> {
                do {
                    last = given != null ? Schedule.parse(given) : Schedule.random(random.split(), LENGTH);
                    play(judged.cluster, last);
                } while (judged.judge() && schedules < most && System.nanoTime() < end);
            });
            System.out.println(schedules + " schedules with " + moves + " moves: " + judged.cluster.deeds());
            if (!survived) {
                System.out.println(FOUND + last);
                return ClusterTrial.CONVICTED;
            }
            return 0;
        }
    }

    private void play(TestCluster cluster, Schedule schedule) throws IOException, InterruptedException {
        System.out.println(schedule);
        if (schedule.has(Move.OLD_COPY)) {
            int node = schedule.entries().stream()
                    .filter(entry -> entry.move() == Move.OLD_COPY)
                    .mapToInt(Entry::node)
                    .max()
                    .orElseThrow();
            if (cluster.members().contains(node)) {
                cluster.copy(node);
            }
        }
        schedule.play(cluster);
        long start = System.nanoTime();
        cluster.heal();
        cluster.awaitWrite();
        schedules++;
        moves += schedule.entries().size();
        System.out.println("  all well after " + (System.nanoTime() - start) / 1_000_000 + " ms");
    }
}
