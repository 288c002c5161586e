package io.stave;

import io.stave.internal.Bounds;
import java.time.Instant;
import java.util.List;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * A {@link TypedStave} or {@link KeySpace} inside a {@link Transaction}, obtained from
 * {@link Transaction#on(TypedStave)}. Reads see the transaction's own writes, and writes take effect together when it
 * commits.
 *
 * <pre>{@code
 * Job next = store.transaction(tx -> {
 *     TransactionTable<Long, Job> queue = tx.on(jobs);
 *     TypedEntry<Long, Job> head = queue.range(null, null).first();
 *     if (head == null) {
 *         return null;
 *     }
 *     queue.delete(head.key());
 *     return head.value();
 * });
 * }</pre>
 *
 * <p>Methods behave like their counterparts in {@link TypedStave}, but return no versions, which only the commit
 * assigns. Options may set an expiry, as in {@link Transaction#put(byte[], byte[], WriteOptions)}, but no durability. A
 * table may be used only when and where its transaction may.
 *
 * @param <K> the key type
 * @param <V> the value type
 * @since 0.7
 */
public final class TransactionTable<K, V> implements TypedReader<K, V> {

    private static final WriteOptions KEEP_EXPIRY = WriteOptions.defaults().keepExpiry(true);

    private final Transaction tx;
    private final TypedStave<K, V> table;
    private final TypedReader<K, V> reader;

    /** Whether this is a key space, any of whose values can be a counter. */
    private final boolean raw;

    TransactionTable(Transaction tx, TypedStave<K, V> table, boolean raw) {
        this.tx = tx;
        this.table = table;
        this.reader = table.in(tx);
        this.raw = raw;
    }

    @Override
    public @Nullable V get(K key) {
        return reader.get(key);
    }

    /** {@return the value of a key, or {@code defaultValue} if the key is absent} */
    public V getOrDefault(K key, V defaultValue) {
        V value = get(key);
        return value == null ? defaultValue : value;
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

    /** Sets the value of a key. This does not count as a read, unless the options keep the expiry. */
    public void put(K key, V value, WriteOptions options) {
        tx.put(storeKey(key), table.values().encode(value), options);
    }

    /** Sets the value of a key, without an expiry. */
    public void put(K key, V value) {
        put(key, value, WriteOptions.defaults());
    }

    /** Sets the value of a key if it is absent, and returns whether it was. */
    public boolean putIfAbsent(K key, V value, WriteOptions options) {
        boolean absent = !contains(key);
        if (absent) {
            put(key, value, options);
        }
        return absent;
    }

    /** Calls {@link #putIfAbsent(Object, Object, WriteOptions)} with the default options. */
    public boolean putIfAbsent(K key, V value) {
        return putIfAbsent(key, value, WriteOptions.defaults());
    }

    /** Removes a key. This does not count as a read. */
    public void delete(K key) {
        tx.delete(storeKey(key));
    }

    /**
     * Replaces a value with the result of a function.
     *
     * @param key the key
     * @param function maps the value, or null if the key is absent, to the new value, or to null to remove the key
     * @param options when the new value expires
     * @return the new value, or null if the key is now absent
     */
    public @Nullable V update(K key, UnaryOperator<@Nullable V> function, WriteOptions options) {
        V value = get(key);
        V next = function.apply(value);
        if (next != null) {
            put(key, next, options);
        } else if (value != null) {
            delete(key);
        }
        return next;
    }

    /** Like {@link #update(Object, UnaryOperator, WriteOptions)}, but keeps the expiry. */
    public @Nullable V update(K key, UnaryOperator<@Nullable V> function) {
        return update(key, function, KEEP_EXPIRY);
    }

    /**
     * Adds to a counter.
     *
     * @param key the key; an absent one counts as 0
     * @param by the amount to add; may be negative
     * @param options when the counter expires
     * @return the sum
     * @throws ArithmeticException if the sum overflows a long
     * @throws UnsupportedOperationException if this is a typed table whose value codec is not {@link Codec#LONG}
     */
    public long increment(K key, long by, WriteOptions options) {
        if (!raw) {
            table.checkCounters();
        }
        return tx.increment(storeKey(key), by, Codec.LONG, options);
    }

    /** Like {@link #increment(Object, long, WriteOptions)}, but keeps the expiry. */
    public long increment(K key, long by) {
        return increment(key, by, KEEP_EXPIRY);
    }

    /**
     * Changes the expiry of a key, by reading its value and writing it again.
     *
     * @param key the key
     * @param expiry the new expiry, or null to never expire. An instant in the past deletes the key
     * @return whether the key was present
     */
    public boolean setExpiry(K key, @Nullable Instant expiry) {
        byte[] stored = storeKey(key);
        byte[] value = tx.get(stored);
        if (value != null && expiry != null && tx.hasPassed(expiry)) {
            tx.delete(stored);
        } else if (value != null) {
            tx.put(stored, value, WriteOptions.defaults().expiry(expiry));
        }
        return value != null;
    }

    /**
     * Deletes the keys that {@link #range} matches, atomically with the rest of the transaction. This reads the range,
     * so the function runs again if another thread writes to it. Each key takes 20 bytes plus its length, including the
     * name of its space, of the {@link Options#batchBytes()} that a transaction may write.
     *
     * @param from the inclusive lower bound, or null for none
     * @param to the exclusive upper bound, or null for none
     * @return the number of keys deleted
     * @throws IllegalArgumentException if the keys exceed that limit. None of them has been deleted then
     */
    public long deleteRange(@Nullable K from, @Nullable K to) {
        return deleteBetween(table.encodeBound(from), table.encodeBound(to));
    }

    /** Deletes the keys that {@link #prefix(Object)} matches, like {@link #deleteRange}. */
    public long deletePrefix(K prefix) {
        return deleteEncodedPrefix(table.keys().encode(prefix));
    }

    /** Deletes the keys that {@link #prefix(Object, Codec)} matches, like {@link #deleteRange}. */
    public <P> long deletePrefix(P prefix, Codec<P> codec) {
        return deleteEncodedPrefix(table.reader().encodePrefix(prefix, codec));
    }

    /** Deletes the keys that {@link #prefix(Object, Codec, Object, Codec)} matches, like {@link #deleteRange}. */
    public <A, B> long deletePrefix(A first, Codec<A> firstCodec, B second, Codec<B> secondCodec) {
        return deleteEncodedPrefix(table.reader().encodePrefix(first, firstCodec, second, secondCodec));
    }

    /**
     * Deletes all keys, like {@link #deleteRange}.
     *
     * @deprecated Use {@link #drop()}, which has no limit on the number of keys, or {@code deleteRange(null, null)}.
     */
    @Deprecated(since = "0.9")
    public void clear() {
        long unused = deleteRange(null, null);
    }

    /**
     * Drops the keys that {@link #range} matches, without reading them; see {@link Transaction#dropRange}.
     *
     * @since 0.8
     */
    public void dropRange(@Nullable K from, @Nullable K to) {
        PrefixedReader space = table.space().reader();
        tx.dropRange(space.lowerBound(table.encodeBound(from)), space.upperBound(table.encodeBound(to)));
    }

    /**
     * Drops the keys that {@link #prefix(Object)} matches, like {@link #dropRange}.
     *
     * @since 0.8
     */
    public void dropPrefix(K prefix) {
        tx.dropPrefix(storeKey(prefix));
    }

    /**
     * Drops the keys that {@link #prefix(Object, Codec)} matches, like {@link #dropRange}.
     *
     * @since 0.8
     */
    public <P> void dropPrefix(P prefix, Codec<P> codec) {
        tx.dropPrefix(table.space().key(table.reader().encodePrefix(prefix, codec)));
    }

    /**
     * Drops the keys that {@link #prefix(Object, Codec, Object, Codec)} matches, like {@link #dropRange}.
     *
     * @since 0.8
     */
    public <A, B> void dropPrefix(A first, Codec<A> firstCodec, B second, Codec<B> secondCodec) {
        tx.dropPrefix(table.space().key(table.reader().encodePrefix(first, firstCodec, second, secondCodec)));
    }

    /**
     * Drops all keys, like {@link #dropRange}.
     *
     * @since 0.8
     */
    public void drop() {
        dropRange(null, null);
    }

    private long deleteEncodedPrefix(byte[] prefix) {
        return deleteBetween(prefix, Bounds.endOfPrefix(prefix));
    }

    private long deleteBetween(byte @Nullable [] from, byte @Nullable [] to) {
        PrefixedReader space = table.space().reader();
        return tx.deleteRange(space.lowerBound(from), space.upperBound(to));
    }

    private byte[] storeKey(K key) {
        return table.space().key(table.keys().encode(key));
    }
}
