package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertFalse;

import io.stave.CorruptionException;
import io.stave.engine.io.SimulatedDirectory;
import java.util.Arrays;
import java.util.List;

/**
 * The disk returns a damaged record for a moment, in whatever state the store is. A read must throw, and a write that
 * does not read must work. {@link LastingDamage} stays for longer.
 */
final class DamagedRecord {

    private DamagedRecord() {}

    static void readAndOverwrite(Simulation run, Dice dice) {
        int key = run.workload.presentKey(dice);
        Value value = run.history.current()[key];
        if (value == null || value.bytes.length < 16 || value.expiry != Value.NO_EXPIRY || !run.repairs.quiesce(true)) {
            return;
        }
        if (Arrays.equals(value.bytes, new byte[value.bytes.length])) {
            return; // the search would find the zeros ahead of the log
        }
        SimulatedDirectory disk = run.host.disk();
        for (String name : Disks.list(disk, ".seg")) {
            int offset = Disks.indexOf(disk, name, value.bytes);
            if (offset >= 0 && run.host.faults.disturbance() == null) {
                int damagedAt = offset + value.bytes.length - 1;
                run.log("flip the last byte of the value of key " + key + " in " + name);
                run.host.faults.damaged(name);
                disk.flip(name, damagedAt);
                try {
                    run.tolerating(() -> run.check(store -> run.reads.get(store, key)));
                    overwrite(run, key, dice);
                } finally {
                    disk.flip(name, damagedAt);
                }
                return;
            }
        }
    }

    static void overwrite(Simulation run, int key, Dice dice) {
        Effect effect = dice.oneIn(3) ? new Effect.Delete(key) : run.workload.put(key, dice);
        Write write = dice.oneIn(2)
                ? run.handles.commitAlone(effect, dice)
                : Writes.one(run, dice, writes -> writes.apply(List.of(effect)));
        assertFalse(write.failure instanceof CorruptionException, "a damaged key cannot be overwritten");
    }
}
