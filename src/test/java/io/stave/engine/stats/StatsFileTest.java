package io.stave.engine.stats;

import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.NEVER_IDLE;
import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongPredicate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the STATS file, through which other processes read a store's statistics. */
@Tag("long")
class StatsFileTest {

    private static final byte[] KEY = "key".getBytes(StandardCharsets.UTF_8);
    private static final Options OPTIONS = Options.defaults().mergePolicy(MergePolicy.manual());

    @TempDir
    Path path;

    private Path file() {
        return path.resolve(StatsFile.NAME);
    }

    /** Returns the file's statistics, or an empty map if it does not exist yet. The file is never partial. */
    private Map<String, String> read() {
        List<String> lines;
        try {
            lines = Files.readAllLines(file());
        } catch (NoSuchFileException e) {
            return Map.of();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        assertEquals(StatsText.HEADER, lines.get(0));
        assertEquals(StatsText.TRAILER, lines.get(lines.size() - 1));
        Map<String, String> segmentStats = new HashMap<>();
        for (String line : lines.subList(1, lines.size() - 1)) {
            int space = line.indexOf(' ');
            segmentStats.put(line.substring(0, space), line.substring(space + 1));
        }
        return segmentStats;
    }

    private void awaitStat(String name, String value) {
        Background.await(() -> value.equals(read().get(name)));
    }

    /** Each put carries the sync marker for the previous fsync. */
    @Test
    void bytesWrittenIncludesSyncMarkers() throws IOException {
        try (Stave store = Engine.open(RealDirectory.create(path), OPTIONS, NEVER_IDLE)) {
            for (int i = 0; i < 5; i++) {
                store.put(KEY, new byte[100]);
            }
            StoreInternals.periodicSync(store).mark(); // a marker outside any group
            Stats stats = store.stats();
            long log = stats.space().diskBytes() - stats.segments().size() * (long) SegmentHeader.LENGTH;
            assertEquals(5 * (20 + KEY.length + 100) + 6 * 20, log);
            assertEquals(log, stats.commits().bytesWritten());
        }
    }

    @Test
    void statsFileIsUpdatedAsTheStoreChanges() {
        Instant before = Instant.now();
        try (Stave store = Stave.open(path, OPTIONS)) {
            awaitStat("keys", "0");
            store.put(KEY, new byte[100]);
            awaitStat("keys", "1");
            awaitStat("operations.puts", "1");
            assertTrue(store.contains(KEY));
            awaitStat("operations.hits", "1");
            store.put(KEY, new byte[100]);
            store.merge();
            awaitStat("merges.count", "1");
            Map<String, String> segmentStats = read();
            Stats stats = store.stats();
            assertEquals(String.valueOf(stats.space().liveBytes()), segmentStats.get("space.liveBytes"));
            assertEquals(String.valueOf(stats.merges().bytesRead()), segmentStats.get("merges.bytesRead"));
            assertEquals(String.valueOf(stats.segments().size()), segmentStats.get("segments.count"));
            String segment = stats.segments().get(0).fileName();
            assertEquals("SEALED", segmentStats.get("segments." + segment + ".state"));
            assertEquals("true", segmentStats.get("recovery.created"));
            assertFalse(Instant.parse(segmentStats.get("time")).isBefore(before));
        }
    }

    @Test
    void elapsedTimeAloneDoesNotChangeThePublishedStats() {
        try (Stave store = Stave.open(path, OPTIONS)) {
            Stats stats = store.stats();
            assertEquals(StatsText.values(stats), StatsText.values(later(stats, 0)));
            assertNotEquals(StatsText.values(stats), StatsText.values(later(stats, 1)));
        }
    }

    private static Stats later(Stats stats, int moreKeys) {
        return new Stats(
                stats.time().plusSeconds(1),
                stats.uptimeNanos() + 1,
                stats.keys() + moreKeys,
                stats.lastVersion(),
                stats.space(),
                stats.blobs(),
                stats.keydir(),
                stats.operations(),
                stats.commits(),
                stats.merges(),
                stats.snapshots(),
                stats.backPressure(),
                stats.segments(),
                stats.recovery(),
                stats.rangeIndex());
    }

    @Test
    void closeRemovesTheStatsFile() throws IOException {
        try (Stave store = Stave.open(path, OPTIONS)) {
            awaitStat("keys", "0");
            assertEquals(0, store.stats().keys());
        }
        try (var files = Files.list(path)) {
            assertEquals(
                    List.of(),
                    files.map(found -> found.getFileName().toString())
                            .filter(name -> name.startsWith(StatsFile.NAME))
                            .toList());
        }
    }

    @Test
    void statsFileExistsWhileTheKeydirLoads() throws Exception {
        SimulatedDirectory disk = new SimulatedDirectory();
        try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
            store.put(KEY, new byte[100]);
            StoreInternals.saveTables(store, table -> true);
        }
        GateDirectory directory = new GateDirectory(disk.afterCrash(CrashState.everything()));
        GateDirectory.Gate load = directory.hold(
                FileOp.OPEN, name -> Thread.currentThread().getName().equals("stave-keydir"));
        try (Stave store = Engine.open(directory, OPTIONS, THREADED)) {
            try {
                load.awaitArrivals(1);
                Background.await(() -> assertDoesNotThrow(() -> directory.exists(StatsFile.NAME)));
            } finally {
                directory.open(load);
            }
            assertEquals(1, store.stats().keys());
        }
    }

    @Test
    void staleStatsFilesFromACrashAreReplaced() throws IOException {
        Files.writeString(file(), "stave-stats 1\nkeys 77\nend\n");
        Files.writeString(path.resolve("STATS.tmp"), "stave-st");
        try (Stave store = Stave.open(path, OPTIONS)) {
            assertEquals(List.of(), store.recoveryReport().strayFilesDeleted());
            awaitStat("keys", "0");
        }
    }

    @Test
    void statsFileIsNotUpdatedIfOnlyReservedSpaceIsLeft() throws IOException {
        AtomicInteger asked = new AtomicInteger();
        SimulatedDirectory directory = new SimulatedDirectory();
        try (Stave store = Engine.open(new SimulatedDirectory(), OPTIONS, INLINE)) {
            LongPredicate room = bytes -> {
                assertTrue(bytes > 100, "the requested space is the length of the file");
                return asked.incrementAndGet() == 1;
            };
            StatsFile file = new StatsFile(directory, store::stats, () -> 0, room);
            assertTrue(file.update());
            store.put(KEY, new byte[100]);
            assertThrows(NoSpaceException.class, () -> update(file, 1));
            assertEquals(List.of(StatsFile.NAME), directory.list());
            assertTrue(new String(directory.content(StatsFile.NAME), StandardCharsets.UTF_8).contains("\nkeys 0\n"));
            file.close();
        }
    }

    @Test
    void fullDiskAffectsOnlyTheStatsFile() throws IOException {
        GateDirectory directory = new GateDirectory(RealDirectory.open(path));
        try (Stave store = Engine.open(directory, OPTIONS, THREADED)) {
            awaitStat("keys", "0");
            GateDirectory.Rule full = directory.fail(
                    FileOp.WRITE, "STATS.tmp"::equals, new NoSpaceException("STATS.tmp", "No space left on device"));
            int before = directory.count(FileOp.WRITE, "STATS.tmp"::equals);
            store.put(KEY, new byte[100]);
            Background.await(() -> directory.count(FileOp.WRITE, "STATS.tmp"::equals) >= before + 2);
            assertEquals("0", read().get("keys"), "the previous file stays intact");
            store.put(KEY, new byte[100]);
            directory.remove(full);
            awaitStat("operations.puts", "2");
        }
    }

    @Test
    void idleStoreRarelyCollectsStatisticsButNoticesActivityAtOnce() throws IOException {
        AtomicInteger collected = new AtomicInteger();
        AtomicInteger activity = new AtomicInteger();
        try (Stave store = Engine.open(new SimulatedDirectory(), OPTIONS, INLINE)) {
            Stats stats = store.stats();
            StatsFile file = new StatsFile(
                    new SimulatedDirectory(),
                    () -> {
                        collected.incrementAndGet();
                        return stats;
                    },
                    activity::get,
                    bytes -> true);
            update(file, 15);
            assertEquals(3, collected.get());
            activity.incrementAndGet();
            update(file, 1);
            assertEquals(4, collected.get());
        }
    }

    private static void update(StatsFile file, int times) throws IOException {
        for (int i = 0; i < times; i++) {
            while (!file.update()) {
                LockSupport.parkNanos(1_000_000);
            }
        }
    }
}
