package io.stave.compare;

import io.stave.compare.Launcher.Ended;
import io.stave.compare.application.ApplicationChild;
import io.stave.compare.application.Engine;
import io.stave.compare.report.ApplicationTable;
import io.stave.compare.result.Measurement.Status;
import io.stave.compare.work.Directories;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/**
 * {@code ./bench applications}: typical application workloads on Stave and SQLite. Each round runs each store in a
 * fresh JVM ({@link ApplicationChild}), and the stores alternate in going first. Prints a Markdown table of medians.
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
        for (long keys : arguments.keys()) {
            System.out.print(new ApplicationBench(arguments, directory).compare(Math.toIntExact(keys)));
        }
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
        for (int round = 1; round <= arguments.rounds(); round++) {
            List<Engine> order =
                    round % 2 == 1 ? List.of(Engine.STAVE, Engine.SQLITE) : List.of(Engine.SQLITE, Engine.STAVE);
            for (Engine engine : order) {
                long start = System.nanoTime();
                table.add(engine, measure(engine, keys));
                System.err.printf(
                        "round %d of %d: %s took %d s%n",
                        round, arguments.rounds(), engine.title(), (System.nanoTime() - start) / 1_000_000_000);
            }
        }
        return table.markdown();
    }

    private Map<String, Double> measure(Engine engine, int keys) throws IOException, InterruptedException {
        Path stores = Files.createDirectory(directory.resolve("stores"));
        Directories.sync(directory);
        Ended ended = new Launcher(arguments, directory.resolve("errors"))
                .run(
                        ApplicationChild.class,
                        HEAP,
                        ApplicationChild.arguments(engine, stores, keys, arguments.seconds()));
        if (ended.status() != Status.OK) {
            throw new IOException(engine.title() + " failed: " + ended.reason());
        }
        Directories.delete(stores);
        return ended.figures();
    }
}
