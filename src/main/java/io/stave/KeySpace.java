package io.stave;

import java.io.IOException;
import java.io.InputStream;
import java.time.Instant;
import java.util.List;
import java.util.NavigableSet;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * A named part of a store with its own keys, obtained from {@link Stave#space}. Key spaces never see each other's keys.
 *
 * <pre>{@code
 * KeySpace sessions = store.space("sessions");
 * sessions.put(id, session, WriteOptions.defaults().timeToLive(Duration.ofHours(1)));
 * }</pre>
 *
 * <p>A key is stored as the name in UTF-8, a zero byte, and the key itself. {@link #key} builds that store key, for
 * operations that this class does not offer:
 *
 * <pre>{@code
 * store.putAsync(sessions.key(id), session);
 * }</pre>
 *
 * <p>Keys may be empty, and the name and zero byte count toward the limit of {@value Stave#MAX_KEY_LENGTH} bytes.
 * Otherwise methods behave, and throw, like those of {@link Stave}. A key space need not be created or closed.
 * Instances are immutable and thread-safe.
 *
 * @since 0.2
 */
public final class KeySpace implements KeySpaceReader {

    private final Stave store;
    private final String name;
    private final PrefixedReader reader;

    private KeySpace(Stave store, String name, PrefixedReader reader) {
        this.store = store;
        this.name = name;
        this.reader = reader;
    }

    static KeySpace named(Stave store, String name) {
        return new KeySpace(store, name, PrefixedReader.named(store, name));
    }

    /** Returns a space with an empty prefix, which covers the whole store. */
    static KeySpace all(Stave store) {
        return new KeySpace(store, "", new PrefixedReader(store, new byte[0]));
    }

    /** {@return the name passed to {@link Stave#space}} */
    public String name() {
        return name;
    }

    /** {@return a new array with the full key under which the store holds a key of this space} */
    public byte[] key(byte[] key) {
        return reader.key(key);
    }

    /**
     * Returns this key space as a snapshot, a transaction or another view sees it.
     *
     * @param view the view to read. If it belongs to another store, that store's space of the same name is read
     * @return a reader that is valid until {@code view} is closed
     * @since 0.5
     */
    public KeySpaceReader in(ReadView view) {
        return reader.in(view);
    }

    @Override
    public byte @Nullable [] get(byte[] key) {
        return reader.get(key);
    }

    @Override
    public List<byte @Nullable []> getAll(List<byte[]> keys) {
        return reader.getAll(keys);
    }

    @Override
    public @Nullable Entry getEntry(byte[] key) {
        return reader.getEntry(key);
    }

    @Override
    public boolean contains(byte[] key) {
        return reader.contains(key);
    }

    @Override
    public @Nullable BlobReader openReader(byte[] key) {
        return reader.openReader(key);
    }

    /**
     * Sets the value of a key, like {@link Stave#put(byte[], byte[], WriteOptions)}.
     *
     * @param key the key
     * @param value the value
     * @param options options for this write
     * @return the version of this write
     */
    public long put(byte[] key, byte[] value, WriteOptions options) {
        return store.put(key(key), value, options);
    }

    /** Calls {@link #put(byte[], byte[], WriteOptions)} with the default options. */
    public long put(byte[] key, byte[] value) {
        return put(key, value, WriteOptions.defaults());
    }

    /**
     * Sets the value of a key if it is absent, like {@link Stave#putIfAbsent(byte[], byte[], WriteOptions)}.
     *
     * @since 0.7
     */
    public long putIfAbsent(byte[] key, byte[] value, WriteOptions options) {
        return store.putIfAbsent(key(key), value, options);
    }

    /**
     * Calls {@link #putIfAbsent(byte[], byte[], WriteOptions)} with the default options.
     *
     * @since 0.7
     */
    public long putIfAbsent(byte[] key, byte[] value) {
        return putIfAbsent(key, value, WriteOptions.defaults());
    }

    /**
     * Opens a writer that streams a value of any length, like {@link Stave#openWriter(byte[], WriteOptions)}.
     *
     * @since 0.7
     */
    public BlobWriter openWriter(byte[] key, WriteOptions options) {
        return store.openWriter(key(key), options);
    }

    /**
     * Calls {@link #openWriter(byte[], WriteOptions)} with the default options.
     *
     * @since 0.7
     */
    public BlobWriter openWriter(byte[] key) {
        return openWriter(key, WriteOptions.defaults());
    }

    /**
     * Sets the value of a key to the contents of a stream, like {@link Stave#put(byte[], InputStream, WriteOptions)}.
     *
     * @since 0.7
     */
    public long put(byte[] key, InputStream value, WriteOptions options) throws IOException {
        return store.put(key(key), value, options);
    }

    /**
     * Calls {@link #put(byte[], InputStream, WriteOptions)} with the default options.
     *
     * @since 0.7
     */
    public long put(byte[] key, InputStream value) throws IOException {
        return put(key, value, WriteOptions.defaults());
    }

    /**
     * Deletes a key, like {@link Stave#delete(byte[], WriteOptions)}.
     *
     * @param key the key
     * @param options options for this write
     * @return the version of this write, or {@link Stave#NO_VERSION} if the key was absent
     */
    public long delete(byte[] key, WriteOptions options) {
        return store.delete(key(key), options);
    }

    /** Calls {@link #delete(byte[], WriteOptions)} with the default options. */
    public long delete(byte[] key) {
        return delete(key, WriteOptions.defaults());
    }

    /**
     * Deletes a key if it has the expected version, like {@link Stave#delete(byte[], long, WriteOptions)}.
     *
     * @since 0.7
     */
    public long delete(byte[] key, long expectedVersion, WriteOptions options) {
        return store.delete(key(key), expectedVersion, options);
    }

    /**
     * Calls {@link #delete(byte[], long, WriteOptions)} with the default options.
     *
     * @since 0.7
     */
    public long delete(byte[] key, long expectedVersion) {
        return delete(key, expectedVersion, WriteOptions.defaults());
    }

    /**
     * Sets the value of a key if it has the expected version, as {@link Stave#compareAndSet(byte[], long, byte[],
     * WriteOptions)} does.
     *
     * @param key the key
     * @param expectedVersion the version of the value to replace, or {@link Stave#NO_VERSION} if the key must be absent
     * @param value the value
     * @param options options for this write
     * @return the version of this write, or {@link Stave#NO_VERSION} if it was not applied
     * @since 0.5
     */
    public long compareAndSet(byte[] key, long expectedVersion, byte[] value, WriteOptions options) {
        return store.compareAndSet(key(key), expectedVersion, value, options);
    }

    /**
     * Calls {@link #compareAndSet(byte[], long, byte[], WriteOptions)} with the default options.
     *
     * @since 0.5
     */
    public long compareAndSet(byte[] key, long expectedVersion, byte[] value) {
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
    public byte @Nullable [] update(byte[] key, UnaryOperator<byte @Nullable []> function, WriteOptions options) {
        return store.update(key(key), function, options);
    }

    /**
     * Replaces a value atomically and keeps its expiry, as {@link Stave#update(byte[], UnaryOperator)} does.
     *
     * @since 0.4
     */
    public byte @Nullable [] update(byte[] key, UnaryOperator<byte @Nullable []> function) {
        return store.update(key(key), function);
    }

    /**
     * Adds to a counter atomically, as {@link Stave#increment(byte[], long, WriteOptions)} does.
     *
     * @param key the key; an absent one counts as 0
     * @param by the amount to add; may be negative
     * @param options the options of the write
     * @return the sum
     * @since 0.4
     */
    public long increment(byte[] key, long by, WriteOptions options) {
        return store.increment(key(key), by, options);
    }

    /**
     * Adds to a counter atomically and keeps its expiry, as {@link Stave#increment(byte[], long)} does.
     *
     * @since 0.4
     */
    public long increment(byte[] key, long by) {
        return store.increment(key(key), by);
    }

    /**
     * Changes the expiry of a key, like {@link Stave#setExpiry(byte[], Instant, WriteOptions)}.
     *
     * @since 0.7
     */
    public long setExpiry(byte[] key, @Nullable Instant expiry, WriteOptions options) {
        return store.setExpiry(key(key), expiry, options);
    }

    /**
     * Calls {@link #setExpiry(byte[], Instant, WriteOptions)} with the default options.
     *
     * @since 0.7
     */
    public long setExpiry(byte[] key, @Nullable Instant expiry) {
        return setExpiry(key, expiry, WriteOptions.defaults());
    }

    /**
     * Returns the changes of this key space, as {@link StaveReader#changes} does. Their keys are relative to the space,
     * except in {@link ValueTooLargeException#change()}, which has the store key for {@link StaveReader#openReader}.
     *
     * @param prefix what the keys begin with; empty for all
     * @return the changes, to be followed from a version or token
     * @since 0.4
     */
    public Changes changes(byte[] prefix) {
        return new KeySpaceChanges(this, store.changes(key(prefix)));
    }

    @Override
    public Range range(byte @Nullable [] from, byte @Nullable [] to) {
        return reader.range(from, to);
    }

    @Override
    public Range prefix(byte[] prefix) {
        return reader.prefix(prefix);
    }

    /**
     * {@return the number of unexpired keys in this space} The first call after the store is opened scans the keys.
     * From then on writers keep the count, and calls are immediate. That takes 70 to 140 bytes of off-heap memory for
     * each key in the space that has an expiry. Beyond 10,000 counted spaces, some are scanned again.
     */
    @Override
    public long size() {
        return prefix(new byte[0]).count();
    }

    /**
     * Deletes the keys of this space between two bounds, like {@link Stave#deleteRange(byte[], byte[])}.
     *
     * @param from the inclusive lower bound, or null for none
     * @param to the exclusive upper bound, or null for none
     * @return the number of keys deleted
     * @since 0.3
     */
    public long deleteRange(byte @Nullable [] from, byte @Nullable [] to) {
        return store.deleteRange(reader.lowerBound(from), reader.upperBound(to));
    }

    /**
     * Like {@link #deleteRange(byte[], byte[])}, with options for these writes.
     *
     * @since 0.7
     */
    public long deleteRange(byte @Nullable [] from, byte @Nullable [] to, WriteOptions options) {
        return store.deleteRange(reader.lowerBound(from), reader.upperBound(to), options);
    }

    /**
     * Deletes the keys of this space that have a prefix, like {@link Stave#deletePrefix(byte[])}.
     *
     * @param prefix the prefix; empty for all keys
     * @return the number of keys deleted
     * @since 0.3
     */
    public long deletePrefix(byte[] prefix) {
        return store.deletePrefix(key(prefix));
    }

    /**
     * Like {@link #deletePrefix(byte[])}, with options for these writes.
     *
     * @since 0.7
     */
    public long deletePrefix(byte[] prefix, WriteOptions options) {
        return store.deletePrefix(key(prefix), options);
    }

    /**
     * Atomically deletes the keys of this space between two bounds, and returns the version. See
     * {@link Stave#dropRange(byte[], byte[], WriteOptions)}.
     *
     * @since 0.8
     */
    public long dropRange(byte @Nullable [] from, byte @Nullable [] to, WriteOptions options) {
        return store.dropRange(reader.lowerBound(from), reader.upperBound(to), options);
    }

    /**
     * The same with the default options.
     *
     * @since 0.8
     */
    public long dropRange(byte @Nullable [] from, byte @Nullable [] to) {
        return dropRange(from, to, WriteOptions.defaults());
    }

    /**
     * Atomically deletes the keys of this space that have a prefix, and returns the version. See
     * {@link Stave#dropRange(byte[], byte[], WriteOptions)}.
     *
     * @since 0.8
     */
    public long dropPrefix(byte[] prefix, WriteOptions options) {
        return store.dropPrefix(key(prefix), options);
    }

    /**
     * The same with the default options.
     *
     * @since 0.8
     */
    public long dropPrefix(byte[] prefix) {
        return dropPrefix(prefix, WriteOptions.defaults());
    }

    /**
     * Atomically deletes all keys of this space, and returns the version. The space stays usable. See
     * {@link Stave#dropRange(byte[], byte[], WriteOptions)}.
     *
     * @since 0.8
     */
    public long drop(WriteOptions options) {
        return dropRange(null, null, options);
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
     * Deletes all keys of this space, like {@link Stave#deletePrefix(byte[])}.
     *
     * @deprecated It is not atomic. Use {@link #drop()}, which is but needs the format of 0.8, or
     *     {@code deleteRange(null, null)}.
     */
    @Deprecated(since = "0.9")
    public void clear() {
        long unused = deletePrefix(new byte[0]);
    }

    /**
     * Like {@link #clear()}, with options for these writes.
     *
     * @since 0.7
     * @deprecated It is not atomic. Use {@link #drop()}, which is but needs the format of 0.8, or
     *     {@code deleteRange(null, null)}.
     */
    @Deprecated(since = "0.9")
    public void clear(WriteOptions options) {
        long unused = deletePrefix(new byte[0], options);
    }

    /**
     * Returns a typed view of this space, as {@link Stave#typed} does for the whole store.
     *
     * @param keys the key codec
     * @param values the value codec
     * @param <K> the key type
     * @param <V> the value type
     * @return the typed view
     */
    @Override
    public <K, V> TypedStave<K, V> typed(Codec<K> keys, Codec<V> values) {
        return new TypedStave<>(store, this, keys, values);
    }

    /**
     * Returns the keys of this space as a thread-safe, write-through set. An element is stored as a key with an empty
     * value. Otherwise it behaves like the keys of {@link TypedStave#asNavigableMap()}.
     *
     * @param elements the key codec, whose encoding defines both order and equality
     * @param <E> the element type
     * @return a new view
     * @since 0.10
     */
    public <E> NavigableSet<E> asSet(Codec<E> elements) {
        return typed(elements, Codec.BYTES).asSet();
    }

    /**
     * Returns this space as a queue. The first call after the store is opened looks up the first and last key, and the
     * store then keeps about 1 KB of heap for the queue until it is closed.
     *
     * @param elements the element codec
     * @param <E> the element type
     * @return a new view of the queue
     * @throws IllegalArgumentException if the space holds other data
     * @throws UnsupportedOperationException if the store is an application's implementation that does not delegate
     *     {@link Stave#space}
     * @since 0.10
     */
    public <E> DurableQueue<E> queue(Codec<E> elements) {
        return new DurableQueue<>(this, elements);
    }

    @Override
    public String toString() {
        return "KeySpace[" + name + "]";
    }

    Stave store() {
        return store;
    }

    PrefixedReader reader() {
        return reader;
    }

    @SuppressWarnings("ReferenceEquality")
    boolean belongsTo(Stave other) {
        return store == other;
    }

    /** Removes the name of this space from a store key. */
    byte[] stripPrefix(byte[] whole) {
        return reader.stripPrefix(whole);
    }
}
