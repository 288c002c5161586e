package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.BlobUpload;
import io.stave.CheckpointOptions;
import io.stave.Compression;
import io.stave.CorruptionException;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.backup.repository.DirectoryTarget;
import io.stave.backup.repository.Repository;
import io.stave.backup.repository.StoreBackup;
import io.stave.backup.repository.StoreRestore;
import io.stave.engine.Engine;
import io.stave.engine.backup.CheckpointView;
import io.stave.engine.backup.RunningStore;
import io.stave.engine.backup.SimulatedRestore;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.Generation;
import io.stave.engine.repair.RepairPlan;
import io.stave.engine.repair.SimulatedRepair;
import io.stave.simulation.DamagedFiles.Stored;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.agrona.CloseHelper;

/**
 * Repeats a task, and each time fails one file operation, at a place in the code that has not failed yet. The task
 * succeeds or reports that error, leaves nothing open, and gives the right result when it is run again.
 */
final class IoErrorDrill {

    private static final int KEYS = 6;

    /** A place is identified by this many frames of the engine. */
    private static final int FRAMES = 3;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final Set<List<String>> failedPlaces = new HashSet<>();

    /** Whether the last attempt has met its error. */
    private boolean injected;

    /** The calls up to the last error. The next attempt mostly repeats them, and finding their places is slow. */
    private int knownCalls;

    private IoErrorDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            IoErrorDrill drill = new IoErrorDrill(run, dice, side);
            side.options = side.options.compression(dice.of(Compression.NONE, Compression.ZSTD));
            side.open();
            side.putAll(100);
            side.put(0, SideStore.BLOB_LENGTH);
            side.store().merge();
            side.put(1, 100);
            side.delete(2);
            run.ledger.make(
                    Check.ERRORS,
                    run.inTurn(
                            dice,
                            drill::restore,
                            drill::backUp,
                            drill::update,
                            drill::repair,
                            drill::openAndClose,
                            drill::upload,
                            drill::recoverInBackground));
        }
    }

    private interface Task {
        void run() throws IOException;
    }

    /** Returns whether the task has succeeded. */
    private boolean attempt(ProcessDirectory process, Task task) {
        injected = false;
        AtomicInteger calls = new AtomicInteger();
        process.failsCall = () -> {
            if (injected || calls.incrementAndGet() <= knownCalls || !failedPlaces.add(place())) {
                return false;
            }
            run.log("fail the call at " + place());
            injected = true;
            knownCalls = calls.get();
            return true;
        };
        try {
            task.run();
            return true;
        } catch (IOException | StaveException e) {
            run.log(e.toString());
            assertTrue(
                    Stream.<Throwable>iterate(e, Objects::nonNull, Throwable::getCause)
                            .anyMatch(cause -> cause.toString().contains(ProcessDirectory.IO_ERROR)),
                    () -> "the cause is not named: " + e);
            return false;
        } finally {
            process.failsCall = () -> false;
        }
    }

    private static List<String> place() {
        return StackWalker.getInstance()
                .walk(frames -> frames.filter(frame -> isOfEngine(frame.getClassName()))
                        .limit(FRAMES)
                        .map(frame -> frame.getFileName() + ":" + frame.getLineNumber())
                        .toList());
    }

    private static boolean isOfEngine(String className) {
        return className.startsWith("io.stave.") && !className.startsWith("io.stave.simulation");
    }

    /** Ends with an attempt that has looked at all its calls, and found no new place. */
    private void repeat(Runnable trial) {
        boolean done;
        do {
            trial.run();
            done = !injected && knownCalls == 0;
            knownCalls = injected ? knownCalls : 0;
        } while (!done);
    }

    private static void assertClosed(ProcessDirectory... processes) {
        Stream.of(processes).forEach(process -> assertEquals(List.of(), process.held()));
    }

    private void assertDurable(SimulatedDirectory files) {
        side.assertHolds(files.afterCrash(CrashState.syncedOnly()), side.versions);
    }

    private void restore() {
        SimulatedDirectory checkpoint = side.checkpoint();
        repeat(() -> {
            SimulatedDirectory restored = new SimulatedDirectory();
            ProcessDirectory source = run.host.access(checkpoint);
            ProcessDirectory target = source.access(restored);
            if (attempt(source, () -> SimulatedRestore.run(source, target))) {
                assertDurable(restored);
            } else if (!restored.has("MANIFEST")) {
                SimulatedRestore.run(source, run.host.access(restored));
            }
            assertClosed(source, target);
            side.assertHolds(restored, side.versions);
        });
    }

    /** From the store's process, or from another one. */
    private void backUp() {
        boolean outside = run.either(dice);
        repeat(() -> {
            if (!outside) {
                side.seal(); // a failed fsync of the log would stop the store
            }
            ProcessDirectory process = outside ? run.host.access(side.copy()) : side.process();
            List<String> held = process.held();
            SimulatedDirectory restored = new SimulatedDirectory();
            ProcessDirectory target = process.access(restored);
            if (attempt(process, () -> backUpAndRestore(process, outside, target))) {
                assertDurable(restored);
            }
            assertEquals(held, process.held());
            assertClosed(target);
        });
    }

    private void backUpAndRestore(ProcessDirectory process, boolean outside, ProcessDirectory target)
            throws IOException {
        DirectoryTarget backups = new DirectoryTarget(new SimulatedTree().access(process));
        try (Repository repository = Repository.open(backups, "backups", true)) {
            CheckpointView.Source source =
                    outside ? RunningStore.of(process) : ((CheckpointView.OpenStore) side.store()).views();
            String id = StoreBackup.create(repository, source, Duration.ZERO, (done, total) -> {}, run::log)
                    .id();
            StoreRestore.run(repository, repository.read(id), target, (done, total) -> {});
        }
    }

    private void update() {
        SimulatedDirectory earlier = side.checkpoint();
        side.put(0, SideStore.BLOB_LENGTH);
        side.store().merge();
        CheckpointOptions options = CheckpointOptions.defaults().verify(true).link(run.either(dice));
        repeat(() -> {
            SimulatedDirectory checkpoint = Disks.copy(earlier);
            ProcessDirectory target = run.host.access(checkpoint);
            if (!attempt(target, () -> side.checkpoint(target, options))) {
                side.checkpoint(run.host.access(checkpoint), options);
            }
            assertClosed(target);
            assertDurable(checkpoint);
        });
    }

    /** A backup has the damaged record. The error may make it look useless, but then the loss is reported. */
    private void repair() {
        SimulatedDirectory backup = side.checkpoint();
        side.close();
        side.newest(1).damageIn(side.files);
        Disks.deleteIf(run.either(dice), side.files, "MANIFEST");
        Repairer repairer = new Repairer(run, side);
        repeat(() -> {
            SimulatedDirectory files = side.copy();
            ProcessDirectory process = run.host.access(files);
            ProcessDirectory saved = process.access(backup);
            RepairPlan[] plan = new RepairPlan[1];
            if (!attempt(
                    process,
                    () -> SimulatedRepair.run(
                            process,
                            process.subdirectory("quarantine"),
                            List.of(new Generation("backup", saved)),
                            planned -> plan[0] = planned))) {
                repairer.repair(files, backup);
            }
            assertClosed(process, saved);
            if (plan[0] == null || plan[0].losses().keys() == 0) {
                side.assertHolds(files, side.versions);
            }
        });
    }

    private void openAndClose() {
        SimulatedDirectory killed = side.copy();
        side.close();
        SimulatedDirectory before = run.either(dice) ? killed : side.files;
        repeat(() -> {
            SimulatedDirectory files = Disks.copy(before);
            ProcessDirectory process = run.host.access(files);
            attempt(
                    process,
                    () -> Engine.open(process, side.options, side.settings).close());
            assertClosed(process);
            side.assertHolds(files, side.versions);
        });
    }

    private void upload() {
        byte[] chunk = side.value(SideStore.BLOB_THRESHOLD);
        repeat(() -> {
            Stave store = side.store();
            attempt(side.process(), () -> {
                long id;
                try (BlobUpload upload = store.beginUpload(side.keys.key(3))) {
                    upload.write(0, ByteBuffer.wrap(chunk));
                    id = upload.id();
                }
                try (BlobUpload upload = store.resumeUpload(id)) {
                    side.wrote(3, upload.commit(), chunk);
                }
            });
            assertEquals(
                    List.of(),
                    side.process().held().stream()
                            .filter(name -> name.matches(".*[.](blob|upload)"))
                            .toList());
            side.failed = true;
            side.reopen();
            side.store()
                    .uploads()
                    .forEach(left -> side.store().resumeUpload(left.id()).abort());
            side.put(3, 10);
            side.check();
        });
    }

    /** The store restores deleted files, or records damage and merges it away, unless a failed fsync has stopped it. */
    private void recoverInBackground() {
        boolean deletes = run.either(dice);
        side.store().merge(); // leaves nothing to compress
        side.close();
        Stored victim = side.newest(1);
        repeat(() -> {
            SimulatedDirectory files = side.copy();
            ProcessDirectory process = run.host.access(files);
            Stave store = Engine.open(process, side.options.mergePolicy(PolicyDrill.LAX), side.settings);
            run.idle(Duration.ofSeconds(2));
            if (deletes) {
                Disks.delete(files, victim.file(), "MANIFEST");
            } else {
                victim.damageIn(files);
                assertThrows(CorruptionException.class, () -> side.read(store, 1));
            }
            attempt(process, () -> run.idle(Duration.ofSeconds(deletes ? 12 : 2)));
            if (!store.health().writable()) {
                assertTrue(store.health().describe().contains("fsync"), store.health()::describe);
                process.dieAfter(0);
                run.idle(Duration.ofSeconds(2));
                CloseHelper.quietClose(store);
                return;
            }
            run.idle(Duration.ofSeconds(12));
            assertEquals(
                    !deletes,
                    Disks.manifest(files)
                            .segment(victim.segmentId())
                            .orElseThrow()
                            .damaged());
            if (!deletes) {
                store.delete(side.keys.key(1));
                run.idle(Duration.ofSeconds(5));
            }
            assertEquals(List.of(), store.health().problems());
            store.close();
            assertClosed(process);
            side.assertHolds(files, deletes ? side.versions : side.without(1));
        });
    }
}
