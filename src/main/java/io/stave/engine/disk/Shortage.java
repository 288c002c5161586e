package io.stave.engine.disk;

import java.util.concurrent.atomic.AtomicLong;

/** The bytes that refused writes have lacked, for background merges to reclaim. Thread-safe. */
public final class Shortage {

    private final AtomicLong missing = new AtomicLong();

    /** The smallest one counts, so that a hopeless write does not hide those that a merge can help. */
    void add(long bytes) {
        missing.accumulateAndGet(bytes, (before, more) -> before == 0 ? more : Math.min(before, more));
    }

    /** Returns the shortage since the last call, or 0. */
    public long take() {
        return missing.getAndSet(0);
    }
}
