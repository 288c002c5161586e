package io.stave.kafka;

import io.stave.kafka.CountingApplication.Fault;
import io.stave.kafka.CountingApplication.Report;
import io.stave.kafka.CountingApplication.Setup;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import org.apache.kafka.common.utils.Utils;

/**
 * Measures how long an application with one large store is down after a kill under exactly-once. The broker runs in
 * this JVM, and each run of the application in a fresh one.
 */
final class RecoveryBench {

    private static final int KEYS = 1_000_000;
    private static final int KILLS = 3;
    private static final int RECORDS_PER_RUN = 20_000;

    private RecoveryBench() {}

    /** Prints the median restart of each store as a table in Markdown. */
    static void run() throws Exception {
        Path directory = Files.createTempDirectory(Files.createDirectories(Path.of("target")), "kafka-bench");
        try (LoopbackBroker broker = new LoopbackBroker(directory.resolve("broker"))) {
            CountingApplication.sendInput(broker.address(), KEYS + (KILLS + 2) * RECORDS_PER_RUN);
            System.out.println("| Store | Transactional | Records restored | Time until processing resumes |");
            System.out.println("|---|---|--:|--:|");
            for (boolean transactional : List.of(false, true)) {
                for (String store : List.of("RocksDB", "Stave")) {
                    Report median = measure(new Setup(
                            directory.resolve(store + transactional),
                            broker.address(),
                            store.equals("Stave"),
                            transactional,
                            false,
                            KEYS));
                    System.out.printf(
                            Locale.ROOT,
                            "| %s | %s | %,d | %.1f s |%n",
                            store,
                            transactional ? "yes" : "no",
                            median.restored(),
                            median.resumeMillis() / 1e3);
                }
            }
        } finally {
            Utils.delete(directory.toFile());
        }
    }

    private static Report measure(Setup setup) throws Exception {
        List<Report> runs = new ArrayList<>();
        for (int run = 1; run <= KILLS + 1; run++) {
            runs.add(setup.run(Fault.KILL, KEYS + run * RECORDS_PER_RUN, "-XX:TieredStopAtLevel=4"));
        }
        return runs.stream()
                .skip(1)
                .sorted(Comparator.comparingLong(Report::resumeMillis))
                .toList()
                .get(KILLS / 2);
    }
}
