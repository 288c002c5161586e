package io.stave;

import java.io.Serializable;
import java.time.Instant;
import java.util.Iterator;
import java.util.NoSuchElementException;
import java.util.Objects;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;

/**
 * A consistent point-in-time view of a store that can be read while writes and merges continue. Obtained from
 * {@link Stave#snapshot()}, or from {@link ReadOnlyStave#snapshot()}, which describes how its costs differ.
 *
 * <pre>{@code
 * try (Snapshot snapshot = store.snapshot();
 *         Range.Cursor<Entry> entries = snapshot.prefix(prefix).entries()) {
 *     entries.forEachRemaining(entry -> export(entry.key(), entry.value()));
 * }
 * }</pre>
 *
 * <p><b>Contents.</b> A snapshot contains exactly the writes that were visible when it was opened: all versions up to
 * {@link #version()}, whole batches only, and no values that had expired by {@link #time()}. Later writes, deletes,
 * expirations and merges do not affect it. {@link #range} and {@link #prefix} iterate in key order.
 * {@link #entriesInDiskOrder()} reads a whole store faster, in an order that is repeatable.
 *
 * <p><b>Cost.</b> Opening and closing take microseconds, and wait for no fsync. An open snapshot uses memory, up to
 * {@link Options#snapshotBytes()}, for every key that is subsequently overwritten, deleted or expired: 35 bytes per
 * key, and up to 2 MiB more. All but the first MiB is off-heap. Unchanged keys cost nothing, and snapshots share these
 * entries, so a write or get costs about the same however many are open. A snapshot also keeps merged segments from
 * being deleted (see {@link #pinnedBytes()}), so close it promptly.
 *
 * <p><b>Lifecycle.</b> Closing the snapshot or the store releases its resources. A snapshot that exceeds its memory
 * limit is invalidated, without affecting anything else. One that is garbage-collected without being closed is
 * released, and a warning with the place where it was opened goes to the {@code io.stave} logger. If a store opens more
 * than 1,000 snapshots per second, the first such warning may lack the place.
 *
 * <p><b>Threads.</b> A snapshot is thread-safe, but each thread needs its own cursors.
 *
 * <p><b>Exceptions.</b> All methods of a snapshot and its cursors, except {@code close}, {@code version} and
 * {@code time}, throw {@link SnapshotClosedException} once the snapshot is closed, {@link StoreClosedException} once
 * the store is closed, and {@link SnapshotOverflowException} once the memory limit has been exceeded.
 *
 * <p>This interface is not meant to be implemented outside the library; future releases may add methods.
 *
 * @since 0.1
 */
public interface Snapshot extends AutoCloseable, ReadView {

    /** {@return the version up to which writes are included, or 0 if there were none} */
    long version();

    /**
     * {@return a token from which {@link Changes#resume} delivers the changes after this snapshot} Unlike the version,
     * it identifies the store and its history. On a writable store, this call turns on tombstone retention, as opening
     * a cursor does.
     *
     * @since 0.10
     */
    default String token() {
        throw new UnsupportedOperationException(getClass().getName() + " does not implement Snapshot.token");
    }

    /** {@return the store's clock time when this snapshot was opened, which determines what has expired} */
    Instant time();

    /**
     * {@return the value of a key in this snapshot, in a new array, or null if the key is absent} Has the same cost as
     * {@link #getEntry}.
     *
     * @param key the key, 1 to {@value Stave#MAX_KEY_LENGTH} bytes
     * @since 0.2
     */
    @Override
    default byte @Nullable [] get(byte[] key) {
        Entry entry = getEntry(key);
        return entry == null ? null : entry.value();
    }

    /**
     * Returns the entry of a key in this snapshot. It costs little more than reading from the store, unless the key has
     * changed and its segment has been merged since the snapshot was opened.
     *
     * @param key the key, 1 to {@value Stave#MAX_KEY_LENGTH} bytes
     * @return the entry, or null if the key is absent
     * @since 0.2
     */
    @Override
    default @Nullable Entry getEntry(byte[] key) {
        throw new UnsupportedOperationException("this snapshot does not support point lookups");
    }

    /**
     * {@return a cursor over all keys} See {@link #keysInDiskOrder(byte[], Position)}.
     *
     * @since 0.9
     */
    default Cursor<byte[]> keysInDiskOrder() {
        return keysInDiskOrder(new byte[0], Position.START);
    }

    /**
     * Opens a cursor over the keys that have a prefix, in the order in which they are stored. For a segment with a hint
     * file it reads only the hint, about 36 bytes per 16-byte key, and no values. The newest segments are read in full.
     *
     * @param prefix the prefix; empty for all keys. It filters the results but does not shorten the scan
     * @param from the position to start at, from any key or entry cursor of this snapshot
     * @return a cursor, which the caller must close
     * @throws IllegalArgumentException if {@code from} is not a position in this snapshot
     * @since 0.9
     */
    default Cursor<byte[]> keysInDiskOrder(byte[] prefix, Position from) {
        return keys(prefix, from);
    }

    /**
     * {@return a cursor over all entries} See {@link #entriesInDiskOrder(byte[], Position)}.
     *
     * @since 0.9
     */
    default Cursor<Entry> entriesInDiskOrder() {
        return entriesInDiskOrder(new byte[0], Position.START);
    }

    /**
     * Opens a cursor over the entries whose keys have a prefix, in the order in which they are stored. It reads every
     * segment sequentially and verifies each record. Blobs are read in full, and one that is too long for an array
     * causes a {@link ValueTooLargeException}. {@link Cursor#skipDamage()} skips such a blob, as well as one whose file
     * is unreadable or has a newer format.
     *
     * @param prefix the prefix; empty for all keys. It filters the results but does not shorten the scan
     * @param from the position to start at, from any key or entry cursor of this snapshot
     * @return a cursor, which the caller must close
     * @throws IllegalArgumentException if {@code from} is not a position in this snapshot
     * @since 0.9
     */
    default Cursor<Entry> entriesInDiskOrder(byte[] prefix, Position from) {
        return entries(prefix, from);
    }

    /**
     * {@return a cursor over all keys, in disk order}
     *
     * @deprecated Use {@link #keysInDiskOrder()}, or {@link #range} for key order.
     */
    @Deprecated(since = "0.9")
    default Cursor<byte[]> keys() {
        return keys(new byte[0]);
    }

    /**
     * {@return a cursor over the keys with a prefix, in disk order}
     *
     * @deprecated Use {@link #prefix}, which is in key order and does not scan the whole store.
     */
    @Deprecated(since = "0.9")
    default Cursor<byte[]> keys(byte[] prefix) {
        return keys(prefix, Position.START);
    }

    /**
     * {@return a cursor over the keys with a prefix from a position, in disk order}
     *
     * @deprecated Use {@link #keysInDiskOrder(byte[], Position)}.
     */
    @Deprecated(since = "0.9")
    Cursor<byte[]> keys(byte[] prefix, Position from);

    /**
     * {@return a cursor over all entries, in disk order}
     *
     * @deprecated Use {@link #entriesInDiskOrder()}, or {@link #range} for key order.
     */
    @Deprecated(since = "0.9")
    default Cursor<Entry> entries() {
        return entries(new byte[0]);
    }

    /**
     * {@return a cursor over the entries with a prefix, in disk order}
     *
     * @deprecated Use {@link #prefix}, which is in key order and does not scan the whole store.
     */
    @Deprecated(since = "0.9")
    default Cursor<Entry> entries(byte[] prefix) {
        return entries(prefix, Position.START);
    }

    /**
     * {@return a cursor over the entries with a prefix from a position, in disk order}
     *
     * @deprecated Use {@link #entriesInDiskOrder(byte[], Position)}.
     */
    @Deprecated(since = "0.9")
    Cursor<Entry> entries(byte[] prefix, Position from);

    /**
     * Returns the keys of this snapshot between two bounds, in the same order as {@link StaveReader#range}.
     *
     * @param from the inclusive lower bound, or null for none
     * @param to the exclusive upper bound, or null for none
     * @return the range, which can be iterated in either direction; empty unless {@code to} is greater than
     *     {@code from}
     * @since 0.2
     */
    @Override
    default Range range(byte @Nullable [] from, byte @Nullable [] to) {
        throw new UnsupportedOperationException("this snapshot does not support range scans");
    }

    /**
     * Returns the keys of this snapshot that have a prefix, in the same order as {@link StaveReader#prefix}.
     *
     * @param prefix the prefix; empty for all keys
     * @return the range, which can be iterated in either direction
     * @since 0.2
     */
    @Override
    default Range prefix(byte[] prefix) {
        throw new UnsupportedOperationException("this snapshot does not support range scans");
    }

    /**
     * {@return the bytes that this snapshot keeps on disk, possibly shared with other snapshots} They are those of
     * merged segments, and those that a later drop cannot free yet because this snapshot sees its keys.
     */
    long pinnedBytes();

    /**
     * {@return the bytes used to track keys that have changed since this snapshot was opened} It shares them with other
     * snapshots.
     */
    long undoBytes();

    /** Releases this snapshot's resources, including the files held by its cursors. Idempotent. */
    @Override
    void close();

    /**
     * An iterator over a snapshot. It returns copies, which the caller owns. Not thread-safe. Until it is exhausted or
     * closed, or the snapshot is closed, it holds an open file and an off-heap buffer of 1 MiB, or of the longest
     * record's size if that is larger. A key cursor also uses up to 16 MiB of heap.
     *
     * <p><b>Errors.</b> If a record fails verification, {@code hasNext} and {@code next} throw a
     * {@link CorruptionException} with its location, and keep throwing it until {@link #skipDamage()} is called. If a
     * file cannot be read, they throw {@link StoreIOException}, and the next call retries.
     *
     * @param <T> the element type: key or entry
     * @since 0.1
     */
    @SuppressWarnings("IterableAndIterator") // released API: a cursor works in a for-each loop, once
    interface Cursor<T> extends Iterator<T>, AutoCloseable, Iterable<T> {

        /** {@return whether there is another key or entry} May read for a long time if few keys match. */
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

        /** {@return the position of the next element, from which another cursor of the same snapshot can continue} */
        Position position();

        /**
         * Skips the damage reported by the previous call, and continues at the next record listed in the segment's
         * hint, or else at the next segment. To find out which keys may have been skipped, use
         * {@link Snapshot#keysInDiskOrder()}, which reads hints instead of records where it can.
         *
         * @return the number of segment bytes skipped
         * @throws IllegalStateException if the previous call did not encounter damage
         */
        long skipDamage();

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

        /** Closes the cursor and its file. Idempotent. */
        @Override
        void close();
    }

    /**
     * A position in a snapshot scan, valid only for the snapshot it came from and while that is open. Its string form
     * is safe to give to clients as a page token: a forged position causes an {@link IllegalArgumentException} or a
     * {@link CorruptionException}, and never yields data that was not written.
     *
     * @param version the version of the snapshot, or 0 for the start of any snapshot
     * @param segmentId the segment to continue in, or 0 to start from the beginning
     * @param offset the byte offset in that segment
     * @since 0.1
     */
    record Position(long version, long segmentId, long offset) implements Serializable {

        /** The start of any snapshot. */
        public static final Position START = new Position(0, 0, 0);

        private static final Pattern FORM = Pattern.compile("(\\d{1,19})-(\\d{1,19})-(\\d{1,19})");

        /**
         * Validates the components.
         *
         * @throws IllegalArgumentException if any of them is negative
         */
        public Position {
            if (version < 0 || segmentId < 0 || offset < 0) {
                throw new IllegalArgumentException(
                        "position components must not be negative: " + version + ", " + segmentId + ", " + offset);
            }
        }

        /**
         * {@return whether the other object is the same position}
         *
         * <p>Implemented explicitly because on Java 17 the generated method leaks the class loader of an undeployed
         * application.
         */
        @Override
        public final boolean equals(@Nullable Object other) {
            return other instanceof Position that
                    && version == that.version
                    && segmentId == that.segmentId
                    && offset == that.offset;
        }

        @Override
        public final int hashCode() {
            return Objects.hash(version, segmentId, offset);
        }

        /**
         * Parses the string form of a position.
         *
         * @param text the result of {@link #toString()}
         * @return the position
         * @throws IllegalArgumentException if the text is malformed
         */
        public static Position parse(String text) {
            Matcher matcher = FORM.matcher(text);
            if (!matcher.matches()) {
                throw new IllegalArgumentException("not a snapshot position (expected three numbers): " + text);
            }
            return new Position(
                    Long.parseLong(matcher.group(1)),
                    Long.parseLong(matcher.group(2)),
                    Long.parseLong(matcher.group(3)));
        }

        /** {@return the three components in decimal, separated by {@code -}} This format is stable across releases. */
        @Override
        public String toString() {
            return version + "-" + segmentId + "-" + offset;
        }
    }
}
