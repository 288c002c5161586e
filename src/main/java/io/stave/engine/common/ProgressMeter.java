package io.stave.engine.common;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.RecoveryProgress;
import io.stave.RecoveryProgress.Phase;
import io.stave.engine.lock.Mutex;

/** Aggregates recovery progress from several threads, and serializes the calls to the progress callback. */
public final class ProgressMeter {

    private final RecoveryProgress listener;

    private final Mutex mutex = new Mutex();

    @GuardedBy("mutex")
    private Phase phase = Phase.INSPECT;

    @GuardedBy("mutex")
    private long done;

    @GuardedBy("mutex")
    private long total;

    public ProgressMeter(RecoveryProgress listener) {
        this.listener = listener;
    }

    /** Starts a phase that will process {@code bytes} bytes. */
    public void begin(Phase next, long bytes) {
        mutex.lock();
        try {
            phase = next;
            done = 0;
            total = bytes;
            listener.progress(phase, done, total);
        } finally {
            mutex.unlock();
        }
    }

    /** Records that another {@code bytes} bytes were processed. */
    public void advance(long bytes) {
        mutex.lock();
        try {
            done = Math.min(total, done + bytes);
            listener.progress(phase, done, total);
        } finally {
            mutex.unlock();
        }
    }

    public void end() {
        mutex.lock();
        try {
            if (done < total || total == 0) {
                done = total;
                listener.progress(phase, done, total);
            }
        } finally {
            mutex.unlock();
        }
    }
}
