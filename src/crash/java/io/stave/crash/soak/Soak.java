package io.stave.crash.soak;

import io.stave.Stats;
import io.stave.Stave;
import io.stave.crashtest.runner.Jvm;
import io.stave.crashtest.runner.Scratch;
import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * Ages one store under {@link Traffic}, with background merges alone, and fails if a {@link Resource} has a rising
 * {@link Trend}. It runs in a JVM of its own, because it measures the whole process.
 *
 * <p>There are two stages, with a table each. The first reopens the store in every turnover, which shows what a close
 * leaves behind. The second keeps it open, which shows what only a close would free.
 */
final class Soak {

    private static final double KIB = 1024;
    private static final Duration TIMEOUT = Duration.ofDays(7);
    private static final long POLL_MILLIS = 5;
    private static final int MAX_POLLS = 200;

    /** What is sampled after each turnover, with the growth that is tolerated: a share of its level plus a constant. */
    private enum Resource {
        DISK("disk, KiB", 0.002, 256),
        TOMBSTONES("tombstones, KiB", 0.1, 64),
        HEAP("heap, KiB", 0.02, 128),
        DIRECT("direct buffers, KiB", 0.02, 128),
        /** Includes what the JIT compiler and malloc keep. */
        OFF_HEAP("all off-heap memory, KiB", 0, 8192),
        MAPPINGS("mappings", 0, 16),
        DESCRIPTORS("descriptors", 0, 8),
        THREADS("threads", 0, 4),
        CPU("CPU per operation, ns", 0.3, 0);

        final String title;
        final double share;
        final double constant;

        Resource(String title, double share, double constant) {
            this.title = title;
            this.share = share;
            this.constant = constant;
        }
    }

    private final Path directory;
    private final Traffic traffic;
    private final int turnovers;
    private final boolean checksCpu;
    private final List<String> rising = new ArrayList<>();
    private Stave store;

    private Soak(Path directory, Traffic traffic, int turnovers, boolean checksCpu) {
        this.directory = directory;
        this.traffic = traffic;
        this.turnovers = turnovers;
        this.checksCpu = checksCpu;
        store = Stave.open(directory, traffic.options());
    }

    /** Runs a soak with the given number of turnovers per stage, and prints its tables. */
    static void run(int turnovers, int scale, boolean checksCpu) throws IOException, InterruptedException {
        if (turnovers < Trend.MIN_SAMPLES || scale < 1) {
            throw new IllegalArgumentException("expected at least " + Trend.MIN_SAMPLES
                    + " turnovers and a scale of at least 1, got " + turnovers + " and " + scale);
        }
        long seed = Long.getLong("stave.crash.seed", System.nanoTime());
        String release = System.getProperty("stave.crash.release", "");
        String classPath =
                (release.isEmpty() ? "" : release + File.pathSeparator) + System.getProperty("java.class.path");
        String heap = (48 + 16 * scale) + "m";
        // A full collection must leave no dead objects in place, or they would count as heap.
        List<String> options = List.of("-Xms" + heap, "-Xmx" + heap, "-XX:+AlwaysPreTouch", "-XX:MarkSweepDeadRatio=0");
        Scratch scratch = Scratch.create("soak");
        List<String> arguments =
                List.of(scratch.path().toString(), "" + scale, "" + seed, "" + turnovers, "" + checksCpu);
        try (Jvm child = Jvm.start(List.of(), classPath, Soak.class.getName(), options, arguments)) {
            int exit = child.join(TIMEOUT);
            String output = String.join("\n", child.lines(""));
            if (exit != 0) {
                throw new AssertionError(
                        "soak with -Dstave.test.seed=" + seed + ", evidence in " + scratch.path() + ":\n" + output);
            }
            System.out.println(output);
        }
        scratch.delete();
    }

    public static void main(String[] args) throws IOException, InterruptedException {
        Traffic traffic = new Traffic(Integer.parseInt(args[1]), Long.parseLong(args[2]));
        Soak soak = new Soak(Path.of(args[0]), traffic, Integer.parseInt(args[3]), Boolean.parseBoolean(args[4]));
        traffic.load(soak.store);
        soak.stage("with restarts", true);
        soak.stage("without restarts", false);
        soak.store.close();
        if (!soak.rising.isEmpty()) {
            System.out.println("Rising: " + String.join(", ", soak.rising));
            System.exit(1);
        }
    }

    private void stage(String name, boolean restarts) throws IOException, InterruptedException {
        // Allocated in advance, so that the samples do not grow the heap.
        Map<Resource, double[]> samples = new EnumMap<>(Resource.class);
        for (Resource resource : Resource.values()) {
            samples.put(resource, new double[turnovers]);
        }
        for (int turnover = 0; turnover < turnovers; turnover++) {
            long cpu = Footprint.cpuNanos();
            long operations = traffic.operations();
            traffic.turnOver(store);
            if (restarts) {
                store.close();
                store = Stave.open(directory, traffic.options());
            }
            traffic.check(store);
            awaitMerges();
            double cpuPerOperation = (double) (Footprint.cpuNanos() - cpu) / (traffic.operations() - operations);
            for (Resource resource : Resource.values()) {
                samples.get(resource)[turnover] = sample(resource, cpuPerOperation);
            }
        }
        report(name, samples);
    }

    /** Lets merges catch up, so that a sample does not depend on how much CPU time a busy machine gave them. */
    private void awaitMerges() throws InterruptedException {
        long count = -1;
        for (int poll = 0; poll < MAX_POLLS; poll++) {
            Stats.Merges merges = store.stats().merges();
            if (!merges.running() && merges.count() == count) {
                return;
            }
            count = merges.running() ? -1 : merges.count();
            Thread.sleep(POLL_MILLIS);
        }
    }

    private double sample(Resource resource, double cpuPerOperation) throws IOException {
        return switch (resource) {
            case DISK -> Footprint.diskBytes(directory) / KIB;
            case TOMBSTONES -> store.stats().space().tombstoneBytes() / KIB;
            case HEAP -> Footprint.heapBytes() / KIB;
            case DIRECT -> Footprint.directBytes() / KIB;
            case OFF_HEAP -> Footprint.offHeapBytes() / KIB;
            case MAPPINGS -> Footprint.mappings();
            case DESCRIPTORS -> Footprint.descriptors();
            case THREADS -> Footprint.threads();
            case CPU -> cpuPerOperation;
        };
    }

    private void report(String stage, Map<Resource, double[]> samples) {
        System.out.printf(
                "%-32s%10s%10s%10s%11s%n", turnovers + " turnovers " + stage, "early", "middle", "late", "tolerance");
        samples.forEach((resource, series) -> {
            Trend trend = Trend.of(series);
            double tolerance = resource.share * trend.early() + resource.constant;
            String verdict = resource == Resource.CPU && !checksCpu ? "  not checked" : "";
            if (verdict.isEmpty() && trend.rises(tolerance)) {
                verdict = "  RISES";
                rising.add(resource + " " + stage);
            }
            System.out.printf(
                    Locale.ROOT,
                    "  %-30s%,10.0f%,10.0f%,10.0f%,11.0f%s%n",
                    resource.title,
                    trend.early(),
                    trend.middle(),
                    trend.late(),
                    tolerance,
                    verdict);
        });
    }
}
