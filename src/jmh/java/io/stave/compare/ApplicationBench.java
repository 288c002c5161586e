package io.stave.compare;

import io.stave.compare.Launcher.Ended;
import io.stave.compare.application.ApplicationChild;
import io.stave.compare.application.ApplicationChild.Job;
import io.stave.compare.application.Engine;
import io.stave.compare.report.ApplicationTable;
import io.stave.compare.report.FirstMinuteReport;
import io.stave.compare.report.Rounds;
import io.stave.compare.result.Measurement.Status;
import io.stave.compare.work.CacheWarmer;
import io.stave.compare.work.Directories;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * {@code ./bench applications}, {@code first-minute}, {@code replica}, {@code cold} and {@code young-data}: typical
 * application workloads on Stave and another store. Each round runs each store in a fresh JVM
 * ({@link ApplicationChild}), and the stores alternate in going first. Prints a Markdown table of medians.
 */
final class ApplicationBench {
    private static final String HEAP = "512m";
    private static final int MIN_KEYS = 100;
    private static final int MAX_KEYS = 1_000_000_000;

    private final Arguments arguments;
    private final Path directory;

    private ApplicationBench(Arguments arguments, Path directory) {
        this.arguments = arguments;
        this.directory = directory;
    }

    static void run(Arguments arguments) throws Exception {
        ApplicationBench bench = create(arguments);
        for (int keys : bench.sizes()) {
            System.out.print(
                    ApplicationTable.applications(keys, bench.compare(Job.ALL_WORKLOADS, Engine.SQLITE, keys)));
        }
    }

    static void runReplica(Arguments arguments) throws Exception {
        ApplicationBench bench = create(arguments);
        for (int keys : bench.sizes()) {
            System.out.print(ApplicationTable.replica(keys, bench.compare(Job.REPLICA, Engine.ROCKSDB, keys)));
        }
    }

    static void runCold(Arguments arguments) throws Exception {
        ApplicationBench bench = create(arguments);
        for (int keys : bench.sizes()) {
            System.out.print(ApplicationTable.cold(keys, bench.compare(Job.COLD, Engine.ROCKSDB, keys)));
        }
    }

    static void runYoungData(Arguments arguments) throws Exception {
        ApplicationBench bench = create(arguments);
        for (int keys : bench.sizes()) {
            System.out.print(ApplicationTable.youngData(
                    bench.compare(Job.CACHE, Engine.ROCKSDB, keys), bench.compare(Job.LOG, Engine.ROCKSDB, keys)));
        }
    }

    /** Also draws the chart of the first minute into the documentation. */
    static void runFirstMinute(Arguments arguments) throws Exception {
        if (arguments.keys().size() != 1) {
            throw new IllegalArgumentException("--keys takes one number here");
        }
        FirstMinuteReport report =
                create(arguments).firstMinute(Math.toIntExact(arguments.keys().get(0)));
        System.out.print(report.markdown());
        System.err.println("written: " + report.writeChart(arguments.docs()));
    }

    private static ApplicationBench create(Arguments arguments) throws Exception {
        return new ApplicationBench(arguments, prepare(arguments, "applications-"));
    }

    /** Checks the options, describes the machine, and returns a new directory that is deleted on exit. */
    static Path prepare(Arguments arguments, String prefix) throws Exception {
        if (arguments.rounds() < 1 || !(arguments.seconds() > 0)) {
            throw new IllegalArgumentException("--rounds and --seconds must be positive");
        }
        if (arguments.keys().stream().anyMatch(keys -> keys < MIN_KEYS || keys > MAX_KEYS)) {
            throw new IllegalArgumentException("--keys must be between " + MIN_KEYS + " and " + MAX_KEYS);
        }
        Path directory = Files.createTempDirectory(Files.createDirectories(arguments.directory()), prefix);
        // Unlike a finally block, a hook also runs after Ctrl-C.
        Runtime.getRuntime().addShutdownHook(new Thread(() -> cleanUp(directory)));
        Machine.facts(directory).forEach((name, value) -> System.err.println(name + ": " + value));
        return directory;
    }

    /** Waits for the child first, which could otherwise create files during the deletion. */
    private static void cleanUp(Path directory) {
        ProcessHandle.current().children().forEach(child -> {
            child.destroyForcibly();
            child.onExit().join();
        });
        Directories.deleteQuietly(directory);
    }

    private List<Integer> sizes() {
        return arguments.keys().stream().map(Math::toIntExact).toList();
    }

    private Rounds compare(Job job, Engine other, int keys) throws IOException, InterruptedException {
        Rounds rounds = new Rounds(other);
        for (Engine engine : turns(other)) {
            Path stores = Files.createDirectory(directory.resolve("stores"));
            rounds.add(engine, measure(job, engine, stores, keys));
            Directories.delete(stores);
        }
        return rounds;
    }

    private FirstMinuteReport firstMinute(int keys) throws IOException, InterruptedException {
        Rounds rounds = new Rounds(Engine.SQLITE);
        for (Engine engine : rounds.engines()) {
            measure(Job.PREPARE_FIRST_MINUTE, engine, directory.resolve(engine.name()), keys);
        }
        for (Engine engine : turns(Engine.SQLITE)) {
            Path store = directory.resolve(engine.name());
            CacheWarmer.files(store);
            rounds.add(engine, measure(Job.FIRST_MINUTE, engine, store, keys));
        }
        return new FirstMinuteReport(keys, arguments.seconds(), rounds);
    }

    private List<Engine> turns(Engine other) {
        List<Engine> turns = new ArrayList<>();
        for (int round = 1; round <= arguments.rounds(); round++) {
            turns.addAll(round % 2 == 1 ? List.of(Engine.STAVE, other) : List.of(other, Engine.STAVE));
        }
        return turns;
    }

    private Map<String, Double> measure(Job job, Engine engine, Path stores, int keys)
            throws IOException, InterruptedException {
        Directories.sync(directory);
        long start = System.nanoTime();
        Ended ended = new Launcher(arguments, directory.resolve("errors"))
                .run(
                        ApplicationChild.class,
                        HEAP,
                        ApplicationChild.arguments(job, engine, stores, keys, arguments.seconds()));
        if (ended.status() != Status.OK) {
            throw new IOException(engine.title() + " failed: " + ended.reason());
        }
        System.err.printf("%s took %d s%n", engine.title(), (System.nanoTime() - start) / 1_000_000_000);
        return ended.figures();
    }
}
