package io.stave;

import java.util.Objects;
import java.util.concurrent.ConcurrentMap;
import org.jspecify.annotations.Nullable;

/**
 * A store, or a {@link KeySpace}, with keys and values of other types than bytes: {@link Stave#typed} and
 * {@link KeySpace#typed} give it.
 *
 * <pre>{@code
 * ConcurrentMap<String, Long> stock = store.space("stock").typed(Codec.STRING, Codec.LONG).asMap();
 * stock.merge("apples", 5L, Long::sum);
 * }</pre>
 *
 * <p>Methods do what those of {@link Stave} do, and throw what those and the {@link Codec} throw. All keys and values
 * there must be of these types: for several types in one store, take a space for each. May be used by any number of
 * threads.
 *
 * @param <K> the type of the keys
 * @param <V> the type of the values
 * @since 0.2
 */
public final class TypedStave<K, V> {

    private final KeySpace space;
    private final Codec<K> keys;
    private final Codec<V> values;
    private final ConcurrentMap<K, V> map;

    TypedStave(Stave store, KeySpace space, Codec<K> keys, Codec<V> values) {
        this.space = space;
        this.keys = Codecs.withoutNull(Objects.requireNonNull(keys, "keys"));
        this.values = Codecs.withoutNull(Objects.requireNonNull(values, "values"));
        this.map = new TypedMap<>(store, space, this.keys, this.values);
    }

    /** {@return the value of a key, or null if the key is absent} */
    public @Nullable V get(K key) {
        byte[] value = space.get(keys.encode(key));
        return value == null ? null : values.decode(value);
    }

    /**
     * Sets the value of a key. Unlike {@code put} of the map it does not read the value before.
     *
     * @param key the key
     * @param value the value
     * @param options what this write does differently: when the value expires, for instance
     * @return the version of this write
     */
    public long put(K key, V value, WriteOptions options) {
        return space.put(keys.encode(key), values.encode(value), options);
    }

    /** Sets the value of a key: {@link #put(Object, Object, WriteOptions)} with the store's options. */
    public long put(K key, V value) {
        return put(key, value, WriteOptions.defaults());
    }

    /** {@return the version of this write, which removes a key; {@link Stave#NO_VERSION} if the key was absent} */
    public long delete(K key) {
        return space.delete(keys.encode(key));
    }

    /**
     * Shows keys and values as a map, which writes through: all that is put into it is in the store when the call
     * returns, as durable as {@link Options#durability()} says. Nothing is null.
     *
     * <p>Each method of {@link ConcurrentMap} that concerns one key is atomic. {@code compute},
     * {@code computeIfPresent} and {@code merge} keep the expiry of a value, as {@link Stave#update(byte[],
     * java.util.function.UnaryOperator)} does; after the others the value never expires. Their functions may be called
     * more than once.
     *
     * <p>Bulk methods are atomic for each key, not as a whole, and share one fsync when they end. {@code removeIf},
     * {@code removeAll} and {@code retainAll} of the values and the entries never remove a value other than the one
     * they tested. {@code putAll}, and {@code removeAll} of the keys and the entries, cost by the size of their
     * argument; {@code removeAll} ignores elements that cannot be in the map.
     *
     * <p>Iterators and streams go in the order of the keys' bytes, never throw
     * {@link java.util.ConcurrentModificationException}, and show each key as it is when they come to it.
     * {@code size()}, {@code equals} and {@code hashCode} read the whole map; {@code toString} shows the first 1,000
     * entries.
     *
     * @return the map; the same one on each call
     */
    public ConcurrentMap<K, V> asMap() {
        return map;
    }
}
