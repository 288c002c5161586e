package io.stave.engine.common;

import io.stave.RecoveryProgress;
import io.stave.RecoveryProgress.Phase;

/** Aggregates recovery progress from several threads, and serializes the calls to the progress callback. */
public final class ProgressMeter {

    private final RecoveryProgress listener;

    // Guarded by this.
    private Phase phase = Phase.INSPECT;
    private long done;
    private long total;

    public ProgressMeter(RecoveryProgress listener) {
        this.listener = listener;
    }

    /** Starts a phase that will process {@code bytes} bytes. */
    public synchronized void begin(Phase next, long bytes) {
        phase = next;
        done = 0;
        total = bytes;
        listener.progress(phase, done, total);
    }

    /** Records that another {@code bytes} bytes were processed. */
    public synchronized void advance(long bytes) {
        done = Math.min(total, done + bytes);
        listener.progress(phase, done, total);
    }

    public synchronized void end() {
        if (done < total || total == 0) {
            done = total;
            listener.progress(phase, done, total);
        }
    }
}
