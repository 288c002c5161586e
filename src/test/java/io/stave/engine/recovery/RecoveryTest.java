package io.stave.engine.recovery;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.Durability;
import io.stave.Options;
import io.stave.RecoveryProgress;
import io.stave.RecoveryReport;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreIOException;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.manifest.StoreSecret;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Operation;
import io.stave.engine.io.Replay;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.WritableFile;
import io.stave.engine.model.Keys;
import io.stave.engine.model.ModelValue;
import io.stave.engine.support.LogFile;
import io.stave.engine.support.Silence;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Tests that recovery only reads until it has decided what to do, and reaches the same state however often it is
 * interrupted (I10).
 */
class RecoveryTest {

    private static final Options OPTIONS = Options.defaults().segmentLength(4096);
    private static final WriteOptions UNSYNCED = WriteOptions.defaults().durability(Durability.OS);

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    private static Stave open(SimulatedDirectory directory) {
        return Engine.open(directory, OPTIONS, INLINE);
    }

    private static SimulatedDirectory closed(int puts) {
        SimulatedDirectory directory = new SimulatedDirectory();
        try (Stave store = open(directory)) {
            for (int i = 0; i < puts; i++) {
                store.put(Keys.key(i % Keys.COUNT), Keys.value(i, 600));
            }
        }
        return directory.afterCrash(CrashState.everything());
    }

    /**
     * Builds a store with a sealed segment, a log of three segments torn in the second, orphaned files and an invalid
     * hint.
     */
    private static SimulatedDirectory torn() throws IOException {
        SimulatedDirectory directory = new SimulatedDirectory();
        LogFile sealed = new LogFile(1, 0).put(1, "a", "1").put(2, "b", "2").saveTo(directory);
        LogFile first = new LogFile(2, 3).put(3, "c", "3").tombstone(4, "a").saveTo(directory);
        LogFile second = LogFile.after(first, 3, 5).syncMarker(64).put(5, "d", "5");
        LogFile third =
                LogFile.after(second.put(6, "torn", "6"), 4, 7).put(7, "e", "7").saveTo(directory);
        second.damage(second.end() - 1).raw(200, 0).saveTo(directory);
        new LogFile(9, 0).put(1, "stray", "1").saveTo(directory);
        directory.damage("0000000000000001.hint", new byte[100]);
        directory.damage("0000000000000009.hint", new byte[100]);
        directory.damage("000000000000000a.hint.tmp", new byte[10]);
        directory.damage("MANIFEST.tmp", new byte[10]);
        directory.damage("somebody else's", new byte[10]);
        List<ListedSegment> listed = List.of(sealed.sealed(), first.active(), second.active(), third.active());
        ManifestFile.install(
                directory, new Manifest(LogFile.STORE, new StoreSecret(1, 2), 7, 100, 64, List.of(), listed));
        return directory.afterCrash(CrashState.syncedOnly());
    }

    private static String show(Stave store) {
        StringBuilder shown = new StringBuilder();
        for (String key : List.of("a", "b", "c", "d", "e", "torn", "stray")) {
            byte[] value = store.get(key.getBytes());
            shown.append(key)
                    .append('=')
                    .append(value == null ? "-" : new String(value))
                    .append(' ');
        }
        store.stats()
                .segments()
                .forEach(s -> shown.append(s.id())
                        .append(':')
                        .append(s.length())
                        .append('/')
                        .append(s.liveBytes())
                        .append(' '));
        return shown.toString();
    }

    @Test
    void tornLogIsTruncatedAndReported() throws IOException {
        SimulatedDirectory directory = torn();
        try (Stave store = open(directory)) {
            assertTrue(show(store).startsWith("a=- b=2 c=3 d=5 e=- torn=- stray=- 1:"), () -> show(store));
            RecoveryReport report = store.recoveryReport();
            assertFalse(report.clean());
            assertFalse(report.created());
            assertEquals(3, report.segments());
            assertEquals(0, report.segmentsFromHints());
            assertEquals(2, report.segmentsSealed());
            assertEquals(3, report.recordsRecovered());
            assertEquals("0000000000000003.seg", report.cuts().get(0).fileName());
            assertEquals(List.of("0000000000000004.seg"), report.droppedSegments());
            assertEquals("0000000000000001.hint", report.hintsRejected().get(0).fileName());
            assertEquals(
                    Set.of("0000000000000009.seg", "0000000000000009.hint", "000000000000000a.hint.tmp"),
                    withoutManifest(report.strayFilesDeleted()));
        }
        assertEquals(
                List.of(
                        "0000000000000001.hint",
                        "0000000000000001.seg",
                        "0000000000000002.hint",
                        "0000000000000002.seg",
                        "0000000000000003.hint",
                        "0000000000000003.seg",
                        "LOCK",
                        "MANIFEST",
                        "MERGED",
                        "somebody else's"),
                directory.afterCrash(CrashState.everything()).list());
    }

    /** Whether an unfinished MANIFEST counts as an orphan depends on whether a new one is written first. */
    private static Set<String> withoutManifest(List<String> names) {
        Set<String> set = new TreeSet<>(names);
        set.remove("MANIFEST.tmp");
        return set;
    }

    /** The process is killed before it syncs the log, and the power fails after the next process has started. */
    @Test
    void recoverySyncsSegmentBeforeManifestMarksItSealed() throws IOException {
        SimulatedDirectory directory = new SimulatedDirectory();
        LogFile log = new LogFile(1, 0).put(1, "a", "1").put(2, "b", "2").saveTo(directory);
        String name = "0000000000000001.seg";
        byte[] written = directory.content(name);
        directory.delete(name);
        try (WritableFile file = directory.create(name)) {
            file.write(ByteBuffer.wrap(written), 0);
        }
        ManifestFile.install(
                directory,
                new Manifest(LogFile.STORE, new StoreSecret(1, 2), 7, 100, 64, List.of(), List.of(log.active())));
        try (Stave store = open(directory);
                Stave later = open(directory.afterCrash(CrashState.syncedOnly()))) {
            assertArrayEquals(store.get("b".getBytes()), later.get("b".getBytes()));
            assertEquals(2, later.stats().keys());
        }
    }

    @Test
    void crashInRecoveryLeadsToTheSameState() throws IOException {
        SimulatedDirectory start = torn();
        String expected;
        SimulatedDirectory recording = start.afterCrash(CrashState.everything()).keepHistory();
        Stave store = open(recording);
        expected = show(store);
        Replay replay = recording.replay();
        store.close();
        int points = 0;
        while (true) {
            for (CrashState state : states(replay.unsynced(), replay.point())) {
                SimulatedDirectory after = replay.afterCrash(state);
                try (Stave again = open(after)) {
                    assertEquals(expected, show(again), () -> "crash at " + replay.point() + " leaving " + state);
                } catch (StaveException e) {
                    throw new AssertionError("crash at " + replay.point() + " leaving " + state, e);
                }
                assertEquals(List.of(), after.leaks());
            }
            points++;
            if (!replay.hasNext()) {
                break;
            }
            replay.step();
        }
        assertTrue(points > 30, "only " + points + " operations");
    }

    private static List<CrashState> states(List<Operation> unsynced, int seed) {
        List<CrashState> states = new ArrayList<>();
        states.add(CrashState.syncedOnly());
        states.add(CrashState.everything());
        for (Operation operation : unsynced) {
            states.add(CrashState.only(operation.index()));
            states.add(CrashState.without(operation.index()));
        }
        for (int i = 0; i < 3; i++) {
            states.add(CrashState.random(100L * seed + i));
        }
        return states;
    }

    @Test
    void recoveryThatFindsCorruptionChangesNothing() throws IOException {
        SimulatedDirectory directory = torn();
        directory.delete("0000000000000001.seg");
        directory.forceNames();
        SimulatedDirectory corrupt = directory.afterCrash(CrashState.syncedOnly());
        CorruptionException e = assertThrows(CorruptionException.class, () -> open(corrupt));
        assertEquals("0000000000000001.seg", e.file());
        for (Operation operation : corrupt.log()) {
            assertTrue(Set.of("LOCK", "OWNER").contains(operation.name()), operation::toString);
        }
        assertEquals(List.of(), corrupt.leaks());
    }

    @Test
    void truncatedSealedSegmentIsRejectedDespiteItsHint() throws IOException {
        SimulatedDirectory directory = closed(8);
        byte[] content = directory.content("0000000000000001.seg");
        directory.damage("0000000000000001.seg", java.util.Arrays.copyOf(content, 200));
        CorruptionException e = assertThrows(CorruptionException.class, () -> open(directory));
        assertEquals("0000000000000001.seg", e.file());
        assertEquals(200, e.offset());
    }

    /** Simulates a file from a backup, with valid records and the right length. */
    @Test
    void sealedSegmentWithWrongDigestIsRejected() throws IOException {
        SimulatedDirectory directory = new SimulatedDirectory();
        ListedSegment sealed =
                new LogFile(1, 1).put(1, "a", "1").put(2, "b", "2").sealed();
        ManifestFile.install(
                directory, new Manifest(LogFile.STORE, new StoreSecret(1, 2), 1, 9, 9, List.of(), List.of(sealed)));
        new LogFile(1, 1).put(1, "a", "1").put(2, "b", "3").saveTo(directory);
        CorruptionException e = assertThrows(CorruptionException.class, () -> open(directory));
        assertTrue(e.expected().contains("digest"), e::toString);
    }

    @Test
    void dataFilesWithoutManifestPreventStoreCreation() throws IOException {
        for (String left : List.of("0000000000000001.seg", "0000000000000001.hint")) {
            SimulatedDirectory directory = new SimulatedDirectory();
            directory.damage(left, new byte[100]);
            CorruptionException e = assertThrows(CorruptionException.class, () -> open(directory));
            assertEquals(ManifestFile.NAME, e.file());
            assertEquals(
                    Set.of("LOCK", left),
                    Set.copyOf(directory.afterCrash(CrashState.everything()).list()));
        }
    }

    @Test
    void storeIsNotCreatedWithoutCreateIfMissing() throws IOException {
        SimulatedDirectory directory = new SimulatedDirectory();
        assertThrows(StoreIOException.class, () -> Engine.open(directory, OPTIONS.createIfMissing(false), INLINE));
        assertEquals(List.of(), directory.afterCrash(CrashState.everything()).list());
    }

    @Test
    void cleanStoreIsLoadedFromHintsOnly() throws IOException {
        SimulatedDirectory directory = closed(30);
        try (Stave store = open(directory)) {
            RecoveryReport report = store.recoveryReport();
            assertTrue(report.clean());
            assertEquals(report.segments(), report.segmentsFromHints());
            assertEquals(0, report.segmentsScanned());
            assertEquals(0, report.bytesScanned());
            assertEquals(Keys.COUNT, report.recordsRecovered());
        }
    }

    @Test
    void missingHintsAreRebuiltAndNotCountedAsRejected() throws IOException {
        SimulatedDirectory directory = closed(30);
        Map<Integer, ModelValue> before;
        try (Stave store = open(directory.afterCrash(CrashState.everything()))) {
            before = Keys.contents(store);
        }
        for (String name : directory.list()) {
            if (name.endsWith(".hint")) {
                directory.delete(name);
            }
        }
        int segments;
        try (Stave store = open(directory)) {
            RecoveryReport report = store.recoveryReport();
            segments = report.segments();
            assertEquals(segments, report.segmentsScanned());
            assertTrue(report.bytesScanned() > 0);
            assertEquals(List.of(), report.hintsRejected(), "a missing hint does not count as rejected");
            assertEquals(before, Keys.contents(store));
        }
        directory = directory.afterCrash(CrashState.everything());
        try (Stave store = open(directory)) {
            assertEquals(segments, store.recoveryReport().segmentsFromHints());
        }
    }

    @Test
    void recoveryProgressIsMonotonicAndCompletesEachPhase() throws IOException {
        record Step(RecoveryProgress.Phase phase, long done, long total) {}
        List<Step> steps = new ArrayList<>();
        RecoveryProgress listener = (phase, done, total) -> steps.add(new Step(phase, done, total));
        Engine.open(torn(), OPTIONS.recoveryProgress(listener), INLINE).close();
        Map<RecoveryProgress.Phase, Step> last = new EnumMap<>(RecoveryProgress.Phase.class);
        RecoveryProgress.Phase phase = steps.get(0).phase;
        for (Step step : steps) {
            assertTrue(step.phase.compareTo(phase) >= 0, steps::toString);
            Step before = last.put(step.phase, step);
            assertTrue(step.done <= step.total && (before == null || before.done <= step.done), steps::toString);
            phase = step.phase;
        }
        assertEquals(Set.of(RecoveryProgress.Phase.values()), last.keySet());
        last.values().forEach(step -> assertEquals(step.total, step.done));
    }

    /** I3: sequences and segment ids that were reserved and lost are never issued again. */
    @Test
    void versionsAndSegmentIdsAreNeverReused() throws IOException {
        SimulatedDirectory directory = new SimulatedDirectory();
        Set<Long> versions = new HashSet<>();
        Set<String> segments = new HashSet<>();
        long last = 0;
        for (int life = 0; life < 60; life++) {
            Stave store = open(directory);
            for (int i = 0; i < 5; i++) {
                long version =
                        store.put(Keys.key(i), Keys.value(i, 1500), i % 2 == 0 ? UNSYNCED : WriteOptions.defaults());
                assertTrue(versions.add(version) && version > last, "version " + version + " after " + last);
                last = version;
            }
            if (life % 3 == 0) {
                store.merge();
            }
            boolean crash = life % 4 != 0;
            if (!crash) {
                store.close();
            }
            for (Operation operation : directory.log()) {
                if (operation.kind() == Operation.Kind.CREATE
                        && operation.name().endsWith(".seg")) {
                    assertTrue(segments.add(operation.name()), operation::toString);
                }
            }
            directory = directory.crash(CrashState.random(life));
        }
    }
}
