package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;

import io.stave.Compression;
import io.stave.MergeReport;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.SnapshotOverflowException;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreFailedException;
import io.stave.StoreFullException;
import io.stave.StoreListener;
import io.stave.TransactionConflictException;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.StoreInternals;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.Scheduler;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The machine of the writing process: its disk, the faults that strike it, and the store's opens and closes. */
final class Host implements StoreListener {

    final Faults faults;
    final SizeLimit limit;

    private final Simulation run;
    private final Scheduler timer = new Scheduler(task -> {
        throw new AssertionError("a thread that the simulation does not control");
    });
    private final List<Write> inDoubt = new ArrayList<>();

    private SimulatedDirectory disk = new SimulatedDirectory();
    private ProcessDirectory process;
    private Options options = Options.defaults();
    private EngineSettings settings = EngineSettings.DEFAULT;
    private @Nullable Stave store;
    private long volumeBytes;
    private boolean stopped;
    private boolean closing;
    private boolean powerFails;

    /** Whether a close without any fault has left the files. */
    private boolean closedCleanly;

    /** Counts the events after which a follower may have to start again. */
    private int disruptions;

    Host(Simulation run) {
        this.run = run;
        this.faults = new Faults(run, this);
        this.limit = new SizeLimit(run);
        this.volumeBytes = run.configuration.isLimited() ? Configuration.LARGE_VOLUME : run.configuration.volumeBytes();
        this.disk.capacity(volumeBytes);
        if (run.configuration.windows()) {
            disk.windowsRules();
        }
        this.process = newProcess();
    }

    Stave store() {
        return Objects.requireNonNull(store);
    }

    Options options() {
        return options;
    }

    EngineSettings settings() {
        return settings;
    }

    ProcessDirectory process() {
        return process;
    }

    SimulatedDirectory disk() {
        return disk;
    }

    int disruptions() {
        return disruptions;
    }

    /** Records that a crash has lost writes or an epoch, on which the token of a follower may depend. */
    void tokensMayBeStale() {
        disruptions++;
    }

    /** The files as they are now, without faults and without a limit on space. */
    SimulatedDirectory copy() {
        SimulatedDirectory copy = disk.afterCrash(CrashState.everything());
        copy.capacity(Configuration.LARGE_VOLUME);
        return copy;
    }

    ProcessDirectory newProcess() {
        return access(disk);
    }

    ProcessDirectory access(SimulatedDirectory directory) {
        return new ProcessDirectory(directory, run.hardware);
    }

    /** Opens other files than the store's own in a process of their own. */
    ReadOnlyStave openReadOnly(SimulatedDirectory files) {
        return ReadOnlyEngine.open(access(files), Configuration.plainOptions(), settings);
    }

    /** The same, with a clock by which no value has expired. */
    ReadOnlyStave openBeforeAnyExpiry(SimulatedDirectory files) {
        return ReadOnlyEngine.open(
                access(files), Options.defaults().clock(InstantSource.fixed(Instant.EPOCH)), settings);
    }

    /** Applies to the next opens, until one draws new options. */
    void switchCompression() {
        options = options.compression(options.compression() == Compression.ZSTD ? Compression.NONE : Compression.ZSTD);
    }

    // ---- faults

    void crashSoon(Dice dice, boolean powerCut) {
        run.log((powerCut ? "cut the power" : "kill the process") + " soon");
        powerFails |= powerCut;
        process.dieSoon(dice, 300);
    }

    void crowd(Dice dice) {
        int left = dice.upTo(200_000) - 1;
        run.log("another program leaves " + left + " bytes free");
        disk.capacity(Math.min(volumeBytes, disk.used() + left));
        faults.crowded();
        disruptions++;
    }

    void shiftClock(Dice dice) {
        long millis = dice.upTo(200_000_000) * dice.of(-1L, 1L);
        run.log("shift the clock by " + millis + " ms");
        if (millis < 0) {
            run.views.closeCursors();
            run.handles.closeAll();
            run.history.clockSetBackFrom(run.millis());
        }
        run.scheduler.shiftClock(millis);
    }

    /** Ends all faults. */
    void heal() {
        disk.heal();
        disk.capacity(volumeBytes);
        process.survive();
        powerFails &= process.isDead();
    }

    boolean hasSmallDisk() {
        return run.configuration.volumeBytes() != Configuration.LARGE_VOLUME;
    }

    boolean isClosing() {
        return closing;
    }

    boolean needsRestart() {
        return stopped || process.isDead();
    }

    boolean hasSmallSnapshots() {
        return options.snapshotBytes() < 1 << 20;
    }

    /** Fails unless a fault explains the exception. */
    void excuse(StaveException e) {
        run.ledger.failed(Check.NO_EXCEPTION, faults.explain(e), "no fault explains " + e, e);
        run.reachIf(e instanceof StoreFullException, Milestone.FULL_DISK);
        run.reachIf(e instanceof SnapshotOverflowException, Milestone.SNAPSHOT_OVERFLOW);
        stopped |= e instanceof StoreFailedException;
    }

    /** Records a write that has thrown. */
    void failed(Write write) {
        if (!(write.failure instanceof TransactionConflictException && write.call.startsWith(Handles.COMMIT))) {
            excuse(write.failure);
            if (needsRestart()) {
                inDoubt.add(write);
            }
        }
    }

    boolean hasWritesInDoubt() {
        return !inDoubt.isEmpty();
    }

    @Override
    public void stopped(StoreFailedException failure) {
        stopped = true;
        if (faults.explain(failure) == null) {
            run.scheduler.fail(new AssertionError("the store has stopped without a fault", failure));
        }
    }

    @Override
    public void merged(MergeReport report) {
        run.reachIf(report.tombstonesDropped() > 0, Milestone.TOMBSTONE_DROPPED);
        run.reachIf(report.tombstonesKept() > 0, Milestone.TOMBSTONE_KEPT);
    }

    // ---- opens and closes

    void restartIfNeeded(Dice dice) {
        while (needsRestart()) {
            run.reachIf(stopped && !process.isDead(), Milestone.STORE_STOPPED);
            restart(dice);
        }
    }

    void restart(Dice dice) {
        close(dice);
        open(dice);
    }

    /** A clean close, and an open that no fault strikes. */
    void restartWithoutFaults(Dice dice) {
        close(dice);
        open(dice, false);
    }

    /** Kills the process now. */
    void kill() {
        run.log("kill the process");
        process.dieAfter(0);
    }

    /** Closes the store. That of a dead process can change no file, but its threads must still end. */
    void close(Dice dice) {
        boolean viewsFirst = !dice.oneIn(4);
        if (viewsFirst) {
            closeViews();
        }
        run.log("close");
        if (!closing) {
            noteMilestones(store().peekStats());
        }
        boolean clean = run.tolerating(run.store()::close) && !needsRestart();
        store = null;
        closeViews();
        run.backups.collect();
        if (clean) {
            run.history.durableUpTo(run.history.lastVersion());
        }
        closedCleanly = clean && faults.hindrance() == null;
        if (closedCleanly) {
            run.reports.hasOldestFormat(copy());
        }
        endProcess(dice);
    }

    private void noteMilestones(Stats stats) {
        Stats.Cache cache = stats.cache();
        run.reachIf(cache.hits() > 0, Milestone.CACHE_HIT);
        run.reachIf(
                cache.limit() > 0
                        && cache.diskReads() * run.configuration.valueLength() > 4 * cache.limit()
                        && cache.hits() > 0,
                Milestone.CACHE_FULL);
        run.reachIf(stats.recovery().keydirRestored(), Milestone.OPENED_FROM_IMAGE);
        run.reachIf(!stats.recovery().cuts().isEmpty(), Milestone.TORN_TAIL);
        run.reachIf(stats.backPressure().totalNanos() > 0, Milestone.WRITERS_THROTTLED);
        run.reachIf(stats.transactions().conflicts() > 0, Milestone.FUNCTION_RETRIED);
    }

    /** Closes the store while other threads write, merge and read it. Each call must succeed or have no effect. */
    void closeUnderLoad(Dice dice) {
        closing = true;
        Round round = new Round(run, dice);
        try {
            Writes.startConcurrent(run, round, dice);
            round.observe(dice.split(), false);
            Dice own = dice.split();
            round.concurrently(() -> run.tolerating(() -> run.views.readSnapshot(own)));
            if (dice.oneIn(2)) {
                round.concurrently(() -> run.tolerating(store()::merge));
            }
            run.scheduler.sleep(dice.upTo(10 * run.configuration.fsyncNanos()));
            run.log("begin to close");
            run.tolerating(store()::close);
        } finally {
            round.finish();
        }
        restart(dice);
    }

    private void closeViews() {
        run.views.closeAll();
        run.handles.closeAll();
        run.uploads.close();
        run.followers.pause();
    }

    private void endProcess(Dice dice) {
        run.ledger.make(Check.LEAKS, () -> assertEquals(List.of(), process.held(), "what a closed store still holds"));
        limit.check();
        // A failed fsync leaves pages that look clean, until the machine restarts.
        if ((powerFails && process.isDead()) || disk.failures() > 0) {
            CrashState state = Disks.anyCrash(disk, dice);
            run.log("the machine restarts, and keeps of the unsynced file operations:  " + state);
            run.reader.close();
            disk = disk.afterCrash(state);
        }
        process = newProcess();
        closing = false;
        powerFails = false;
        stopped = false;
        faults.processEnded();
    }

    /**
     * Enlarges the disk if files have outgrown it on one without a limit. A repair may bring back thousands of drops,
     * whose MANIFEST must be rewritten.
     */
    void makeRoomFor(SimulatedDirectory files) {
        long forDrops = 2L * Disks.read(files, ManifestFile.NAME).length;
        long spare = forDrops + run.configuration.volumeBytes() / 4;
        volumeBytes = Math.max(volumeBytes, files.used() + spare);
        limit.makeRoomFor(files, spare);
        run.trace(() -> "the files take " + files.used() + " of " + volumeBytes + " bytes");
    }

    /** Continues on other files, which the caller has entered into the history. */
    void replaceDisk(SimulatedDirectory files) {
        run.reader.close();
        run.uploads.forget();
        closedCleanly = false;
        inDoubt.clear();
        disk = files;
        process = newProcess();
        disruptions++;
        heal();
    }

    /** Opens the store, which may crash or fail again, and learns which writes have survived. */
    void open(Dice dice) {
        open(dice, true);
    }

    void open(Dice dice, boolean mayFail) {
        if (settings == EngineSettings.DEFAULT || dice.oneIn(3)) {
            options = run.configuration.options(dice).listener(this);
            settings = run.configuration.settings(dice, timer);
        }
        options = limit.applyTo(options);
        if (mayFail && run.includes(Operation.CLOCK_JUMP) && dice.oneIn(2)) {
            shiftClock(dice);
        }
        SimulatedDirectory found = disk;
        for (boolean first = mayFail; store == null; first = false) {
            if (first && run.includes(Operation.POWER_CUT) && dice.oneIn(6)) {
                crashSoon(dice, true);
            } else if (first && run.includes(Operation.IO_ERROR) && dice.oneIn(6)) {
                faults.failSoon(dice);
            }
            SimulatedDirectory before = copy();
            run.log("open with " + Configuration.describe(options, settings));
            try {
                boolean exists = !Disks.list(before, ManifestFile.NAME).isEmpty();
                store = Engine.open(process, options.createIfMissing(!exists || dice.oneIn(2)), settings);
                StoreInternals.onCommit(store, run.commits);
                new Survivors(run, before, inDoubt).enter();
                found = before;
            } catch (StaveException e) {
                excuse(e);
                assertNotNull(faults.disturbance(), () -> "cannot open a store that has filled its own disk: " + e);
                run.reach(Milestone.FAILED_OPEN);
                closedCleanly = false;
                heal();
                endProcess(dice);
            }
        }
        inDoubt.clear();
        disruptions += faults.isCrowded() ? 1 : 0;
        faults.opened(disk.used() + disk.free() < volumeBytes);
        if (dice.oneIn(4)) { // it waits for the keydir
            SimulatedDirectory files = found;
            run.tolerating(() -> run.reports.opened(run.store().recoveryReport(), files, closedCleanly));
        }
    }

    /** Ends all threads, whatever state the run is in. */
    void abandon() {
        process.dieAfter(0);
        List<Runnable> steps = List.of(this::closeViews, run.reader::close, () -> store().close());
        for (Runnable step : steps) {
            try {
                step.run();
            } catch (RuntimeException | AssertionError e) {
                // The run has ended or failed already.
            }
        }
    }
}
