package io.stave;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;

/**
 * The keys between two bounds, in unsigned lexicographic order: a key sorts before all keys that it is a prefix of.
 * Obtained from {@link StaveReader#range} or {@link StaveReader#prefix} for a store, and from {@link Snapshot#range} or
 * {@link Snapshot#prefix} for a snapshot. A {@link Transaction} has both methods too.
 *
 * <pre>{@code
 * try (Range.Cursor<Entry> users = store.prefix("user/".getBytes(UTF_8)).entries()) {
 *     users.forEachRemaining(entry -> show(entry.key(), entry.value()));
 * }
 * }</pre>
 *
 * <p><b>Pagination.</b> {@link #after} continues from the last key of the previous page. Nothing needs to stay open
 * between pages, and the store may change or even be reopened.
 *
 * <pre>{@code
 * List<Entry> page = store.prefix(prefix).after(lastKey).first(100);
 * }</pre>
 *
 * <p><b>Consistency.</b> A scan of a snapshot returns exactly the snapshot's contents. A scan of a store is weakly
 * consistent and reads each key when the cursor reaches it: a key that exists throughout the scan is returned, one that
 * is put or deleted concurrently may or may not be, and no key is returned twice. A concurrent batch may be seen in
 * part. A scan in a transaction is serializable.
 *
 * <p>A range is immutable and thread-safe, and does no I/O until it is read.
 *
 * <p>This interface is not meant to be implemented outside the library; future releases may add methods.
 *
 * @since 0.2
 */
public interface Range {

    /**
     * Skips all keys up to and including the given one, in this range's order. {@code range.after(key)} contains the
     * larger keys, and {@code range.descending().after(key)} the smaller ones.
     *
     * @param key the last key to skip; it need not exist
     * @return the rest of this range
     */
    Range after(byte[] key);

    /**
     * Skips the keys before the given one, in this range's order. So {@code range.startAt(key).first()} is the ceiling
     * of the key, and {@code range.descending().startAt(key).first()} its floor.
     *
     * @param key the first key to keep; it need not exist
     * @return the rest of this range
     * @throws UnsupportedOperationException if this is an application's implementation that does not delegate it
     * @since 0.8
     */
    default Range startAt(byte[] key) {
        throw new UnsupportedOperationException("this implementation of Range does not support startAt");
    }

    /** {@return the same keys in the opposite order} */
    Range descending();

    /**
     * Opens a cursor over the keys, which reads no values.
     *
     * @return a cursor positioned before the first key, which the caller must close
     */
    Cursor<byte[]> keys();

    /**
     * Opens a cursor over the entries.
     *
     * @return a cursor positioned before the first entry, which the caller must close
     */
    Cursor<Entry> entries();

    /**
     * {@return the number of keys in this range} Reads no values, but visits every key, except for the whole of a
     * {@linkplain KeySpace#size() key space}, or of a store, that is open for writing.
     *
     * @since 0.7
     */
    default long count() {
        long count = 0;
        try (Cursor<byte[]> keys = keys()) {
            while (keys.hasNext()) {
                byte[] unused = keys.next();
                count++;
            }
        }
        return count;
    }

    /**
     * {@return the first entry in this range's order, or null if the range is empty}
     *
     * @since 0.6
     */
    default @Nullable Entry first() {
        List<Entry> first = first(1);
        return first.isEmpty() ? null : first.get(0);
    }

    /**
     * Returns the first entries in this range's order, and reads no further.
     *
     * @param limit the maximum number of entries
     * @return a new list, which is shorter than the limit only if the range is
     * @throws IllegalArgumentException if the limit is negative
     * @since 0.6
     */
    default List<Entry> first(int limit) {
        if (limit < 0) {
            throw new IllegalArgumentException("limit must not be negative: " + limit);
        }
        List<Entry> first = new ArrayList<>();
        try (Cursor<Entry> entries = entries()) {
            while (first.size() < limit && entries.hasNext()) {
                first.add(entries.next());
            }
        }
        return first;
    }

    /**
     * An iterator over a range. It returns copies, which the caller owns. Not thread-safe.
     *
     * <p><b>Errors.</b> If a value cannot be read, {@code hasNext} and {@code next} throw the same exception as
     * {@link StaveReader#getEntry(byte[])}, such as {@link CorruptionException}, and keep throwing it until
     * {@link #skipDamage()} moves to the next key. If the keys themselves cannot be read, they throw
     * {@link StoreIOException}, and the next call retries.
     *
     * @param <T> the element type: key or entry
     * @since 0.2
     */
    @SuppressWarnings("IterableAndIterator") // released API: a cursor works in a for-each loop, once
    interface Cursor<T> extends Iterator<T>, AutoCloseable, Iterable<T> {

        /** {@return whether there is another key or entry} */
        @Override
        boolean hasNext();

        /**
         * Advances the cursor.
         *
         * @return the next key or entry
         * @throws NoSuchElementException if the cursor is exhausted
         */
        @Override
        T next();

        /**
         * Moves this cursor forwards or backwards, even after its end. It continues like a new cursor of
         * {@link Range#startAt startAt(key)} on its range, at about the same cost. In a transaction, the keys that it
         * jumps over do not count as read, and each seek counts as another cursor toward the {@linkplain Transaction
         * limits}. It never leaves its range, so it cannot go back before the key of an earlier {@code startAt}.
         *
         * @param key the first key to return; it need not exist, or be in the range. For a typed cursor, use
         *     {@link TypedRange#seek}
         * @throws UnsupportedOperationException if this is an application's implementation that does not delegate it
         * @since 0.9
         */
        default void seek(byte[] key) {
            throw new UnsupportedOperationException("this implementation of Range.Cursor does not support seek");
        }

        /**
         * Skips the data that the previous call could not read.
         *
         * @return the skipped key, or null if the keys are unknown because a segment without a hint is corrupt. In that
         *     case, keys found only in the rest of that segment are skipped
         * @throws IllegalStateException if the previous call did not encounter damage
         */
        byte @Nullable [] skipDamage();

        /** {@return this cursor, for use in a for-each loop} It can be iterated only once and must still be closed. */
        @Override
        default Iterator<T> iterator() {
            return this;
        }

        /** {@return the remaining elements as an ordered stream; closing the stream closes this cursor} */
        default Stream<T> stream() {
            int kind = Spliterator.ORDERED | Spliterator.NONNULL;
            return StreamSupport.stream(Spliterators.spliteratorUnknownSize(this, kind), false)
                    .onClose(this::close);
        }

        /** Closes the cursor, after which other methods throw {@link IllegalStateException}. Idempotent. */
        @Override
        void close();
    }
}
