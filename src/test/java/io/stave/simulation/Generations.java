package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.CorruptionException;
import io.stave.ReadOnlyStave;
import io.stave.backup.repository.BackupGenerations;
import io.stave.backup.repository.BackupVerifier;
import io.stave.backup.repository.DirectoryTarget;
import io.stave.backup.repository.Repository;
import io.stave.backup.repository.StoreBackup;
import io.stave.backup.repository.StoreRestore;
import io.stave.backup.repository.StoredFile;
import io.stave.engine.backup.CheckpointView;
import io.stave.engine.backup.RunningStore;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.Generation;
import io.stave.engine.repair.RepairPlan;
import io.stave.engine.repair.SalvagedRestore;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** Backups into one repository, which all forks of the store share, and what a repair takes from them. */
final class Generations {

    private static final int MAX_BACKUPS = 8;

    final SimulatedTree files = new SimulatedTree();

    private final Simulation run;

    /** What each backup holds, by its name. */
    private final Map<String, Value[]> states = new TreeMap<>();

    /** Whether the repository has a backup of the present store, or the one that it was restored from. */
    private boolean knowsStore;

    private boolean wasReplaced;

    /** The version of the newest backup, if another process has made it. That can copy writes before their fsync. */
    private long versionFromOutside;

    /** Whether a power cut has since taken such a write from the store. */
    private boolean isBehindBackup;

    Generations(Simulation run) {
        this.run = run;
    }

    private Repository open(ProcessDirectory process) {
        return Repository.open(new DirectoryTarget(files.access(process)), "backups", true);
    }

    private ProcessDirectory newProcess() {
        return run.host.access(new SimulatedDirectory());
    }

    /** In the writer's process, or in another one while the writer goes on. Either may be killed. */
    void create(Dice dice) {
        if (states.size() >= MAX_BACKUPS || !run.repairs.quiesce(false)) {
            return;
        }
        ProcessDirectory process = run.host.newProcess();
        if (dice.oneIn(4)) {
            process.dieAfter(dice.upTo(300));
        }
        long floor = run.history.lastVersion();
        AtomicReference<@Nullable String> id = new AtomicReference<>();
        boolean outside = dice.oneIn(2);
        run.log("back up" + (outside ? " from another process" : ""));
        Round round = new Round(run, dice);
        try {
            Writes.startConcurrent(run, round, dice);
            if (dice.oneIn(2)) {
                round.concurrently(() -> run.tolerating(run.store()::merge));
            }
            run.scheduler.sleep(dice.upTo(4 * run.configuration.fsyncNanos()));
            run.tolerating(() -> id.set(backUp(process, outside)));
        } finally {
            round.finish();
        }
        run.ledger.make(Check.LEAKS, () -> assertEquals(List.of(), process.held(), "after a backup"));
        files.cutPower(dice);
        try (Repository repository = open(newProcess())) {
            List<String> listed = repository.list();
            run.ledger.make(Check.GENERATION, () -> {
                assertTrue(listed.containsAll(states.keySet()), "an earlier backup is gone");
                assertTrue(id.get() == null || listed.contains(id.get()), "a complete backup is not durable");
                assertEquals(Map.of(), BackupVerifier.run(repository, listed, (done, total) -> {}));
            });
            listed.stream()
                    .filter(name -> !states.containsKey(name))
                    .forEach(name -> enter(repository, name, floor, outside));
        }
    }

    private @Nullable String backUp(ProcessDirectory process, boolean outside) {
        try (Repository repository = open(process)) {
            CheckpointView.Source source =
                    outside ? RunningStore.of(process) : ((CheckpointView.OpenStore) run.host.store()).views();
            String id = StoreBackup.create(repository, source, Duration.ZERO, (done, total) -> {}, this::warned)
                    .id();
            run.reachIf(outside, Milestone.BACKUP_FROM_OUTSIDE);
            return id;
        } catch (BackupException | IOException e) {
            run.log(e.toString());
            String fault = process.isDead() ? "a killed process" : whyRefused(e);
            run.ledger.failed(Check.NO_EXCEPTION, fault, "no fault explains " + e, e);
            return null;
        }
    }

    /** A backup from another process must name the file that holds a damaged or missing live value. */
    void refusesDamaged(SimulatedDirectory store, String file) {
        run.log("back up a damaged copy");
        ProcessDirectory process = run.host.access(store);
        try (Repository repository =
                Repository.open(new DirectoryTarget(new SimulatedTree().access(process)), "backups", true)) {
            run.ledger.make(Check.DAMAGED_BACKUP, () -> {
                RuntimeException refusal = assertThrows(
                        RuntimeException.class,
                        () -> StoreBackup.create(
                                repository, RunningStore.of(process), Duration.ZERO, (done, total) -> {}, run::log));
                assertTrue(
                        refusal instanceof BackupException || refusal instanceof CorruptionException,
                        refusal::toString);
                assertTrue(refusal.getMessage().contains(file), refusal::toString);
                assertEquals(List.of(), repository.list());
            });
        }
        run.ledger.make(Check.LEAKS, () -> assertEquals(List.of(), process.held(), "after a refused backup"));
    }

    private void warned(String warning) {
        run.log(warning);
        if (knowsStore && warning.contains("earlier version")) {
            String fault = isBehindBackup ? "a lost write that a backup has" : null;
            run.ledger.failed(Check.GENERATION, fault, warning, null);
        }
    }

    /** Records that a crash has kept only the writes up to this version. */
    void survived(long version) {
        isBehindBackup |= version < versionFromOutside;
    }

    private @Nullable String whyRefused(Exception e) {
        if (!(e instanceof BackupException refusal)) {
            return null;
        } else if (refusal.reason() == Reason.FOREIGN) {
            return knowsStore ? null : "the backups of another fork";
        }
        String lost = refusal.reason() == Reason.DAMAGED ? run.host.faults.lostBlob(refusal) : null;
        return lost != null ? lost : run.host.needsRestart() ? "a store that has stopped" : null;
    }

    /** A backup holds one state, which has all writes that were acknowledged before it. */
    private void enter(Repository repository, String id, long floor, boolean outside) {
        long from = run.millis();
        Observation seen = read(id, restore(repository, id));
        long to = run.millis();
        if (run.host.hasWritesInDoubt()) {
            repository.delete(id);
            return;
        }
        List<Value[]> possible = new ArrayList<>(run.history.since(floor));
        Value[] first = possible.get(0);
        possible.removeIf(state -> !seen.fits(Window.of(state, from, to)));
        Value[] state = possible.isEmpty() ? first : possible.get(0);
        run.compare(Check.GENERATION, seen, Window.of(state, from, to));
        // Several states look alike if their differences have expired, until the clock is set back.
        if (possible.size() > 1 && run.configuration.expiringPercent() > 0) {
            repository.delete(id);
        } else {
            states.put(id, state);
            knowsStore = true;
            versionFromOutside = outside ? repository.read(id).version() : 0;
            isBehindBackup = false;
        }
    }

    private SimulatedDirectory restore(Repository repository, String id) {
        SimulatedDirectory restored = new SimulatedDirectory();
        ProcessDirectory process = run.host.access(restored);
        try {
            StoreRestore.run(repository, repository.read(id), process, (done, total) -> {});
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        run.ledger.make(Check.LEAKS, () -> assertEquals(List.of(), process.held(), "after a restore"));
        run.reports.hasOldestFormat(restored);
        return restored.afterCrash(CrashState.syncedOnly());
    }

    private Observation read(String id, SimulatedDirectory store) {
        run.log("read the backup " + id);
        try (ReadOnlyStave copy = run.host.openReadOnly(store)) {
            return run.reads.all("the backup " + id, copy);
        }
    }

    /** Continues on an earlier backup. */
    void goBack(Dice dice) {
        if (states.isEmpty()) {
            create(dice);
            return;
        }
        String id = dice.among(List.copyOf(states.keySet()));
        run.log("restore " + id);
        try (Repository repository = open(newProcess())) {
            SimulatedDirectory restored = restore(repository, id);
            run.host.close(dice);
            run.backups.continueOn(restored, states.get(id), dice);
            knowsStore = true;
        }
    }

    /** Continues on what a salvage makes of a damaged backup, with or without the help of the intact ones. */
    void salvage(Dice dice) {
        if (states.isEmpty()) {
            create(dice);
            return;
        }
        String id = dice.among(List.copyOf(states.keySet()));
        boolean mends = dice.oneIn(2);
        run.log("salvage " + id + (mends ? ", with the other backups" : ""));
        run.host.close(dice);
        run.history.restart(states.get(id));
        SimulatedDirectory restored = new SimulatedDirectory();
        try {
            SimulatedDirectory damaged = download(id);
            Injury injury = new Injury(run, damaged, dice);
            RepairPlan plan = SalvagedRestore.run(
                    new Generation(
                            id,
                            run.host.access(damaged),
                            open(newProcess()).read(id).server()),
                    mends ? withIntactTwin(id) : List.of(),
                    run.host.access(restored),
                    (done, total) -> {});
            restored = restored.afterCrash(CrashState.syncedOnly());
            run.repairs.record(plan);
            Value[] state = run.repairs.finish(restored, List.of(plan), injury);
            if (mends) {
                checkMended(state, injury);
            }
            run.repairs.addExpired(restored, state);
            run.host.makeRoomFor(restored);
            run.backups.continueOn(restored, state, dice);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Only the downloaded copy is damaged, so the repository's stands for a second backup of the same state. */
    private List<Generation> withIntactTwin(String id) throws IOException {
        List<Generation> generations = new ArrayList<>();
        for (Generation generation : all()) {
            generations.add(generation);
            if (generation.name().equals(id)) {
                generations.add(new Generation("a twin of " + id, generation.files(), generation.series()));
            }
        }
        return generations;
    }

    private SimulatedDirectory download(String id) throws IOException {
        SimulatedDirectory copy = new SimulatedDirectory();
        try (Repository repository = open(newProcess())) {
            SimulatedDirectory stored = files.directory("files");
            for (StoredFile file : repository.read(id).files()) {
                String name = repository.files().get(file.sha256()).get(0).name();
                copy.damage(file.name(), stored.content(name.substring(Repository.FILES.length())));
            }
        }
        return copy;
    }

    boolean knowsStore() {
        return knowsStore;
    }

    void storeReplaced() {
        knowsStore = false;
        wasReplaced = true;
    }

    boolean isEmpty() {
        return states.isEmpty();
    }

    /** For a repair. A simulated repository holds no resources. */
    Iterable<Generation> all() {
        Repository repository = open(newProcess());
        return new BackupGenerations(repository, repository.list());
    }

    /** While any backup holds a live record intact, a repair brings it back. */
    void checkMended(Value[] repaired, Injury injury) {
        // A repair restarts the history, so only a hint can then show that an ancestor's record is the lost one.
        boolean lostHistory = wasReplaced && run.hasReached(Milestone.MANIFEST_REBUILT);
        boolean unproven = injury.hasLostManifest()
                ? injury.hasLostSegment() || (lostHistory && run.repairs.rebuilds > 1)
                : (lostHistory || !knowsStore) && injury.mayHaveLostDrop();
        if (unproven && (lostHistory || run.hasReached(Milestone.FORKED))) {
            run.ledger.skip(Check.MENDED, "no file that tells this fork from the others");
        } else if (injury.looksTorn()) {
            run.ledger.skip(Check.MENDED, "damage that passes for a torn write");
        } else {
            checkMended(repaired);
        }
    }

    void checkMended(Value[] repaired) {
        Value[] before = run.history.current();
        for (int key = 0; key < before.length; key++) {
            int index = key;
            Value value = before[key];
            if (value != null
                    && !value.lapsed
                    && !value.isExpiredAt(Math.max(run.millis(), run.history.latestMillis()))
                    && states.values().stream().anyMatch(state -> state[index] == value)) {
                run.ledger.make(Check.MENDED, () -> assertSame(value, repaired[index], "key " + index));
            }
        }
    }
}
