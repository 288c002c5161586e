package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.format.manifest.History;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.Damage;
import io.stave.engine.repair.Rebuild;
import io.stave.engine.repair.RepairPlan;
import io.stave.simulation.DamagedFiles.Stored;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;

/** The inputs of a merge are still there. A repair takes from them what the output has lost, and nothing else. */
final class SpareDrill {

    private static final int KEYS = 30;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final Repairer repairer;

    private SpareDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        this.repairer = new Repairer(run, side);
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            SpareDrill drill = new SpareDrill(run, dice, side);
            side.open();
            side.putAll(100);
            run.ledger.make(
                    Check.EXACT_REPAIR,
                    run.inTurn(
                            dice,
                            drill::namedLoss,
                            drill::unnamedLoss,
                            drill::expiredPut,
                            drill::droppedPuts,
                            drill::inputOfFork,
                            drill::obsoleteFiles,
                            drill::spareAndBackup));
        }
    }

    /** Merges and closes the store, and returns its files from before the merge. */
    private SimulatedDirectory merge() {
        side.seal();
        SimulatedDirectory before = side.copy();
        side.store().merge();
        side.close();
        return before;
    }

    /** A hint names the lost record, so the put whose tombstone is gone stays out. */
    private void namedLoss() {
        boolean hasManifest = run.either(dice);
        side.seal();
        String input = side.newest(7).file();
        side.delete(5);
        SimulatedDirectory before = merge();
        SimulatedDirectory files = side.copy();
        Disks.deleteIf(!hasManifest, files, "MANIFEST");
        Disks.copy(before, files, input);
        Stored victim = side.newest(7);
        victim.damageIn(files);
        RepairPlan plan = repairer.repairAsForeseen(files);
        assertFalse(plan.hasLosses(), plan::toString);
        assertEquals(
                List.of(victim.file(), input),
                plan.damages().stream().map(Damage::file).toList());
        assertEquals(1, plan.damages().get(1).kept());
        assertTrue(hasManifest || plan.rebuild().leftovers().isEmpty(), plan::toString);
        repairer.assertRepaired(files, side.versions);
    }

    /** Without a hint, their puts are certain only if no later version is unknown. */
    private void unnamedLoss() {
        boolean complete = run.either(dice);
        side.put(1, BLOB_LENGTH);
        side.seal();
        side.delete(5);
        long replaced = side.put(1, 10);
        String later = side.newest(1).file();
        SimulatedDirectory before = merge();
        String output = side.newest(7).file();
        SimulatedDirectory files = side.copyWithout(output, DamagedFiles.hint(output));
        Disks.deleteIf(!complete, before, later);
        Disks.addData(before, files);
        files.damage(output, new byte[0]);
        RepairPlan plan = repairer.repairAsForeseen(files);
        assertEquals(complete, plan.unconfirmed().isEmpty(), plan::toString);
        assertEquals(0, plan.losses().keys(), "a put is taken without its blob");
        try (Stave store = side.open(files)) {
            assertEquals(side.versions[7], side.read(store, 7));
            assertEquals(complete, side.read(store, 1) == replaced);
            assertEquals(complete, side.read(store, 5) == 0);
        }
    }

    /** A put that has expired hides the older one like a tombstone, although it is newer than all that is lost. */
    private void expiredPut() {
        byte[] value = side.value(dice.of(10, BLOB_LENGTH));
        side.put(5, value, WriteOptions.defaults().timeToLive(Duration.ofSeconds(1)));
        side.versions[5] = 0;
        SimulatedDirectory before = merge();
        String output = side.newest(7).file();
        SimulatedDirectory files = side.copyWithout(DamagedFiles.hint(output));
        Disks.list(before, ".seg").stream()
                .filter(name -> !files.has(name))
                .forEach(name -> Disks.copy(before, files, name));
        side.newest(7).damageIn(files);
        assertEquals(List.of(), repairer.repair(files).unconfirmed());
        repairer.assertRepaired(files, side.versions);
    }

    /** No tombstone hides them, only the record of their drop in another input (I18). */
    private void droppedPuts() {
        SimulatedDirectory before;
        try (Snapshot unused = side.store().snapshot()) {
            side.drop(0, 10);
            side.put(20, 10);
            side.seal();
            before = side.copy();
        }
        merge();
        SimulatedDirectory files = side.copy();
        Disks.addData(before, files);
        String output = side.newest(KEYS - 1).file();
        Disks.delete(files, DamagedFiles.hint(output));
        files.damage(output, new byte[0]);
        repairer.repair(files);
        repairer.assertRepaired(files, side.versions);
    }

    /**
     * It has the name and versions of the store's own. Without a history, the lost record's key or rest tells (I21).
     */
    private void inputOfFork() {
        boolean hasHistory = run.either(dice);
        side.close();
        SimulatedDirectory ofFork;
        try (SideStore fork = side.fork()) {
            int shift = run.inTurn(2, dice);
            IntStream.range(0, KEYS).forEach(i -> fork.put((i + shift) % KEYS, 100));
            fork.close();
            ofFork = fork.files;
        }
        side.open();
        side.putAll(100);
        String input = side.newest(7).file();
        side.put(0, 10);
        SimulatedDirectory own = merge();
        for (SimulatedDirectory source : List.of(own, ofFork)) {
            SimulatedDirectory files = side.copy();
            Disks.editManifest(files, manifest -> hasHistory ? manifest : manifest.withHistory(History.NONE));
            Disks.copy(source, files, input);
            side.newest(7).damageIn(files);
            RepairPlan plan = repairer.repair(files);
            assertEquals(List.of(), plan.unconfirmed());
            assertEquals(
                    source == own ? Set.of() : Set.of(side.versions[7]),
                    plan.losses().versions());
            repairer.assertRepaired(files, source == own ? side.versions : side.without(7));
        }
    }

    /** MERGED shows that an input is obsolete, even if it is an output itself, has only a drop, or only its hint. */
    private void obsoleteFiles() {
        side.put(0, 10);
        side.store().merge();
        side.put(1, 10);
        String hinted = side.newest(1).file();
        SimulatedDirectory before;
        try (Snapshot unused = side.store().snapshot()) {
            side.drop(2, 5);
            side.seal();
            before = side.copy();
        }
        side.put(1, 10);
        side.store().merge();
        side.put(11, 10);
        side.mergeSegmentsOf(10); // so that MERGED lists a later segment of the log
        side.close();
        SimulatedDirectory files = side.copyWithout("MANIFEST");
        Disks.delete(before, hinted);
        List<Rebuild.Leftover> obsolete = Disks.list(before, ".seg").stream()
                .filter(name -> !files.has(name) && !side.records(before, name).isEmpty())
                .map(name -> new Rebuild.Leftover(name, "it is obsolete"))
                .toList();
        Disks.addData(before, files);
        RepairPlan plan = repairer.repair(files);
        assertEquals(List.of(), plan.damages());
        assertTrue(plan.rebuild().leftovers().containsAll(obsolete), plan::toString);
        repairer.assertRepaired(files, side.versions);
    }

    /** A value from a spare stays unconfirmed if a backup supplies another one. */
    private void spareAndBackup() {
        side.seal();
        side.delete(5);
        String later = side.records(side.files).stream()
                .map(Stored::file)
                .max(String::compareTo)
                .orElseThrow();
        SimulatedDirectory before = merge();
        String output = side.newest(7).file();
        side.open();
        side.put(8, 10);
        SimulatedDirectory backup = side.checkpoint();
        side.mergeSegmentsOf(8);
        side.close();
        Disks.delete(backup, output);
        Disks.delete(before, later);
        SimulatedDirectory files = side.copyWithout(DamagedFiles.hint(output));
        Disks.addData(before, files);
        files.damage(output, new byte[0]);
        side.newest(8).damageIn(files);
        RepairPlan plan = repairer.repair(files, backup);
        assertEquals(0, plan.losses().keys());
        assertTrue(Repairer.unconfirmed(plan).contains(side.versions[7]), plan::toString);
    }
}
