package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static io.stave.simulation.SideStore.SYNC;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.Copy;
import io.stave.engine.repair.Losses;
import io.stave.engine.repair.RepairPlan;
import io.stave.simulation.DamagedFiles.Stored;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** A repair copies a whole segment from the first backup that can make it intact, and never from a fork (I21). */
final class SegmentCopyDrill {

    private static final int KEYS = 30;

    private final Simulation run;
    private final SideStore side;
    private final Repairer repairer;

    private SegmentCopyDrill(Simulation run, SideStore side) {
        this.run = run;
        this.side = side;
        this.repairer = new Repairer(run, side);
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            SegmentCopyDrill drill = new SegmentCopyDrill(run, side);
            side.open();
            side.putAll(100);
            run.ledger.make(
                    Check.MENDED,
                    run.inTurn(
                            dice,
                            drill::lostHeader,
                            drill::damagedCopies,
                            drill::unknownDigest,
                            drill::lostHeaderOfLog,
                            drill::segmentFromBeforeFork,
                            drill::damageElsewhere,
                            drill::damagedCopyOfHintedSegment,
                            drill::blobOfFork));
        }
    }

    private SimulatedDirectory backupOfFork() {
        side.close();
        try (SideStore fork = side.fork()) {
            fork.putAll(100);
            return fork.checkpoint();
        } finally {
            side.open();
        }
    }

    private SimulatedDirectory backUpAndClose() {
        SimulatedDirectory backup = side.checkpoint();
        side.close();
        return backup;
    }

    /** The last of these backups must supply the segment of a key, and nothing else is copied. */
    private void assertCopies(int key, SimulatedDirectory files, SimulatedDirectory... backups) {
        String name = side.newest(key).file();
        SimulatedDirectory[] offered = Arrays.copyOf(backups, backups.length + 1);
        offered[backups.length] = backups[backups.length - 1];
        assertEquals(
                List.of(name + " from backup " + (backups.length - 1)),
                repairer.repair(files, offered).copies().stream()
                        .map(copy -> copy.file() + " from " + copy.generation())
                        .toList());
        assertArrayEquals(Disks.read(side.files, name), Disks.read(files.afterCrash(CrashState.syncedOnly()), name));
    }

    /** No digest covers the header, so without the MANIFEST only the records tell the store's from a fork's. */
    private void lostHeader() {
        SimulatedDirectory ofFork = backupOfFork();
        side.putAll(100);
        SimulatedDirectory backup = backUpAndClose();
        String name = side.newest(5).file();
        for (boolean hasHint : List.of(true, false)) {
            SimulatedDirectory files = side.copyWithout("MANIFEST");
            Disks.deleteIf(!hasHint, files, DamagedFiles.hint(name));
            files.flip(name, 20);
            assertCopies(5, files, ofFork, backup);
        }
    }

    /** A copy must have the lost bytes, but needs no header of its own. */
    private void damagedCopies() {
        SimulatedDirectory backup = backUpAndClose();
        Stored victim = side.newest(5);
        SimulatedDirectory truncated = Disks.copy(backup);
        truncated.damage(victim.file(), Arrays.copyOf(Disks.read(backup, victim.file()), victim.end() - 1));
        backup.flip(victim.file(), 20);
        SimulatedDirectory files = side.copy();
        victim.damageIn(files);
        assertCopies(5, files, truncated, backup);
    }

    /** Without any digest, equal headers identify the copy, and each record of the result is verified. */
    private void unknownDigest() {
        side.seal();
        side.put(0, 10);
        SimulatedDirectory backup = backUpAndClose();
        Disks.delete(backup, "MANIFEST");
        Stored victim = side.newest(5);
        SimulatedDirectory useless = Disks.copy(backup);
        SimulatedDirectory files = side.copyWithout("MANIFEST", DamagedFiles.hint(victim.file()));
        Stream.of(files, useless).forEach(victim::damageIn);
        assertCopies(5, files, useless, backup);
    }

    /** The MANIFEST has the nonce of the log, which identifies a copy of its header. */
    private void lostHeaderOfLog() {
        side.seal();
        side.put(5, side.value(10), SYNC);
        run.idle(Duration.ofSeconds(2));
        side.kill();
        SimulatedDirectory files = side.copy();
        files.flip(side.newest(5).file(), 20);
        assertCopies(5, files, side.copyWithout("MANIFEST"));
    }

    /** The digest in a hint identifies a segment from before the fork, even in the fork's backup. */
    private void segmentFromBeforeFork() {
        SimulatedDirectory ofFork = backupOfFork();
        side.put(0, 10);
        side.close();
        assertCopies(5, side.copyWithout("MANIFEST", side.newest(5).file()), ofFork);
    }

    /** Damage that no backup covers does not hinder the copy of a missing or truncated segment. */
    private void damageElsewhere() {
        side.put(0, 10);
        side.store().merge();
        SimulatedDirectory backup = side.checkpoint();
        side.put(1, 10);
        side.close();
        Stored first = side.newest(5);
        for (boolean isMissing : List.of(false, true)) {
            SimulatedDirectory files = side.copyWithout("MANIFEST", "MERGED", DamagedFiles.hint(first.file()));
            files.damage(
                    first.file(),
                    Arrays.copyOf(
                            Disks.read(files, first.file()), first.record().offset()));
            Disks.deleteIf(isMissing, files, first.file());
            side.newest(1).damageIn(files);
            assertCopies(5, files, backup);
            repairer.assertRepaired(files, side.without(1));
        }
    }

    /** A segment whose keys a hint names does not count as missing because its copy is damaged. */
    private void damagedCopyOfHintedSegment() {
        SimulatedDirectory backup = backUpAndClose();
        Stored victim = side.newest(5);
        victim.damageIn(backup);
        SimulatedDirectory files = side.copyWithout("MANIFEST", victim.file());
        RepairPlan plan = repairer.repair(files, backup);
        assertEquals(0, plan.rebuild().missingSegments());
        assertEquals(Set.of(victim.sequence()), plan.losses().versions());
        repairer.assertRepaired(files, side.without(5));
    }

    /** A fork may have a blob with the same name and checksums. Only its header tells it from the store's. */
    private void blobOfFork() {
        byte[] value = side.value(BLOB_LENGTH);
        side.close();
        SimulatedDirectory ofFork;
        try (SideStore fork = side.fork()) {
            fork.put(0, value, SYNC);
            ofFork = fork.checkpoint();
        }
        side.open();
        side.put(0, value, SYNC);
        SimulatedDirectory backup = backUpAndClose();
        SimulatedDirectory files = side.copy();
        files.flip(side.newest(0).blob(), BLOB_LENGTH);
        RepairPlan plan = repairer.repair(files, ofFork, backup);
        assertEquals(
                List.of("backup 1"),
                plan.copies().stream().map(Copy::generation).toList());
        assertEquals(new Losses(Set.of(), List.of(), List.of()), plan.losses());
    }
}
