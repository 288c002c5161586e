package io.stave.simulation;

import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Snapshot;
import io.stave.Stats;
import io.stave.StoreFailedException;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.Fault;
import io.stave.simulation.DamagedFiles.Stored;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/** Drops are finished in bounded steps, so that none holds up writers, smaller drops or a failed store. */
final class PurgeStepDrill {

    private static final int KEYS = 400;
    private static final int STEP_KEYS = 16;

    private final Simulation run;
    private final SideStore side;

    private PurgeStepDrill(Simulation run, SideStore side) {
        this.run = run;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            PurgeStepDrill drill = new PurgeStepDrill(run, side);
            side.options = side.options.segmentLength(256 << 10);
            run.ledger.make(
                    Check.DROP_COST,
                    run.inTurn(
                            dice,
                            drill::boundTombstones,
                            drill::boundEmptyRanges,
                            drill::boundPurges,
                            drill::combineEnds,
                            drill::overtakeLargeDrops,
                            drill::overtakeBusyDrop,
                            drill::boundLongKeys,
                            drill::boundSearchForRewrites,
                            drill::saveSpaceForDeletes,
                            drill::forceLongBounds,
                            drill::pinNothingForMerges,
                            drill::keepDeletesWithoutReading,
                            drill::clearProblem,
                            drill::restAfterFailure,
                            drill::forceSmallerRelease,
                            drill::limitDelayedGarbage,
                            drill::countEnds));
            side.check();
        }
    }

    /** Opens the store, and puts the first keys into a sealed segment. A followed drop writes all its tombstones. */
    private void fill(int keys, int stepKeys, boolean followed) {
        side.options = side.options.keepChanges(Duration.ofDays(followed ? 1 : 0));
        side.settings = side.settings.withDropStepKeys(stepKeys);
        side.open();
        side.putBatch(0, keys, 1);
        side.seal();
    }

    private int unfinished() {
        return side.store().peekStats().unfinishedDrops();
    }

    private long tombstones() {
        return side.records(side.files).stream()
                .filter(record -> record.kind() == RecordKind.TOMBSTONE)
                .count();
    }

    private void dropAll(int count, IntFunction<KeyUniverse.Span> spans) {
        run.log("drop " + count + " ranges in one batch");
        Batch batch = new Batch();
        IntStream.range(0, count).mapToObj(spans).forEach(span -> {
            batch.dropRange(span.from(), span.to());
            Arrays.fill(side.versions, span.first(), span.end(), 0);
        });
        side.store().apply(batch);
    }

    private KeyUniverse.Span emptyRange(int number) {
        byte[] from = {'~', (byte) (number >> 8), (byte) number};
        return side.keys.between(from, Arrays.copyOf(from, 4));
    }

    /** Returns a long bound that follows a key. */
    private byte[] padded(int key) {
        return Arrays.copyOf(side.keys.key(key), 30_000);
    }

    /** Waits for all drops, and returns the number of records in each batch of this kind. */
    private List<Integer> batchesOf(RecordKind kind) {
        run.idle(Duration.ofSeconds(3));
        assertEquals(0, unfinished());
        List<Integer> batches = new ArrayList<>();
        int length = 0;
        for (Stored record : side.records(side.files)) {
            length++;
            if (!record.record().continues()) {
                if (record.kind() == kind) {
                    batches.add(length);
                }
                length = 0;
            }
        }
        return batches;
    }

    /** Counts the file operations of the thread that finishes drops, and delays each. */
    private AtomicInteger watchCalls(Duration each) {
        AtomicInteger calls = new AtomicInteger();
        side.process().failsCall = () -> {
            if (runsOn("stave-drop")) {
                calls.incrementAndGet();
                run.scheduler.sleep(each.toNanos());
            }
            return false;
        };
        return calls;
    }

    /** Small drops share their writes, but none holds the writers' lock for much more than a step. */
    private void boundTombstones() {
        fill(320, STEP_KEYS, true);
        dropAll(160, i -> side.keys.between(2 * i, 2 * i + 2));
        List<Integer> tombstones = batchesOf(RecordKind.TOMBSTONE);
        assertTrue(tombstones.size() <= 80 && Collections.max(tombstones) <= STEP_KEYS, tombstones::toString);
        assertTrue(batchesOf(RecordKind.DROP_END).size() > 1, "one pass has walked all keys");
    }

    /** An empty range takes a seek, so it counts as work too. */
    private void boundEmptyRanges() {
        fill(10, 2, false);
        dropAll(100, this::emptyRange);
        assertTrue(batchesOf(RecordKind.DROP_END).size() > 1, "one pass has walked all ranges");
    }

    /** The first of many drops end before the last begin, however few keys they have. */
    private void boundPurges() {
        fill(10, 2048, false);
        dropAll(400, this::emptyRange);
        assertTrue(batchesOf(RecordKind.DROP_END).size() > 1, "one pass has walked all ranges");
    }

    /** Each write of ends copies the index of all drops. So those of a huge batch come in a few large parts. */
    private void combineEnds() {
        fill(10, 2, false);
        dropAll(1_600, this::emptyRange);
        List<Integer> ends = batchesOf(RecordKind.DROP_END);
        assertTrue(ends.get(0) > 1_600 / 5 && ends.get(0) < 1_600 / 3, ends::toString);
    }

    /** A small drop does not wait for large ones, even if those use up each pass. */
    private void overtakeLargeDrops() {
        fill(KEYS, 4, true);
        dropAll(10, i -> side.keys.between(40 * i, 40 * i + (i < 9 ? 39 : 1)));
        assertEquals(1, batchesOf(RecordKind.DROP_END).get(0));
        long before = side.records(side.files).stream()
                .takeWhile(record -> record.kind() != RecordKind.DROP_END)
                .filter(record -> record.kind() == RecordKind.TOMBSTONE)
                .count();
        assertTrue(before < KEYS / 3, () -> before + " tombstones precede its end");
    }

    /** Nor does one wait that arrives later, unless it covers the large one. */
    private void overtakeBusyDrop() {
        fill(KEYS, 4, true);
        AtomicInteger calls = watchCalls(Duration.ofMillis(20));
        side.drop(10, 390);
        run.scheduler.await(() -> calls.get() > 10);
        side.drop(9, 11);
        side.drop(395, 396);
        while (unfinished() > 1) {
            run.idle(Duration.ofMillis(50));
        }
        assertTrue(side.store().peekStats().keys() > KEYS / 2, "the small drops have waited");
        watchCalls(Duration.ZERO);
    }

    /** Long keys end a step early, and so do their tombstones if they come from many drops. */
    private void boundLongKeys() {
        fill(1, 2048, true);
        IntFunction<byte[]> key = number -> Arrays.copyOf(new byte[] {'~', (byte) number}, 12_000);
        IntStream.range(0, 60).forEach(i -> side.store().put(key.apply(i), new byte[0]));
        dropAll(30, i -> side.keys.between(new byte[] {'~', (byte) i}, new byte[] {'~', (byte) (i + 1)}));
        assertTrue(batchesOf(RecordKind.TOMBSTONE).size() > 1, "one batch has 360 KB of keys");
        side.store().dropRange(key.apply(30), null);
        List<Integer> tombstones = batchesOf(RecordKind.TOMBSTONE);
        assertTrue(Collections.max(tombstones) < 30, tombstones::toString);
    }

    /** Among many new keys, a step overlooks that one of its own is rewritten. Only that one gets no tombstone. */
    private void boundSearchForRewrites() {
        side.settings = side.settings.withDropStepKeys(STEP_KEYS);
        side.open();
        IntStream.of(0, 1, 200, 201, 202, 203).forEach(key -> side.put(key, 1));
        side.seal();
        try (Snapshot unused = side.store().snapshot()) {
            side.drop(0, KEYS);
            side.seal();
            side.putBatch(2, 200, 1);
            side.put(201, 1);
            side.seal();
        }
        assertEquals(List.of(5), batchesOf(RecordKind.TOMBSTONE));
        side.reopen();
    }

    /** On a full disk, the tombstones of a large drop wait for a merge. Those of a small one do not. */
    private void saveSpaceForDeletes() {
        SmallVolume volume = new SmallVolume(run, side, SmallVolume.BYTES / 2);
        fill(40, STEP_KEYS, false);
        side.drop(39, 40); // the first drop starts a segment
        volume.fill();
        side.drop(0, 1);
        side.drop(10, 30);
        run.idle(Duration.ofSeconds(10));
        assertEquals(1, unfinished());
        assertEquals(2, tombstones());
    }

    /** Once the drops that wait for a snapshot take half of the 256 KiB for bounds, some are finished. */
    private void forceLongBounds() {
        fill(10, 2048, false);
        try (Snapshot unused = side.store().snapshot()) {
            for (int key = 0; key < 5; key++) {
                KeyUniverse.Span span = side.keys.between(side.keys.key(key), padded(key));
                dropAll(1, i -> span);
                run.idle(Duration.ofSeconds(2));
                assertEquals(key < 4 ? key + 1 : 2, unfinished());
            }
        }
    }

    /** Of the drops that wait for merges, the smaller ones are finished first. */
    private void forceSmallerRelease() {
        fill(KEYS, STEP_KEYS, false);
        side.drop(0, 100);
        run.idle(Duration.ofSeconds(1));
        dropAll(5, i -> side.keys.between(side.keys.key(100 + 30 * i), padded(119 + 30 * i)));
        run.idle(Duration.ofSeconds(2));
        assertEquals(3, unfinished());
        assertEquals(3 * 20, tombstones());
    }

    /** The homes of the drops that wait for a snapshot hold at most four segments of garbage in a small store. */
    private void limitDelayedGarbage() {
        side.options = side.options.segmentLength(SideStore.SEGMENT_LENGTH);
        fill(KEYS, STEP_KEYS, false);
        try (Snapshot snapshot = side.store().snapshot()) {
            for (int key = 1; key <= 8; key++) {
                side.drop(key, key + 1);
                IntStream.range(0, 8).forEach(i -> side.put(0, 450));
            }
            run.idle(Duration.ofSeconds(3));
            assertTrue(unfinished() > 0 && snapshot.pinnedBytes() < 5 * SideStore.SEGMENT_LENGTH);
        }
    }

    /** A drop that waits only for merges does not count as pinned by a snapshot. */
    private void pinNothingForMerges() {
        fill(1, STEP_KEYS, false);
        try (Snapshot snapshot = side.store().snapshot()) {
            side.putBatch(1, 60, 1);
            side.seal();
            side.drop(1, 60);
            side.put(100, 400);
            side.put(100, 400);
            run.idle(Duration.ofSeconds(2));
            assertEquals(1, unfinished());
            assertEquals(0, side.stats().space().pinnedBytes());
            assertEquals(0, snapshot.pinnedBytes());
        }
    }

    /** A disk that does not report its free space does not count as full, so followers get their deletes (I14). */
    private void keepDeletesWithoutReading() {
        fill(10, STEP_KEYS, true);
        long start = side.put(20, 1);
        side.files.failAt(1, Fault.EIO.on(Fault.Call.SPACE));
        side.drop(0, 10);
        side.files.heal();
        assertEquals(List.of(10), batchesOf(RecordKind.TOMBSTONE));
        assertTrue(side.store().changes(new byte[0]).since() <= start, "the feed has lost the deletes");
    }

    /** Health forgets a failure once the work resumes, even if a drop still waits or a merge has done that work. */
    private void clearProblem() {
        fill(20, 2048, false);
        for (boolean merges : List.of(true, false)) {
            Snapshot older = side.store().snapshot();
            side.drop(merges ? 0 : 5, merges ? 5 : 10);
            try (Snapshot unused = side.store().snapshot()) {
                if (!merges) {
                    side.drop(10, 15);
                }
                run.idle(Duration.ofSeconds(2));
                side.files.failFrom(1, Fault.EIO.on(Fault.Call.WRITE));
                older.close();
                run.idle(Duration.ofMinutes(1));
                assertTrue(blamesDrops());
                side.files.heal();
                if (merges) {
                    side.store().merge();
                }
                run.idle(Duration.ofSeconds(3));
                assertEquals(merges ? 0 : 1, unfinished());
                assertFalse(blamesDrops());
            }
        }
    }

    private boolean blamesDrops() {
        return side.store().health().problems().toString().contains("drop");
    }

    /** A store that has stopped does no more work for its drops (I8). */
    private void restAfterFailure() {
        fill(100, STEP_KEYS, false);
        AtomicInteger calls;
        try (Snapshot unused = side.store().snapshot()) {
            side.drop(0, 100);
            run.idle(Duration.ofSeconds(2));
            side.failed = true;
            side.files.failFrom(1, Fault.EIO.on(Fault.Call.FORCE));
            assertThrows(StoreFailedException.class, () -> {
                side.store().dropRange(side.keys.key(0), side.keys.key(1));
                side.store().sync();
            });
            run.idle(Duration.ofSeconds(1));
            calls = watchCalls(Duration.ZERO);
        }
        run.idle(Duration.ofSeconds(10));
        assertEquals(0, calls.get());
    }

    /** A merge subtracts the tombstones and ends that it writes for drops from what it reports as reclaimed. */
    private void countEnds() {
        side.options = side.options.snapshotBytes(64 << 10);
        fill(100, 2048, true);
        try (Snapshot unused = side.store().snapshot()) {
            dropAll(50, i -> side.keys.between(2 * i, 2 * i + 2));
            run.idle(Duration.ofMillis(1_100));
        }
        Stats before = side.store().peekStats();
        long reclaimed = side.store().merge().bytesReclaimed();
        assertEquals(before.space().diskBytes() - side.stats().space().diskBytes(), reclaimed, 250);
    }
}
