package io.stave.engine.repair;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.manifest.StoreSecret;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.segments.MergedFile;
import io.stave.engine.support.LogFile;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests what a repair keeps of an unsealed log: all intact synced records and, after the last sync marker, what an open
 * would keep (I4).
 */
class RepairLogTest {

    private static final Options MANUAL =
            Options.defaults().createIfMissing(false).mergePolicy(MergePolicy.manual());

    @TempDir
    Path temporary;

    private Path store(LogFile... files) throws IOException {
        Path store = Files.createTempDirectory(temporary, "store");
        for (LogFile file : files) {
            file.saveTo(store);
        }
        list(store, Arrays.stream(files).map(LogFile::active).toList());
        return store;
    }

    private static void list(Path store, List<ListedSegment> segments) throws IOException {
        try (StoreDirectory directory = RealDirectory.open(store)) {
            Manifest manifest = Manifest.first(LogFile.STORE, new StoreSecret(1, 2))
                    .withSequenceCeiling(1000)
                    .withSegmentIdCeiling(10)
                    .withSegments(segments);
            ManifestFile.install(directory, manifest);
        }
    }

    /** Opens the store and returns its keys. */
    private static String keys(Path store) {
        TreeSet<String> keys = new TreeSet<>();
        try (Stave open = Stave.open(store, MANUAL);
                var snapshot = open.snapshot();
                var cursor = snapshot.keysInDiskOrder()) {
            cursor.forEachRemaining(key -> keys.add(new String(key, StandardCharsets.UTF_8)));
        }
        return String.join(" ", keys);
    }

    /** Repairs a store that fails to open, and returns the remaining keys. */
    private static String repaired(Path store) throws IOException {
        assertThrows(CorruptionException.class, () -> Stave.open(store, MANUAL).close());
        RepairPlan dry = Repair.plan(store);
        RepairPlan done = Repair.run(store, plan -> {});
        assertEquals(dry.damages(), done.damages(), "the dry run matches the repair");
        String keys = keys(store);
        long kept = done.damages().stream().mapToLong(Damage::kept).sum();
        assertEquals(kept, keys.isEmpty() ? 0 : keys.split(" ").length, "the reported number of kept records");
        return keys;
    }

    @Test
    void repairKeepsIntactRecordsOfTheLastSyncedBatch() throws IOException {
        LogFile log = new LogFile(1, 1).put(1, "a", "1").syncMarker();
        log.putOfBatch(2, "b", "2").putOfBatch(3, "c", "3").put(4, "d", "4");
        log.damage(log.end() - 1).syncMarker();
        assertEquals("a b c", repaired(store(log)));
    }

    @Test
    void repairDoesNotResurrectRecordsAfterATornWrite() throws IOException {
        for (boolean corrupt : List.of(false, true)) {
            LogFile log = new LogFile(1, 1).put(1, "a", "1");
            int synced = log.end() - 1;
            log.put(2, "b", "2").syncMarker().put(3, "c", "3").put(4, "d", "4");
            log.damage(log.end() - 1).put(5, "e", "5").raw(100, 0);
            if (corrupt) {
                assertEquals("b c", repaired(store(log.damage(synced))));
            } else {
                assertEquals("a b c", keys(store(log)));
            }
        }
    }

    @Test
    void repairDoesNotResurrectSegmentsAfterATornWrite() throws IOException {
        for (boolean corrupt : List.of(false, true)) {
            LogFile first = new LogFile(1, 1).put(1, "a", "1");
            int synced = first.end() - 1;
            first.put(2, "b", "2").syncMarker().put(3, "c", "3");
            int tear = first.end();
            first.put(4, "d", "4").damage(first.end() - 1);
            LogFile second = LogFile.after(first, 2, 5).put(5, "e", "5");
            LogFile third = LogFile.after(second, 3, 6).put(6, "f", "6");
            if (corrupt) {
                first.damage(synced);
                Path store = store(first, second, third);
                List<Damage> damages = Repair.plan(store).damages();
                assertEquals(new Damage.Range(tear, first.end()), damages.get(0).cut());
                assertEquals(new Damage.Range(64, third.end()), damages.get(2).cut());
                assertEquals("b c", repaired(store));
                assertTrue(Files.exists(store.resolve(Repair.QUARANTINE).resolve(third.name())));
            } else {
                assertEquals("a b c", keys(store(first, second, third)));
            }
        }
    }

    /** Zeros where the successor's link says there were records: a hole that looks like a valid end. */
    @Test
    void repairDoesNotResurrectRecordsAfterAGapInTheLog() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1");
        first.damage(first.end() - 1).syncMarker().put(2, "b", "2");
        LogFile second = new LogFile(2, 4, 1, first.end() + 22).put(4, "d", "4");
        assertEquals("b", repaired(store(first.raw(22, 0), second)));
    }

    @Test
    void repairDropsIncompleteUnsyncedBatch() throws IOException {
        LogFile log = new LogFile(1, 1).put(1, "a", "1");
        log.damage(log.end() - 1).syncMarker().put(2, "b", "2").putOfBatch(3, "c", "3");
        assertEquals("b", repaired(store(log.raw(50, 0))));
    }

    @Test
    void syncMarkerInLaterSegmentCoversEarlierOnes() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1").put(2, "b", "2");
        first.damage(first.end() - 1).put(3, "c", "3");
        LogFile second = LogFile.after(first, 2, 4).put(4, "d", "4");
        second.damage(second.end() - 1).put(5, "e", "5");
        LogFile third = LogFile.after(second, 3, 6).syncMarker(64).put(6, "f", "6");
        assertEquals("a c e f", repaired(store(first, second, third)));
    }

    /** The synced length in the MANIFEST is equivalent to a sync marker. */
    @Test
    void repairKeepsRecordsWithinManifestSyncedLength() throws IOException {
        LogFile log = new LogFile(1, 1).put(1, "a", "1").put(2, "b", "2");
        log.damage(log.end() - 1).put(3, "c", "3");
        int forced = log.end();
        log.put(4, "d", "4");
        log.damage(log.end() - 1).put(5, "e", "5");
        Path store = store(log);
        list(store, List.of(log.active().withForced(forced)));
        assertEquals("a c", repaired(store));
    }

    /** A header records where the previous segment ended; without it, only the sequences show that. */
    @Test
    void repairKeepsSegmentWithBadHeaderIfSequencesAreContiguous() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1").syncMarker().put(2, "b", "2");
        LogFile second = LogFile.after(first, 2, 3).put(3, "c", "3").put(4, "d", "4");
        second.damage(second.end() - 1).damage(20);
        assertEquals("a b c", repaired(store(first.raw(100, 0), second)));
    }

    /**
     * The link that gives the segment's length is damaged, so the writer's zero fill must be told apart from the last
     * record's own zeros.
     */
    @Test
    void repairKeepsLastRecordEndingInZerosIfLengthIsUnknown() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "lost", "0");
        int lost = first.end();
        first.damage(lost - 1).put(2, "a", "1").put(3, "b", "\0".repeat(50));
        LogFile second = LogFile.after(first, 2, 4);
        int link = second.end();
        second.syncMarker().put(4, "c", "3");
        Path store = store(first.raw(100, 0), second.damage(20).damage(link - 1));
        assertEquals(
                List.of(new Damage.Range(64, lost)),
                Repair.plan(store).damages().get(0).lost());
        assertEquals("a b c", repaired(store));
    }

    @Test
    void repairDropsSegmentWithBadHeaderAfterASequenceGap() throws IOException {
        LogFile first = new LogFile(1, 1).put(1, "a", "1").syncMarker().put(2, "b", "2");
        LogFile second = new LogFile(2, 4, 1, first.end() + 22).put(4, "d", "4");
        assertEquals("a b", repaired(store(first.raw(100, 0), second.damage(20))));
    }

    @Test
    void repairStopsAtMissingSegmentUnlessALaterOneIsSynced() throws IOException {
        for (boolean synced : List.of(false, true)) {
            LogFile first = new LogFile(1, 1).put(1, "a", "1").syncMarker().put(2, "b", "2");
            LogFile second = LogFile.after(first, 2, 3).put(3, "c", "3");
            LogFile third = LogFile.after(second, 3, 4).put(4, "d", "4");
            if (synced) {
                third.syncMarker();
            }
            Path store = store(first, second, third);
            Files.delete(store.resolve(second.name()));
            assertEquals(synced ? "a b d" : "a b", repaired(store));
        }
    }

    @Test
    void rebuildWarnsOfAnOutputWhoseOnlyRecordIsDamaged() throws IOException {
        SimulatedDirectory files = new SimulatedDirectory();
        SegmentStats output;
        try (Stave store = Engine.open(new SimulatedProcess(files), Options.defaults(), INLINE)) {
            store.put(new byte[] {1}, new byte[500]);
            store.put(new byte[] {1}, new byte[500]);
            store.merge();
            output = store.stats().segments().get(0);
        }
        for (String name : List.of(ManifestFile.NAME, MergedFile.NAME, HintFile.name(output.id()))) {
            files.delete(name);
        }
        files.flip(output.fileName(), 300);
        Rebuild rebuild = SimulatedRepair.run(files, new SimulatedDirectory()).rebuild();
        assertTrue(rebuild.warnings().toString().contains("no record of " + output.fileName()), rebuild::toString);
    }

    @Test
    void rebuildNamesTheKeysOfARestoredStoresOnlySegment(@TempDir Path root) throws IOException {
        Options manual = Options.defaults().mergePolicy(MergePolicy.manual());
        for (int i = 0; i < 2; i++) {
            try (Stave original = Stave.open(root.resolve("original"), manual)) {
                original.put(new byte[] {1}, new byte[500]);
                original.checkpoint(root.resolve("backup"));
            }
        }
        Path restored = root.resolve("restored");
        Stave.restore(root.resolve("backup"), restored);
        String own;
        try (Stave store = Stave.open(restored, manual)) {
            store.put(new byte[] {2}, new byte[500]);
            assertEquals(List.of(), store.merge(List.of(1L)).outputs());
            own = store.stats().segments().get(1).fileName();
        }
        Files.delete(restored.resolve(own));
        Files.delete(restored.resolve(ManifestFile.NAME));
        try (StoreDirectory files = RealDirectory.open(restored)) {
            assertEquals(
                    1,
                    SimulatedRepair.run(files, new SimulatedDirectory())
                            .losses()
                            .keys());
        }
    }
}
