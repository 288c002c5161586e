package io.stave.engine.transaction;

import io.stave.Entry;
import io.stave.Range;
import io.stave.Stave;
import io.stave.engine.range.Bounds;
import io.stave.engine.write.RangeReads;
import java.util.function.Function;

/** A range of a store as one attempt of a transaction sees it. */
final class TransactionRange implements Range {

    final TransactionAttempt attempt;
    final RangeReads reads;
    final Bounds bounds;
    private final Stave store;

    TransactionRange(TransactionAttempt attempt, Stave store, RangeReads reads, Bounds bounds) {
        this.attempt = attempt;
        this.store = store;
        this.reads = reads;
        this.bounds = bounds;
    }

    @Override
    public Range after(byte[] key) {
        return new TransactionRange(attempt, store, reads, bounds.after(key));
    }

    @Override
    public Range descending() {
        return new TransactionRange(attempt, store, reads, bounds.reversed());
    }

    @Override
    public Cursor<byte[]> keys() {
        return new TransactionCursor<>(
                this, committed().keys(), Function.identity(), key -> attempt.contains(key) ? key.clone() : null);
    }

    @Override
    public Cursor<Entry> entries() {
        return new TransactionCursor<>(this, committed().entries(), Entry::key, attempt::getEntry);
    }

    private Range committed() {
        attempt.ensureUsable();
        Range range = store.range(bounds.from(), bounds.to());
        return bounds.descending() ? range.descending() : range;
    }
}
