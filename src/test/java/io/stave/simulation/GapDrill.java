package io.stave.simulation;

import static io.stave.simulation.Repairer.unconfirmed;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Compression;
import io.stave.Stave;
import io.stave.StoreIOException;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.Copy;
import io.stave.engine.repair.Damage;
import io.stave.engine.repair.RepairPlan;
import io.stave.simulation.DamagedFiles.Stored;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;

/** No hint names the lost records. A repair fills the gap from backups, and knows which values are certain. */
final class GapDrill {

    private static final int KEYS = 30;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final Repairer repairer;

    private GapDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        this.repairer = new Repairer(run, side);
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            GapDrill drill = new GapDrill(run, dice, side);
            side.open();
            side.putAll(100);
            run.ledger.make(
                    Check.EXACT_REPAIR,
                    run.inTurn(
                            dice,
                            drill::gapInTheLog,
                            drill::olderBackup,
                            drill::bareBackup,
                            drill::bareBackupOfFork,
                            drill::unrelatedBackup,
                            drill::seemingTornTail,
                            drill::tornTail,
                            drill::forkAfterMerge,
                            drill::destroyedSegment,
                            drill::mergedAway,
                            drill::forkWithTheSameKeys,
                            drill::forkOfTheSource,
                            drill::backupOfTheSource,
                            drill::cutOutput,
                            drill::interruptedRebuild,
                            drill::passingDamage));
        }
    }

    /** A segment of the log has had all versions of its range, so what a backup has of them is certain. */
    private void gapInTheLog() {
        side.seal();
        SimulatedDirectory backup = side.checkpoint();
        side.close();
        SimulatedDirectory files =
                side.copyWithout(DamagedFiles.hint(side.newest(0).file()));
        IntStream.of(0, 5, KEYS - 1).forEach(key -> side.newest(key).damageIn(files));
        side.newest(5).damageIn(backup);
        RepairPlan plan = repairer.repair(files, backup);
        assertEquals(List.of(), unconfirmed(plan));
        assertEquals(
                List.of((long) KEYS - 3, 2L),
                plan.damages().stream().map(Damage::kept).toList());
        repairer.assertRepaired(files, side.without(5));
    }

    /** It is searched only if the newer one is damaged, since it has values that were deleted in between. */
    private void olderBackup() {
        boolean damaged = run.either(dice);
        long deleted = side.versions[5];
        SimulatedDirectory older = side.checkpoint();
        side.delete(5);
        side.store().merge();
        SimulatedDirectory newer = side.checkpoint();
        if (damaged) {
            side.newest(7).damageIn(newer);
        }
        side.put(0, 10);
        side.store().merge();
        side.close();
        String output = side.newest(7).file();
        SimulatedDirectory files = side.copyWithout(output, DamagedFiles.hint(output));
        RepairPlan plan = repairer.repair(files, newer, older);
        assertTrue(unconfirmed(plan).contains(side.versions[7]));
        assertEquals(damaged, unconfirmed(plan).contains(deleted));
        long[] expected = side.versions.clone();
        expected[5] = damaged ? deleted : 0;
        try (Stave store = side.open(files)) {
            IntStream.range(1, KEYS).forEach(key -> assertEquals(expected[key], side.read(store, key), "key " + key));
        }
    }

    /** A backup without its MANIFEST or hints still supplies what the store's hint names, in any encoding. */
    private void bareBackup() {
        boolean compressed = run.either(dice);
        side.seal();
        SimulatedDirectory backup = side.checkpoint();
        Disks.list(backup, ".hint").forEach(hint -> Disks.delete(backup, hint));
        side.options = side.options.compression(compressed ? Compression.ZSTD : Compression.NONE);
        side.reopen();
        side.put(0, 10);
        side.store().merge();
        side.close();
        for (boolean hasManifest : List.of(true, false)) {
            Disks.deleteIf(!hasManifest, backup, "MANIFEST");
            SimulatedDirectory files = side.copy();
            side.newest(5).damageIn(files);
            RepairPlan plan = repairer.repair(files, backup);
            assertEquals(compressed && !hasManifest ? List.of(side.versions[5]) : List.of(), unconfirmed(plan));
            repairer.assertRepaired(files, side.versions);
        }
    }

    /** Records behind a torn tail do not count: they do not replace a lost value (I4). */
    private void tornTail() {
        side.seal();
        long[] expected = side.without(5);
        Stored lost = side.newest(5);
        side.put(0, 10);
        side.put(5, 10);
        side.kill();
        SimulatedDirectory files = side.copy();
        lost.damageIn(files);
        side.newest(0).damageIn(files);
        assertEquals(Set.of(lost.sequence()), repairer.repair(files).losses().versions());
        repairer.assertRepaired(files, expected);
    }

    /**
     * The store has no log left, and shares no file name with the fork. Only MERGED shows that they have parted (I21).
     */
    private void forkAfterMerge() {
        side.close();
        SimulatedDirectory backup;
        try (SideStore fork = side.fork()) {
            IntStream.range(0, 6).forEach(round -> fork.putAll(100));
            fork.store().merge();
            fork.putAll(10);
            backup = fork.checkpoint();
        }
        side.open();
        side.put(0, 10);
        side.put(0, 10);
        side.store().merge();
        side.close();
        SimulatedDirectory files = side.copyWithout("MANIFEST");
        assertEquals(List.of(), repairer.repair(files, backup).copies());
        repairer.assertRepaired(files, side.versions);
    }

    /** Without the MANIFEST and its hint, only a backup shows what the file has held. The newest one supplies it. */
    private void destroyedSegment() {
        side.seal();
        side.put(0, 10);
        SimulatedDirectory backup = side.checkpoint();
        side.close();
        String name = side.newest(5).file();
        for (boolean hasManifest : List.of(true, false)) {
            SimulatedDirectory files = side.copyWithout(DamagedFiles.hint(name));
            Disks.deleteIf(!hasManifest, files, "MANIFEST");
            files.damage(name, new byte[500]);
            assertEquals(
                    List.of(name),
                    repairer.repair(files, backup, Disks.copy(backup)).copies().stream()
                            .map(Copy::file)
                            .toList());
            repairer.assertRepaired(files, side.versions);
        }
    }

    /** Even without MERGED, the versions of an output show that it has replaced the backup's segment (I6). */
    private void mergedAway() {
        SimulatedDirectory backup = side.checkpoint();
        side.delete(5);
        side.store().merge();
        side.close();
        SimulatedDirectory files = side.copyWithout("MANIFEST", "MERGED");
        assertEquals(List.of(), repairer.repair(files, backup).copies());
        repairer.assertRepaired(files, side.versions);
    }

    /**
     * The records of both have the same versions, keys and lengths. Only the nonce of an intact segment shows the fork.
     */
    private void forkWithTheSameKeys() {
        side.close();
        SimulatedDirectory backup;
        try (SideStore fork = side.fork()) {
            fork.putAll(300);
            fork.putAll(10);
            backup = fork.checkpoint();
        }
        side.open();
        side.putAll(300);
        side.close();
        String name = side.newest(dice.of(0, KEYS / 2)).file();
        int[] lost = IntStream.range(0, KEYS)
                .filter(key -> side.newest(key).file().equals(name))
                .toArray();
        SimulatedDirectory files = side.copyWithout("MANIFEST");
        files.damage(name, new byte[0]);
        assertEquals(lost.length, repairer.repair(files, backup).losses().keys());
        repairer.assertRepaired(files, side.without(lost));
    }

    /** A restored store keeps the history of its source, and so tells the source's backups from those of a fork. */
    private void forkOfTheSource() {
        side.close();
        SimulatedDirectory ofFork;
        try (SideStore fork = side.fork()) {
            fork.putAll(300);
            ofFork = fork.checkpoint();
        }
        side.open();
        side.putAll(300);
        SimulatedDirectory backup = side.checkpoint();
        side.close();
        side.restore(backup);
        side.open();
        side.store().merge();
        side.close();
        SimulatedDirectory files = side.copyWithout(side.newest(5).file());
        assertEquals(List.of(), unconfirmed(repairer.repair(files, ofFork, backup)));
        repairer.assertRepaired(files, side.versions);
    }

    /** Without the MANIFEST of a restored store, MERGED still shows which writes it shares with its source. */
    private void backupOfTheSource() {
        SimulatedDirectory backup = side.checkpoint();
        long[] saved = side.versions.clone();
        side.putAll(300);
        SimulatedDirectory later = side.checkpoint();
        side.close();
        side.restore(backup);
        System.arraycopy(saved, 0, side.versions, 0, KEYS);
        side.open();
        side.put(0, 10);
        side.store().merge();
        side.close();
        SimulatedDirectory files =
                side.copyWithout("MANIFEST", DamagedFiles.hint(side.newest(5).file()));
        side.newest(5).damageIn(files);
        repairer.repair(files, later, backup);
        repairer.assertRepaired(files, side.versions);
    }

    /** The backup has a put and its tombstone in two segments. A repeated repair must not keep only the first. */
    private void interruptedRebuild() {
        side.seal();
        side.delete(5);
        side.put(6, 10);
        SimulatedDirectory backup = side.checkpoint();
        side.store().merge();
        side.close();
        SimulatedDirectory damaged = side.copyWithout(
                "MANIFEST", "MERGED", DamagedFiles.hint(side.newest(7).file()));
        side.newest(7).damageIn(damaged);
        for (int calls = dice.upTo(3); ; calls += 3) {
            SimulatedDirectory files = Disks.copy(damaged);
            ProcessDirectory process = run.host.access(files);
            process.dieAfter(calls);
            try {
                repairer.repair(process, files, backup);
                return;
            } catch (UncheckedIOException | StoreIOException e) {
                assertTrue(process.isDead(), e::toString);
            }
            SimulatedDirectory left = files.afterCrash(Disks.anyCrash(files, dice));
            List<String> markers = Disks.list(left, ".tmp");
            repairer.repair(left);
            for (String segment : Disks.list(left, ".seg")) { // a second crash could leave the first marker behind
                assertFalse(markers.toString().contains("rebuild-" + segment.replace(".seg", "")), segment);
            }
            try (Stave store = side.open(left)) {
                assertEquals(0, side.read(store, 5), "a deleted key is back");
            }
            assertEquals(List.of(), Disks.list(left, ".tmp"));
        }
    }

    /** No file has the length of a compressed output. That its last record is no dictionary shows the truncation. */
    private void cutOutput() {
        side.options = side.options.compression(Compression.ZSTD);
        side.reopen();
        side.store().merge();
        side.close();
        Stored first = side.newest(20);
        int[] lost = IntStream.range(0, KEYS)
                .filter(key -> side.newest(key).file().equals(first.file())
                        && side.newest(key).end() >= first.end())
                .toArray();
        SimulatedDirectory files = side.copyWithout("MANIFEST", "MERGED", DamagedFiles.hint(first.file()));
        int offset = first.record().offset();
        int dictionary = side.records(files, first.file()).get(0).length();
        int kept = run.either(dice) ? 0 : 2;
        files.damage(first.file(), Arrays.copyOf(Disks.read(files, first.file()), offset + kept));
        RepairPlan plan = repairer.repair(files);
        assertTrue(plan.hasLosses(), "a silent loss");
        assertEquals(
                List.of(new Damage.Range(offset, offset + (kept == 0 ? dictionary : kept))),
                plan.damages().get(0).lost());
        repairer.assertRepaired(files, side.without(lost));
    }

    /** A segment that is marked as damaged, but intact, needs nothing from a backup. */
    private void passingDamage() {
        SimulatedDirectory backup = side.checkpoint();
        side.close();
        long id = side.newest(5).segmentId();
        Disks.editManifest(side.files, manifest -> manifest.withDamage(Set.of(id), List.of()));
        RepairPlan plan = repairer.repair(side.files, backup);
        assertTrue(plan.copies().isEmpty() && !plan.hasLosses(), plan::toString);
        repairer.assertRepaired(side.files, side.versions);
    }

    /** Nothing is left of the record, so only the key and the length in its hint show that it was another (I21). */
    private void bareBackupOfFork() {
        boolean otherKeys = run.either(dice);
        side.close();
        SimulatedDirectory backup;
        try (SideStore fork = side.fork()) {
            IntStream.range(0, KEYS).forEach(key -> fork.put(otherKeys ? key ^ 1 : key, otherKeys ? 100 : 99));
            backup = fork.checkpoint();
        }
        Disks.delete(backup, "MANIFEST");
        side.open();
        side.putAll(100);
        assertSuppliesNothing(backup);
    }

    /** Another store has written the same keys and lengths. The store's own backup is too old. */
    private void unrelatedBackup() {
        SimulatedDirectory own = side.checkpoint();
        side.putAll(100);
        try (SideStore other = new SideStore(run, dice, KEYS)) {
            other.open();
            other.putAll(100);
            other.putAll(100);
            assertSuppliesNothing(other.checkpoint(), own);
        }
    }

    private void assertSuppliesNothing(SimulatedDirectory... backups) {
        side.put(0, 10);
        side.store().merge();
        side.close();
        Stored victim = side.newest(5);
        for (boolean hasManifest : List.of(true, false)) {
            SimulatedDirectory files = side.copy();
            Disks.deleteIf(!hasManifest, files, "MANIFEST");
            victim.destroyIn(files);
            assertEquals(
                    Set.of(victim.sequence()),
                    repairer.repair(files, backups).losses().versions());
            repairer.assertRepaired(files, side.without(5));
        }
    }

    /** Without the MANIFEST and the hint, only the backup shows that the log went on behind the damage. */
    private void seemingTornTail() {
        side.reopen();
        IntStream.range(0, 6).forEach(key -> side.put(key, 100));
        SimulatedDirectory files = side.copyWithout("MANIFEST");
        SimulatedDirectory backup = side.checkpoint();
        side.close();
        Stored victim = side.newest(2);
        victim.damageIn(files);
        RepairPlan plan = repairer.repair(files, backup);
        assertEquals(
                List.of(victim.file()), plan.copies().stream().map(Copy::file).toList());
        repairer.assertRepaired(files, side.versions);
    }
}
