package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.MergePolicy;
import io.stave.SegmentStats;
import io.stave.Snapshot;
import io.stave.Stats;
import io.stave.engine.format.segment.RecordKind;
import io.stave.simulation.DamagedFiles.Stored;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/** Drops finish in the documented order, wait for what they should and no longer, and read little meanwhile. */
final class DropOrderDrill {

    private static final int KEYS = 600;
    private static final int STEP_KEYS = 16;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    private DropOrderDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            DropOrderDrill drill = new DropOrderDrill(run, dice, side);
            side.settings = side.settings.withDropStepKeys(STEP_KEYS);
            run.ledger.make(
                    Check.DROP_COST,
                    run.inTurn(
                            dice,
                            drill::awaitMerges,
                            drill::takeTurns,
                            drill::spareRewritten,
                            drill::truncateLog,
                            drill::countPinned,
                            drill::awaitLimit,
                            drill::forceSmallest,
                            drill::passDamage,
                            drill::cancel,
                            drill::freeHome));
            side.check();
        }
    }

    private Stats stats() {
        return side.store().peekStats();
    }

    private long tombstones() {
        return side.records(side.files).stream()
                .filter(record -> record.kind() == RecordKind.TOMBSTONE)
                .count();
    }

    /** Fills about one segment for each 17 keys, and returns their ids. */
    private List<Long> fill(int keys) {
        side.open();
        IntStream.range(0, keys).forEach(key -> side.put(key, 200));
        side.seal();
        return stats().segments().stream().map(SegmentStats::id).toList();
    }

    /** Counts and delays the reads of the thread that finishes drops. */
    private AtomicInteger watchReads(Duration each) {
        AtomicInteger reads = new AtomicInteger();
        side.process().onRead = name -> {
            if (runsOn("stave-drop")) {
                reads.incrementAndGet();
                run.scheduler.sleep(each.toNanos());
            }
        };
        return reads;
    }

    private void dropAll(List<KeyUniverse.Span> spans) {
        run.log("drop " + spans.size() + " ranges in one batch");
        Batch batch = new Batch();
        for (KeyUniverse.Span span : spans) {
            batch.dropRange(span.from(), span.to());
            Arrays.fill(side.versions, span.first(), span.end(), 0);
        }
        side.store().apply(batch);
    }

    /** Tombstones wait five seconds after the last merge of older segments, and a minute at most. */
    private void awaitMerges() {
        int merges = List.of(0, 3, 30).get(run.inTurn(3, dice));
        List<Long> older = fill(440);
        AtomicInteger reads = watchReads(Duration.ZERO);
        side.drop(0, 440);
        long start = run.millis();
        run.idle(Duration.ofSeconds(1));
        assertEquals(0, stats().keys());
        reads.set(0);
        run.idle(Duration.ofSeconds(2));
        assertEquals(0, reads.get(), "reads while the drop waits");
        long last = start;
        for (int round = 1; stats().unfinishedDrops() > 0; round++) {
            if (round <= merges) {
                side.store().merge(List.of(older.get(older.size() - round)));
                last = run.millis();
            } else {
                side.put(KEYS - 1, 450); // newer segments make no difference
            }
            run.idle(Duration.ofMillis(round < merges ? 3_000 : 100));
        }
        long due = Math.min(last + 5_000, start + 60_000);
        assertTrue(
                run.millis() >= due && run.millis() < due + (merges < 30 ? 1_500 : 4_500),
                () -> "finished after " + (run.millis() - start) + " ms");
    }

    /** Large drops free their keys one after the other. A small one waits neither for them nor for merges. */
    private void takeTurns() {
        fill(320);
        side.put(149, BLOB_LENGTH); // the fsync that precedes its deletion holds the purges still
        side.seal();
        side.drop(KEYS - 1, KEYS); // the first drop starts a segment
        run.idle(Duration.ofSeconds(2));
        side.slowDownFsyncs(Duration.ofSeconds(1));
        dropAll(List.of(side.keys.between(0, 150), side.keys.between(155, 300), side.keys.between(305, 315)));
        run.idle(Duration.ofMillis(500));
        assertEquals(320 - 150 - STEP_KEYS - 10, stats().keys());
        assertEquals(2, stats().unfinishedDrops());
    }

    /** A key gets one tombstone, however many drops cover it, and none if it has been written since. */
    private void spareRewritten() {
        fill(60);
        try (Snapshot unused = side.store().snapshot()) {
            dropAll(List.of(side.keys.between(20, 60), side.keys.between(0, 30), side.keys.between(10, 40)));
            side.seal();
            side.putBatch(0, 40, 10);
            side.apply(IntStream.range(0, 30).boxed().toList(), Map.of());
            side.seal();
        }
        run.idle(Duration.ofSeconds(8));
        assertEquals(0, stats().unfinishedDrops());
        assertEquals(30 + 20, tombstones());
    }

    /** Each truncation of a log reads only its own keys. Followers get its deletes at once, despite a snapshot. */
    private void truncateLog() {
        side.options = side.options.keepChanges(Duration.ofDays(1)).segmentLength(64 << 10);
        side.settings = side.settings.withDropStepKeys(4);
        fill(200);
        AtomicInteger reads = watchReads(Duration.ZERO);
        List<Integer> counts = new ArrayList<>();
        try (Snapshot unused = side.store().snapshot()) {
            for (int end = 20; end <= 200; end += 20) {
                side.drop(0, end);
                run.idle(Duration.ofSeconds(2));
                assertEquals(end, tombstones());
                counts.add(reads.getAndSet(0));
            }
        }
        assertTrue(counts.get(0) > 0 && counts.get(9) <= 2 * counts.get(0), counts::toString);
    }

    /** A snapshot pins each dropped record and blob once, and the garbage in the homes of the drops. */
    private void countPinned() {
        fill(60);
        side.put(5, BLOB_LENGTH);
        side.put(50, BLOB_LENGTH);
        side.seal();
        long records = stats().space().liveBytes();
        try (Snapshot snapshot = side.store().snapshot()) {
            side.drop(0, 30);
            run.idle(Duration.ofSeconds(1));
            side.drop(0, 60);
            side.put(100, 400);
            side.put(100, 400);
            run.idle(Duration.ofSeconds(2));
            long garbage = stats().segments().stream()
                    .filter(one -> one.state() != SegmentStats.State.SEALED)
                    .mapToLong(SegmentStats::deadBytes)
                    .sum();
            assertTrue(garbage >= side.recordLength(100));
            assertEquals(records + garbage, stats().space().pinnedBytes());
            assertEquals(records + garbage, snapshot.pinnedBytes());
            assertEquals(2 * BLOB_LENGTH, stats().blobs().pinnedBytes());
        }
        run.idle(Duration.ofSeconds(10));
        assertEquals(0, stats().space().pinnedBytes());
        assertEquals(0, stats().blobs().pinnedBytes());
    }

    /** A drop waits at 1,024 unfinished ones or 256 KiB of bounds, but not for those of one large batch. */
    private void awaitLimit() {
        boolean byBytes = run.either(dice);
        side.options = side.options.segmentLength(1 << 20);
        side.settings = side.settings.withDropStepKeys(2048);
        side.open();
        int perBatch = byBytes ? 1 : 128;
        int batches = byBytes ? 9 : 8;
        for (int round = 0; round < 2; round++) {
            side.putBatch(0, 10, 10);
            side.seal();
            AtomicBoolean blocked = new AtomicBoolean();
            side.process().onRead = name -> {
                if (runsOn("stave-drop") && !blocked.getAndSet(true)) {
                    run.scheduler.sleep(Duration.ofSeconds(20).toNanos());
                }
            };
            side.drop(0, 10);
            run.scheduler.await(blocked::get);
            long start = run.millis();
            for (int i = 0; i < (round == 0 ? 1 : batches); i++) {
                Batch batch = new Batch();
                for (int j = 0; j < (round == 0 ? batches : 1) * perBatch; j++) {
                    byte[] from = {'~', (byte) i, (byte) (j >> 8), (byte) j};
                    batch.dropRange(from, Arrays.copyOf(from, byBytes ? 30_000 : 5));
                }
                side.store().apply(batch);
            }
            assertTrue(run.millis() - start < 10_000, "a drop waits below the limit");
            side.drop(KEYS - 2, KEYS - 1);
            assertEquals(round == 1, run.millis() - start > 10_000, "the drop has waited");
            run.idle(Duration.ofSeconds(30));
            assertEquals(0, stats().unfinishedDrops());
        }
    }

    /** Once 512 drops wait for a snapshot, the smaller half is finished. */
    private void forceSmallest() {
        side.options = side.options.segmentLength(1 << 20);
        side.open();
        side.putBatch(0, KEYS, 1);
        side.seal();
        long[] seen = side.versions.clone();
        try (Snapshot snapshot = side.store().snapshot()) {
            side.drop(0, 80);
            dropAll(IntStream.range(80, 590)
                    .mapToObj(key -> side.keys.between(key, key + 1))
                    .toList());
            run.idle(Duration.ofSeconds(2));
            assertEquals(511, stats().unfinishedDrops());
            side.drop(590, 591);
            run.idle(Duration.ofSeconds(2));
            assertEquals(List.of(256L, KEYS - 256L), List.of((long) stats().unfinishedDrops(), stats().keys()));
            side.assertHolds(snapshot, seen);
        }
    }

    /** A drop whose keys cannot be listed shows in the health. The next open tries again. */
    private void passDamage() {
        fill(100);
        Stored victim = side.newest(3);
        Disks.delete(side.files, DamagedFiles.hint(victim.file()));
        victim.damageIn(side.files);
        side.drop(0, 10);
        run.idle(Duration.ofMinutes(1));
        assertEquals(1, stats().unfinishedDrops());
        assertTrue(
                side.store().health().describe().contains("drop"), side.store().health()::describe);
        victim.damageIn(side.files);
        side.reopen();
        run.idle(Duration.ofSeconds(10));
        assertEquals(0, stats().unfinishedDrops());
    }

    /** A close waits for one step, not for all drops. */
    private void cancel() {
        fill(100);
        AtomicInteger reads = watchReads(Duration.ofMillis(10));
        dropAll(IntStream.range(0, 50)
                .mapToObj(i -> side.keys.between(2 * i, 2 * i + 1))
                .toList());
        run.scheduler.await(() -> reads.get() > 0);
        side.reopen();
        assertTrue(reads.get() < 50, () -> reads + " reads");
    }

    /** The garbage in a drop's home is merged as soon as the drop ends. */
    private void freeHome() {
        side.options = side.options.mergePolicy(MergePolicy.automatic());
        side.open();
        side.put(1, 1);
        side.seal();
        String home;
        try (Snapshot unused = side.store().snapshot()) {
            side.drop(1, 2);
            IntStream.range(0, 7).forEach(i -> side.put(0, 450));
            home = side.newest(0).file();
            side.seal();
            side.put(2, 1);
            run.idle(Duration.ofSeconds(10));
            assertTrue(side.files.has(home));
        }
        run.idle(Duration.ofSeconds(3));
        assertFalse(side.files.has(home));
    }
}
