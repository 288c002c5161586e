package io.stave.compare.report;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.compare.result.Measurement;
import io.stave.compare.result.Measurement.Status;
import io.stave.compare.result.Run;
import io.stave.compare.result.Spread;
import io.stave.compare.work.LongRunWorkload;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that the report shows what was measured: ratios, where other stores win, and failed runs. */
class ReportTest {
    @TempDir
    private Path root;

    @Test
    void numbersHaveThreeSignificantDigits() {
        assertEquals("1.23 M/s", Unit.RATE.text(1_234_567));
        assertEquals("1.00 M/s", Unit.RATE.text(999_999));
        assertEquals("999/s", Unit.RATE.text(999));
        assertEquals("250 ms", Unit.SECONDS.text(0.25));
        assertEquals("1.50 GiB", Unit.BYTES.text(3L << 29));
        assertEquals("1.10 M/s (0.90–1.20)", Unit.RATE.text(new Spread(1.1e6, 9e5, 1.2e6, 3)));
        assertEquals("0.089×", Text.times(1 / 11.2));
    }

    @Test
    void spreadsAndRatiosAndLossesAndFailuresAreShown() throws IOException {
        String page = page(
                List.of(
                        measured(0, "load", "stave", "PUT", 700),
                        measured(1, "load", "stave", "PUT", 900),
                        measured(2, "load", "stave", "PUT", 600),
                        measured("load", "rocksdb-tuned", 100),
                        measured("get-1", "stave", 100),
                        measured("get-1", "lmdb", 200),
                        new Measurement(
                                0, "get-1", "rocksdb-tuned", "PUT", 1_000, 1024, Status.FAILED, "broke", 1, Map.of())),
                "PROCESS_CRASH");
        assertTrue(page.contains("| Load, single puts | 700/s (600–900) | 100/s, 7.0× |  |"), page);
        assertTrue(page.contains("| Get, 1 thread | 100/s | failed | **200/s, 0.50×** |"), page);
        assertTrue(page.contains("lmdb is faster at gets in memory."), page);
        assertTrue(page.contains("rocksdb-tuned, get-1, 1,024-byte values, round 1: failed, broke"), page);
        assertEquals(page.indexOf("700/s"), page.lastIndexOf("700/s"), page);
    }

    @Test
    void batchesAreComparedOnlyWithBatches() throws IOException {
        String page = page(
                List.of(
                        measured("load", "stave", 200),
                        measured(0, "load", "stave", "BATCH", 800),
                        measured("load", "rocksdb-tuned", 100),
                        measured(0, "load", "lmdb", "BATCH", 50)),
                "PROCESS_CRASH");
        assertTrue(page.contains("| Load, single puts | 200/s | 100/s, 2.0× |  |"), page);
        assertTrue(page.contains("| Load, batches of 1,000 | 800/s |  | 50.0/s, 16× |"), page);
        assertFalse(
                Files.readString(root.resolve("docs/performance/overview.svg")).contains("800/s"));
    }

    @Test
    void lowerLatencyIsBetter() throws IOException {
        String page = page(List.of(longRun("stave", 500), longRun("lmdb", 2_000)), "PROCESS_CRASH");
        assertTrue(page.contains("At 80% of its own maximum: put p99 | 500 µs | 2.00 ms, 4.0× |"), page);
        assertTrue(page.replace('\n', ' ').contains("ran for 72 s at 100%, 24 s at 80% and 24 s at 50%"), page);
    }

    @Test
    void longRunIsChartedWithALinePerStoreAndPanel() throws IOException {
        String page = page(List.of(longRun("stave", 500), longRun("lmdb", 2e6)), "PROCESS_CRASH");
        assertTrue(page.matches("(?s).*## Sustained overwrites.*performance/long-run.svg.*Maximum rate.*"), page);
        String chart = Files.readString(root.resolve("docs/performance/long-run.svg"));
        assertEquals(
                2 * 3,
                chart.lines()
                        .filter(line -> line.matches(".*points=.(\\S+ ){39}\\S+"))
                        .count(),
                chart);
        for (String label : List.of("Stave", "lmdb", "120 s", "100 k/s", "100 µs", "10 s", "3 GiB")) {
            assertTrue(chart.contains(">" + label + "<"), label + " is missing from " + chart);
        }
    }

    @Test
    void failedLongRunHasNoChart() throws IOException {
        Measurement failed =
                new Measurement(0, "long-run", "stave", "PUT", 1_000, 1024, Status.FAILED, "broke", 1, Map.of());
        assertFalse(page(List.of(failed), "PROCESS_CRASH").contains("long-run.svg"));
    }

    @Test
    void rateIsMarkedIfTheCompilerHadNotSettled() throws IOException {
        String page = page(List.of(get("stave", 0.3), get("lmdb", 0.02)), "PROCESS_CRASH");
        assertTrue(page.contains("| Get, 1 thread | 100/s † | 100/s, 1.00× |") && page.contains("† marks"), page);
        assertFalse(page(List.of(get("stave", 0.02)), "PROCESS_CRASH").contains("†"));
    }

    @Test
    void onlyTheFiguresOfTheReadmeAreReplaced() throws IOException {
        Path readme = Files.writeString(root.resolve("README.md"), """
                | On stale CPUs | Conditions | Stave | Compared with |
                |---|---|--:|--:|
                | [Puts](docs/PERFORMANCE.md#in-memory) | stale | 1 | 2 |
                | [Gets](docs/PERFORMANCE.md#in-memory) | stale | 1 | 2 |
                | [Restart](docs/performance/RESTART.md) | kept | 1 | 2 |

                ## B
                """);
        Files.writeString(Files.createDirectories(root.resolve("docs")).resolve(Report.PAGE), """
                ## Applications

                | 2 million orders and counters | Stave | SQLite |
                | Read a page: a customer's newest ten orders | 64.5 k/s (61.4–68.6) † | **145 k/s (141–152), 0.44×** |

                ## Limits
                """);
        page(
                List.of(measured("durable-64", "stave", 436_499), measured("durable-64", "rocksdb-tuned", 99.96)),
                "PROCESS_CRASH");
        String text = Files.readString(readme);
        assertTrue(text.contains("1,024-byte values, each waiting for an fsync | 436,000 | RocksDB, 100 |\n"), text);
        assertTrue(text.contains("of 2 million orders, in memory | 64,500 | SQLite, 145,000 |\n| [Restart]"), text);

        assertTrue(text.endsWith("\n\n## B\n") && !text.contains("stale"), text);
    }

    @Test
    void committedPagesMatchTheCommittedResults() throws IOException {
        Path project = Stream.iterate(Path.of("").toAbsolutePath(), Path::getParent)
                .filter(directory -> Files.exists(directory.resolve("docs").resolve(Report.DATA)))
                .findFirst()
                .orElseThrow();
        Files.copy(project.resolve("README.md"), root.resolve("README.md"));
        Path summary = Files.createDirectories(root.resolve("docs")).resolve(Report.PAGE);
        Files.copy(project.resolve("docs").resolve(Report.PAGE), summary); // its table of applications is kept
        new Report(Run.read(project.resolve("docs").resolve(Report.DATA))).write(root.resolve("docs"));
        for (String page : List.of("README.md", "docs/PERFORMANCE.md", "docs/performance/RESULTS.md")) {
            assertEquals(
                    Files.readString(root.resolve(page)),
                    Files.readString(project.resolve(page)),
                    "run ./bench report");
        }
    }

    @Test
    void resultsBeyondMemoryHaveTheirOwnSectionEvenAtTheSameSize() throws IOException {
        String page = page(
                List.of(cold("stave", 30), cold("rocksdb-tuned", 20), measured("get-1", "stave", 900)),
                "PROCESS_CRASH");
        int section = page.indexOf("## More data than memory\n\n1,000 keys and 1,024-byte values in 2 GiB of memory");
        assertTrue(page.substring(0, section).contains("| Get, 1 thread | 900/s |"), page);
        assertTrue(page.substring(section).contains("| Get, 16 threads | 30.0/s | 20.0/s, 1.50× |"), page);
        String chart = Files.readString(root.resolve("docs/performance/overview.svg"));
        assertTrue(chart.matches("(?s).*In memory.*900/s.*More data than memory.*30.0/s.*"), chart);
    }

    @Test
    void skippedPartIsShownWithItsReason() throws IOException {
        Measurement skipped =
                new Measurement(0, "cold-reads", "stave", "PUT", 1_000, 1024, Status.SKIPPED, "no cgroup", 0, Map.of());
        String page = page(List.of(measured("get-1", "stave", 900), skipped), "PROCESS_CRASH");
        assertTrue(page.contains("## More data than memory\n\nSkipped: no cgroup."), page);
    }

    @Test
    void linesBreakBetweenWords() {
        String text = "word ".repeat(50).strip();
        String wrapped = Text.wrap(text, "  ");
        assertTrue(wrapped.lines().allMatch(line -> line.length() <= 120), wrapped);
        assertEquals(text, wrapped.replaceAll("\\s+", " "));
    }

    @Test
    void syncedAndUnsyncedPeersAreNotCompared() {
        List<Measurement> both = List.of(measured("load", "stave", 1), measured("load", "lmdb", 2));
        assertThrows(IllegalArgumentException.class, () -> page(both, "FORCED"));
    }

    private String page(List<Measurement> measurements, String promiseOfLmdb) throws IOException {
        Map<String, Run.PeerFacts> peers = new LinkedHashMap<>();
        peers.put("stave", facts("Stave", "PROCESS_CRASH"));
        peers.put("rocksdb-tuned", facts("rocksdb-tuned", "PROCESS_CRASH"));
        peers.put("lmdb", facts("lmdb", promiseOfLmdb));
        Path docs = root.resolve("docs");
        new Report(new Run(Map.of(), peers, measurements)).write(docs);
        return Files.readString(docs.resolve(Report.PAGE)) + Files.readString(docs.resolve("performance/RESULTS.md"));
    }

    private static Run.PeerFacts facts(String title, String unforced) {
        return new Run.PeerFacts(title, "1", "FORCED", unforced, true, "none", List.of(), List.of());
    }

    private static Measurement measured(String work, String peer, double rate) {
        return measured(0, work, peer, "PUT", rate);
    }

    private static Measurement measured(int round, String work, String peer, String way, double rate) {
        return new Measurement(round, work, peer, way, 1_000, 1024, Status.OK, "", 1, Map.of("opsPerSecond", rate));
    }

    private static Measurement get(String peer, double compilingShare) {
        Map<String, Double> figures = Map.of("opsPerSecond", 100.0, "compilingShare", compilingShare);
        return new Measurement(0, "get-1", peer, "PUT", 1_000, 1024, Status.OK, "", 1, figures);
    }

    private static Measurement longRun(String peer, double micros) {
        Map<String, Double> figures =
                new HashMap<>(Map.of("opsPerSecond", 9e4, "intervalSeconds", 3.0, "at80.putP99Micros", micros));
        for (int i = 0; i < 40; i++) {
            figures.put(LongRunWorkload.figure(i, "opsPerSecond"), 9e4);
            figures.put(LongRunWorkload.figure(i, "putP99Micros"), micros);
            figures.put(LongRunWorkload.figure(i, "diskBytes"), 3e9);
        }
        return new Measurement(0, "long-run", peer, "PUT", 1_000, 1024, Status.OK, "", 1, figures);
    }

    private static Measurement cold(String peer, double rate) {
        Map<String, Double> figures = Map.of("get16.opsPerSecond", rate, "memoryLimitBytes", (double) (2L << 30));
        return new Measurement(0, "cold-reads", peer, "PUT", 1_000, 1024, Status.OK, "", 1, figures);
    }
}
