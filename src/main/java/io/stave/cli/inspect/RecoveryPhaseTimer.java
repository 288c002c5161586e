package io.stave.cli.inspect;

import io.stave.RecoveryProgress;
import io.stave.cli.terminal.ProgressReporter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.LongSupplier;

/**
 * Times the phases of recovery from its progress callbacks. Time before a phase's first callback counts toward that
 * phase, and time after the final callback toward the last phase, so the phases add up to the whole open.
 */
final class RecoveryPhaseTimer implements RecoveryProgress {

    private static final double NANOS_PER_MILLI = 1e6;

    private final ProgressReporter progress;
    private final LongSupplier nanoTime;

    // Guarded by this.
    private final List<PhaseReport> reports = new ArrayList<>();
    private long firstReportNanos = Long.MAX_VALUE;

    /** The latest callback of a phase. */
    private record PhaseReport(Phase phase, long bytes, long at) {}

    RecoveryPhaseTimer(ProgressReporter progress) {
        this(progress, System::nanoTime);
    }

    RecoveryPhaseTimer(ProgressReporter progress, LongSupplier nanoTime) {
        this.progress = progress;
        this.nanoTime = nanoTime;
    }

    @Override
    public synchronized void progress(Phase now, long doneBytes, long totalBytes) {
        progress.at(doneBytes, totalBytes);
        long at = nanoTime.getAsLong();
        firstReportNanos = Math.min(firstReportNanos, at);
        int last = reports.size() - 1;
        if (last >= 0 && reports.get(last).phase == now) {
            reports.remove(last);
        }
        reports.add(new PhaseReport(now, totalBytes, at));
    }

    /** Returns the phases of an open that has just finished and took the given time. */
    synchronized List<StoreFindings.Phase> of(Duration open) {
        // The open started no later than its first callback, and at least its duration ago: some time has passed since
        // it ended.
        long began = Math.min(nanoTime.getAsLong() - open.toNanos(), firstReportNanos);
        long end = began + open.toNanos();
        List<StoreFindings.Phase> phases = new ArrayList<>();
        for (PhaseReport phase : reports) {
            boolean last = phases.size() == reports.size() - 1;
            long ended = last ? end : Math.min(end, phase.at);
            phases.add(new StoreFindings.Phase(
                    phase.phase.name().toLowerCase(Locale.ROOT), phase.bytes, (ended - began) / NANOS_PER_MILLI));
            began = ended;
        }
        return phases;
    }
}
