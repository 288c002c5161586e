package io.stave.engine.merge;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePlan;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreFailedException;
import io.stave.StoreIOException;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentLink;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Replay;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.Keys;
import io.stave.engine.model.ModelValue;
import io.stave.engine.model.StoreModel;
import io.stave.engine.segments.MergedFile;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.BrokenBarrierException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;

/**
 * Tests that a multi-threaded merge round gives the same guarantees as a single-threaded one (I6, I7), even if a worker
 * fails.
 */
class MergeThreadsTest extends MergeStores {

    private static final int THREADS = 3;
    private static final String THREAD = "stave-merge-helper";
    private static final int KEYS = 12;

    private static BackgroundMerge background(Stave store) {
        return StoreInternals.backgroundMerge(store);
    }

    private static MergeCounters merge(Stave store) {
        return background(store).round(sealed(store), THREADS);
    }

    /** Returns a plan with all sealed segments, whether or not they hold garbage. */
    private static MergePlan sealed(Stave store) {
        List<SegmentStats> sealed = store.stats().segments().stream()
                .filter(segment -> segment.state() == SegmentStats.State.SEALED && !segment.damaged())
                .toList();
        return new MergePlan(sealed, 0, 0, List.of());
    }

    private static boolean onWorkerThread() {
        return Thread.currentThread().getName().equals(THREAD);
    }

    /** Writes about ten segments with live records, dead records and tombstones. */
    private static void fill(Stave store, long seed) {
        SplittableRandom random = new SplittableRandom(seed);
        for (int i = 0; i < 90; i++) {
            // Half of the keys stop being written, so that not all live records are in the last segment.
            int key = i < 45 ? i % KEYS : random.nextInt(KEYS / 2);
            if (random.nextInt(4) == 0) {
                store.delete(Keys.key(key));
            } else {
                store.put(Keys.key(key), Keys.value(i, 100 + random.nextInt(800)));
            }
        }
    }

    /** Gives each thread something to copy, so that each creates its own output. The very first record is dead. */
    private static void fillSegmentsOfOneRecord(Stave store) {
        for (int i = 0; i <= KEYS; i++) {
            store.put(Keys.key(i % KEYS), Keys.value(i, 3000));
        }
        store.put(Keys.key(0), Keys.value(0, 10));
    }

    private static Map<Integer, ModelValue> contents(Stave store) {
        return StoreModel.contents(store);
    }

    @Test
    void parallelMergeNeitherLosesNorResurrectsKeys() {
        for (int seed = 1; seed <= 10; seed++) {
            SimulatedDirectory files = new SimulatedDirectory();
            Stave store = open(files);
            fill(store, seed);
            Map<Integer, ModelValue> expected = contents(store);
            MergeCounters counters = merge(store);
            assertTrue(
                    counters.inputs.size() > 2 * THREADS && counters.outputs.size() > 1, counters.report()::toString);
            assertEquals(
                    counters.report().bytesRead() - counters.report().bytesReclaimed(),
                    counters.report().bytesWritten());
            assertEquals(expected, contents(store));
            for (SegmentStats segment : store.stats().segments()) {
                boolean made = counters.outputs.contains(segment.id());
                assertTrue(!made || segment.length() <= OPTIONS.segmentLength() * 4 / 3, segment::toString);
            }
            fill(store, -seed);
            expected = contents(store);
            merge(store);
            assertEquals(expected, contents(store));
            try (Stave recovered = open(files.afterCrash(CrashState.everything()))) {
                assertEquals(expected, contents(recovered));
                assertEquals(List.of(), recovered.recoveryReport().hintsRejected());
                assertTrue(recovered.recoveryReport().segmentsFromHints() > 1);
            }
            store.close();
            assertEquals(List.of(), files.leaks());
            try (Stave reopened = open(files.afterCrash(CrashState.syncedOnly()))) {
                assertEquals(expected, contents(reopened));
            }
        }
    }

    /** Each thread waits for the others, which proves that they run concurrently. All get the same amount to copy. */
    @Test
    void mergeInputsAreDividedAmongWorkerThreads() {
        GateDirectory directory = new GateDirectory(new SimulatedDirectory());
        try (Stave store = Engine.open(directory, OPTIONS, true)) {
            fillSegmentsOfOneRecord(store);
            Map<Thread, Set<String>> created = new ConcurrentHashMap<>();
            CyclicBarrier together = new CyclicBarrier(THREADS);
            directory.rule((act, name, position, length) -> {
                Set<String> mine =
                        created.computeIfAbsent(Thread.currentThread(), thread -> ConcurrentHashMap.newKeySet());
                if (act == FileOp.CREATE && GateDirectory.segment(name) && mine.add(name) && mine.size() == 1) {
                    await(together);
                }
            });
            MergeCounters counters = merge(store);
            created.values().removeIf(Set::isEmpty);
            assertEquals(THREADS, created.size());
            created.values().forEach(names -> assertTrue(names.size() >= KEYS / THREADS - 1, created::toString));
            assertEquals(KEYS, counters.inputs.size());
            assertEquals(KEYS - 1, counters.outputs.size());
        }
    }

    private static void await(CyclicBarrier barrier) throws IOException {
        try {
            barrier.await(10, TimeUnit.MINUTES);
        } catch (InterruptedException | BrokenBarrierException | TimeoutException e) {
            throw new IOException("the threads do not work beside each other", e);
        }
    }

    @Test
    void crashAtAnyPointOfParallelMergeLosesNothing() {
        SimulatedDirectory recording = several().keepHistory();
        Stave store = open(recording);
        Map<Integer, ModelValue> expected = contents(store);
        int opened = recording.operations();
        MergeCounters counters = merge(store);
        assertTrue(counters.inputs.size() >= THREADS && counters.report().recordsDropped() > 3);
        Replay replay = recording.replay();
        store.close();
        replay.to(opened);
        int states = 0;
        for (boolean more = true; more; more = replay.hasNext()) {
            for (CrashState state : List.of(CrashState.syncedOnly(), CrashState.everything())) {
                SimulatedDirectory after = replay.afterCrash(state);
                try (Stave recovered = open(after)) {
                    assertEquals(expected, contents(recovered));
                    recovered.merge();
                    assertEquals(expected, contents(recovered));
                } catch (StaveException | AssertionError e) {
                    throw new AssertionError("crash at " + replay.point() + " leaving " + state, e);
                }
                states++;
            }
            if (replay.hasNext()) {
                replay.step();
            }
        }
        assertTrue(states > 50, states + " states");
    }

    @Test
    void unreadableInputsOfTwoWorkersAreExcluded() {
        SimulatedDirectory files = new SimulatedDirectory();
        GateDirectory directory = new GateDirectory(files);
        Stave store = Engine.open(directory, OPTIONS, true);
        fill(store, 3);
        Map<Integer, ModelValue> expected = contents(store);
        Predicate<String> some = name -> GateDirectory.segment(name) && name.endsWith("5.seg");
        GateDirectory.Rule rule = directory.fail(FileOp.READ, some, new IOException("Input/output error"));
        MergeCounters counters = merge(store);
        directory.remove(rule);
        assertFalse(counters.unreadable.isEmpty());
        assertTrue(counters.unreadable.stream().allMatch(id -> id % 16 == 5), counters.unreadable::toString);
        assertEquals(new HashSet<>(counters.unreadable).size(), counters.unreadable.size());
        assertFalse(counters.inputs.isEmpty());
        assertTrue(ids(store).containsAll(counters.unreadable));
        assertEquals(expected, contents(store));
        store.close();
        assertEquals(List.of(), files.leaks());
    }

    @Test
    void corruptInputsOfTwoWorkersAreExcludedAndReported() throws IOException {
        SimulatedDirectory files = new SimulatedDirectory();
        try (Stave store = open(files)) {
            fill(store, 4);
        }
        SimulatedDirectory damaged = files.afterCrash(CrashState.everything());
        for (long id : new long[] {2, 3, 7}) {
            byte[] content = damaged.content(SegmentNames.segment(id));
            content[SegmentHeader.LENGTH + SegmentLink.LENGTH + 25] ^= 1;
            damaged.damage(SegmentNames.segment(id), content);
        }
        try (Stave store = open(damaged)) {
            MergeCounters counters = merge(store);
            List<Long> told = new ArrayList<>(counters.damaged);
            told.sort(null);
            assertEquals(List.of(2L, 3L, 7L), told);
            assertTrue(ids(store).containsAll(List.of(2L, 3L, 7L)));
        }
    }

    @Test
    void failedWriteInOneWorkerChangesNothing() throws IOException {
        SimulatedDirectory files = new SimulatedDirectory();
        GateDirectory directory = new GateDirectory(files);
        Stave store = Engine.open(directory, OPTIONS, true);
        fillSegmentsOfOneRecord(store);
        Map<Integer, ModelValue> expected = contents(store);
        List<Long> before = ids(store);
        List<String> names = files.list();
        CyclicBarrier together = new CyclicBarrier(THREADS);
        Set<Thread> creating = ConcurrentHashMap.newKeySet();
        GateDirectory.Rule rule = directory.rule((act, name, position, length) -> {
            if (act == FileOp.CREATE && GateDirectory.segment(name) && creating.add(Thread.currentThread())) {
                await(together);
            }
            if (act == FileOp.WRITE && onWorkerThread()) {
                throw new IOException("Input/output error");
            }
        });
        assertThrows(StoreIOException.class, () -> merge(store));
        directory.remove(rule);
        assertEquals(before, ids(store));
        assertEquals(
                names.size(),
                files.list().stream()
                        .filter(name -> !name.equals(MergedFile.NAME))
                        .count(),
                "no output is left");
        assertEquals(expected, contents(store));
        assertFalse(merge(store).inputs.isEmpty(), "the store keeps working");
        assertEquals(expected, contents(store));
        store.close();
        assertEquals(List.of(), files.leaks());
    }

    @Test
    void failedFsyncInOneWorkerStopsTheStore() {
        SimulatedDirectory files = new SimulatedDirectory();
        GateDirectory directory = new GateDirectory(files);
        Stave store = Engine.open(directory, OPTIONS, true);
        fill(store, 6);
        Map<Integer, ModelValue> expected = contents(store);
        directory.fail(FileOp.FORCE, GateDirectory::segment, new IOException("Input/output error"));
        assertThrows(StoreFailedException.class, () -> merge(store));
        assertStopped(store, files, expected);
    }

    /** The other thread's earlier read error alone would only skip an input (I8). */
    @Test
    void failedFsyncStopsStoreDespiteConcurrentReadError() {
        SimulatedDirectory files = new SimulatedDirectory();
        GateDirectory directory = new GateDirectory(files);
        Stave store = Engine.open(directory, OPTIONS, true);
        fillSegmentsOfOneRecord(store);
        Map<Integer, ModelValue> expected = contents(store);
        CountDownLatch forcing = new CountDownLatch(1);
        CompletableFuture<Thread> reading = new CompletableFuture<>();
        AtomicBoolean failed = new AtomicBoolean();
        directory.rule((act, name, position, length) -> {
            if (act == FileOp.READ && onWorkerThread() && !reading.isDone()) {
                await(forcing);
                reading.complete(Thread.currentThread());
                throw new IOException("Input/output error");
            }
            if (act == FileOp.FORCE && GateDirectory.segment(name) && failed.compareAndSet(false, true)) {
                forcing.countDown();
                Thread other = reading.join();
                Background.await(() -> !other.getName().equals(THREAD));
                throw new IOException("Input/output error");
            }
        });
        assertThrows(StoreFailedException.class, () -> background(store).round(sealed(store), 2));
        assertStopped(store, files, expected);
    }

    private static void assertStopped(Stave store, SimulatedDirectory files, Map<Integer, ModelValue> expected) {
        assertFalse(store.health().lastForceSucceeded());
        assertThrows(StoreFailedException.class, () -> store.put(key("more"), new byte[1]));
        assertEquals(expected, contents(store));
        store.close();
        assertEquals(List.of(), files.leaks());
        try (Stave reopened = open(files.afterCrash(CrashState.syncedOnly()))) {
            assertEquals(expected, contents(reopened));
        }
    }

    private static void await(CountDownLatch latch) throws IOException {
        try {
            if (!latch.await(10, TimeUnit.MINUTES)) {
                throw new IOException("nothing is forced beside it");
            }
        } catch (InterruptedException e) {
            throw new IOException(e);
        }
    }

    @Test
    void closeStopsAllMergeWorkers() throws Exception {
        SimulatedDirectory files = new SimulatedDirectory();
        GateDirectory directory = new GateDirectory(files);
        Stave store = Engine.open(directory, OPTIONS, true);
        fillSegmentsOfOneRecord(store);
        Map<Integer, ModelValue> expected = contents(store);
        GateDirectory.Gate gate = directory.hold(FileOp.CREATE, GateDirectory::segment);
        Background<MergeCounters> merging = Background.run(() -> merge(store));
        gate.awaitArrivals(THREADS);
        Background<Boolean> closing = Background.start(store::close).awaitWaiting();
        directory.open(gate);
        assertTrue(assertThrows(Exception.class, merging::join).toString().contains("Closed"));
        closing.join();
        assertEquals(List.of(), files.leaks());
        try (Stave reopened = open(files.afterCrash(CrashState.syncedOnly()))) {
            assertEquals(expected, contents(reopened));
        }
    }

    @Test
    void mergeUsesNoMoreThreadsThanInputSegments() {
        try (Stave store = open(new SimulatedDirectory())) {
            store.put(Keys.key(1), Keys.value(1, 3000));
            store.put(Keys.key(1), Keys.value(2, 3000));
            store.put(Keys.key(2), Keys.value(3, 3000));
            Map<Integer, ModelValue> expected = contents(store);
            MergeCounters counters = background(store).round(sealed(store), 64);
            assertEquals(2, counters.inputs.size());
            assertEquals(expected, contents(store));
        }
    }
}
