package io.stave.crash;

import io.stave.crash.TestCluster.Deed;
import java.nio.file.Path;
import java.util.EnumMap;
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

    /** Then another one is founded: shards and upgrades cannot be undone. */
    private static final int SCHEDULES_OF_A_CLUSTER = 8;

    private static final int WORST_CLOCK_MILLIS = 10_000_000;

    private final Map<String, String> settings;
    private final Map<Deed, Integer> deeds = new EnumMap<>(Deed.class);
    private Schedule last = new Schedule(List.of());
    private int schedules;
    private long writes;
    private long reads;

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
        boolean survived;
        do {
            long clock = random.nextBoolean() ? 0 : random.nextInt(-WORST_CLOCK_MILLIS, WORST_CLOCK_MILLIS);
            int drift = random.nextBoolean() ? 0 : Move.drift(random.nextInt(Integer.MAX_VALUE));
            System.out.println("The first clock is wrong by " + clock + " ms, and drifts by " + drift + " in 1000");
            int enough = Math.min(most, schedules + SCHEDULES_OF_A_CLUSTER);
            Path place = directory.resolve("cluster-" + schedules);
            try (JudgedCluster judged = new JudgedCluster(place, rules, release, clock, drift, random.split())) {
                survived = judged.survives(() -> {
                    do {
                        last = given != null ? Schedule.parse(given) : Schedule.random(random.split(), LENGTH);
                        System.out.println(last);
                        last.play(judged.cluster, judged.clients);
                        schedules++;
                    } while (judged.judge() && schedules < enough && System.nanoTime() < end);
                });
                judged.cluster.deeds().forEach((deed, times) -> deeds.merge(deed, times, Integer::sum));
                writes += judged.clients.writes.get();
                reads += judged.clients.reads.get();
            }
        } while (survived && schedules < most && System.nanoTime() < end);
        System.out.println("In all " + schedules + " schedules, " + writes + " writes, " + reads + " reads: " + deeds);
        if (!survived) {
            System.out.println(FOUND + last);
        }
        return survived ? 0 : ClusterTrial.CONVICTED;
    }
}
