package io.stave;

import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The read operations common to {@link Stave} and {@link ReadOnlyStave}. Code that only reads should accept this type,
 * so that it works with both, or {@link ReadView} to include snapshots.
 *
 * <p>The rules of {@link Stave} for keys, values, buffers, threads and exceptions apply. After {@link #close()}, every
 * method except {@code close} and {@link #recoveryReport()} throws {@link StoreClosedException}; arguments are
 * validated first. Reads throw {@link CorruptionException} if the record fails verification,
 * {@link KeyCollisionException} if it belongs to another key, and {@link StoreIOException} if it cannot be read.
 *
 * <p>This interface is not meant to be implemented outside the library; future releases may add methods.
 *
 * @since 0.1
 */
public interface StaveReader extends AutoCloseable, ReadView {

    /** {@return the value of a key in a new array, or null if the key is absent} */
    @Override
    byte @Nullable [] get(byte[] key);

    /** {@return the value of a key in a new big-endian heap buffer at position 0, or null if the key is absent} */
    @Nullable
    ByteBuffer get(ByteBuffer key);

    /**
     * Returns the values of several keys. Those that are not in the page cache are read from disk in parallel. The
     * reads are not atomic as a group: concurrent writes or a refresh may take effect between them.
     *
     * @param keys the keys, which may contain duplicates
     * @return a new list with one value per key, in the same order, and null for absent keys
     */
    @Override
    default List<byte @Nullable []> getAll(List<byte[]> keys) {
        return ReadView.super.getAll(keys);
    }

    /**
     * Hints that the calling thread is about to read these keys one by one. If its recent reads missed the page cache,
     * their records are loaded into it in parallel before this method returns. Blobs are not loaded, and a record that
     * cannot be read is ignored. {@link #getAll} and range cursors need no such hint.
     *
     * @param keys the keys, which need not exist
     * @since 0.5
     */
    default void prefetch(List<byte[]> keys) {}

    /** {@return the value of a key with its version and a copy of the key, or null if the key is absent} */
    @Override
    @Nullable
    Entry getEntry(byte[] key);

    /** {@return the value of a key with its version and a copy of the key, or null if the key is absent} */
    @Nullable
    Entry getEntry(ByteBuffer key);

    /**
     * Passes the value of a key to {@code reader}, after verifying it. From Java 22 on, that is a zero-copy view of the
     * mapped file, unless the value is compressed, a blob or not cached. Earlier versions pass a copy. The view stays
     * valid until {@code reader} returns, despite concurrent writes, deletes and merges. Until then, obsolete disk
     * space and memory cannot be freed, so {@code reader} should return quickly. It may call any method of the store
     * except {@link #close()}.
     *
     * @param key the key
     * @param reader called once on this thread with the value and its version, unless the key is absent. Its exceptions
     *     propagate to the caller
     * @param <R> the result type
     * @return the result of {@code reader}, or null if the key is absent
     */
    <R extends @Nullable Object> @Nullable R read(byte[] key, ValueReader<R> reader);

    /** The {@code ByteBuffer} variant of {@link #read(byte[], ValueReader)}. */
    <R extends @Nullable Object> @Nullable R read(ByteBuffer key, ValueReader<R> reader);

    /**
     * Opens the value of a key for streaming or random access. This works for any value; one stored in a segment is
     * copied into memory.
     *
     * @param key the key
     * @return a reader, which the caller must close, or null if the key is absent
     */
    @Override
    @Nullable
    BlobReader openReader(byte[] key);

    /**
     * {@return whether a key is present} Consults only the keydir, and for a value with an expiry at most the first 4
     * KiB or the key of its record. A damaged value may count as present.
     */
    @Override
    boolean contains(byte[] key);

    /** {@return whether a key is present} Consults only the keydir, unless the value has an expiry. */
    boolean contains(ByteBuffer key);

    /**
     * Returns the keys between two bounds, in unsigned lexicographic order.
     *
     * @param from the inclusive lower bound, or null for none
     * @param to the exclusive upper bound, or null for none
     * @return the range, which can be iterated in either direction; empty unless {@code to} is greater than
     *     {@code from}
     * @since 0.2
     */
    @Override
    default Range range(byte @Nullable [] from, byte @Nullable [] to) {
        throw new UnsupportedOperationException("this store does not support range scans");
    }

    /**
     * Returns the keys that have a prefix, in unsigned lexicographic order.
     *
     * @param prefix the prefix; empty for all keys
     * @return the range, which can be iterated in either direction
     * @since 0.2
     */
    @Override
    default Range prefix(byte[] prefix) {
        throw new UnsupportedOperationException("this store does not support range scans");
    }

    /**
     * Returns the change feed for the keys that have a prefix. On a read-only store it follows the writes of another
     * process.
     *
     * @param prefix the prefix; empty for all keys
     * @return the feed, on which cursors can be opened after a given version
     * @since 0.2
     */
    default Changes changes(byte[] prefix) {
        throw new UnsupportedOperationException("this store does not support change feeds");
    }

    /**
     * {@return the current statistics} Takes time proportional to the number of segments, and waits until the keydir is
     * loaded. For a read-only store they describe the state being read, and all write, fsync and merge counters are 0.
     */
    Stats stats();

    /**
     * Like {@link #stats}, but for monitoring: it neither waits for the keydir to load, nor throws if the load has
     * failed. Until the keydir is loaded, the statistics of keys, keydir, blobs and recovery are incomplete, and
     * existing garbage counts as live.
     *
     * @return the statistics known so far
     * @since 0.5
     */
    default Stats peekStats() {
        return stats();
    }

    /**
     * {@return what was found and done when this store was opened} Waits until the keydir is loaded. Also available
     * after {@code close}; if the store was closed during the load, the counts omit what was not loaded.
     */
    RecoveryReport recoveryReport();

    /** Closes the store. Idempotent. */
    @Override
    void close();
}
