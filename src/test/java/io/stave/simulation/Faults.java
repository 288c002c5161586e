package io.stave.simulation;

import io.stave.BackupException;
import io.stave.CorruptionException;
import io.stave.SnapshotOverflowException;
import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.StoreFailedException;
import io.stave.StoreFullException;
import io.stave.StoreIOException;
import io.stave.engine.io.Fault;
import io.stave.engine.io.Fault.Call;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The faults that have struck the {@link Host} since its store was opened, and the exceptions that each explains. */
final class Faults {

    private static final List<Operation> FAILING_CALLS = List.of(
            Operation.PUT,
            Operation.BATCH,
            Operation.STREAM,
            Operation.DROP,
            Operation.UPLOAD,
            Operation.MERGE,
            Operation.CHECKPOINT);

    /** A stalled thread, and the fsyncs that undo a failed append. */
    private static final long MAX_ERROR_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(300);

    private final Simulation run;
    private final Host host;
    private final Set<String> damagedFiles = new HashSet<>();

    /** Whether another program takes the free space, or has since the store was opened. */
    private boolean crowded;

    private boolean spaceErrorPlanned;
    private boolean damageLasts;

    /** The I/O errors up to this number are too old to fail a call. */
    private long expiredErrors;

    private long errorsAtSample;
    private long sampledAt;

    Faults(Simulation run, Host host) {
        this.run = run;
        this.host = host;
    }

    void failSoon(Dice dice) {
        Fault fault = dice.of(
                Fault.EIO,
                Fault.EIO.on(Call.READ, Call.OPEN, Call.MAP),
                Fault.EIO.on(Call.FORCE, Call.FORCE_NAMES),
                Fault.EIO.on(Call.CREATE, Call.RENAME, Call.DELETE),
                Fault.EIO_LATE,
                Fault.ENOSPC,
                Fault.SHORT_WRITE);
        plan(fault, dice.upTo(60), dice.oneIn(4) ? dice.upTo(30) : 1);
    }

    /** Fails one of the first file operations of a call. A kill may then expose what the call has left behind. */
    void failNextCall(Dice dice) {
        Operation operation = dice.among(FAILING_CALLS);
        Fault fault = dice.of(Fault.EIO, Fault.EIO_LATE, Fault.EIO_LATE, Fault.SHORT_WRITE, Fault.ENOSPC);
        int call = dice.upTo(operation == Operation.MERGE || operation == Operation.CHECKPOINT ? 100 : 8);
        failDuring(operation, fault, call, dice);
    }

    /** The bytes of a write that has failed may have reached the file all the same. */
    void failAppend(Dice dice) {
        Operation operation = dice.of(Operation.PUT, Operation.BATCH, Operation.DELETE, Operation.DROP);
        failDuring(
                operation,
                dice.of(Fault.EIO_LATE, Fault.EIO_LATE, Fault.SHORT_WRITE).on(Call.WRITE),
                1,
                dice);
    }

    private void failDuring(Operation operation, Fault fault, int call, Dice dice) {
        plan(fault, call, 1);
        run.tolerating(() -> operation.run(run, dice));
        if (dice.oneIn(2)) {
            host.kill();
            host.restart(dice);
            Operation.READ_ALL.run(run, dice);
        }
    }

    private void plan(Fault fault, int firstCall, int times) {
        for (int i = 0; i < times; i++) {
            host.disk().failAt(firstCall + i, fault);
        }
        spaceErrorPlanned |= fault == Fault.ENOSPC;
        run.log(fault + " at call " + firstCall);
    }

    void crowded() {
        crowded = true;
    }

    boolean isCrowded() {
        return crowded;
    }

    /** Records that a read may meet damage in this file, which the store remembers until it is closed. */
    void damaged(String file) {
        damagedFiles.add(file);
    }

    /** The same for damage that outlasts restarts. */
    void damagedUntilFurtherNotice(String file) {
        damaged(file);
        damageLasts = true;
    }

    /** Whether a reader's exception names a blob that is lost, which it cannot tell from a replaced one. */
    boolean namesDamagedFile(StaveException e) {
        return damagedFiles.stream().anyMatch(e.getMessage()::startsWith);
    }

    /** Explains why a backup has missed a blob. */
    @Nullable
    String lostBlob(BackupException e) {
        return damagedFiles.stream().anyMatch(e.getMessage()::contains) ? "a damaged file" : lapsedBlob(e);
    }

    void damageIsGone() {
        damageLasts = false;
    }

    /** An error may reach a caller a moment later, through background work. A checkpoint may take any time. */
    void beginStep() {
        if (run.scheduler.nanos() - sampledAt < MAX_ERROR_DELAY_NANOS) {
            return;
        }
        sampledAt = run.scheduler.nanos();
        if (!run.backups.anyPending()) {
            expiredErrors = errorsAtSample;
        }
        errorsAtSample = host.disk().failures();
    }

    /** The process has ended. If it has met an I/O error, so has the life of its disk. */
    void processEnded() {
        damagedFiles.removeIf(file -> !damageLasts);
        expiredErrors = 0;
        errorsAtSample = 0;
    }

    void opened(boolean stillCrowded) {
        crowded &= stillCrowded;
    }

    /** Names a fault since the open that could delay the store's work, or returns null. */
    @Nullable
    String disturbance() {
        if (host.needsRestart()) {
            return "a killed or stopped store";
        } else if (host.disk().failures() > 0) {
            return "an I/O error";
        } else if (crowded) {
            return "a crowded disk";
        }
        return damagedFiles.isEmpty() ? null : "a damaged file";
    }

    /** Names the reason why space may be short, or returns null. */
    @Nullable
    String shortage() {
        return crowded ? "a crowded disk" : host.hasSmallDisk() ? "a small disk" : null;
    }

    /** Names a {@link #disturbance} or a {@link #shortage}, or returns null. */
    @Nullable
    String hindrance() {
        return disturbance() == null ? shortage() : disturbance();
    }

    /** Names the fault that can have caused an exception, or returns null. */
    @Nullable
    String explain(StaveException e) {
        if (e instanceof StoreFullException) {
            // The store refuses further writes for a while without trying the disk.
            boolean injected = spaceErrorPlanned && host.disk().failures() > 0;
            return shortage() == null && injected ? "an injected ENOSPC" : shortage();
        } else if (e instanceof CorruptionException damage) {
            return damagedFiles.contains(damage.file()) ? "a damaged file" : lapsedBlob(e);
        } else if (e instanceof SnapshotOverflowException) {
            return host.hasSmallSnapshots() ? "a small limit on snapshots" : null;
        } else if (e instanceof StoreClosedException) {
            return host.isClosing() ? "a concurrent close" : null;
        } else if (e instanceof StoreFailedException) {
            return failedCall(e, 0);
        } else if (e instanceof StoreIOException) {
            String fault = failedCall(e, expiredErrors);
            return fault == null ? lapsedBlob(e) : fault;
        }
        return null;
    }

    /** Names the fault whose exception is among the causes. */
    private @Nullable String failedCall(Throwable e, long after) {
        for (Throwable cause = e; cause != null; cause = cause.getCause()) {
            if (cause instanceof ProcessDirectory.KilledException) {
                return "a killed process";
            } else if (host.disk().failureNumber(cause) > after) {
                return "an I/O error";
            }
        }
        return null;
    }

    /** The record of an expired blob is back with the clock, if its tombstone had no room or was damaged. */
    @Nullable
    String lapsedBlob(StaveException e) {
        boolean possible = run.history.latestMillis() > 0
                && (shortage() != null || run.includes(Operation.CROWDED_DISK) || run.hasReached(Milestone.REPAIRED))
                && run.configuration.expiringPercent() > 0;
        return possible && isMissingBlob(e) ? "a clock that was set back" : null;
    }

    /** Whether a writer or a reader has found no file for a blob. */
    static boolean isMissingBlob(StaveException e) {
        return e.getMessage().matches(".*\\.blob( is missing| is gone|: no such file).*");
    }
}
