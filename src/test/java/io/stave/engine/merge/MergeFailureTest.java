package io.stave.engine.merge;

import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.THREADED;
import static java.util.function.Predicate.not;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.CorruptionException;
import io.stave.Durability;
import io.stave.MergeReport;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.StoreFullException;
import io.stave.StoreIOException;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.Operation;
import io.stave.engine.io.Replay;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.Keys;
import io.stave.engine.model.ModelValue;
import io.stave.engine.segments.MergedFile;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

/**
 * Tests crashes, corruption, closes and writes during a merge: no data is lost and no deleted data is resurrected (I6,
 * I7).
 */
class MergeFailureTest extends MergeStores {

    @Test
    void crashAtAnyPointOfMergeNeitherLosesNorResurrectsKeys() {
        SimulatedDirectory recording = several().keepHistory();
        Stave store = open(recording);
        Map<Integer, ModelValue> expected = Keys.contents(store);
        int opened = recording.operations();
        MergeReport report = store.merge();
        assertTrue(report.inputs().size() >= 3 && report.recordsDropped() > 3 && report.tombstonesDropped() > 0);
        Replay replay = recording.replay();
        store.close();
        replay.to(opened);
        while (true) {
            for (CrashState state : states(replay.unsynced(), replay.point())) {
                SimulatedDirectory after = replay.afterCrash(state);
                try (Stave recovered = open(after)) {
                    assertEquals(expected, Keys.contents(recovered));
                    recovered.merge();
                    assertEquals(expected, Keys.contents(recovered));
                } catch (StaveException | AssertionError e) {
                    throw new AssertionError("crash at " + replay.point() + " leaving " + state, e);
                }
                assertEquals(List.of(), after.leaks());
            }
            if (!replay.hasNext()) {
                break;
            }
            replay.step();
        }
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

    /**
     * The merge's fsync does not cover writes appended during its commit. If a power failure loses them, the MANIFEST
     * must not make that look like corruption.
     */
    @Test
    void mergeMarksOnlySyncedDataAsSynced() {
        SimulatedDirectory directory = several();
        GateDirectory gated = new GateDirectory(directory);
        Stave store = Engine.open(gated, OPTIONS, INLINE);
        store.put(key("active"), new byte[10]);
        Map<Integer, ModelValue> expected = Keys.contents(store);
        List<Long> segments = ids(store).subList(0, 3);
        AtomicBoolean copying = new AtomicBoolean();
        GateDirectory.Rule appending = gated.rule((act, name, position, length) -> {
            if (act == GateDirectory.FileOp.CREATE && GateDirectory.segment(name)) {
                copying.set(true);
            } else if (copying.get() && act == GateDirectory.FileOp.FORCE_NAMES) {
                store.put(key("late"), new byte[1], WriteOptions.defaults().durability(Durability.OS));
            }
        });
        assertEquals(segments, store.merge(segments).inputs());
        gated.remove(appending);
        assertNotNull(store.get(key("late")));
        try (Stave recovered = open(directory.crash(CrashState.syncedOnly()))) {
            assertNotNull(recovered.get(key("active")));
            assertNull(recovered.get(key("late")));
            assertEquals(expected, Keys.contents(recovered));
        }
    }

    /** Puts during a merge supersede records that it has not reached yet, and those are not copied. */
    @Test
    void supersedingWritesAreSyncedBeforeInputsAreDeleted() {
        SimulatedDirectory directory = new SimulatedDirectory();
        GateDirectory gated = new GateDirectory(directory);
        Stave store = Engine.open(gated, OPTIONS, INLINE);
        for (int i = 0; i < 12; i++) {
            store.put(Keys.key(i), Keys.value(i, 900));
        }
        store.put(Keys.key(0), new byte[0]);
        List<Long> segments = ids(store).subList(0, 2);
        boolean[] late = new boolean[1];
        GateDirectory.Rule putting = gated.rule((act, name, position, length) -> {
            if (act == GateDirectory.FileOp.OPEN && name.endsWith(".hint") && !late[0]) {
                late[0] = true; // no record has been checked for liveness
                for (int i = 1; i < 12; i++) {
                    store.put(Keys.key(i), new byte[1], WriteOptions.defaults().durability(Durability.OS));
                }
            }
        });
        MergeReport report = store.merge(segments);
        gated.remove(putting);
        assertTrue(late[0] && report.recordsDropped() > 5, report::toString);
        try (Stave recovered = open(directory.crash(CrashState.syncedOnly()))) {
            for (int i = 0; i < 12; i++) {
                assertNotNull(recovered.get(Keys.key(i)), "key " + i);
            }
        }
    }

    /** The log is synced on another thread. */
    @Test
    void mergeSyncsTheLogBeforeItCommits() throws Exception {
        GateDirectory gated = new GateDirectory(several());
        AtomicBoolean forced = new AtomicBoolean();
        AtomicBoolean early = new AtomicBoolean();
        try (Stave store = Engine.open(gated, OPTIONS.durability(Durability.OS), THREADED)) {
            List<Long> segments = ids(store).subList(0, 3);
            store.put(key("active"), new byte[10]);
            String active = store.stats().segments().get(ids(store).size() - 1).fileName();
            GateDirectory.Gate force = gated.hold(GateDirectory.FileOp.FORCE, active::equals);
            Thread[] merging = new Thread[1];
            AtomicBoolean copying = new AtomicBoolean();
            GateDirectory.Rule committing = gated.rule((act, name, position, length) -> {
                if (act == GateDirectory.FileOp.CREATE && GateDirectory.segment(name)) {
                    copying.set(true);
                } else if (copying.get()
                        && act == GateDirectory.FileOp.FORCE_NAMES
                        && Thread.currentThread() == merging[0]
                        && !forced.get()) {
                    early.set(true);
                }
            });
            Background<MergeReport> merge = Background.run(() -> {
                merging[0] = Thread.currentThread();
                return store.merge(segments);
            });
            force.awaitArrivals(1);
            merge.awaitWaiting();
            forced.set(true);
            gated.open(force);
            assertEquals(3, merge.join().inputs().size());
            assertFalse(early.get());
            gated.remove(committing);
        }
    }

    /** The inputs remain until the keydir points to the copies. */
    @Test
    void everyKeyIsReadableThroughoutAMerge() {
        GateDirectory gated = new GateDirectory(several());
        Stave store = Engine.open(gated, OPTIONS, INLINE);
        Map<Integer, ModelValue> expected = Keys.contents(store);
        int[] looks = new int[1];
        boolean[] looking = new boolean[1];
        GateDirectory.Rule reading = gated.rule((act, name, position, length) -> {
            if (!looking[0]) {
                looking[0] = true;
                assertEquals(expected, Keys.contents(store), act + " of " + name);
                looking[0] = false;
                looks[0]++;
            }
        });
        assertTrue(store.merge().inputs().size() >= 3);
        gated.remove(reading);
        assertTrue(looks[0] > 20, looks[0] + " operations");
        assertEquals(expected, Keys.contents(store));
        store.close();
    }

    /** Flips bit 3 of a byte in the middle of the value of "x1" in segment 1. */
    private static SimulatedDirectory damaged(SimulatedDirectory directory) throws IOException {
        byte[] content = directory.content("0000000000000001.seg");
        content[64 + 20 + 20 + 4 + 1960 + 20 + 20 + 2 + 900] ^= 8;
        directory.damage("0000000000000001.seg", content);
        return directory;
    }

    @Test
    void mergeKeepsCorruptSegmentAndTheTombstonesThatHideItsKeys() throws IOException {
        SimulatedDirectory directory = new SimulatedDirectory();
        threeSegments(directory).close();
        SimulatedDirectory damaged = damaged(directory.afterCrash(CrashState.everything()));
        Stave store = open(damaged);
        MergeReport report = store.merge();
        assertEquals(List.of(1L), report.damagedSegments());
        assertFalse(report.inputs().contains(1L));
        assertTrue(ids(store).contains(1L));
        assertTrue(store.stats().segments().get(0).damaged());
        assertThrows(CorruptionException.class, () -> store.get(key("x1")));
        assertNotNull(store.get(key("here")));

        store.put(key("x3"), new byte[10]);
        store.put(key("x4"), new byte[10]);
        store.merge();
        assertTrue(ids(store).contains(1L));

        try (Stave reopened = reopened(store, damaged)) {
            assertNull(reopened.get(key("gone")), "the tombstone was dropped although the put that it hides remains");
            assertThrows(CorruptionException.class, () -> reopened.get(key("x1")));
            assertTrue(reopened.stats().segments().get(0).damaged(), "the corruption flag is persistent");
            assertTrue(reopened.planMerge().excluded().get(0).reason().startsWith("damaged"));
            // The lost key can be written again.
            reopened.put(key("x1"), new byte[] {1});
            assertArrayEquals(new byte[] {1}, reopened.get(key("x1")));
        }
    }

    @Test
    void damageInADeadRecordIsMergedAway() throws IOException {
        SimulatedDirectory directory = new SimulatedDirectory();
        try (Stave store = threeSegments(directory)) {
            store.put(key("x1"), new byte[] {7});
        }
        SimulatedDirectory damaged = damaged(directory.afterCrash(CrashState.everything()));
        try (Stave store = open(damaged)) {
            assertTrue(store.merge().inputs().contains(1L));
            assertArrayEquals(new byte[] {7}, store.get(key("x1")));
        }
    }

    /** Without the hint, what the damage hides is unknown. */
    @Test
    void damageInADeadRecordExcludesASegmentWithoutHint() throws IOException {
        SimulatedDirectory directory = new SimulatedDirectory();
        try (Stave store = threeSegments(directory)) {
            store.put(key("x1"), new byte[] {7});
        }
        SimulatedDirectory reopened = directory.afterCrash(CrashState.everything());
        try (Stave store = open(reopened)) {
            damaged(reopened).delete("0000000000000001.hint");
            assertEquals(List.of(1L), store.merge().damagedSegments());
        }
    }

    @Test
    void damagedHeaderIsMergedAway() throws IOException {
        SimulatedDirectory directory = new SimulatedDirectory();
        Stave store = threeSegments(directory);
        byte[] content = directory.content("0000000000000001.seg");
        content[40] ^= 1;
        directory.damage("0000000000000001.seg", content);
        assertTrue(store.merge().inputs().contains(1L));
        try (Stave reopened = reopened(store, directory)) {
            assertNull(reopened.get(key("gone")));
            assertNotNull(reopened.get(key("x1")));
        }
    }

    @Test
    void failedWriteOfAnOutputChangesNothing() throws IOException {
        SimulatedDirectory files = several();
        GateDirectory directory = new GateDirectory(files);
        Stave store = Engine.open(directory, OPTIONS, INLINE);
        Map<Integer, ModelValue> expected = Keys.contents(store);
        List<String> names = files.list();
        GateDirectory.Rule rule = directory.fail(
                GateDirectory.FileOp.WRITE, GateDirectory::segment, new IOException("Input/output error"));
        assertThrows(StoreIOException.class, store::merge);
        directory.remove(rule);
        assertEquals(
                names,
                files.list().stream().filter(not(MergedFile.NAME::equals)).toList());
        assertEquals(List.of(), store.merge().unreadableSegments(), "the inputs are not to blame");
        assertEquals(expected, Keys.contents(store));
        store.close();
        assertEquals(List.of(), files.leaks());
    }

    @Test
    void mergeThatTheOperatingSystemRefusesPointsToInodes() {
        GateDirectory directory = new GateDirectory(several());
        try (Stave store = Engine.open(directory, OPTIONS, INLINE)) {
            GateDirectory.Rule rule = directory.fail(
                    GateDirectory.FileOp.WRITE, GateDirectory::segment, new NoSpaceException("output", null));
            String message =
                    assertThrows(StoreFullException.class, store::merge).getMessage();
            directory.remove(rule);
            assertTrue(message.contains("merge again. If the disk has space, check its free inodes"), message);
        }
    }

    @Test
    void unreadableInputIsReportedAndOthersAreMerged() {
        SimulatedDirectory files = several();
        GateDirectory directory = new GateDirectory(files);
        Stave store = Engine.open(directory, OPTIONS, INLINE);
        Map<Integer, ModelValue> contents = Keys.contents(store);
        GateDirectory.Rule rule = directory.fail(
                GateDirectory.FileOp.READ,
                name -> name.startsWith("0000000000000002."),
                new IOException("Input/output error"));
        MergeReport report = store.merge();
        assertEquals(List.of(2L), report.unreadableSegments());
        assertEquals(List.of(), report.damagedSegments());
        assertFalse(report.inputs().isEmpty());
        assertFalse(report.inputs().contains(2L));
        directory.remove(rule);
        assertTrue(store.merge().inputs().contains(2L), "the next merge retries the segment");
        assertEquals(contents, Keys.contents(store));
        store.close();
        assertEquals(List.of(), files.leaks());
    }

    @Test
    void mergeChangesNothingIfItsOutputCannotBeMapped() {
        SimulatedDirectory files = several();
        GateDirectory directory = new GateDirectory(files);
        Stave store = Engine.open(directory, OPTIONS, INLINE);
        List<Long> before = ids(store);
        Map<Integer, ModelValue> contents = Keys.contents(store);
        GateDirectory.Rule rule =
                directory.fail(GateDirectory.FileOp.MAP, name -> true, new IOException("Cannot allocate memory"));
        assertThrows(StoreIOException.class, store::merge);
        directory.remove(rule);
        assertEquals(before, ids(store));
        assertEquals(contents, Keys.contents(store));
        assertFalse(store.merge().isEmpty(), "the store keeps working");
        assertEquals(contents, Keys.contents(store));
        store.close();
        assertEquals(List.of(), files.leaks());
    }

    /** Like any other failed fsync (I8). */
    @Test
    void failedFsyncOfMergeOutputStopsTheStore() {
        SimulatedDirectory files = new SimulatedDirectory();
        GateDirectory directory = new GateDirectory(files);
        Stave store = Engine.open(directory, OPTIONS, INLINE);
        // A batch is stored in one segment.
        Batch batch = new Batch();
        for (int i = 0; i < 12; i++) {
            batch.put(Keys.key(i), Keys.value(i, 1000));
        }
        store.apply(batch);
        store.put(Keys.key(0), Keys.value(12, 10));
        List<Long> inputs = ids(store).subList(0, 1);
        Map<Integer, ModelValue> contents = Keys.contents(store);
        directory.fail(
                GateDirectory.FileOp.FORCE,
                GateDirectory::segment,
                new ForceFailedException("the output", new IOException("Input/output error")));
        StaveException e = assertThrows(StaveException.class, () -> store.merge(inputs));
        assertFalse(store.health().lastForceSucceeded(), e::toString);
        assertThrows(StaveException.class, () -> store.put(key("more"), new byte[1]));
        assertEquals(contents, Keys.contents(store), "durable data stays readable");
        store.close();
        try (Stave reopened = open(files.afterCrash(CrashState.syncedOnly()))) {
            assertEquals(contents, Keys.contents(reopened));
        }
    }

    @Test
    void closeAbortsRunningMergeAndLeavesDataUnchanged() throws Exception {
        SimulatedDirectory files = several();
        GateDirectory directory = new GateDirectory(files);
        Stave store = Engine.open(directory, OPTIONS, THREADED);
        List<Long> before = ids(store);
        Map<Integer, ModelValue> contents = Keys.contents(store);
        CountDownLatch merging = new CountDownLatch(1);
        CountDownLatch goOn = new CountDownLatch(1);
        directory.rule((act, name, position, length) -> {
            if (act == GateDirectory.FileOp.CREATE && GateDirectory.segment(name)) {
                merging.countDown();
                await(goOn);
            }
        });
        CompletableFuture<MergeReport> merge = CompletableFuture.supplyAsync(store::merge);
        await(merging);
        Background<Boolean> closing = Background.start(store::close).awaitWaitingIn(Merger.class);
        goOn.countDown();
        CompletionException e = assertThrows(CompletionException.class, merge::join);
        assertInstanceOf(StoreClosedException.class, e.getCause());
        closing.join();
        assertEquals(List.of(), files.leaks());
        SimulatedDirectory after = files.afterCrash(CrashState.everything());
        assertEquals(
                before.size(),
                after.list().stream().filter(n -> n.endsWith(".seg")).count());
        try (Stave reopened = open(after)) {
            assertTrue(reopened.recoveryReport().clean());
            assertEquals(before, ids(reopened));
            assertEquals(contents, Keys.contents(reopened));
        }
    }

    private static void await(CountDownLatch latch) {
        try {
            assertTrue(latch.await(10, TimeUnit.MINUTES));
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    /** I3 and bitcask#148: a put during the merge goes to a segment with a smaller id than the output. */
    @Test
    void putConcurrentWithMergeIsNotOverwritten() throws Exception {
        SimulatedDirectory files = several();
        GateDirectory directory = new GateDirectory(files);
        Stave store = Engine.open(directory, OPTIONS, THREADED);
        store.put(Keys.key(0), Keys.value(70, 100));
        byte[] newest = Keys.value(77, 100);
        Thread merger = Thread.currentThread();
        directory.rule((act, name, position, length) -> {
            if (act == GateDirectory.FileOp.CREATE && name.endsWith(".hint.tmp") && Thread.currentThread() == merger) {
                // The copies are written, but the keydir still points to the originals.
                store.put(Keys.key(0), newest);
                store.delete(Keys.key(1));
            }
        });
        assertFalse(store.merge().isEmpty());
        assertArrayEquals(newest, store.get(Keys.key(0)));
        assertNull(store.get(Keys.key(1)));
        Map<Integer, ModelValue> contents = Keys.contents(store);
        store.close();
        try (Stave reopened = open(files.afterCrash(CrashState.syncedOnly()))) {
            assertEquals(contents, Keys.contents(reopened));
        }
        assertEquals(List.of(), files.leaks());
        assertTrue(ManifestFile.read(files.afterCrash(CrashState.everything()))
                        .segments()
                        .size()
                > 1);
    }
}
