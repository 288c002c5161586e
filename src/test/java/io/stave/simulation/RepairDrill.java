package io.stave.simulation;

import io.stave.Compression;
import io.stave.SegmentStats;
import io.stave.engine.io.SimulatedDirectory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Gives a small store a random history, and then damages and repairs many copies of it. */
final class RepairDrill {

    private static final int KEYS = 24;
    private static final int CASES = 12;

    final SideStore side;

    /** Newest first. */
    final List<SimulatedDirectory> checkpoints = new ArrayList<>();

    /** How many of them are of this store. The others are of the one that it was restored from. */
    int ownCheckpoints;

    /** The store's directory before each merge. */
    final List<SimulatedDirectory> beforeMerges = new ArrayList<>();

    /** The checkpoint of a copy of the directory, which has used the same versions and names for other writes. */
    @Nullable
    SimulatedDirectory diverged;

    boolean restored;
    boolean killed;

    private final Simulation run;
    private final Dice dice;

    private RepairDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            RepairDrill drill = new RepairDrill(run, dice, side);
            drill.writeHistory();
            for (int i = 0; i < CASES; i++) {
                new RepairCase(run, dice.split(), drill).run();
            }
        }
    }

    private void writeHistory() {
        side.drops = dice.oneIn(2);
        side.blobs = dice.oneIn(2);
        side.options = side.options.compression(dice.oneIn(3) ? Compression.ZSTD : Compression.NONE);
        boolean merges = !dice.oneIn(3);
        side.open();
        for (int phase = 2 + dice.below(3); phase > 0; phase--) {
            side.work(10 + dice.below(25));
            if (dice.oneIn(2) || (phase == 1 && checkpoints.isEmpty())) {
                checkpoints.add(0, side.checkpoint());
                ownCheckpoints++;
                if (phase > 1 && dice.oneIn(4)) {
                    restore();
                }
            }
            if (diverged == null && dice.oneIn(4)) {
                diverge();
            }
            if (merges && dice.oneIn(2)) {
                merge();
            } else if (dice.oneIn(2)) {
                side.reopen();
            }
        }
        side.work(dice.upTo(20));
        killed = dice.oneIn(3);
        if (killed) {
            side.store().sync();
            run.idle(Duration.ofMillis(dice.of(0, 3000)));
            if (dice.oneIn(2)) {
                side.stallSeals();
                side.blobs = false;
                side.work(30);
            }
            side.work(dice.below(3));
            side.kill();
        }
        side.close();
    }

    private void diverge() {
        side.close();
        try (SideStore copy = side.fork()) {
            copy.work(60);
            diverged = copy.checkpoint();
        }
        side.open();
    }

    private void restore() {
        side.close();
        side.restore(checkpoints.get(0));
        beforeMerges.clear();
        ownCheckpoints = 0;
        restored = true;
        side.open();
        side.put(side.anyKey(), 100);
    }

    private void merge() {
        side.close();
        beforeMerges.add(side.copy());
        List<Long> some = side.open().stats().segments().stream()
                .filter(segment -> dice.oneIn(2))
                .map(SegmentStats::id)
                .toList();
        run.log("merged " + (dice.oneIn(2) ? side.store().merge() : side.store().merge(some)));
    }
}
