package io.stave.engine.transaction;

import io.stave.Entry;
import io.stave.Range;
import io.stave.engine.query.range.StoreRange;
import io.stave.internal.Bounds;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** A range of a store as one attempt of a transaction sees it. */
record TransactionRange(TransactionAttempt attempt, EngineBackend store, Bounds bounds) implements Range {

    /** How a cursor gets its elements, which are keys or entries. Each is a copy. */
    interface Elements<T> {
        Cursor<T> published(StoreRange range, Predicate<byte[]> skipped);

        /** Returns null if the key has been deleted or has expired since the cursor started. */
        @Nullable
        T pending(byte[] key, EngineBackend store);

        @Nullable
        T buffered(byte[] key, TransactionAttempt attempt);

        byte[] key(T element);
    }

    private static final class Keys implements Elements<byte[]> {
        @Override
        public Cursor<byte[]> published(StoreRange range, Predicate<byte[]> skipped) {
            return range.keys(skipped);
        }

        @Override
        public byte[] pending(byte[] key, EngineBackend store) {
            return key.clone();
        }

        @Override
        public byte[] buffered(byte[] key, TransactionAttempt attempt) {
            return key.clone();
        }

        @Override
        public byte[] key(byte[] element) {
            return element;
        }
    }

    private static final class Entries implements Elements<Entry> {
        @Override
        public Cursor<Entry> published(StoreRange range, Predicate<byte[]> skipped) {
            return range.entries(skipped);
        }

        @Override
        public @Nullable Entry pending(byte[] key, EngineBackend store) {
            return TransactionAttempt.entry(key, store.reread(key, true));
        }

        @Override
        public @Nullable Entry buffered(byte[] key, TransactionAttempt attempt) {
            return attempt.getEntry(key);
        }

        @Override
        public byte[] key(Entry element) {
            return element.key();
        }
    }

    @Override
    public Range after(byte[] key) {
        return new TransactionRange(attempt, store, bounds.after(key));
    }

    @Override
    public Range startAt(byte[] key) {
        return new TransactionRange(attempt, store, bounds.startAt(key));
    }

    @Override
    public Range descending() {
        return new TransactionRange(attempt, store, bounds.reversed());
    }

    @Override
    public Cursor<byte[]> keys() {
        attempt.ensureUsable();
        return new TransactionCursor<>(this, new Keys());
    }

    @Override
    public Cursor<Entry> entries() {
        attempt.ensureUsable();
        return new TransactionCursor<>(this, new Entries());
    }
}
