package io.stave.simulation;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointFile;
import io.stave.CheckpointOptions;
import io.stave.CheckpointReport;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.StoreClosedException;
import io.stave.StoreIOException;
import io.stave.engine.StoreInternals;
import io.stave.engine.backup.SimulatedRestore;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.lock.Platform;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Checkpoints, which are uploaded by the identities of their files into one bucket that all forks share. */
final class Backups {

    private enum Call {
        BLOCKING,
        ASYNCHRONOUS,
        FOR_UPLOAD,
        FOR_REPLICA
    }

    private record Pending(
            CompletableFuture<CheckpointReport> report,
            SimulatedDirectory target,
            ProcessDirectory access,
            BooleanSupplier sourceFailed,
            @Nullable CheckpointReport earlier,
            boolean link,
            Value[] state,
            long version) {}

    private record Backup(CheckpointReport report, Value[] state) {}

    private record Copy(SimulatedDirectory files, Value[] state) {}

    private final Simulation run;
    private final List<Pending> pending = new ArrayList<>();
    private final List<Backup> backups = new ArrayList<>();
    private final Map<String, byte[]> bucket = new HashMap<>();

    /** By the name and content of a segment or blob. */
    private final Map<List<Object>, String> identities = new HashMap<>();

    /** The last checkpoint, which the next may update. */
    private @Nullable SimulatedDirectory previous;

    /** The states of the checkpoints that have a value which the store has lost (I20). */
    private final Map<SimulatedDirectory, Value[]> lastCopies = new IdentityHashMap<>();

    /** The checkpoints that have lost a file since their last update. */
    private final Set<SimulatedDirectory> damaged = Collections.newSetFromMap(new IdentityHashMap<>());

    /** Copies of the whole directory, to which the store can be rolled back. */
    private final List<Copy> rollbacks = new ArrayList<>();

    Backups(Simulation run) {
        this.run = run;
    }

    boolean anyPending() {
        return !pending.isEmpty();
    }

    void checkpoint(Dice dice) {
        boolean updates = previous != null && (dice.oneIn(2) || lastCopies.containsKey(previous));
        if (updates && dice.oneIn(4)) {
            crashWhileUpdating(dice);
            return;
        }
        SimulatedDirectory target = updates ? previous : new SimulatedDirectory();
        previous = null;
        if (updates && !lastCopies.containsKey(target) && dice.oneIn(4)) {
            damage(target, dice);
        }
        CheckpointOptions options =
                CheckpointOptions.defaults().verify(dice.oneIn(2)).link(dice.oneIn(2));
        take(
                dice.of(Call.BLOCKING, Call.BLOCKING, Call.ASYNCHRONOUS, Call.ASYNCHRONOUS, dice.of(Call.values())),
                target,
                updates,
                options);
    }

    /** The update has to notice that a file is missing or too short, and transfer it again. */
    private void damage(SimulatedDirectory checkpoint, Dice dice) {
        List<String> names = Disks.list(checkpoint, dice.of(".seg", ".blob"));
        if (!names.isEmpty()) {
            String name = dice.among(names);
            run.log("shorten or delete " + name + " in the last checkpoint");
            damaged.add(checkpoint);
            run.hardware.linked(checkpoint, name, null);
            if (dice.oneIn(2)) {
                Disks.delete(checkpoint, name);
            } else {
                checkpoint.damage(name, Arrays.copyOf(Disks.read(checkpoint, name), dice.below(SegmentHeader.LENGTH)));
            }
        }
    }

    /** More than may be unfinished. */
    void many() {
        for (int i = 0; i < 20 && backups.size() < 10 && Operation.MANY_CHECKPOINTS.suits(run.configuration); i++) {
            take(Call.ASYNCHRONOUS, new SimulatedDirectory(), false, CheckpointOptions.defaults());
        }
    }

    private void take(Call call, SimulatedDirectory target, boolean updates, CheckpointOptions options) {
        run.log("checkpoint, " + call + ", " + options + (updates ? " into the last one" : ""));
        ProcessDirectory access = run.host.access(target);
        Stave store = run.host.store();
        List<String> before = Disks.list(run.host.copy(), "");
        CompletableFuture<CheckpointReport> report = switch (call) {
            case BLOCKING -> completedFuture(StoreInternals.checkpoint(store, access, options));
            case ASYNCHRONOUS -> StoreInternals.checkpointAsync(store, access, options);
            case FOR_UPLOAD, FOR_REPLICA ->
                completedFuture(StoreInternals.serverCheckpoint(store, access, call == Call.FOR_UPLOAD));
        };
        boolean link = options.link() || call == Call.FOR_UPLOAD || call == Call.FOR_REPLICA;
        if (call == Call.BLOCKING && run.host.faults.hindrance() == null) {
            run.reports.hasCaches(target, before, link && !updates);
        }
        ProcessDirectory source = run.host.process();
        SimulatedDirectory disk = run.host.disk();
        CheckpointReport earlier = updates ? backups.get(backups.size() - 1).report : null;
        BooleanSupplier failed = () -> source.isDead() || disk.failures() > 0;
        pending.add(new Pending(
                report, target, access, failed, earlier, link, run.history.current(), run.history.lastVersion()));
    }

    /** A failure of the destination leaves the old checkpoint or the new one, and does not affect the store. */
    void crashWhileUpdating(Dice dice) {
        SimulatedDirectory target = previous;
        previous = null;
        Value[] old = backups.get(backups.size() - 1).state;
        ProcessDirectory access = run.host.access(target);
        int calls = dice.upTo(200);
        run.log("update the last checkpoint, whose disk fails after " + calls + " calls");
        access.dieAfter(calls);
        try {
            StoreInternals.checkpoint(
                    run.host.store(), access, CheckpointOptions.defaults().link(dice.oneIn(2)));
        } catch (StoreIOException e) {
            if (!access.isDead()) {
                throw e;
            }
        }
        assertEquals(List.of(), access.held());
        long from = run.millis();
        SimulatedDirectory files = target.afterCrash(CrashState.random(dice.seed()));
        Observation seen = read("an interrupted checkpoint", files);
        boolean isOld = seen.fits(Window.of(old, from, run.millis()));
        run.compare(Check.INTERRUPTED_BACKUP, seen, Window.of(isOld ? old : run.history.current(), from, run.millis()));
        if (!isOld) {
            checkPreserved(target, files);
        }
    }

    private Observation read(String name, SimulatedDirectory files) {
        run.log("read " + name);
        try (ReadOnlyStave copy = run.host.openReadOnly(files)) {
            return run.reads.all(name, copy);
        }
    }

    /** Uploads the checkpoints that have finished. */
    void collect() {
        while (!pending.isEmpty() && pending.get(0).report.isDone()) {
            Pending next = pending.remove(0);
            run.tolerating(() -> {
                try {
                    upload(Simulation.join(next.report), next);
                } catch (StoreClosedException e) {
                    run.log("a close has ended a checkpoint");
                }
            });
        }
    }

    void awaitAll() {
        pending.forEach(one -> Platform.join(one.report.handle((report, failure) -> true)));
        collect();
    }

    private void upload(CheckpointReport report, Pending taken) {
        assertTrue(report.version() >= taken.version, "a checkpoint lacks an acknowledged write");
        run.reachIf(report.kept() > 0, Milestone.CHECKPOINT_UPDATED);
        SimulatedDirectory files = taken.target.afterCrash(CrashState.syncedOnly());
        run.ledger.make(Check.BACKUP_IDENTITY, () -> store(report, files));
        run.ledger.make(Check.LEAKS, () -> assertEquals(List.of(), taken.access.held(), "after a checkpoint"));
        if (taken.sourceFailed.getAsBoolean()) {
            run.ledger.skip(Check.CHECKPOINT_REPORT, "a fault that may have left old files");
        } else {
            run.reports.checkpointed(report, taken.target, taken.earlier != null, taken.link);
        }
        if (!damaged.remove(taken.target) && taken.earlier != null && !taken.sourceFailed.getAsBoolean()) {
            run.reports.updated(report, taken.earlier, taken.link);
        }
        run.ledger.make(
                Check.CHECKPOINT_REPORT,
                () -> assertTrue(
                        taken.link
                                || report.files().stream()
                                        .noneMatch(file ->
                                                run.hardware.isLink(taken.target, file.name(), run.host.disk())),
                        "a checkpoint without links shares a file"));
        checkPreserved(taken.target, files);
        run.reports.hasOldestFormat(files);
        Backup backup = new Backup(report, taken.state);
        verify(backup);
        backups.add(backup);
        previous = taken.target;
    }

    private void store(CheckpointReport report, SimulatedDirectory files) {
        for (CheckpointFile file : report.files()) {
            byte[] content = Disks.read(files, file.name());
            assertEquals(file.length(), content.length, file.name());
            byte[] uploaded = bucket.computeIfAbsent(file.identity(), identity -> content);
            assertTrue(
                    trimmed(uploaded).equals(trimmed(content)) || run.repairs.hasDamagedCache(file.name()),
                    () -> "two " + file.name() + " share an identity");
            if (file.name().endsWith(".seg") || file.name().endsWith(".blob")) {
                assertEquals(
                        identities.computeIfAbsent(List.of(file.name(), trimmed(content)), same -> file.identity()),
                        file.identity(),
                        () -> file.name() + " has a new identity");
            }
        }
    }

    private static ByteBuffer trimmed(byte[] content) {
        int length = content.length;
        while (length > 0 && content[length - 1] == 0) {
            length--;
        }
        return ByteBuffer.wrap(content, 0, length);
    }

    private SimulatedDirectory download(Backup backup) {
        SimulatedDirectory files = new SimulatedDirectory();
        backup.report
                .files()
                .forEach(file -> Disks.writeSparse(files, file.name(), trimmed(bucket.get(file.identity()))));
        return files;
    }

    /** Reads an earlier backup again, whose files later uploads may have shared. */
    void verify(Dice dice) {
        if (!backups.isEmpty()) {
            Backup backup = dice.among(backups);
            verify(backup);
            if (dice.oneIn(2)) {
                DamagedBackup.check(run, download(backup), dice);
            }
        }
    }

    private void verify(Backup backup) {
        long from = run.millis();
        Observation seen = read("the backup of v" + backup.report.version(), download(backup));
        run.compare(Check.BACKUP, seen, Window.of(backup.state, from, run.millis()));
    }

    /** Continues on a store that is made from a backup. */
    void fork(Dice dice) {
        if (backups.isEmpty()) {
            checkpoint(dice);
            return;
        }
        Backup backup = dice.oneIn(2) ? backups.get(0) : dice.among(backups);
        SimulatedDirectory files = download(backup);
        if (dice.oneIn(2)) {
            run.log("restore the backup of v" + backup.report.version());
            SimulatedDirectory restored = new SimulatedDirectory();
            CheckpointReport report = SimulatedRestore.run(run.host.access(files), run.host.access(restored));
            files = restored.afterCrash(CrashState.syncedOnly());
            run.reports.checkpointed(report, files, false, false);
        } else {
            run.log("download the backup of v" + backup.report.version());
        }
        run.host.close(dice);
        continueOn(files, backup.state, dice);
        run.reach(Milestone.FORKED);
    }

    /** Closes the store, and keeps a copy of its directory or goes back to an earlier one. */
    void rollBack(Dice dice) {
        run.host.close(dice);
        if (dice.below(3) < rollbacks.size()) {
            run.log("roll the directory back");
            Copy copy = dice.among(rollbacks);
            continueOn(copy.files.afterCrash(CrashState.everything()), copy.state, dice);
            return;
        }
        if (run.history.durable() >= run.history.lastVersion() && !run.host.hasWritesInDoubt()) {
            run.log("copy the directory");
            rollbacks.add(new Copy(run.host.copy(), run.history.current()));
        }
        run.host.open(dice);
    }

    void continueOn(SimulatedDirectory files, Value[] state, Dice dice) {
        run.history.restart(state);
        chooseNewDirectory();
        run.host.replaceDisk(files);
        run.host.open(dice);
        run.check(store -> run.reads.all("read all", store));
    }

    /** An operator copies the segments of the last checkpoint that the store no longer has into it, for a repair. */
    void supplyMergedSegments(SimulatedDirectory store, Injury injury) {
        for (String name : previous == null ? List.<String>of() : Disks.list(previous, ".seg")) {
            if (Disks.list(store, name).isEmpty() && !injury.touches(name)) {
                run.log("copy " + name + " from the last checkpoint");
                store.damage(name, Disks.read(previous, name));
            }
        }
    }

    void chooseNewDirectory() {
        run.generations.storeReplaced();
        previous = null;
    }

    /** Notes whether the last checkpoint has a value that a repair has lost, before the model adopts the loss. */
    void repaired(Value[] after) {
        Value[] before = run.history.current();
        for (int key = 0; previous != null && key < before.length; key++) {
            Value[] saved = backups.get(backups.size() - 1).state;
            if (saved[key] != null
                    && saved[key] == before[key]
                    && saved[key].expiry == Value.NO_EXPIRY
                    && after[key] != before[key]) {
                lastCopies.put(previous, saved);
            }
        }
    }

    private void checkPreserved(SimulatedDirectory target, SimulatedDirectory updated) {
        Value[] saved = lastCopies.remove(target);
        if (saved != null) {
            List<SimulatedDirectory> preserved = updated.subdirectories();
            run.ledger.make(Check.PRESERVED_BACKUP, () -> {
                assertFalse(preserved.isEmpty(), "an update has deleted the last copy of a lost value");
                long from = run.millis();
                read("the checkpoint from before the repair", preserved.get(preserved.size() - 1))
                        .check(Window.of(saved, from, run.millis()));
            });
            run.reach(Milestone.CHECKPOINT_PRESERVED);
        }
    }
}
