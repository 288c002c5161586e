package io.stave;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Read access to the keys of one {@link KeySpace}, or to all keys of a {@link ReadView}. Reads are as consistent as the
 * store, snapshot or transaction behind them, and throw what it throws, also once it is closed. Thread-safe, unless it
 * reads a {@link Transaction}.
 *
 * <p>This interface is not meant to be implemented outside the library; future releases may add methods.
 *
 * @since 0.5
 */
public interface KeySpaceReader {

    /** {@return the value of a key in a new array, or null if the key is absent} */
    byte @Nullable [] get(byte[] key);

    /**
     * Returns the values of several keys.
     *
     * @param keys the keys, which may contain duplicates
     * @return a new list with one value per key, in the same order, and null for absent keys
     */
    default List<byte @Nullable []> getAll(List<byte[]> keys) {
        List<byte @Nullable []> values = new ArrayList<>(keys.size());
        for (byte[] key : keys) {
            values.add(get(key));
        }
        return values;
    }

    /** {@return the value of a key with its version and a copy of the key, or null if the key is absent} */
    @Nullable
    Entry getEntry(byte[] key);

    /** {@return whether a key is present} */
    default boolean contains(byte[] key) {
        return getEntry(key) != null;
    }

    /**
     * Opens the value of a key for streaming or random access, like {@link StaveReader#openReader}. The reader stays
     * valid after a snapshot is closed or a transaction has ended; see {@link Transaction#openReader}.
     *
     * @param key the key
     * @return a reader, which the caller must close, or null if the key is absent
     * @since 0.7
     */
    default @Nullable BlobReader openReader(byte[] key) {
        throw new UnsupportedOperationException("this view does not support streamed values");
    }

    /**
     * Returns the keys between two bounds, in unsigned lexicographic order.
     *
     * @param from the inclusive lower bound, or null for none
     * @param to the exclusive upper bound, or null for none
     * @return the range, which can be iterated in either direction
     */
    Range range(byte @Nullable [] from, byte @Nullable [] to);

    /**
     * Returns the keys that have a prefix, in unsigned lexicographic order.
     *
     * @param prefix the prefix; empty for all keys
     * @return the range, which can be iterated in either direction
     */
    Range prefix(byte[] prefix);

    /**
     * {@return the number of unexpired keys} Each call scans them, except on a writable store and its key spaces; see
     * {@link KeySpace#size()}.
     *
     * @since 0.10
     */
    default long size() {
        return range(null, null).count();
    }

    /**
     * Returns a typed view of these keys and their values, all of which must have the given types.
     *
     * @param keys the key codec
     * @param values the value codec
     * @param <K> the key type
     * @param <V> the value type
     * @return the typed view
     */
    default <K, V> TypedReader<K, V> typed(Codec<K> keys, Codec<V> values) {
        return new DecodingReader<>(this, keys, values);
    }
}
