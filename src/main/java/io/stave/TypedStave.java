package io.stave;

import io.stave.internal.Bounds;
import java.time.Instant;
import java.util.List;
import java.util.NavigableSet;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * A typed view of a store or a {@link KeySpace}, obtained from {@link Stave#typed} or {@link KeySpace#typed}.
 *
 * <pre>{@code
 * ConcurrentMap<String, Long> stock = store.space("stock").typed(Codec.STRING, Codec.LONG).asMap();
 * stock.merge("apples", 5L, Long::sum);
 * }</pre>
 *
 * <p>Methods behave and throw like their counterparts in {@link Stave}, and also propagate exceptions from the
 * {@link Codec}s. All keys and values in the view must have the given types, so use one space per type to keep several
 * types in a store. Thread-safe.
 *
 * @param <K> the key type
 * @param <V> the value type
 * @since 0.2
 */
public final class TypedStave<K, V> implements TypedReader<K, V> {

    private final Stave store;
    private final KeySpace space;
    private final DecodingReader<K, V> reader;
    private final Codec<K> keys;
    private final Codec<V> values;
    private final ConcurrentMap<K, V> map;
    private final boolean counters;

    @SuppressWarnings("ReferenceEquality") // identity is meant
    TypedStave(Stave store, KeySpace space, Codec<K> keys, Codec<V> values) {
        this.store = store;
        this.space = space;
        this.reader = new DecodingReader<>(space, keys, values);
        this.keys = reader.keys();
        this.values = reader.values();
        this.map = new TypedMap<>(space, this.keys, this.values, Bounds.between(null, null));
        this.counters = values == Codec.LONG; // a record's equals would load 79 classes
    }

    /**
     * Returns these keys and values as a snapshot, a transaction or another view sees them.
     *
     * <pre>{@code
     * try (Snapshot snapshot = store.snapshot()) {
     *     List<Long> balances = accounts.in(snapshot).getAll(List.of("ada", "bob"));    // at one point in time
     * }
     * }</pre>
     *
     * <p>To write in a transaction too, use {@link Transaction#on(TypedStave)}.
     *
     * @param view the view to read. If it belongs to another store, that store's space of the same name is read
     * @return a reader that is valid until {@code view} is closed
     * @since 0.5
     */
    public TypedReader<K, V> in(ReadView view) {
        return new DecodingReader<>(space.in(view), reader);
    }

    @Override
    public @Nullable V get(K key) {
        return reader.get(key);
    }

    @Override
    public List<@Nullable V> getAll(List<? extends K> keys) {
        return reader.getAll(keys);
    }

    @Override
    public @Nullable TypedEntry<K, V> getEntry(K key) {
        return reader.getEntry(key);
    }

    @Override
    public boolean contains(K key) {
        return reader.contains(key);
    }

    /**
     * Sets the value of a key. Unlike the map's {@code put}, this does not read the previous value.
     *
     * @param key the key
     * @param value the value
     * @param options options for this write, such as its expiry
     * @return the version of this write
     */
    public long put(K key, V value, WriteOptions options) {
        return space.put(keys.encode(key), values.encode(value), options);
    }

    /** Calls {@link #put(Object, Object, WriteOptions)} with the default options. */
    public long put(K key, V value) {
        return put(key, value, WriteOptions.defaults());
    }

    /**
     * Sets the value of a key if it is absent, as {@link Stave#putIfAbsent(byte[], byte[], WriteOptions)} does.
     *
     * @param key the key
     * @param value the value
     * @param options options for this write
     * @return the version of this write, or {@link Stave#NO_VERSION} if the key was present
     * @since 0.5
     */
    public long putIfAbsent(K key, V value, WriteOptions options) {
        return compareAndSet(key, Stave.NO_VERSION, value, options);
    }

    /**
     * Calls {@link #putIfAbsent(Object, Object, WriteOptions)} with the default options.
     *
     * @since 0.5
     */
    public long putIfAbsent(K key, V value) {
        return putIfAbsent(key, value, WriteOptions.defaults());
    }

    /**
     * Deletes a key.
     *
     * @param key the key
     * @return the version of this write, or {@link Stave#NO_VERSION} if the key was absent
     */
    public long delete(K key) {
        return space.delete(keys.encode(key));
    }

    /**
     * Like {@link #delete(Object)}, with options for this write.
     *
     * @since 0.7
     */
    public long delete(K key, WriteOptions options) {
        return space.delete(keys.encode(key), options);
    }

    /**
     * Removes a key if it has the expected version, as {@link Stave#delete(byte[], long)} does.
     *
     * @param key the key
     * @param expectedVersion the version of the value to remove
     * @return the version of this write, or {@link Stave#NO_VERSION} if the key was absent or had another version
     * @since 0.4
     */
    public long delete(K key, long expectedVersion) {
        return store.delete(space.key(keys.encode(key)), expectedVersion);
    }

    /**
     * Like {@link #delete(Object, long)}, with options for this write.
     *
     * @since 0.7
     */
    public long delete(K key, long expectedVersion, WriteOptions options) {
        return space.delete(keys.encode(key), expectedVersion, options);
    }

    /**
     * Sets the value of a key if it has the expected version, as {@link Stave#compareAndSet(byte[], long, byte[],
     * WriteOptions)} does.
     *
     * @param key the key
     * @param expectedVersion the version of the value to replace, or {@link Stave#NO_VERSION} if the key must be absent
     * @param value the value
     * @param options the options of the write
     * @return the version of this write, or {@link Stave#NO_VERSION} if it was not applied
     * @since 0.4
     */
    public long compareAndSet(K key, long expectedVersion, V value, WriteOptions options) {
        return space.compareAndSet(keys.encode(key), expectedVersion, values.encode(value), options);
    }

    /**
     * {@link #compareAndSet(Object, long, Object, WriteOptions)} with the store's options. The new value never expires.
     *
     * @since 0.4
     */
    public long compareAndSet(K key, long expectedVersion, V value) {
        return compareAndSet(key, expectedVersion, value, WriteOptions.defaults());
    }

    /**
     * Replaces a value atomically, as {@link Stave#update(byte[], UnaryOperator, WriteOptions)} does.
     *
     * @param key the key
     * @param function maps the value, or null if the key is absent, to the new value, or to null to remove the key. May
     *     be called more than once
     * @param options the options of the write
     * @return the new value, or null if the key is now absent
     * @since 0.4
     */
    public @Nullable V update(K key, UnaryOperator<@Nullable V> function, WriteOptions options) {
        return decodeValue(space.update(
                keys.encode(key),
                current -> {
                    V next = function.apply(decodeValue(current));
                    return next == null ? null : values.encode(next);
                },
                options));
    }

    /**
     * Replaces a value atomically and keeps its expiry, as {@link Stave#update(byte[], UnaryOperator)} does.
     *
     * @since 0.4
     */
    public @Nullable V update(K key, UnaryOperator<@Nullable V> function) {
        return update(key, function, WriteOptions.defaults().keepExpiry(true));
    }

    /**
     * Adds to a counter atomically, as {@link Stave#increment(byte[], long, WriteOptions)} does.
     *
     * @param key the key; an absent one counts as 0
     * @param by the amount to add; may be negative
     * @param options the options of the write
     * @return the sum
     * @throws UnsupportedOperationException if the value codec is not {@link Codec#LONG}
     * @since 0.6
     */
    public long increment(K key, long by, WriteOptions options) {
        checkCounters();
        return space.increment(keys.encode(key), by, options);
    }

    /**
     * Adds to a counter atomically and keeps its expiry, as {@link Stave#increment(byte[], long)} does.
     *
     * @since 0.6
     */
    public long increment(K key, long by) {
        return increment(key, by, WriteOptions.defaults().keepExpiry(true));
    }

    /**
     * Changes the expiry of a key without changing its value, as {@link Stave#setExpiry(byte[], Instant)} does.
     *
     * @param key the key
     * @param expiry the new expiry, or null to never expire
     * @return the version of this write, or {@link Stave#NO_VERSION} if the key is absent
     * @since 0.6
     */
    public long setExpiry(K key, @Nullable Instant expiry) {
        return store.setExpiry(space.key(keys.encode(key)), expiry);
    }

    /**
     * Like {@link #setExpiry(Object, Instant)}, with options for this write.
     *
     * @since 0.7
     */
    public long setExpiry(K key, @Nullable Instant expiry, WriteOptions options) {
        return space.setExpiry(keys.encode(key), expiry, options);
    }

    /**
     * Deletes the keys that {@link #range} matches, and returns their number. Like {@link Stave#deleteRange(byte[],
     * byte[], WriteOptions)}, it is not atomic.
     *
     * @since 0.7
     */
    public long deleteRange(@Nullable K from, @Nullable K to, WriteOptions options) {
        return space.deleteRange(encodeBound(from), encodeBound(to), options);
    }

    /**
     * Calls {@link #deleteRange(Object, Object, WriteOptions)} with the default options.
     *
     * @since 0.7
     */
    public long deleteRange(@Nullable K from, @Nullable K to) {
        return deleteRange(from, to, WriteOptions.defaults());
    }

    /**
     * Deletes the keys that {@link #prefix(Object)} matches. Like {@link Stave#deletePrefix(byte[])}, it is not atomic.
     *
     * @param prefix what the keys begin with
     * @return the number of keys deleted
     * @since 0.6
     */
    public long deletePrefix(K prefix) {
        return space.deletePrefix(keys.encode(prefix));
    }

    /**
     * Like {@link #deletePrefix(Object)}, with options for these writes.
     *
     * @since 0.7
     */
    public long deletePrefix(K prefix, WriteOptions options) {
        return space.deletePrefix(keys.encode(prefix), options);
    }

    /**
     * Deletes the keys that {@link #prefix(Object, Codec)} matches, like {@link #deletePrefix(Object)}.
     *
     * @since 0.6
     */
    public <P> long deletePrefix(P prefix, Codec<P> codec) {
        return space.deletePrefix(reader.encodePrefix(prefix, codec));
    }

    /**
     * Like {@link #deletePrefix(Object, Codec)}, with options for these writes.
     *
     * @since 0.7
     */
    public <P> long deletePrefix(P prefix, Codec<P> codec, WriteOptions options) {
        return space.deletePrefix(reader.encodePrefix(prefix, codec), options);
    }

    /**
     * Deletes the keys that {@link #prefix(Object, Codec, Object, Codec)} matches, like {@link #deletePrefix(Object)}.
     *
     * @since 0.6
     */
    public <A, B> long deletePrefix(A first, Codec<A> firstCodec, B second, Codec<B> secondCodec) {
        return space.deletePrefix(reader.encodePrefix(first, firstCodec, second, secondCodec));
    }

    /**
     * Like {@link #deletePrefix(Object, Codec, Object, Codec)}, with options for these writes.
     *
     * @since 0.7
     */
    public <A, B> long deletePrefix(
            A first, Codec<A> firstCodec, B second, Codec<B> secondCodec, WriteOptions options) {
        return space.deletePrefix(reader.encodePrefix(first, firstCodec, second, secondCodec), options);
    }

    /**
     * Deletes all keys, like {@link KeySpace#clear(WriteOptions)}.
     *
     * @since 0.7
     * @deprecated It is not atomic. Use {@link #drop()}, which is but needs the format of 0.8, or
     *     {@code deleteRange(null, null)}.
     */
    @Deprecated(since = "0.9")
    public void clear(WriteOptions options) {
        space.clear(options);
    }

    /**
     * Calls {@link #clear(WriteOptions)} with the default options.
     *
     * @since 0.7
     * @deprecated It is not atomic. Use {@link #drop()}, which is but needs the format of 0.8, or
     *     {@code deleteRange(null, null)}.
     */
    @Deprecated(since = "0.9")
    public void clear() {
        clear(WriteOptions.defaults());
    }

    /**
     * Atomically deletes the keys that {@link #range} matches, and returns the version. See
     * {@link Stave#dropRange(byte[], byte[], WriteOptions)}.
     *
     * @since 0.8
     */
    public long dropRange(@Nullable K from, @Nullable K to, WriteOptions options) {
        return space.dropRange(encodeBound(from), encodeBound(to), options);
    }

    /**
     * The same with the default options.
     *
     * @since 0.8
     */
    public long dropRange(@Nullable K from, @Nullable K to) {
        return dropRange(from, to, WriteOptions.defaults());
    }

    /**
     * Drops the keys that {@link #prefix(Object)} matches, like {@link #dropRange(Object, Object)}.
     *
     * @since 0.8
     */
    public long dropPrefix(K prefix, WriteOptions options) {
        return space.dropPrefix(keys.encode(prefix), options);
    }

    /**
     * The same with the default options.
     *
     * @since 0.8
     */
    public long dropPrefix(K prefix) {
        return dropPrefix(prefix, WriteOptions.defaults());
    }

    /**
     * Drops the keys that {@link #prefix(Object, Codec)} matches, like {@link #dropRange(Object, Object)}.
     *
     * @since 0.8
     */
    public <P> long dropPrefix(P prefix, Codec<P> codec, WriteOptions options) {
        return space.dropPrefix(reader.encodePrefix(prefix, codec), options);
    }

    /**
     * The same with the default options.
     *
     * @since 0.8
     */
    public <P> long dropPrefix(P prefix, Codec<P> codec) {
        return dropPrefix(prefix, codec, WriteOptions.defaults());
    }

    /**
     * Drops the keys that {@link #prefix(Object, Codec, Object, Codec)} matches, like {@link #dropRange(Object,
     * Object)}.
     *
     * @since 0.8
     */
    public <A, B> long dropPrefix(A first, Codec<A> firstCodec, B second, Codec<B> secondCodec, WriteOptions options) {
        return space.dropPrefix(reader.encodePrefix(first, firstCodec, second, secondCodec), options);
    }

    /**
     * The same with the default options.
     *
     * @since 0.8
     */
    public <A, B> long dropPrefix(A first, Codec<A> firstCodec, B second, Codec<B> secondCodec) {
        return dropPrefix(first, firstCodec, second, secondCodec, WriteOptions.defaults());
    }

    /**
     * Drops all keys, like {@link #dropRange(Object, Object)}. The table stays usable.
     *
     * @since 0.8
     */
    public long drop(WriteOptions options) {
        return space.drop(options);
    }

    /**
     * The same with the default options.
     *
     * @since 0.8
     */
    public long drop() {
        return drop(WriteOptions.defaults());
    }

    /**
     * {@return the number of keys} Only the first call scans them; see {@link KeySpace#size()}.
     *
     * @since 0.6
     */
    @Override
    public long size() {
        return space.size();
    }

    @Override
    public TypedRange<K, V> range(@Nullable K from, @Nullable K to) {
        return reader.range(from, to);
    }

    @Override
    public TypedRange<K, V> prefix(K prefix) {
        return reader.prefix(prefix);
    }

    @Override
    public <P> TypedRange<K, V> prefix(P prefix, Codec<P> codec) {
        return reader.prefix(prefix, codec);
    }

    @Override
    public <A, B> TypedRange<K, V> prefix(A first, Codec<A> firstCodec, B second, Codec<B> secondCodec) {
        return reader.prefix(first, firstCodec, second, secondCodec);
    }

    /**
     * {@return the changes of all keys, as {@link KeySpace#changes} returns them}
     *
     * @since 0.4
     */
    public TypedChanges<K, V> changes() {
        return new TypedChanges<>(this, space.changes(new byte[0]));
    }

    /**
     * {@return the changes of the keys that {@link #prefix(Object)} matches}
     *
     * @param prefix what the keys begin with
     * @since 0.4
     */
    public TypedChanges<K, V> changes(K prefix) {
        return new TypedChanges<>(this, space.changes(keys.encode(prefix)));
    }

    /**
     * Returns a write-through map view. Every change is in the store when its call returns, with the store's
     * {@linkplain Options#durability() default durability}. Null keys and values are not permitted.
     *
     * <p>All single-key methods of {@link ConcurrentMap} are atomic. {@code compute}, {@code computeIfPresent} and
     * {@code merge} preserve a value's expiry, like {@link Stave#update(byte[], java.util.function.UnaryOperator)}; the
     * other methods clear it. Remapping functions may be called more than once. A value that is passed to a method
     * matches a stored one if they are equal or have the same encoding, so its class needs no {@code equals}.
     *
     * <p>Bulk methods are atomic per key, not as a whole, and share one fsync at the end. On the value and entry views,
     * {@code removeIf}, {@code removeAll} and {@code retainAll} never remove a value other than the one they tested.
     * The cost of {@code putAll}, and of {@code removeAll} on the key and entry views, is proportional to the size of
     * the argument; {@code removeAll} ignores elements that cannot be in the map.
     *
     * <p>Iterators and streams follow the order of the encoded keys and are weakly consistent: they read each key when
     * they reach it and never throw {@link java.util.ConcurrentModificationException}. {@code equals}, {@code hashCode}
     * and the first {@code size()} scan the whole map; {@code toString} shows the first 1,000 entries.
     *
     * @return the map; the same instance on each call
     */
    public ConcurrentMap<K, V> asMap() {
        return map;
    }

    /**
     * Returns a view like {@link #asMap()}, which can also navigate and has submaps. Its order and its comparator are
     * those of the {@linkplain TypedRange encoded keys}. Concurrent polls never return the same entry. The size of a
     * submap takes a scan of its keys.
     *
     * @return a new view
     * @since 0.10
     */
    public ConcurrentNavigableMap<K, V> asNavigableMap() {
        return new TypedNavigableMap<>(space, keys, values, Bounds.between(null, null), null);
    }

    /** Returns the keys, as a set that adds each with an empty value. */
    NavigableSet<K> asSet() {
        return new TypedNavigableMap<>(space, keys, values, Bounds.between(null, null), new byte[0]).keySet();
    }

    KeySpace space() {
        return space;
    }

    DecodingReader<K, V> reader() {
        return reader;
    }

    void checkCounters() {
        if (!counters) {
            throw new UnsupportedOperationException(
                    "increment needs Codec.LONG as the value codec; use update instead");
        }
    }

    byte @Nullable [] encodeBound(@Nullable K bound) {
        return bound == null ? null : keys.encode(bound);
    }

    Codec<K> keys() {
        return keys;
    }

    Codec<V> values() {
        return values;
    }

    @Nullable
    V decodeValue(byte @Nullable [] value) {
        return reader.decodeValue(value);
    }
}
