package io.stave.compare;

import io.stave.compare.Launcher.Ended;
import io.stave.compare.application.ApplicationChild;
import io.stave.compare.application.ApplicationChild.Job;
import io.stave.compare.application.Engine;
import io.stave.compare.report.ApplicationTable;
import io.stave.compare.report.FirstMinuteReport;
import io.stave.compare.result.Measurement.Status;
import io.stave.compare.work.Directories;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * {@code ./bench applications} and {@code ./bench first-minute}: typical application workloads on Stave and SQLite.
 * Each round runs each store in a fresh JVM ({@link ApplicationChild}), and the stores alternate in going first. Prints
 * a Markdown table of medians.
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
        for (long keys : arguments.keys()) {
            System.out.print(bench.compare(Math.toIntExact(keys)));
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
        if (arguments.rounds() < 1 || !(arguments.seconds() > 0)) {
            throw new IllegalArgumentException("--rounds and --seconds must be positive");
        }
        if (arguments.keys().stream().anyMatch(keys -> keys < MIN_KEYS || keys > MAX_KEYS)) {
            throw new IllegalArgumentException("--keys must be between " + MIN_KEYS + " and " + MAX_KEYS);
        }
        Path directory = Files.createTempDirectory(Files.createDirectories(arguments.directory()), "applications-");
        // Unlike a finally block, a hook also runs after Ctrl-C.
        Runtime.getRuntime().addShutdownHook(new Thread(() -> cleanUp(directory)));
        Machine.facts(directory).forEach((name, value) -> System.err.println(name + ": " + value));
        return new ApplicationBench(arguments, directory);
    }

    /** Waits for the child first, which could otherwise create files during the deletion. */
    private static void cleanUp(Path directory) {
        ProcessHandle.current().children().forEach(child -> {
            child.destroyForcibly();
            child.onExit().join();
        });
        Directories.deleteQuietly(directory);
    }

    private String compare(int keys) throws IOException, InterruptedException {
        ApplicationTable table = new ApplicationTable(keys);
        for (Engine engine : rounds()) {
            Path stores = Files.createDirectory(directory.resolve("stores"));
            table.add(engine, measure(Job.ALL_WORKLOADS, engine, stores, keys));
            Directories.delete(stores);
        }
        return table.markdown();
    }

    private FirstMinuteReport firstMinute(int keys) throws IOException, InterruptedException {
        for (Engine engine : Engine.values()) {
            measure(Job.PREPARE_FIRST_MINUTE, engine, directory.resolve(engine.name()), keys);
        }
        FirstMinuteReport report = new FirstMinuteReport(keys, arguments.seconds());
        for (Engine engine : rounds()) {
            Path store = directory.resolve(engine.name());
            readIntoPageCache(store);
            report.add(engine, measure(Job.FIRST_MINUTE, engine, store, keys));
        }
        return report;
    }

    private static void readIntoPageCache(Path store) throws IOException {
        try (DirectoryStream<Path> files = Files.newDirectoryStream(store)) {
            for (Path file : files) {
                Files.copy(file, OutputStream.nullOutputStream());
            }
        }
    }

    private List<Engine> rounds() {
        List<Engine> turns = new ArrayList<>();
        for (int round = 1; round <= arguments.rounds(); round++) {
            turns.addAll(round % 2 == 1 ? List.of(Engine.STAVE, Engine.SQLITE) : List.of(Engine.SQLITE, Engine.STAVE));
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
