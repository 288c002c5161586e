package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.BackupException;
import io.stave.CorruptionException;
import io.stave.StaveException;
import io.stave.StoreIOException;
import io.stave.backup.repository.DirectoryTarget;
import io.stave.backup.repository.ProgressCallback;
import io.stave.backup.repository.Repository;
import io.stave.backup.repository.StoreBackup;
import io.stave.backup.repository.StoreRestore;
import io.stave.engine.backup.CheckpointView;
import io.stave.engine.backup.RunningStore;
import io.stave.engine.backup.SimulatedRestore;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.SimulatedRepair;
import io.stave.simulation.DamagedFiles.Stored;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;

/** A backup of a busy store is restored to exactly one state, even if the restore is interrupted and repeated. */
final class RestoreDrill {

    private static final int KEYS = 16;
    private static final ProgressCallback QUIET = (done, total) -> {};

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final SimulatedTree backups = new SimulatedTree();
    private final List<String> warnings = new ArrayList<>();

    private RestoreDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            RestoreDrill drill = new RestoreDrill(run, dice, side);
            side.open();
            side.putAll(300);
            IntStream.range(0, 4).forEach(key -> side.put(key % 3, BLOB_LENGTH));
            run.ledger.make(
                    Check.GENERATION,
                    run.inTurn(
                            dice,
                            drill::replaceAllMeanwhile,
                            drill::interrupt,
                            drill::loseFile,
                            drill::reportDamage,
                            drill::warnOperator,
                            drill::refuseStore));
        }
    }

    private Repository repository() {
        ProcessDirectory process = run.host.access(new SimulatedDirectory());
        return Repository.open(new DirectoryTarget(backups.access(process)), "backups", true);
    }

    private String backUp(boolean outside, ProgressCallback progress) {
        ProcessDirectory process = run.host.access(side.files);
        try (Repository repository = repository()) {
            CheckpointView.Source source =
                    outside ? RunningStore.of(process) : ((CheckpointView.OpenStore) side.store()).views();
            return StoreBackup.create(repository, source, Duration.ZERO, progress, warnings::add)
                    .id();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } finally {
            assertEquals(List.of(), process.held());
        }
    }

    private void restore(String id, ProcessDirectory into) {
        try (Repository repository = repository()) {
            StoreRestore.run(repository, repository.read(id), into, QUIET);
        } catch (IOException | StoreIOException | BackupException e) {
            assertTrue(into.isDead(), e::toString);
        }
    }

    private void assertRestores(String id, long[] state) {
        SimulatedDirectory restored = new SimulatedDirectory();
        restore(id, run.host.access(restored));
        side.assertHolds(restored, state);
    }

    /** The store deletes every file that the backup needs. That has the state at its start, and pins nothing later. */
    private void replaceAllMeanwhile() {
        boolean outside = run.either(dice);
        side.drop(5, 8);
        long last = side.put(9, 10);
        long[] state = side.versions.clone();
        AtomicBoolean replaced = new AtomicBoolean();
        String id = backUp(outside, (done, total) -> {
            if (!replaced.getAndSet(true)) {
                side.putAll(10);
                side.store().merge();
                run.idle(Duration.ofSeconds(3));
            }
        });
        assertRestores(id, state);
        try (Repository repository = repository()) {
            long version = repository.read(id).version();
            assertTrue(last <= version && version <= last + 4, "the drop adds at most its tombstones and its end");
        }
        run.idle(Duration.ofSeconds(3));
        assertEquals(0, side.stats().space().pinnedBytes());
        assertEquals(List.of(), Disks.list(side.files, ".blob"));
    }

    /** What it leaves cannot be opened or repaired, and the restore of another backup leaves none of it. */
    private void interrupt() {
        String first = backUp(true, QUIET);
        long[] earlier = side.versions.clone();
        SimulatedDirectory checkpoint = side.checkpoint();
        side.putAll(300);
        side.store().merge();
        String second = backUp(false, QUIET);
        for (int i = 0; i < 8; i++) {
            SimulatedDirectory begun = new SimulatedDirectory();
            ProcessDirectory process = run.host.access(begun);
            if (dice.oneIn(2)) {
                process.dieAfterCommit(dice.upTo(4), dice.below(4));
            } else {
                process.dieAfter(dice.below(70));
            }
            restoreEither(first, checkpoint, process);
            SimulatedDirectory left =
                    begun.afterCrash(process.isDead() ? Disks.anyCrash(begun, dice) : CrashState.syncedOnly());
            assertTrue(
                    process.isDead() || (left.has("MANIFEST") && !left.has("CHECKPOINT")), "a restore is not durable");
            if (left.has("MANIFEST")) {
                side.assertHolds(left, earlier);
                continue;
            }
            if (!Disks.list(left, ".seg").isEmpty()) {
                assertTrue(RecoveryDrill.refusal(run, side, left).getMessage().contains("was interrupted"));
                assertThrows(CorruptionException.class, () -> SimulatedRepair.plan(run.host.access(left)));
            }
            restore(second, run.host.access(left));
            side.assertHolds(left, side.versions);
            assertEquals(
                    Disks.manifest(left).segments().size(),
                    Disks.list(left, ".seg").size());
            assertEquals(List.of(), Disks.list(left, ".blob"));
            assertTrue(left.has("MERGED"), "a rebuild could not tell merged segments from lost ones");
        }
    }

    private void restoreEither(String id, SimulatedDirectory checkpoint, ProcessDirectory into) {
        if (dice.oneIn(2)) {
            restore(id, into);
            return;
        }
        try {
            SimulatedRestore.run(run.host.access(checkpoint), into);
        } catch (StaveException e) {
            assertTrue(into.isDead(), e::toString);
        }
    }

    /** A live record that is lost or damaged fails a backup, unless an earlier one has it. */
    private void loseFile() {
        side.seal();
        boolean hasEarlier = run.either(dice);
        if (hasEarlier) {
            backUp(true, QUIET);
        }
        SimulatedDirectory checkpoint = side.checkpoint();
        side.close();
        SimulatedDirectory intact = side.files;
        for (String name : List.of(
                Disks.list(intact, ".seg").get(0), side.liveBlobs(intact).get(0))) {
            side.files = Disks.copy(intact);
            SimulatedDirectory damaged = Disks.copy(checkpoint);
            boolean deletes = run.either(dice);
            for (SimulatedDirectory files : List.of(side.files, damaged)) {
                if (deletes) {
                    Disks.delete(files, name);
                } else {
                    files.flip(name, Disks.read(files, name).length / 2 + 700 * (name.endsWith(".seg") ? 1 : 0));
                }
            }
            if (hasEarlier && !deletes) {
                assertRestores(backUp(true, QUIET), side.versions);
            } else if (!hasEarlier) {
                String message = assertThrows(BackupException.class, () -> backUp(true, QUIET))
                        .getMessage();
                assertTrue(message.contains(name) && message.contains("no backup has an intact copy"), message);
            }
            SimulatedDirectory restored = new SimulatedDirectory();
            assertThrows(
                    StaveException.class,
                    () -> SimulatedRestore.run(run.host.access(damaged), run.host.access(restored)));
            assertEquals(List.of(), Disks.list(restored, ""));
        }
    }

    /** An operator names the directory of a store as the destination. It stays as it was, and unlocked. */
    private void refuseStore() {
        SimulatedDirectory checkpoint = side.checkpoint();
        side.putAll(10);
        side.close();
        ProcessDirectory process = run.host.access(side.files);
        assertThrows(IllegalArgumentException.class, () -> SimulatedRestore.run(run.host.access(checkpoint), process));
        assertEquals(List.of(), process.held());
        side.open();
        side.check();
    }

    /** A backup warns of damage that the store knows in files that it need not read, and of a repair with losses. */
    private void warnOperator() {
        side.seal();
        backUp(false, QUIET);
        Stored victim = side.newest(5);
        victim.damageIn(side.files);
        assertThrows(CorruptionException.class, () -> side.read(side.store(), 5));
        run.idle(Duration.ofSeconds(3));
        assertRestores(backUp(run.either(dice), QUIET), side.versions);
        assertTrue(warnings.toString().contains("has damage in " + victim.file()), warnings::toString);
        side.close();
        new Repairer(run, side).repair(side.files);
        backUp(true, QUIET);
        assertTrue(warnings.toString().contains("a repair has lost records"), warnings::toString);
    }

    /** The store learns of the damage that its own backup has found. */
    private void reportDamage() {
        side.seal();
        String name = run.either(dice) ? side.newest(1).blob() : side.newest(5).file();
        side.files.flip(
                name, name.endsWith(".blob") ? BLOB_LENGTH : side.newest(5).end() - 1);
        assertThrows(BackupException.class, () -> backUp(false, QUIET));
        assertTrue(side.store().health().describe().contains(name));
    }
}
