package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePolicy;
import io.stave.Snapshot;
import io.stave.StoreFullException;
import io.stave.WriteOptions;
import java.time.Duration;
import java.time.LocalTime;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/** Merges make room on a full disk: for refused writes, for long batches, and for commits that borrow their space. */
final class ReliefDrill {

    private static final Duration SETTLE = Duration.ofSeconds(20);

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final SmallVolume volume;

    private ReliefDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        this.volume = new SmallVolume(run, side);
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, SmallVolume.KEYS)) {
            ReliefDrill drill = new ReliefDrill(run, dice, side);
            run.ledger.make(
                    Check.RELIEF,
                    run.inTurn(
                            dice,
                            drill::refusedPut,
                            () -> run.inTurn(dice, drill::garbageInTheLog, drill::retainedDeletes)
                                    .run(),
                            drill::shrinkAll,
                            () -> drill.borrow(true),
                            () -> drill.borrow(false),
                            drill::longBatch,
                            drill::expire,
                            drill::snapshot,
                            drill::split));
            side.check();
            run.ledger.make(Check.SURVIVORS, () -> side.assertHolds(side.copy(), side.versions));
        }
    }

    /** Its window is closed, or it asks for no merge. */
    private void openWithoutMerges() {
        LocalTime later = run.timeOfDay().plusHours(5);
        open(dice.of(
                PolicyDrill.LAX, MergePolicy.automatic().smallSegments(1000).within(later, later.plusHours(1))));
    }

    private void open(MergePolicy policy) {
        run.log("open with " + policy);
        side.options = side.options.mergePolicy(policy);
        side.open();
    }

    private long merges() {
        return side.stats().merges().count();
    }

    /** It starts merges if they can free what it lacks, and only for that much. */
    private void refusedPut() {
        openWithoutMerges();
        volume.fillUntil(60_000);
        side.seal();
        volume.fillers().filter(key -> key % 2 == 0).forEach(side::delete);
        run.idle(SETTLE);
        long spare = volume.spare();
        long garbage = side.stats().space().deadBytes();
        assertThrows(StoreFullException.class, () -> side.put(0, (int) (spare + garbage) + 10_000));
        run.idle(SETTLE);
        assertEquals(0, merges(), "merges that cannot help");

        int length = (int) spare + dice.of(5_000, 40_000);
        assertThrows(StoreFullException.class, () -> side.put(0, length));
        run.idle(SETTLE);
        assertTrue(volume.spare() < length + 4 * SmallVolume.SEGMENT_LENGTH, "merges go on after the shortage");
        side.put(0, length);
    }

    private void garbageInTheLog() {
        openWithoutMerges();
        volume.fillUntil(30_000);
        run.idle(SETTLE);
        volume.fillUntil(11_000);
        side.seal();
        for (int i = 0; i < 20; i++) {
            if (SmallVolume.refusal(() -> side.put(0, 2_500)) != null) {
                run.idle(SETTLE);
                side.put(0, 2_500);
            }
        }
        assertTrue(merges() > 0);
    }

    /** Commits that free space wait for merges, which take any garbage and retained deletes, rather than fail. */
    private void shrinkAll() {
        side.options = side.options.keepChanges(Duration.ofDays(dice.of(0, 1)));
        openWithoutMerges();
        volume.fill();
        int stride = dice.of(1, 9);
        int length = dice.of(1_000, 1_800);
        volume.fillers().filter(key -> key % stride == 0).limit(30).forEach(key -> side.put(key, length));
        assertTrue(merges() > 0);
    }

    /** A value that is too long for the space of deletes can be moved, but only while merges can return the loan. */
    private void borrow(boolean canReturn) {
        boolean variant = run.either(dice);
        side.options = side.options.segmentLength(2 * SmallVolume.SEGMENT_LENGTH);
        if (!canReturn && variant) {
            side.open();
        } else {
            openWithoutMerges();
        }
        int length = 20_000 + dice.below(10_000);
        side.put(0, length);
        volume.fill();
        if (!canReturn && !variant) {
            volume.linkAll();
        }
        // It can be replaced too, in a sealed segment or the active one.
        for (int i = 1; canReturn && variant && i <= 3; i++) {
            long previous = side.versions[0];
            assertTrue(side.put(0, length - 10 * i) > previous, "a put returns no new version");
        }
        for (int key = 0; key < 3; key++) {
            int from = key;
            int same = side.recordLength(from) - side.recordLength(from + 1, 0);
            StoreFullException refusal = SmallVolume.refusal(() -> side.apply(List.of(from), Map.of(from + 1, same)));
            assertEquals(canReturn, refusal == null, () -> "a move of " + length + " bytes: " + refusal);
            if (refusal != null) {
                break;
            }
        }
        volume.fillers().limit(30).forEach(side::delete);
    }

    /** A nearly full disk keeps no deletes for the change feed. */
    private void retainedDeletes() {
        side.options = side.options.keepChanges(Duration.ofDays(1));
        side.open();
        volume.fill();
        volume.fillers().limit(2).forEach(side::delete);
        side.store().merge();
        side.store().merge(); // the first may have copied them before the values that they shadow
        assertEquals(0, side.stats().space().tombstoneBytes());
    }

    /** A batch needs room for its copy. */
    private void longBatch() {
        side.open();
        int keys = 100;
        int length = 1_100;
        volume.fillUntil(run.either(dice) ? 150_000 : 300_000);
        boolean fits = volume.spare() > 250_000;
        StoreFullException refusal = SmallVolume.refusal(() -> side.putBatch(0, keys, length));
        assertEquals(fits, refusal == null, () -> "a batch without room for its copy: " + refusal);
        if (refusal != null) {
            assertTrue(refusal.needed().orElseThrow() < 2.25 * keys * (length + 100), refusal::toString);
            side.put(0, keys * length); // needs no copy
            side.apply(List.of(), Map.of(1, 100, 2, 100));
            return;
        }
        volume.fill();
        assertTrue(volume.liveBytes() < 0.7 * SmallVolume.BYTES, "no room is kept for the copy");
        side.delete(0);
        side.store().merge();
    }

    /** Expired values free a full disk without any call, even if it has no room for the tombstones of blobs. */
    private void expire() {
        side.options = side.options.blobThreshold(3_000);
        open(MergePolicy.automatic());
        WriteOptions expiring = WriteOptions.defaults().timeToLive(Duration.ofMinutes(5));
        int length = dice.of(2_500, 3_500);
        IntStream.range(0, 30).forEach(key -> side.put(key, side.value(length), expiring));
        List<String> blobs = Disks.list(side.files, ".blob"); // the last filler may be one too
        volume.fill();
        if (length > 3_000 && dice.oneIn(2)) {
            run.log("another program takes the reserve too");
            side.close();
            Disks.delete(side.files, "RESERVE");
            side.files.capacity(side.files.used() + 8_000);
            side.open();
        }
        run.scheduler.shiftClock(Duration.ofMinutes(5).toMillis());
        Arrays.fill(side.versions, 0, 30, 0);
        run.idle(Duration.ofMinutes(5));
        assertEquals(List.of(), blobs.stream().filter(side.files::has).toList());
        side.put(0, 2_000);
    }

    /** While a snapshot keeps the inputs of merges, refusals say so, and merges do not take the rest of the space. */
    private void snapshot() {
        open(MergePolicy.automatic());
        volume.fill();
        long[] seen = side.versions.clone();
        try (Snapshot snapshot = side.store().snapshot()) {
            side.apply(
                    volume.fillers()
                            .limit(40)
                            .filter(key -> key % 8 != 0)
                            .boxed()
                            .toList(),
                    Map.of());
            run.idle(SETTLE);
            StoreFullException refusal = assertThrows(StoreFullException.class, () -> side.put(0, 2_000));
            assertTrue(refusal.getMessage().contains("snapshot"), refusal::getMessage);
            assertTrue(side.stats().space().pinnedBytes() > 0);
            side.assertHolds(snapshot, seen);
        }
        run.idle(Duration.ofMinutes(2));
        assertEquals(0, side.stats().space().pinnedBytes());
        side.put(0, 2_000);
    }

    /** Once space runs low, merges split the segment of a very long batch, and puts get the room for its copy. */
    private void split() {
        int bytes = 8 * SmallVolume.BYTES;
        SmallVolume larger = new SmallVolume(run, side, bytes);
        boolean automatic = run.either(dice);
        if (automatic) {
            openWithoutMerges();
        } else {
            side.open();
        }
        side.putBatch(0, 60, 20_000);
        int key = 60;
        while (SmallVolume.refusal(put(key, 50_000)) == null) {
            key++;
        }
        if (!automatic) {
            assertTrue(larger.liveBytes() < 0.65 * bytes, "no room is kept for the copy");
            side.store().merge();
        }
        run.idle(SETTLE);
        side.stats()
                .segments()
                .forEach(segment -> assertTrue(segment.length() <= SmallVolume.BYTES, segment::toString));
        assertTrue(larger.liveBytes() + larger.spare() > 0.75 * bytes, "the reserve has not shrunk");
    }

    private Runnable put(int key, int length) {
        return () -> side.put(key, new byte[length], WriteOptions.defaults());
    }
}
