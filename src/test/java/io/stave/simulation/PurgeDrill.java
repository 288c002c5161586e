package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.ChangesLostException;
import io.stave.MergePlan;
import io.stave.MergePolicy;
import io.stave.MergeReport;
import io.stave.Snapshot;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.Fault;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/** Drops are finished in the background, whatever is in their way, and within limits on their number and their work. */
final class PurgeDrill {

    private static final int KEYS = SmallVolume.KEYS;
    private static final int MAX_UNFINISHED = 1024;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    private PurgeDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            PurgeDrill drill = new PurgeDrill(run, dice, side);
            side.settings = side.settings.withDropStepKeys(16);
            run.ledger.make(
                    Check.DROP_COST,
                    run.inTurn(
                            dice,
                            drill::fullDisk,
                            drill::garbageInHome,
                            drill::tooMany,
                            drill::truncate,
                            drill::nest,
                            drill::forecast,
                            drill::failing,
                            drill::dropRewritten,
                            drill::giveUpDeletes,
                            drill::dropBehindSnapshots,
                            drill::countTombstones));
            side.check();
            side.reopen();
            side.check();
        }
    }

    /** A drop empties it, even if its keys share its segment or the change feed has to give up its deletes. */
    private void fullDisk() {
        SmallVolume volume = new SmallVolume(run, side);
        boolean automatic = run.either(dice);
        side.options = side.options
                .keepChanges(Duration.ofDays(1))
                .mergePolicy(automatic ? MergePolicy.automatic() : MergePolicy.manual());
        side.open();
        long start = side.put(0, 10);
        boolean droppedEarlier = run.either(dice);
        if (droppedEarlier) { // and its tombstones wait for a snapshot until the disk is full
            side.settings = side.settings.withDropStepKeys(512);
            side.options = side.options.snapshotBytes(64 << 10);
            side.reopen();
            side.putBatch(1, SmallVolume.FIRST_FILLER, 100);
            side.seal();
        }
        try (Snapshot unused = side.store().snapshot()) {
            if (droppedEarlier) {
                side.drop(1, SmallVolume.FIRST_FILLER);
            }
            volume.fill();
        }
        if (!droppedEarlier) { // these are in the segment that the drop would go to
            volume.fillers().limit(6).forEach(key -> side.put(key, 1_900));
        } else {
            run.idle(Duration.ofSeconds(10));
        }
        side.drop(1, KEYS);
        if (!automatic) {
            side.store().merge();
        }
        run.idle(Duration.ofMinutes(2));
        assertEquals(0, side.stats().unfinishedDrops());
        assertTrue(volume.spare() > 0.75 * SmallVolume.BYTES, side.stats().space()::toString);
        side.reopen();
        assertThrows(
                ChangesLostException.class,
                () -> side.store().changes(new byte[0]).after(start).next(Duration.ZERO));
    }

    /** Deletes use up their space while all garbage is in the home of a drop, which has to write before it ends. */
    private void garbageInHome() {
        SmallVolume volume = new SmallVolume(run, side, SmallVolume.BYTES / 2);
        boolean automatic = run.either(dice);
        side.options = side.options
                .segmentLength(run.either(dice) ? 16 << 10 : 64 << 10)
                .keepChanges(Duration.ofDays(dice.of(0, 1)))
                .mergePolicy(automatic ? MergePolicy.automatic() : MergePolicy.manual());
        side.settings = side.settings.withDropStepKeys(1 << 20); // so that the purge waits for the snapshot
        Stave store = side.open();
        side.put(0, 20);
        side.drop(0, 1); // the first drop of a store starts a new segment
        run.idle(Duration.ofSeconds(10));
        int dropped = dice.of(2, 30);
        side.putBatch(0, dropped, 20);
        Deque<byte[]> longKeys = new ArrayDeque<>();
        IntStream.range(0, 50).forEach(i -> longKeys.add(("~".repeat(250) + i).getBytes(StandardCharsets.UTF_8)));
        longKeys.forEach(key -> store.put(key, new byte[0]));
        try (Snapshot unused = store.snapshot()) {
            side.drop(0, dropped);
            side.seal();
            volume.fill();
            while (SmallVolume.refusal(() -> store.delete(longKeys.getFirst())) == null) {
                longKeys.removeFirst();
            }
        }
        if (!automatic) {
            SmallVolume.refusal(store::merge); // the longer segments have no room for their copies
        } else if (dice.oneIn(2)) {
            run.idle(Duration.ofSeconds(5));
            assertEquals(0, side.stats().unfinishedDrops());
        }
        store.delete(longKeys.getFirst());
        run.idle(Duration.ofSeconds(5));
        assertEquals(0, side.stats().unfinishedDrops());
    }

    /** Neither a snapshot nor a fast writer lets more than the limit pile up, except for one batch. */
    private void tooMany() {
        side.options = side.options.segmentLength(1 << 20);
        Stave store = side.open();
        side.putBatch(0, KEYS, 1);
        int batch = dice.of(100, 100, 1_200);
        long[] seen = side.versions.clone();
        try (Snapshot snapshot = store.snapshot()) {
            for (int done = 0; done < 2_400; done += batch) {
                Batch drops = new Batch();
                IntStream.range(done, done + batch)
                        .forEach(i -> drops.dropRange(side.keys.key(i % 300), side.keys.key(i % 300 + 1)));
                store.apply(drops);
                int unfinished = store.peekStats().unfinishedDrops();
                assertTrue(
                        unfinished <= MAX_UNFINISHED + batch * (batch > MAX_UNFINISHED ? 2 : 1),
                        () -> unfinished + " drops");
            }
            side.assertHolds(snapshot, seen);
        }
        Arrays.fill(side.versions, 0, 300, 0);
        run.idle(Duration.ofMinutes(2));
        assertEquals(0, side.stats().unfinishedDrops());
    }

    /** A log that is truncated again and again gets few tombstones, and merges do not copy what is dropped next. */
    private void truncate() {
        side.options = side.options.mergePolicy(MergePolicy.automatic());
        side.open();
        side.putAll(100);
        side.seal();
        for (int end = 10; end <= 300; end += 10) {
            side.drop(0, end);
            run.idle(Duration.ofMillis(500));
        }
        Stats during = side.stats();
        assertTrue(during.merges().bytesWritten() < 0.25 * 300 * 120, during.merges()::toString);
        assertTrue(during.space().diskBytes() < 2.2 * during.space().liveBytes(), during.space()::toString);
        run.idle(Duration.ofSeconds(30));
        assertEquals(0, side.stats().unfinishedDrops());
        assertTrue(
                side.stats().space().deadBytes() < SideStore.SEGMENT_LENGTH,
                side.stats().space()::toString);
    }

    /** Overlapping drops and new puts, with snapshots between them. Each key gets at most a few tombstones. */
    private void nest() {
        side.options = side.options.keepChanges(Duration.ofDays(dice.of(0, 1)));
        side.open();
        side.putBatch(0, 60, 20);
        side.put(3, BLOB_LENGTH);
        side.seal();
        Map<Snapshot, long[]> snapshots = new LinkedHashMap<>();
        for (int i = 0; i < 8; i++) {
            if (dice.oneIn(3)) {
                snapshots.put(side.store().snapshot(), side.versions.clone());
            }
            int first = dice.of(0, 0, dice.below(50));
            side.drop(first, first + dice.upTo(60));
            side.putBatch(first, first + dice.upTo(20), 20);
            run.idle(Duration.ofMillis(dice.of(0, 300, 6_000)));
        }
        snapshots.forEach((snapshot, seen) -> {
            side.assertHolds(snapshot, seen);
            snapshot.close();
        });
        run.idle(Duration.ofSeconds(10));
        assertEquals(0, side.stats().unfinishedDrops(), "drops wait for merges that never come");
        assertEquals(
                LongStream.of(side.versions).filter(version -> version != 0).count(),
                side.stats().keys());
        assertEquals(side.liveBlobs(side.files), Disks.list(side.files, ".blob"));
    }

    /** A plan counts the dropped keys as garbage, except those that a snapshot sees. */
    private void forecast() {
        side.open();
        side.putBatch(0, 30, 100);
        side.seal();
        try (Snapshot unused = side.store().snapshot()) {
            side.putBatch(30, 60, 100);
            side.seal();
            side.drop(0, 60);
            side.put(100, 10);
            MergePlan plan = side.store().planMerge();
            assertEquals(30 * side.recordLength(59, 100), plan.reclaimableBytes(), 200);
            assertTrue(
                    plan.excluded().stream().anyMatch(one -> one.reason().contains("unfinished drop")), plan::toString);
            assertEquals(plan.reclaimableBytes(), side.store().merge().bytesReclaimed(), 200);
        }
        long before = side.stats().space().diskBytes();
        long reclaimed = side.store().merge().bytesReclaimed();
        assertEquals(0, side.stats().unfinishedDrops());
        assertEquals(
                side.recordLength(100) + SegmentHeader.LENGTH,
                side.stats().space().diskBytes(),
                100);
        assertTrue(reclaimed <= before);
    }

    /** While its tombstones cannot be written, health says so. */
    private void failing() {
        side.options = side.options.keepChanges(Duration.ofDays(1)).snapshotBytes(64 << 10);
        side.settings = side.settings.withDropStepKeys(2048);
        side.open();
        side.putBatch(0, 100, 10);
        try (Snapshot unused = side.store().snapshot()) {
            side.drop(0, 100);
            run.idle(Duration.ofSeconds(3));
            side.files.failFrom(1, Fault.EIO.on(Fault.Call.WRITE));
        }
        run.idle(Duration.ofMinutes(1));
        assertTrue(
                side.store().health().describe().contains("drop"), side.store().health()::describe);
        side.files.heal();
        if (dice.oneIn(2)) {
            side.store().merge();
        }
        run.idle(Duration.ofSeconds(70));
        assertEquals(List.of(), side.store().health().problems());
        assertEquals(0, side.stats().unfinishedDrops());
    }

    /**
     * The first drop writes no tombstones for keys that were put again. The second removes those puts, so it has to
     * write them (I18).
     */
    private void dropRewritten() {
        side.options = side.options.segmentLength(16 << 10);
        side.open();
        side.putBatch(0, 100, 20);
        side.seal();
        try (Snapshot unused = side.store().snapshot()) {
            side.drop(0, 40);
            side.seal();
            side.putBatch(0, 40, 20);
            side.seal();
        }
        long rewritten = side.stats().segments().stream()
                .filter(segment -> segment.minVersion() == side.versions[0])
                .findAny()
                .orElseThrow()
                .id();
        run.idle(Duration.ofSeconds(10));
        assertEquals(0, side.stats().unfinishedDrops());
        side.drop(0, 40);
        run.idle(Duration.ofSeconds(1));
        side.store().merge(List.of(rewritten));
        run.idle(Duration.ofSeconds(10));
        assertEquals(0, side.stats().unfinishedDrops());
        run.ledger.make(Check.SURVIVORS, () -> side.assertHolds(side.copy(), side.versions));
    }

    /** If its tombstones do not fit, a follower is told that it has missed them, also after a crash (I14). */
    private void giveUpDeletes() {
        SmallVolume volume = new SmallVolume(run, side);
        side.options = side.options.keepChanges(Duration.ofDays(1)).snapshotBytes(64 << 10);
        side.settings = side.settings.withDropStepKeys(512);
        side.open();
        side.putBatch(0, SmallVolume.FIRST_FILLER, 100);
        side.seal();
        long start = side.versions[SmallVolume.FIRST_FILLER - 1];
        try (Snapshot unused = side.store().snapshot()) {
            side.drop(0, SmallVolume.FIRST_FILLER);
            volume.fill();
        }
        run.idle(Duration.ofSeconds(10));
        assertTrue(side.store().changes(new byte[0]).since() > start, "the feed claims to have the deletes");
        side.store().sync();
        side.kill();
        assertTrue(side.open().changes(new byte[0]).since() > start, "a crash hides the loss");
    }

    /** Drops that overlap and begin together wait for each snapshot that sees one of their keys, and for no other. */
    private void dropBehindSnapshots() {
        Stave store = side.open();
        side.putBatch(0, 60, 20);
        side.seal();
        side.drop(0, 30);
        try (Snapshot between = store.snapshot()) {
            long[] seen = side.versions.clone();
            side.drop(10, 60);
            run.idle(Duration.ofSeconds(20));
            store.merge();
            side.assertHolds(between, seen);
            assertEquals(1, side.stats().unfinishedDrops());
        }
    }

    /** A merge that finishes a drop reports less as reclaimed by the tombstones that it writes for that. */
    private void countTombstones() {
        side.options = side.options.keepChanges(Duration.ofDays(1)).snapshotBytes(64 << 10);
        side.settings = side.settings.withDropStepKeys(2048);
        side.open();
        side.putBatch(0, 100, 10);
        side.seal();
        try (Snapshot unused = side.store().snapshot()) {
            side.drop(0, 100);
            run.idle(Duration.ofMillis(1_100));
        }
        Stats before = side.store().peekStats();
        MergeReport report = side.store().merge();
        if (run.configuration.stallRate() == 0) { // or the background purge can run between these calls
            assertEquals(before.space().diskBytes() - side.stats().space().diskBytes(), report.bytesReclaimed(), 250);
        }
    }
}
