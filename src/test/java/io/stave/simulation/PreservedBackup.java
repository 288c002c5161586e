package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.StoreIOException;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.RepairPlan;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/** Updates a checkpoint from a repaired store. It must keep the earlier one if that has a lost value (I20). */
final class PreservedBackup {

    private PreservedBackup() {}

    /** {@code found} has the versions in the repaired store. */
    static void check(
            Simulation run,
            Dice dice,
            SideStore side,
            SimulatedDirectory checkpoint,
            SimulatedDirectory repaired,
            long[] found,
            RepairPlan plan) {
        long[] saved = new long[found.length];
        try (ReadOnlyStave copy = run.host.openReadOnly(checkpoint)) {
            Arrays.setAll(saved, key -> side.read(copy, key));
        }
        boolean hasLastCopy = IntStream.range(0, saved.length)
                .anyMatch(key -> saved[key] != 0 && saved[key] == side.versions[key] && found[key] != saved[key]);
        SimulatedDirectory target = checkpoint.afterCrash(CrashState.everything());
        if (dice.oneIn(2)) {
            target.refuseLinks();
        }
        run.log("update the checkpoint from the repaired store");
        try (Stave store = Engine.open(run.host.access(repaired), side.options, side.settings)) {
            if (dice.oneIn(2)) {
                ProcessDirectory failing = run.host.access(target);
                failing.dieSoon(dice, 120);
                try {
                    StoreInternals.checkpoint(store, failing);
                } catch (StoreIOException e) {
                    run.ledger.failed(Check.NO_EXCEPTION, failing.isDead() ? "a killed process" : null, "an update", e);
                }
                target = target.afterCrash(Disks.anyCrash(target, dice));
            }
            StoreInternals.checkpoint(store, run.host.access(target));
            assertNull(StoreInternals.checkpoint(store, run.host.access(target)).preserved(), "preserved twice");
        } catch (IllegalArgumentException e) {
            // Without its MANIFEST, a store that has lost its newest segments looks as if it was rolled back.
            run.ledger.failed(
                    Check.PRESERVED_BACKUP, plan.rebuild() != null ? "a rebuilt MANIFEST" : null, "refused", e);
            return;
        }
        SimulatedDirectory durable = target.afterCrash(CrashState.syncedOnly());
        run.ledger.make(Check.PRESERVED_BACKUP, () -> {
            side.assertHolds(durable, found);
            List<SimulatedDirectory> preserved = durable.subdirectories();
            assertTrue(preserved.size() <= (plan.mayLoseRecords() ? 1 : 0), "too many checkpoints are preserved");
            assertTrue(!hasLastCopy || !preserved.isEmpty(), "an update has deleted the last copy of a lost value");
            preserved.forEach(earlier -> side.assertHolds(earlier, saved));
        });
    }
}
