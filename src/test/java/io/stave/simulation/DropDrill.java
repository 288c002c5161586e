package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.MergePlan;
import io.stave.MergePolicy;
import io.stave.MergeReport;
import io.stave.Snapshot;
import io.stave.Stats;
import java.time.Duration;
import java.util.Arrays;
import java.util.stream.IntStream;

/** Bounds what drops cost: tombstones, memory for snapshots, and the garbage that they keep from merges. */
final class DropDrill {

    private static final int KEYS = 160;
    private static final int VALUE_LENGTH = 200;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    private DropDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            DropDrill drill = new DropDrill(run, dice, side);
            side.options = side.options.mergePolicy(dice.of(MergePolicy.manual(), MergePolicy.automatic()));
            side.settings = side.settings.withDropStepKeys(dice.of(2, 16)); // a drop of one step is cheap anyway
            side.open();
            side.putAll(VALUE_LENGTH);
            side.seal();
            run.ledger.make(
                    Check.DROP_COST,
                    run.inTurn(
                            dice,
                            drill::dropMost,
                            drill::dropUnderSnapshot,
                            drill::delayGarbage,
                            drill::dropLongRanges));
            side.check();
            side.reopen();
            side.check();
        }
    }

    private boolean merges() {
        return side.options.mergePolicy().isAutomatic();
    }

    /** Keys whose segments a merge removes anyway get no tombstones. */
    private void dropMost() {
        Stats before = side.stats();
        run.log("drop most keys");
        KeyUniverse.Span span = side.keys.between(dice.below(10), KEYS - 1 - dice.below(10));
        if (dice.oneIn(2)) {
            side.drop(span.first(), span.end());
        } else {
            side.store().apply(new Batch().dropRange(span.from(), span.to()));
            Arrays.fill(side.versions, span.first(), span.end(), 0);
        }
        if (merges()) {
            run.idle(Duration.ofSeconds(10));
        } else {
            MergePlan plan = side.store().planMerge();
            Stats dropped = side.stats();
            MergeReport report = side.store().merge();
            Stats after = side.stats();
            long freed = dropped.space().diskBytes() - after.space().diskBytes();
            assertEquals(freed, report.bytesReclaimed(), 600.0, "the bytes that a merge reports as reclaimed");
            assertEquals(freed, plan.reclaimableBytes(), 1500.0, "its forecast");
        }
        Stats after = side.stats();
        assertEquals(0, after.unfinishedDrops());
        assertTrue(after.space().diskBytes() < before.space().diskBytes() / 3, after.space()::toString);
        long tombstones = after.operations().deletes() - before.operations().deletes();
        assertTrue(tombstones < KEYS / 4, () -> tombstones + " tombstones");
    }

    /** The drop waits for the snapshot, which therefore needs no memory for the keys. */
    private void dropUnderSnapshot() {
        long[] seen = side.versions.clone();
        int first = side.anyKey();
        try (Snapshot snapshot = side.store().snapshot()) {
            long undo = side.stats().snapshots().undoBytes();
            run.log("drop keys that a snapshot sees");
            side.drop(first, first + dice.upTo(KEYS));
            run.idle(Duration.ofSeconds(5));
            side.store().merge();
            side.assertHolds(snapshot, seen);
            Stats stats = side.stats();
            assertEquals(1, stats.unfinishedDrops());
            assertEquals(undo, stats.snapshots().undoBytes());
        }
        run.idle(Duration.ofSeconds(merges() ? 30 : 90));
        assertEquals(0, side.stats().unfinishedDrops());
    }

    /** No merge takes the segment of an unfinished drop, so only a few such segments may wait for a snapshot. */
    private void delayGarbage() {
        long[] seen = side.versions.clone();
        try (Snapshot snapshot = side.store().snapshot()) {
            run.log("drop a key in each segment of garbage, while a snapshot is open");
            for (int key = 1; key <= 12; key++) {
                side.drop(key, key + 1);
                IntStream.range(0, 8).forEach(i -> side.put(0, 450));
            }
            run.idle(Duration.ofSeconds(merges() ? 30 : 90));
            side.assertHolds(snapshot, seen);
            int waiting = side.stats().unfinishedDrops();
            assertTrue(waiting <= 6, () -> waiting + " drops keep their segments from merges");
        }
    }

    /** The store remembers the last drops, but only up to a total length. */
    private void dropLongRanges() {
        for (int key = 0; key < 20; key++) {
            byte[] prefix = side.keys.key(key);
            side.store().dropRange(prefix, Arrays.copyOf(prefix, 30_000));
            side.versions[key] = 0;
        }
        run.idle(Duration.ofSeconds(90));
        assertEquals(0, side.stats().unfinishedDrops());
    }
}
