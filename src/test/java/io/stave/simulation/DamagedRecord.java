package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointOptions;
import io.stave.CorruptionException;
import io.stave.StaveException;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.SimulatedDirectory;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;

/**
 * Damages the record of a key in the open store. A read must throw and report it, a write that does not read must work,
 * and the dead record must then block nothing (I23).
 */
final class DamagedRecord {

    private final Simulation run;
    private final Dice dice;

    DamagedRecord(Simulation run, Dice dice) {
        this.run = run;
        this.dice = dice;
    }

    void overwrite() {
        int key = run.workload.presentKey(dice);
        Value value = run.history.current()[key];
        if (value == null || value.bytes.length < 16 || value.expiry != Value.NO_EXPIRY || !run.repairs.quiesce(true)) {
            return;
        }
        SimulatedDirectory disk = run.host.disk();
        for (String name : Disks.list(disk, ".seg")) {
            int offset = indexOf(Disks.read(disk, name), value.bytes);
            if (offset >= 0 && run.host.isUndisturbed()) {
                int damagedAt = offset + value.bytes.length - 1;
                run.log("flip the last byte of the value of key " + key + " in " + name);
                run.host.recordWasDamaged();
                disk.flip(name, damagedAt);
                try {
                    readAndOverwrite(key, name);
                } finally {
                    if (Disks.list(disk, ".seg").contains(name)) {
                        disk.flip(name, damagedAt);
                    }
                }
                return;
            }
        }
    }

    private void readAndOverwrite(int key, String file) {
        boolean detected = !run.tolerating(() -> run.check(store -> run.reads.get(store, key)));
        if (detected) {
            run.reach(Milestone.DAMAGE_DETECTED);
            assertTrue(isReported(file), "health does not report the damage");
            assertTrue(run.store().peekStats().damage().segments() > 0, "no metric reports the damage");
        }
        Effect effect = dice.oneIn(3) ? new Effect.Delete(key) : run.workload.put(key, dice);
        Write[] write = new Write[1];
        if (dice.oneIn(2)) {
            write[0] = run.handles.commitAlone(effect, dice);
        } else {
            Writes.make(run, dice, writes -> write[0] = writes.apply(List.of(effect)));
        }
        assertFalse(write[0].failure instanceof CorruptionException, "a damaged key cannot be overwritten");
        // The home of a drop is not merged before the drop ends.
        if (detected
                && write[0].failure == null
                && run.host.isSpaceAmple()
                && run.store().stats().unfinishedDrops() == 0
                && dice.oneIn(2)) {
            mend(file);
        }
    }

    private void mend(String file) {
        run.views.closeAll();
        run.handles.closeAll();
        run.reader.close();
        try {
            if (run.host.options().mergePolicy().isAutomatic() && dice.oneIn(2)) {
                run.idle(Duration.ofSeconds(30));
            } else if (dice.oneIn(2)) {
                run.log("merge");
                assertEquals(List.of(), run.store().merge().damagedSegments());
            } else {
                run.log("checkpoint");
                StoreInternals.checkpoint(
                        run.store(), run.host.access(new SimulatedDirectory()), CheckpointOptions.defaults());
            }
        } catch (StaveException e) {
            throw new AssertionError("a dead record blocks the store", e);
        }
        assertFalse(isReported(file), "damage in a dead record stays");
        run.idle(Duration.ofSeconds(3)); // for the deletion of the file
        run.reach(Milestone.DAMAGE_MENDED);
    }

    private boolean isReported(String file) {
        return run.store().health().problems().stream()
                .anyMatch(problem -> problem.contains(file) && problem.contains("are damaged"));
    }

    private static int indexOf(byte[] content, byte[] part) {
        for (int i = 0; i + part.length <= content.length; i++) {
            if (Arrays.equals(content, i, i + part.length, part, 0, part.length)) {
                return i;
            }
        }
        return -1;
    }
}
