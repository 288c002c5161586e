package io.stave;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Read access to typed keys and values, obtained from {@link TypedStave#in} or {@link KeySpaceReader#typed}. Methods
 * behave like those of {@link KeySpaceReader}, and also propagate exceptions from the {@link Codec}s. Thread-safe,
 * unless it reads a {@link Transaction}.
 *
 * <p>This interface is not meant to be implemented outside the library; future releases may add methods.
 *
 * @param <K> the key type
 * @param <V> the value type
 * @since 0.5
 */
public interface TypedReader<K, V> {

    /** {@return the value of a key, or null if the key is absent} */
    @Nullable
    V get(K key);

    /**
     * Returns the values of several keys, like {@link KeySpaceReader#getAll}.
     *
     * @param keys the keys, which may contain duplicates
     * @return a new list with one value per key, in the same order, and null for absent keys
     */
    List<@Nullable V> getAll(List<? extends K> keys);

    /**
     * {@return the value of a key with its version and expiry, or null if the key is absent}
     *
     * @param key the key
     */
    @Nullable
    TypedEntry<K, V> getEntry(K key);

    /** {@return whether a key is present} The value is not decoded. */
    boolean contains(K key);

    /**
     * {@return the number of keys} See {@link KeySpaceReader#size()}.
     *
     * @since 0.10
     */
    default long size() {
        return range(null, null).count();
    }

    /**
     * Returns the keys between two bounds, in the order of their encoded bytes. That is the order of the keys
     * themselves only if the codec preserves it; see {@link TypedRange}.
     *
     * @param from the lower bound, inclusive; null for none
     * @param to the upper bound, exclusive; null for none
     * @return the range, which is empty unless {@code from} sorts before {@code to}
     */
    TypedRange<K, V> range(@Nullable K from, @Nullable K to);

    /**
     * Returns the keys whose encoding begins with the encoding of {@code prefix}. This suits {@link Codec#STRING} and
     * {@link Codec#BYTES}. With a fixed-length or delimited encoding, such as {@link Codec#LONG} or JSON, a key is a
     * prefix only of itself: use {@link #prefix(Object, Codec)} or {@link #range}.
     *
     * @param prefix what the keys begin with
     * @return the range
     */
    TypedRange<K, V> prefix(K prefix);

    /**
     * Returns the composite keys that begin with one component, such as all orders of a customer.
     *
     * <p>If the key codec was returned by {@link Codec#tuple}, the whole component must match. Any other key codec,
     * even one that wraps a tuple, is matched byte by byte, so {@code "ann"} also finds the keys of {@code "anna"}.
     *
     * @param prefix the leading component of the keys, or a tuple of several
     * @param codec the codec of that component
     * @param <P> the type of the component
     * @return the range
     * @throws IllegalArgumentException if the keys are tuples that begin with another codec instance
     */
    <P> TypedRange<K, V> prefix(P prefix, Codec<P> codec);

    /**
     * {@return the composite keys that begin with two components} Like {@link #prefix(Object, Codec)}, but throws
     * unless the key codec was returned by {@link Codec#tuple}.
     */
    <A, B> TypedRange<K, V> prefix(A first, Codec<A> firstCodec, B second, Codec<B> secondCodec);
}
