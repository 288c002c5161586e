package io.stave.engine.log;

import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.MergeReport;
import io.stave.Options;
import io.stave.RecoveryReport;
import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.StoreFullException;
import io.stave.engine.Engine;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.model.Keys;
import io.stave.engine.model.ModelValue;
import io.stave.engine.segments.StoreFiles;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.GateDirectory.Gate;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Tests that missing hints are rebuilt in the background after an open. The store neither waits for them nor depends on
 * them.
 */
@ExtendWith(QuietLog.class)
class MissingHintsTest {

    private static final Options OPTIONS =
            Options.defaults().segmentLength(4096).mergePolicy(MergePolicy.manual());

    private static final Options LONG_KEYS = OPTIONS.segmentLength(64 << 10).durability(Durability.OS);

    /** A closed store of several segments without hints. */
    private SimulatedDirectory disk = new SimulatedDirectory();

    private Map<Integer, ModelValue> expected = Map.of();
    private Set<String> allHints = Set.of();

    @BeforeEach
    void closedStoreWithoutHints() throws IOException {
        SimulatedDirectory made = new SimulatedDirectory();
        try (Stave store = Engine.open(made, OPTIONS, INLINE)) {
            for (int i = 0; i < 30; i++) {
                store.put(Keys.key(i % 8), Keys.value(i, 900));
            }
            expected = Keys.contents(store);
        }
        disk = made.afterCrash(CrashState.everything());
        allHints = hints();
        assertTrue(allHints.size() > 3);
        for (String hint : allHints) {
            disk.delete(hint);
        }
    }

    private Set<String> hints() throws IOException {
        Set<String> names = new TreeSet<>(disk.list());
        names.removeIf(name -> !name.endsWith(HintFile.SUFFIX));
        return names;
    }

    private static Stave open(StoreDirectory directory) {
        return Engine.open(directory, OPTIONS, THREADED);
    }

    private static boolean isTemporaryHint(String name) {
        return name.equals(HintFile.temporaryName(1));
    }

    @Test
    void openDoesNotWaitForHintRebuild() throws Exception {
        GateDirectory directory = new GateDirectory(disk);
        Gate gate = directory.hold(FileOp.CREATE, name -> name.endsWith(HintFile.SUFFIX + HintFile.TEMPORARY_SUFFIX));
        try (Stave store = open(directory)) {
            RecoveryReport report = store.recoveryReport();
            assertEquals(report.segments(), report.segmentsScanned());
            gate.awaitArrivals(1);
            assertEquals(Set.of(), hints());
            assertEquals(expected, Keys.contents(store));
            directory.open(gate);
            Background.await(() -> hintsOrNone().equals(allHints));
        }
        SimulatedDirectory closed = disk.afterCrash(CrashState.everything());
        try (Stave store = open(closed)) {
            assertEquals(allHints.size(), store.recoveryReport().segmentsFromHints());
            assertEquals(List.of(), store.recoveryReport().hintsRejected());
            assertEquals(expected, Keys.contents(store));
        }
    }

    private Set<String> hintsOrNone() {
        try {
            return hints();
        } catch (IOException e) {
            return Set.of();
        }
    }

    /** Hints rebuilt before the crash are kept, and the next open scans only the other segments. */
    @Test
    void segmentsWithoutHintsAreScannedAfterCrashDuringRebuild() throws Exception {
        GateDirectory directory = new GateDirectory(disk);
        Gate third = directory.hold(FileOp.RENAME, HintFile.temporaryName(3)::equals);
        Stave store = open(directory);
        third.awaitArrivals(1);
        SimulatedDirectory crashed = disk.afterCrash(CrashState.everything());
        directory.open(third);
        store.close();
        try (Stave next = Engine.open(crashed, OPTIONS, INLINE)) {
            assertEquals(2, next.recoveryReport().segmentsFromHints());
            assertEquals(allHints.size() - 2, next.recoveryReport().segmentsScanned());
            assertEquals(expected, Keys.contents(next));
            assertTrue(crashed.list().containsAll(allHints), () -> String.valueOf(crashed));
        }
    }

    /** The merge deletes its input files before the hint of one of them is renamed into place. */
    @Test
    void segmentMergedDuringRebuildGetsNoHint() throws Exception {
        GateDirectory directory = new GateDirectory(disk);
        Gate gate = directory.hold(FileOp.CLOSE, MissingHintsTest::isTemporaryHint);
        try (Stave store = open(directory)) {
            gate.awaitArrivals(1);
            Background<MergeReport> merge = Background.run(() -> store.merge(List.of(1L, 2L)));
            assertEquals(2, merge.join().inputs().size());
            Background.await(() -> directory.count(FileOp.DELETE, HintFile.name(2)::equals) > 0);
            directory.open(gate);
            Background.await(() -> directory.count(FileOp.DELETE, HintFile.name(1)::equals) > 1);
            assertFalse(hints().contains(HintFile.name(1)));
            assertEquals(expected, Keys.contents(store));
        }
        assertEquals(List.of(), disk.leaks());
    }

    /** Close waits only for the hint that the sealer is writing. */
    @Test
    void closeCancelsTheHintRebuild() throws Exception {
        GateDirectory directory = new GateDirectory(disk);
        Gate gate = directory.hold(FileOp.CREATE, MissingHintsTest::isTemporaryHint);
        Stave store = open(directory);
        gate.awaitArrivals(1);
        Background<Boolean> close = Background.start(store::close).awaitWaitingIn(Sealer.class);
        directory.open(gate);
        assertTrue(close.join());
        assertEquals(List.of(), disk.leaks());
        SimulatedDirectory closed = disk.afterCrash(CrashState.everything());
        assertTrue(closed.list().stream().noneMatch(name -> name.contains(HintFile.SUFFIX)), closed::toString);
        try (Stave again = Engine.open(closed, OPTIONS, INLINE)) {
            assertEquals(allHints.size(), again.recoveryReport().segmentsScanned());
            assertTrue(closed.list().containsAll(allHints));
        }
    }

    /** Hints are optional: if one cannot be built, the others still are. */
    @Test
    void failedHintRebuildDoesNotStopTheStore() throws Exception {
        GateDirectory directory = new GateDirectory(disk);
        directory.fail(FileOp.CREATE, MissingHintsTest::isTemporaryHint, new IOException("no hint today"));
        try (Stave store = open(directory)) {
            Set<String> others = new TreeSet<>(allHints);
            others.remove(HintFile.name(1));
            Background.await(() -> hintsOrNone().equals(others));
            assertTrue(store.health().ready(), store.health()::describe);
            store.put(Keys.key(0), Keys.value(99, 10));
        }
    }

    /** No write follows the failed fsync, so only close can report it. */
    @Test
    void failedHintFsyncIsReportedNoLaterThanClose() throws Exception {
        GateDirectory directory = new GateDirectory(disk);
        directory.fail(FileOp.FORCE, MissingHintsTest::isTemporaryHint, new IOException("Input/output error"));
        Stave store = open(directory);
        Background.await(() -> !store.health().writable());
        assertThrows(StoreFailedException.class, store::close);
        assertEquals(List.of(), disk.leaks());
    }

    /** A stopped store is still readable, so a snapshot does not report the failure. */
    @Test
    void closeStillReportsFailedFsyncAfterASnapshot() throws Exception {
        GateDirectory directory = new GateDirectory(disk);
        directory.fail(FileOp.FORCE, MissingHintsTest::isTemporaryHint, new IOException("Input/output error"));
        Stave store = open(directory);
        Background.await(() -> !store.health().writable());
        store.snapshot().close();
        assertThrows(StoreFailedException.class, store::close);
        assertEquals(List.of(), disk.leaks());
    }

    /** Without hints, merges cannot prove that no older segment has a key, so tombstones would stay. */
    @Tag("long")
    @Test
    void putsLeaveSpaceForMissingHints() throws Exception {
        int keys = storeOfLongKeysWithoutHints();
        GateDirectory directory = new GateDirectory(disk);
        Gate sealer = directory.hold(
                FileOp.OPEN, name -> Thread.currentThread().getName().equals("stave-seal"));
        try (Stave store = Engine.open(directory, LONG_KEYS, THREADED)) {
            sealer.awaitArrivals(1);
            assertThrows(StoreFullException.class, () -> {
                for (int more = keys; ; more++) {
                    store.put(longKey(more), new byte[100]);
                }
            });
            directory.open(sealer);
            Background.await(() -> hintsOrNone().containsAll(allHints));
            int deleted = 0;
            for (int rounds = 0; deleted < keys && rounds < 10; rounds++) {
                deleted = deleteUntilRefused(store, deleted, keys);
                store.merge();
            }
            assertEquals(keys, deleted);
        }
        assertEquals(List.of(), disk.leaks());
    }

    @Test
    void hintRebuildDoesNotUseSpaceReservedForDeletes() throws Exception {
        int unused = storeOfLongKeysWithoutHints();
        disk.delete("RESERVE");
        // A merge and a hint fit, but not in addition to the reserve for deletes.
        disk.capacity(disk.totalBytes() - disk.free() + (140 << 10));
        try (Stave store = Engine.open(disk, LONG_KEYS, INLINE)) {
            assertEquals(Set.of(), hints());
            assertThrows(StoreFullException.class, () -> store.put(longKey(0), new byte[100]));
            store.delete(longKey(0));
            assertEquals(null, store.get(longKey(0)));
        }
    }

    /** Creates a store whose hints would be large, and returns its number of keys. */
    private int storeOfLongKeysWithoutHints() throws IOException {
        SimulatedDirectory made = new SimulatedDirectory();
        made.capacity(8 << 20);
        int keys = 0;
        try (Stave store = Engine.open(made, LONG_KEYS, INLINE)) {
            while (made.free() > 5 << 20) {
                store.put(longKey(keys++), new byte[100]);
            }
        }
        disk = made.afterCrash(CrashState.everything());
        allHints = hints();
        for (String hint : allHints) {
            disk.delete(hint);
        }
        return keys;
    }

    private static byte[] longKey(int i) {
        return ByteBuffer.allocate(200).putInt(i).array();
    }

    private static int deleteUntilRefused(Stave store, int from, int to) {
        for (int i = from; i < to; i++) {
            try {
                store.delete(longKey(i));
            } catch (StoreFullException e) {
                return i;
            }
        }
        return to;
    }

    @Test
    void outOfMemoryInHintCleanupDoesNotStopTheStore() throws Exception {
        disk.damage(StoreFiles.OLD_KEYDIR, new byte[100]);
        GateDirectory directory = new GateDirectory(disk);
        Set<FileOp> refused = ConcurrentHashMap.newKeySet();
        directory.rule((act, name, position, length) -> {
            boolean tidying = (act == FileOp.DELETE && name.equals(StoreFiles.OLD_KEYDIR)) || act == FileOp.FORCE_NAMES;
            if (tidying && Thread.currentThread().getName().equals("stave-seal") && refused.add(act)) {
                throw new OutOfMemoryError("for this test");
            }
        });
        try (Stave store = open(directory)) {
            Background.await(() -> refused.size() == 2);
            assertEquals(allHints, hints());
            store.put(Keys.key(0), Keys.value(99, 10));
            assertTrue(store.health().ready(), store.health()::describe);
        }
        assertEquals(List.of(), disk.leaks());
    }

    @Test
    void outOfMemoryInHintRebuildDoesNotStopTheStore() throws Exception {
        GateDirectory directory = new GateDirectory(disk);
        AtomicInteger refused = new AtomicInteger();
        directory.rule((act, name, position, length) -> {
            if (act == FileOp.CREATE && name.endsWith(HintFile.SUFFIX + HintFile.TEMPORARY_SUFFIX)) {
                refused.incrementAndGet();
                throw new OutOfMemoryError("for this test");
            }
        });
        try (Stave store = open(directory)) {
            Background.await(() -> refused.get() == allHints.size());
            store.put(Keys.key(0), Keys.value(99, 10));
            assertTrue(store.health().ready(), store.health()::describe);
            assertEquals(Set.of(), hints());
        }
    }
}
