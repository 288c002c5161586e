package io.stave.simulation;

import static io.stave.simulation.Repairer.unconfirmed;
import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.io.FileHeader;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.Copy;
import io.stave.engine.repair.Rebuild;
import io.stave.engine.repair.RepairPlan;
import io.stave.simulation.DamagedFiles.Stored;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;

/** A repair with backups takes exactly what is lost and provably the store's, and says where it cannot be sure. */
final class MendDrill {

    private static final int KEYS = 40;
    private static final int LENGTH = 300;
    private static final int BLOB_KEY = KEYS - 1;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final Repairer repairer;

    /** Of all keys. */
    private final SimulatedDirectory backup;

    /** Of a copy that has used the same versions for other values of the same lengths. */
    private final SimulatedDirectory diverged;

    private MendDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        this.repairer = new Repairer(run, side);
        side.open();
        side.put(0, 10);
        side.close();
        try (SideStore copy = new SideStore(run, dice, KEYS)) {
            copy.files = side.copy();
            this.diverged = fill(copy);
        }
        this.backup = fill(side);
    }

    private static SimulatedDirectory fill(SideStore store) {
        store.open();
        store.putBatch(0, 4, LENGTH);
        IntStream.range(4, BLOB_KEY).forEach(key -> store.put(key, LENGTH));
        store.put(BLOB_KEY, BLOB_LENGTH);
        store.seal();
        return store.checkpoint();
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            MendDrill drill = new MendDrill(run, dice, side);
            run.ledger.make(
                    Check.EXACT_REPAIR, run.inTurn(dice, drill::copySegments, drill::findRecords, drill::addSegments));
        }
    }

    private SimulatedDirectory copy(boolean withManifest) {
        SimulatedDirectory files = side.copy();
        if (!withManifest) {
            Disks.delete(files, "MANIFEST");
        }
        run.log("damage a copy " + (withManifest ? "with" : "without") + " its MANIFEST");
        return files;
    }

    /** A file that a backup has too gets its very bytes back, even if that copy is damaged elsewhere. */
    private void copySegments() {
        side.put(1, 10);
        side.close();
        for (int i = 0; i < 4; i++) {
            SimulatedDirectory files = copy(i % 2 == 0);
            SimulatedDirectory offered = Disks.copy(backup);
            Stored victim = side.newest(dice.of(5, 15, 37));
            files.flip(victim.file(), dice.oneIn(2) ? dice.below(FileHeader.LENGTH) : victim.end() - 1);
            if (dice.oneIn(2)) {
                offered.flip(victim.file(), victim.end() + 50);
            }
            if (i >= 2) {
                Disks.delete(files, DamagedFiles.hint(victim.file()));
            } else if (dice.oneIn(2)) {
                files.flip(
                        victim.file(),
                        (int) Disks.manifest(side.files)
                                        .segment(victim.segmentId())
                                        .orElseThrow()
                                        .length()
                                - 1);
            }
            SimulatedDirectory useless = Disks.copy(backup);
            Disks.copy(files, useless, victim.file());
            RepairPlan plan = repairer.repair(files, diverged, useless, offered);
            assertEquals(
                    List.of(victim.file()),
                    plan.copies().stream().map(Copy::file).toList());
            assertArrayEquals(Disks.read(side.files, victim.file()), Disks.read(files, victim.file()));
            assertFalse(plan.hasLosses(), plan::toString);
            repairer.assertRepaired(files, side.versions);
        }
        copyBlob();
        refuseOtherStore();
    }

    private void copyBlob() {
        String blob = side.newest(BLOB_KEY).blob();
        boolean hasManifest = dice.oneIn(2);
        SimulatedDirectory files = copy(hasManifest);
        SimulatedDirectory damaged = Disks.copy(backup);
        files.flip(blob, dice.of(5, FileHeader.LENGTH + 5));
        damaged.flip(blob, FileHeader.LENGTH + 9);
        RepairPlan plan = repairer.repair(files, diverged, damaged, backup, backup);
        assertEquals(
                List.of("backup 2"),
                plan.copies().stream().map(Copy::generation).toList());
        assertFalse(plan.hasLosses() || (hasManifest && plan.mayLoseRecords()), plan::toString);
        assertTrue(files.subdirectory("quarantine").has(blob));
        repairer.assertRepaired(files, side.versions);
    }

    private void refuseOtherStore() {
        SimulatedDirectory files = copy(true);
        files.flip(side.newest(5).file(), side.newest(5).end() - 1);
        try (SideStore other = new SideStore(run, dice, KEYS)) {
            other.open();
            other.put(0, 10);
            other.close();
            assertTrue(repairer.refusal(files, fill(other)).contains("of another store"));
        }
        RepairPlan plan = repairer.repair(files, diverged);
        assertEquals(Set.of(side.versions[5]), plan.losses().versions());
        repairer.assertRepaired(files, side.without(5));
    }

    /** A merge has moved them. A hint or the rest of a record proves that a backup has the same write. */
    private void findRecords() {
        IntStream.of(1, 12, 24, 36).forEach(key -> side.put(key, 10));
        side.store().merge();
        side.close();
        for (int i = 0; i < 6; i++) {
            boolean hasManifest = i % 2 == 0;
            boolean destroyed = i / 2 == 1;
            boolean hasHint = i / 2 < 2;
            int key = dice.of(2, 5, 15);
            Stored victim = side.newest(key);
            SimulatedDirectory files = copy(hasManifest);
            if (destroyed) {
                victim.destroyIn(files);
            } else {
                files.flip(victim.file(), dice.of(victim.record().offset(), victim.end() - 1));
            }
            if (!hasHint) {
                Disks.delete(files, DamagedFiles.hint(victim.file()));
            }
            if (hasHint && (hasManifest || !destroyed)) {
                SimulatedDirectory alone = Disks.copy(files);
                RepairPlan plan = repairer.repair(alone, diverged);
                assertTrue(
                        plan.losses().keys() == 1 || unconfirmed(plan).equals(List.of(victim.sequence())),
                        "another copy's value is taken");
            }

            RepairPlan plan = repairer.repair(files, backup);
            boolean proven = hasHint && (hasManifest || !destroyed);
            assertEquals(proven ? List.of() : List.of(victim.sequence()), unconfirmed(plan));
            assertEquals(0, plan.losses().keys());
            assertEquals(!proven, plan.hasLosses(), plan::toString);
            repairer.assertRepaired(files, side.versions);
        }
    }

    /** Without the MANIFEST, only a backup knows the segments that are gone together with their hints. */
    private void addSegments() {
        boolean hasList = dice.oneIn(2);
        SimulatedDirectory newest = backup;
        if (hasList) {
            side.put(1, 10);
            side.store().merge();
            IntStream.range(20, 36).forEach(key -> side.put(key, LENGTH));
            side.seal();
            newest = side.checkpoint();
        }
        side.close();
        for (int key : new int[] {15, hasList ? 35 : BLOB_KEY}) {
            for (boolean copyIsDamaged : List.of(false, true)) {
                Stored record = side.newest(key);
                SimulatedDirectory files = copy(false);
                SimulatedDirectory offered = Disks.copy(newest);
                Disks.delete(files, record.file(), DamagedFiles.hint(record.file()));
                if (copyIsDamaged) {
                    record.damageIn(offered);
                }
                RepairPlan plan = repairer.repair(files, offered);
                checkAdded(plan, record.file(), key != 15, hasList, copyIsDamaged);
                if (!copyIsDamaged || key != 35) {
                    repairer.assertRepaired(files, copyIsDamaged ? side.without(key) : side.versions);
                }
            }
        }
    }

    private static void checkAdded(RepairPlan plan, String name, boolean isLast, boolean hasList, boolean damaged) {
        Rebuild rebuild = plan.rebuild();
        String warnings = rebuild.warnings().toString();
        assertEquals(damaged ? 1 : 0, rebuild.missingSegments(), warnings);
        assertEquals(damaged, warnings.contains("segments are missing: " + name), warnings);
        assertEquals(isLast && !damaged, rebuild.endsAtBackup(), warnings);
        assertEquals(!hasList && !damaged, warnings.contains(Rebuild.MAY_BE_MERGED + name), warnings);
        assertEquals(isLast || damaged, plan.hasLosses(), warnings);
    }
}
