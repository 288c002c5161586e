package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.format.manifest.History;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.Damage;
import io.stave.engine.repair.RepairPlan;
import io.stave.simulation.DamagedFiles.Stored;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** What a repair takes from other files must not undo the deletes, drops and writes that came later. */
final class SupplyDrill {

    private static final int KEYS = 40;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final Repairer repairer;

    private SupplyDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        this.repairer = new Repairer(run, side);
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            SupplyDrill drill = new SupplyDrill(run, dice, side);
            side.open();
            side.putAll(300);
            run.ledger.make(
                    Check.EXACT_REPAIR,
                    run.inTurn(
                            dice,
                            drill::dropFromBackup,
                            drill::dropFromManifestOfBackup,
                            drill::recordsOfLog,
                            drill::logFromCopy,
                            drill::rolledBack,
                            drill::rolledBackWithoutHistory,
                            drill::expiringBlob,
                            drill::logStays,
                            drill::staleManifest,
                            drill::twoLosses,
                            drill::droppedBlob,
                            drill::lostTombstones,
                            drill::forkOfDestroyedSegment,
                            drill::forkOfMergedRecords,
                            drill::truncatedOutput));
        }
    }

    private SimulatedDirectory lose(String segment, boolean andManifest) {
        SimulatedDirectory files = side.copy();
        Disks.delete(files, segment, DamagedFiles.hint(segment));
        Disks.deleteIf(andManifest, files, "MANIFEST");
        return files;
    }

    /** The segment of an unfinished drop is gone, and the backup's copy of it is damaged elsewhere. */
    private void dropFromBackup() {
        SimulatedDirectory backup;
        try (Snapshot unused = side.store().snapshot()) {
            side.drop(0, 10);
            side.put(20, 10);
            side.put(21, 10);
            side.seal();
            side.put(22, 10);
            side.seal();
            backup = side.checkpoint();
            side.kill();
        }
        Stored put = side.newest(21);
        put.damageIn(backup);
        SimulatedDirectory files = lose(put.file(), run.either(dice));
        repairer.repair(files, backup);
        try (Stave store = side.open(files)) {
            IntStream.range(0, KEYS)
                    .filter(key -> key != 21)
                    .forEach(key -> assertEquals(side.versions[key], side.read(store, key), "key " + key));
        }
    }

    /** The record of an unfinished drop is damaged in the backup too, so only the backup's MANIFEST has it. */
    private void dropFromManifestOfBackup() {
        SimulatedDirectory backup;
        try (Snapshot unused = side.store().snapshot()) {
            side.drop(0, 10);
            side.put(20, 10);
            backup = side.checkpoint();
            side.kill();
        }
        Stored drop = side.records(side.files).stream()
                .filter(record -> record.kind() == RecordKind.DROP)
                .findAny()
                .orElseThrow();
        SimulatedDirectory files = side.copyWithout("MANIFEST");
        Stream.of(files, backup).forEach(drop::damageIn);
        repairer.repair(files, backup);
        repairer.assertRepaired(files, side.versions);
    }

    /** A copy has only some of what the log has lost. The MANIFEST proves that the store had those records. */
    private void recordsOfLog() {
        side.seal();
        IntStream.range(0, 6).forEach(key -> side.put(key, 100));
        run.idle(Duration.ofSeconds(2));
        side.kill();
        SimulatedDirectory copy = side.copy();
        SimulatedDirectory files = side.copy();
        side.newest(2).damageIn(files);
        Stream.of(files, copy).forEach(side.newest(4)::damageIn);
        assertEquals(List.of(), repairer.repair(files, copy).unconfirmed());
        try (Stave store = side.open(files)) {
            assertEquals(side.versions[2], side.read(store, 2));
        }
    }

    /** A copy of the running store has the start of the log, but not the writes that follow the damage. */
    private void logFromCopy() {
        side.seal();
        IntStream.range(0, 6).forEach(key -> side.put(key, 100));
        side.delete(6);
        run.idle(Duration.ofSeconds(2));
        SimulatedDirectory copy = side.copy();
        side.put(7, 100);
        run.idle(Duration.ofSeconds(2));
        side.kill();
        for (int key : new int[] {2, 7}) {
            Stored victim = side.newest(key);
            SimulatedDirectory files = side.copy();
            files.flip(victim.file(), dice.oneIn(3) && key == 2 ? 20 : victim.end() - 1);
            RepairPlan plan = repairer.repair(files, copy);
            assertEquals(key == 7, plan.hasLosses(), plan::toString);
            try (Stave store = side.open(files)) {
                IntStream.range(0, KEYS)
                        .filter(other -> other != 7)
                        .forEach(other -> assertEquals(side.versions[other], side.read(store, other), "key " + other));
                assertEquals(key == 7, side.read(store, 7) != side.versions[7]);
            }
        }
    }

    /** The backup has writes that the store has given up. Without a MANIFEST, they must still not come back. */
    private void rolledBack() {
        side.close();
        SimulatedDirectory backup;
        try (SideStore fork = side.fork()) {
            fork.putAll(dice.of(10, 300));
            if (run.either(dice)) {
                fork.store().merge();
            }
            backup = fork.checkpoint();
        }
        side.open();
        side.put(0, 10);
        side.close();
        SimulatedDirectory files = side.copy();
        Disks.delete(files, "MANIFEST");
        assertEquals(List.of(), repairer.repair(files, backup).copies());
        repairer.assertRepaired(files, side.versions);
    }

    /** An older MANIFEST lists the inputs of a merge, which are gone. Their outputs have all the records. */
    private void staleManifest() {
        side.put(0, 10);
        side.put(15, 10);
        side.seal();
        SimulatedDirectory earlier = side.copy();
        side.store().merge();
        run.idle(Duration.ofSeconds(2));
        side.kill();
        SimulatedDirectory files = side.copy();
        Disks.copy(earlier, files, "MANIFEST");
        if (run.either(dice)) {
            Disks.delete(files, "MERGED");
        }
        RepairPlan plan = repairer.repair(files);
        assertTrue(plan.rebuild().reason().contains("which is missing"), plan.rebuild()::reason);
        assertEquals(0, plan.losses().keys());
        repairer.assertRepaired(files, side.versions);
    }

    /** A key has lost its last two records. Only the newer one counts, and a backup's older value is not taken. */
    private void twoLosses() {
        side.seal();
        SimulatedDirectory backup = side.checkpoint();
        Stored older = side.newest(5);
        boolean deleted = run.either(dice);
        long version = side.put(5, 10);
        if (deleted) {
            side.delete(5);
        }
        side.close();
        Stored newer = side.records(side.files).stream()
                .filter(record -> record.sequence() == version + (deleted ? 1 : 0))
                .findAny()
                .orElseThrow();
        for (boolean withBackup : List.of(false, true)) {
            SimulatedDirectory files = side.copy();
            Stream.of(older, newer).forEach(record -> record.damageIn(files));
            RepairPlan plan = withBackup ? repairer.repair(files, backup) : repairer.repair(files);
            assertEquals(deleted ? Set.of() : Set.of(version), plan.losses().versions());
            repairer.assertRepaired(files, side.without(5));
        }
    }

    /** A drop deletes blobs before their records go, so those are no loss. */
    private void droppedBlob() {
        side.settings = side.settings.withDropStepKeys(2);
        side.reopen();
        side.put(0, BLOB_LENGTH);
        side.put(KEYS - 1, BLOB_LENGTH);
        side.seal();
        String kept = side.newest(KEYS - 1).blob();
        side.drop(0, 30);
        run.idle(Duration.ofSeconds(1));
        side.kill();
        assertEquals(List.of(kept), Disks.list(side.files, ".blob"));
        assertTrue(repairer.dryRun(side.files).isEmpty());
        Disks.delete(side.files, kept);
        assertEquals(
                Set.of(side.versions[KEYS - 1]),
                repairer.dryRun(side.files).losses().versions());
    }

    /** No hint names them, so their drop has to begin again, although its end is in the log (I18). */
    private void lostTombstones() {
        side.options = side.options.keepChanges(Duration.ofDays(1));
        side.settings = side.settings.withDropStepKeys(2);
        side.reopen();
        side.drop(0, 1); // the first one starts a segment
        IntStream.range(0, 8).forEach(i -> side.put(KEYS - 1, 440)); // so that the segment ends among the tombstones
        side.drop(0, KEYS - 1);
        run.idle(Duration.ofSeconds(5));
        side.kill();
        Stored victim = dice.among(side.records(side.files).stream()
                .filter(record -> record.kind() == RecordKind.TOMBSTONE && Disks.isSealed(side.files, record.file()))
                .toList());
        SimulatedDirectory files = side.copy();
        victim.damageIn(files);
        Disks.delete(files, DamagedFiles.hint(victim.file()));
        if (run.either(dice)) {
            Disks.delete(files, "MANIFEST");
        } else if (run.either(dice)) { // then nothing says that its segment may have a drop
            side.records(side.files).stream()
                    .filter(record -> record.kind() == RecordKind.DROP)
                    .map(Stored::file)
                    .distinct()
                    .forEach(home -> files.flip(home, 20));
        }
        repairer.repairAsForeseen(files);
        repairer.assertRepaired(files, side.versions);
    }

    /** Nothing is left of a segment, and a fork has one of the same name. None of its values may appear. */
    private void forkOfDestroyedSegment() {
        side.close();
        SimulatedDirectory backup;
        try (SideStore fork = side.fork()) {
            fork.putAll(300);
            backup = fork.checkpoint();
        }
        long[] before = side.versions.clone();
        side.open();
        side.putAll(300);
        side.close();
        String name = side.newest(dice.of(0, 15, KEYS - 1)).file();
        SimulatedDirectory files = side.copy();
        files.damage(name, new byte[dice.of(0, Disks.read(files, name).length)]);
        Disks.delete(files, "MANIFEST");
        Disks.deleteIf(run.either(dice), files, DamagedFiles.hint(name));
        RepairPlan plan = repairer.repair(files, backup);
        // The newest one looks like a segment whose creation a crash has interrupted.
        assertTrue(plan.hasLosses() || name.equals(side.newest(KEYS - 1).file()), plan::toString);
        try (Stave store = side.open(files)) {
            for (int key = 0; key < KEYS; key++) {
                long version = side.read(store, key);
                boolean lost = side.newest(key).file().equals(name);
                assertTrue(lost ? version == 0 || version == before[key] : version == side.versions[key], "key " + key);
            }
        }
    }

    /** A merge has moved the store's records, and a fork has used their versions for the same keys. */
    private void forkOfMergedRecords() {
        long shared = side.versions[5];
        side.close();
        SimulatedDirectory backup;
        try (SideStore fork = side.fork()) {
            fork.putAll(300);
            fork.put(0, 10);
            backup = fork.checkpoint();
        }
        side.open();
        side.putAll(300);
        side.put(0, 10);
        side.store().merge();
        side.close();
        Stored victim = side.newest(5);
        SimulatedDirectory files = side.copy();
        victim.destroyIn(files);
        Disks.delete(files, "MANIFEST");
        Disks.deleteIf(run.either(dice), files, DamagedFiles.hint(victim.file()));
        RepairPlan plan = repairer.repair(files, backup);
        assertTrue(plan.hasLosses());
        long[] expected = side.without(5);
        expected[5] = plan.unconfirmed().isEmpty() ? 0 : shared;
        repairer.assertRepaired(files, expected);
    }

    /** It ends between two records, and only the backup knows its length. */
    private void truncatedOutput() {
        side.put(0, 10);
        side.store().merge();
        SimulatedDirectory backup = side.checkpoint();
        side.close();
        Stored victim = side.newest(5);
        SimulatedDirectory files = side.copy();
        files.damage(
                victim.file(),
                Arrays.copyOf(Disks.read(files, victim.file()), victim.record().offset()));
        Disks.delete(files, "MANIFEST", "MERGED", DamagedFiles.hint(victim.file()));
        assertFalse(repairer.repair(files, backup).hasLosses());
        repairer.assertRepaired(files, side.versions);
    }

    /** A backup of release 0.8 has none. A header of the same name shows the fork, or else a version that both use. */
    private void rolledBackWithoutHistory() {
        boolean sameNames = run.either(dice);
        if (!sameNames) { // without MERGED, such a segment would count as merged
            side.put(0, 10);
            side.store().merge();
        }
        side.close();
        SimulatedDirectory backup;
        try (SideStore fork = side.fork()) {
            fork.put(0, sameNames ? 10 : BLOB_LENGTH); // a blob takes the id before its segment's
            fork.putAll(300);
            backup = fork.checkpoint();
        }
        Disks.editManifest(backup, manifest -> manifest.withHistory(History.NONE));
        side.open();
        side.put(0, 10);
        side.close();
        SimulatedDirectory files = side.copyWithout("MANIFEST");
        assertEquals(List.of(), repairer.repair(files, backup).copies());
        repairer.assertRepaired(files, side.versions);
    }

    /** Its damage is a loss until it expires. The repair keeps the file, and records the loss (I20). */
    private void expiringBlob() {
        long version =
                side.put(0, side.value(BLOB_LENGTH), WriteOptions.defaults().timeToLive(Duration.ofHours(1)));
        side.close();
        String blob = side.newest(0).blob();
        side.files.flip(blob, BLOB_LENGTH);
        SimulatedDirectory files = side.copy();
        assertEquals(Set.of(version), repairer.repair(files).losses().versions());
        assertTrue(files.subdirectory("quarantine").has(blob));
        assertTrue(Disks.manifest(files).lastLoss() > 0);
        run.scheduler.shiftClock(Duration.ofHours(2).toMillis());
        assertTrue(repairer.dryRun(side.files).isEmpty());
    }

    /** An intact log is rewritten only if it has drops, and tombstones may be lost. */
    private void logStays() {
        boolean hasDrop = run.either(dice);
        side.drop(0, 1);
        run.idle(Duration.ofSeconds(1));
        side.seal();
        side.put(1, 10);
        if (hasDrop) {
            side.drop(2, 3);
        }
        side.store().sync();
        side.kill();
        Stored victim = side.newest(20);
        SimulatedDirectory files = side.copy();
        victim.damageIn(files);
        Disks.deleteIf(!hasDrop, files, DamagedFiles.hint(victim.file()));
        assertEquals(
                List.of(victim.file()),
                repairer.repair(files).damages().stream().map(Damage::file).toList());
        repairer.assertRepaired(files, side.without(20));
    }
}
