package io.stave.engine.common;

import io.stave.Stats;
import java.util.concurrent.atomic.LongAdder;

/** The counters behind {@link Stats.Transactions}. */
public final class TransactionCounters {

    public final LongAdder commits = new LongAdder();
    public final LongAdder conflicts = new LongAdder();
    public final LongAdder queuedNanos = new LongAdder();
    public final LongAdder timeouts = new LongAdder();

    public Stats.Transactions stats(int open, long oldestNanos) {
        return new Stats.Transactions(
                commits.sum(), conflicts.sum(), queuedNanos.sum(), timeouts.sum(), open, oldestNanos);
    }
}
