package io.stave.compare;

import io.stave.compare.FeedWorkloads.Backlog;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.IntToDoubleFunction;
import java.util.stream.IntStream;

/**
 * Compares the change feeds of one Stave server and one etcd server on this machine, measured alternately. Both fsync
 * every write and use the same gRPC client, with one call per watcher. Timed workloads request events with values.
 */
final class ChangesBench {

    private static final int TURNS = 3;
    private static final int IDLE_WATCHERS = 10_000;
    private static final int CHANGES = 1_000_000;
    private static final int FEW_KEYS = 10_000;
    private static final int WARM_UP_SECONDS = 15;
    private static final int TURN_SECONDS = 3;

    /** The time limit for {@link #TURNS} rounds: five minutes, less a few seconds to stop the servers. */
    private static final Duration TIME_LIMIT = Duration.ofSeconds(290);

    /** One round for one server; returns a result for each row. */
    private interface Turn {
        double[] measure() throws Exception;
    }

    private final Instant began = Instant.now();
    private final int turns;
    private final int divisor;
    private final Instant deadline;

    private ChangesBench(int turns, int divisor) {
        if (turns < 1 || divisor < 1 || divisor > FEW_KEYS) {
            throw new IllegalArgumentException("TURNS must be at least 1, and DIVISOR between 1 and " + FEW_KEYS);
        }
        this.turns = turns;
        this.divisor = divisor;
        this.deadline =
                began.plus(TIME_LIMIT.multipliedBy(Math.max(turns, TURNS)).dividedBy(TURNS));
    }

    /**
     * Runs the benchmark and prints a table. Optional arguments: the number of rounds, and a divisor for sizes and
     * durations.
     */
    static void run(List<String> words) throws Exception {
        Servers.require("etcd");
        new ChangesBench(
                        words.isEmpty() ? TURNS : Integer.parseInt(words.get(0)),
                        words.size() < 2 ? 1 : Integer.parseInt(words.get(1)))
                .run();
    }

    private void run() throws Exception {
        System.out.println("| work | Stave | etcd | Stave / etcd |\n|---|--:|--:|--:|");
        int idle = IDLE_WATCHERS / divisor;
        compare(
                text("%,d idle watchers", idle),
                () -> hold(this::startStave, idle),
                () -> hold(this::startEtcd, idle),
                "resident KiB for each",
                "resident MiB of the server");
        try (Servers programs = new Servers();
                FeedWorkloads stave = startStave(programs);
                FeedWorkloads etcd = startEtcd(programs)) {
            stave.awaitServer();
            etcd.awaitServer();
            compareLive(stave, etcd);
            compareCatchingUp(stave, etcd, FEW_KEYS / divisor);
            compareCatchingUp(stave, etcd, CHANGES / divisor);
        }
        System.out.println("\nEach watcher had the last version of each key. The run took "
                + Duration.between(began, Instant.now()).toSeconds() + " s.");
    }

    /** Starts a server. */
    private interface Starter {
        FeedWorkloads start(Servers programs) throws IOException;
    }

    /** Starts a new server for each round, because a used one has spare resident memory. */
    private static double[] hold(Starter starter, int watchers) throws Exception {
        try (Servers programs = new Servers();
                FeedWorkloads works = starter.start(programs)) {
            works.awaitServer();
            return works.hold(watchers);
        }
    }

    private void compareLive(FeedWorkloads stave, FeedWorkloads etcd) throws Exception {
        double seconds = (double) TURN_SECONDS / divisor;
        double[] unusedWarmUp = stave.deliver(10, (double) WARM_UP_SECONDS / divisor);
        double[] unusedToo = etcd.deliver(10, seconds);
        for (int watchers : new int[] {1, 100}) {
            compare(
                    watchers == 1 ? "1 watcher" : watchers + " watchers",
                    () -> stave.deliver(watchers, seconds),
                    () -> etcd.deliver(watchers, seconds),
                    "events, k/s",
                    "puts, k/s");
        }
        compare(
                "time to the event",
                () -> stave.latency(seconds),
                () -> etcd.latency(seconds),
                "from the acknowledgement, median, us",
                "from the acknowledgement, 99 %, us",
                "from sending the put, median, us",
                "from sending the put, 99 %, us");
    }

    /** Writes once and reads in every round, because writing takes most of the time. */
    private void compareCatchingUp(FeedWorkloads stave, FeedWorkloads etcd, int keys) throws Exception {
        int changes = CHANGES / divisor;
        Backlog ours = stave.fallBehind(changes, keys);
        Backlog theirs = etcd.fallBehind(changes, keys);
        compare(
                text("catching up with %,d changes of %,d keys", changes, keys),
                () -> stave.catchUp(ours),
                () -> etcd.catchUp(theirs),
                "ms",
                "events");
    }

    private FeedWorkloads startStave(Servers programs) throws IOException {
        int port = Servers.freePort();
        Process server = programs.startStave(
                "serve", "--data", programs.directory("stave"), "--http-port", "" + port, "--redis-port", "0");
        return new FeedWorkloads(new StaveFeed(port), server, deadline);
    }

    private FeedWorkloads startEtcd(Servers programs) throws IOException {
        int port = Servers.freePort();
        Process server =
                programs.startEtcd(0, port, List.of(Servers.freePort()), "--max-txn-ops=" + FeedWorkloads.BATCH);
        return new FeedWorkloads(new EtcdFeed(port), server, deadline);
    }

    private void compare(String work, Turn stave, Turn etcd, String... rows) throws Exception {
        List<double[]> ours = new ArrayList<>();
        List<double[]> theirs = new ArrayList<>();
        for (int turn = 0; turn < turns; turn++) {
            ours.add(stave.measure());
            theirs.add(etcd.measure());
        }
        for (int i = 0; i < rows.length; i++) {
            int row = i;
            double our = median(turn -> ours.get(turn)[row]);
            double their = median(turn -> theirs.get(turn)[row]);
            double ratio = median(turn -> ours.get(turn)[row] / theirs.get(turn)[row]);
            // An event may precede the acknowledgement, and a ratio of negative times is meaningless.
            String shown = our > 0 && their > 0 && ratio > 0 ? text("%.2f", ratio) : "";
            System.out.println(text("| %s: %s | %s | %s | %s |", work, rows[row], figure(our), figure(their), shown));
        }
    }

    private double median(IntToDoubleFunction ofTurn) {
        return ServerBench.median(IntStream.range(0, turns).mapToDouble(ofTurn).toArray());
    }

    private static String figure(double value) {
        return text(Math.abs(value) < 100 ? "%.1f" : "%,.0f", value);
    }

    private static String text(String form, Object... values) {
        return String.format(Locale.ROOT, form, values);
    }
}
