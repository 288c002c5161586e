package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.backup.repository.BackupVerifier;
import io.stave.backup.repository.DirectoryTarget;
import io.stave.backup.repository.Repository;
import io.stave.backup.repository.StoreBackup;
import io.stave.backup.repository.StoreRestore;
import io.stave.engine.backup.RunningStore;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.simulation.DamagedFiles.Stored;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/** Backs a store up from another process, which has only its files to tell which records and blobs it needs. */
final class BackupDrill {

    private static final int KEYS = 16;

    private BackupDrill() {}

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            side.blobs = true;
            side.drops = dice.oneIn(3);
            side.open();
            SimulatedTree backups = new SimulatedTree();
            if (run.inTurn(3, dice) == 0) {
                run.ledger.make(Check.GENERATION, () -> damageDeleteOfBlob(run, side));
            }
            for (int i = 0; i < 3; i++) {
                side.work(10 + dice.below(30));
                if (dice.oneIn(3)) {
                    side.store().merge();
                }
                // It keeps the files of replaced blobs, and a slow seal keeps several segments in the log.
                try (Snapshot unused = side.store().snapshot()) {
                    side.process().beforeSegmentSync = () -> run.scheduler.sleep(dice.upTo(1_000_000_000));
                    side.blobs = false;
                    side.work(dice.upTo(50));
                    side.blobs = true;
                    SimulatedDirectory files = side.copy();
                    side.process().beforeSegmentSync = () -> {};
                    run.ledger.make(Check.GENERATION, () -> backUp(run, dice, side, files, backups));
                }
            }
        }
    }

    /** Only the hint then shows that the backup needs no file for the blob. */
    private static void damageDeleteOfBlob(Simulation run, SideStore side) {
        side.put(0, SideStore.BLOB_LENGTH);
        side.delete(0);
        side.seal();
        SimulatedDirectory files = side.copy();
        side.records(files).stream()
                .filter(record -> record.kind() == RecordKind.TOMBSTONE)
                .forEach(record -> record.damageIn(files));
        side.assertHolds(backUpAndRestore(run, run.host.access(files), new SimulatedTree()), side.versions);
    }

    private static void backUp(
            Simulation run, Dice dice, SideStore side, SimulatedDirectory files, SimulatedTree backups) {
        List<String> blobs = side.liveBlobs(files);
        List<Stored> dead = side.records(files).stream()
                .filter(record -> record.kind().scope() == RecordKind.Scope.KEY && !side.isLive(record))
                .filter(record -> !side.drops && files.has(DamagedFiles.hint(record.file())))
                .filter(record -> Disks.isSealed(files, record.file()))
                .toList();
        if (!dead.isEmpty() && dice.oneIn(3)) {
            Stored victim = dice.among(dead);
            run.log("damage the dead " + victim);
            victim.damageIn(files);
        } else if (dice.oneIn(3)) {
            Disks.list(files, ".hint").forEach(hint -> Disks.delete(files, hint));
        }
        SimulatedDirectory restored = backUpAndRestore(run, run.host.access(files), backups);
        assertTrue(side.drops || blobs.equals(Disks.list(restored, ".blob")), "the backup has a dead blob");
        try (Stave store = side.open(restored)) {
            side.assertHolds(store, side.versions);
            store.merge();
            assertEquals(List.of(), store.health().problems());
        }
    }

    static SimulatedDirectory backUpAndRestore(Simulation run, ProcessDirectory process, SimulatedTree backups) {
        SimulatedDirectory restored = new SimulatedDirectory();
        backUpAndRestore(run, process, backups, run.host.access(restored));
        return restored;
    }

    static void backUpAndRestore(
            Simulation run, ProcessDirectory process, SimulatedTree backups, ProcessDirectory into) {
        run.log("back up the drill's store");
        try (Repository repository = Repository.open(new DirectoryTarget(backups.access(process)), "backups", true)) {
            String id = StoreBackup.create(
                            repository, RunningStore.of(process), Duration.ZERO, (done, total) -> {}, run::log)
                    .id();
            assertEquals(Map.of(), BackupVerifier.run(repository, List.of(id), (done, total) -> {}));
            StoreRestore.run(repository, repository.read(id), into, (done, total) -> {});
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        assertEquals(List.of(), process.held());
    }
}
