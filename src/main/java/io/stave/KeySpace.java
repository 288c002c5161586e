package io.stave;

import java.util.Arrays;
import java.util.List;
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
 * store.setExpiry(sessions.key(id), tomorrow);
 * store.apply(new Batch().put(orders.key(id), order).delete(carts.key(user)));    // spans two key spaces
 * }</pre>
 *
 * <p>Keys may be empty, and the name and zero byte count toward the limit of {@value Stave#MAX_KEY_LENGTH} bytes.
 * Otherwise methods behave, and throw, like those of {@link Stave}. A key space need not be created or closed.
 * Instances are immutable and thread-safe.
 *
 * @since 0.2
 */
public final class KeySpace {

    private final Stave store;
    private final String name;
    private final byte[] prefix;

    private KeySpace(Stave store, String name, byte[] prefix) {
        this.store = store;
        this.name = name;
        this.prefix = prefix;
    }

    static KeySpace named(Stave store, String name) {
        if (name.isEmpty() || name.indexOf('\0') >= 0) {
            throw new IllegalArgumentException("space name must not be empty or contain a NUL character");
        }
        byte[] characters = Codec.STRING.encode(name);
        return new KeySpace(store, name, Arrays.copyOf(characters, characters.length + 1));
    }

    /** Returns a space with an empty prefix, which covers the whole store. */
    static KeySpace all(Stave store) {
        return new KeySpace(store, "", new byte[0]);
    }

    /** {@return the name passed to {@link Stave#space}} */
    public String name() {
        return name;
    }

    /** {@return a new array with the full key under which the store holds a key of this space} */
    public byte[] key(byte[] key) {
        byte[] whole = Arrays.copyOf(prefix, prefix.length + key.length);
        System.arraycopy(key, 0, whole, prefix.length, key.length);
        return whole;
    }

    /** {@return the value of a key in a new array, or null if the key is absent} */
    public byte @Nullable [] get(byte[] key) {
        return store.get(key(key));
    }

    /**
     * Returns the values of several keys, like {@link Stave#getAll}.
     *
     * @param keys the keys, which may contain duplicates
     * @return a new list with one value per key, in the same order, and null for absent keys
     * @since 0.5
     */
    public List<byte @Nullable []> getAll(List<byte[]> keys) {
        return store.getAll(keys.stream().map(this::key).toList());
    }

    /** {@return the value of a key with its version and a copy of the key, or null if the key is absent} */
    public @Nullable Entry getEntry(byte[] key) {
        Entry entry = store.getEntry(key(key));
        return entry == null ? null : stripPrefix(entry);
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

    /**
     * Returns the keys of this space between two bounds, like {@link StaveReader#range}.
     *
     * @param from the inclusive lower bound, or null for none
     * @param to the exclusive upper bound, or null for none
     * @return the range, which can be iterated in either direction
     */
    public Range range(byte @Nullable [] from, byte @Nullable [] to) {
        return new SpaceRange(store.range(from == null ? prefix : key(from), to == null ? end() : key(to)));
    }

    /**
     * Returns the keys of this space that have a prefix, like {@link StaveReader#prefix}.
     *
     * @param prefix the prefix; empty for all keys
     * @return the range, which can be iterated in either direction
     */
    public Range prefix(byte[] prefix) {
        return new SpaceRange(store.prefix(key(prefix)));
    }

    /** {@return the number of keys in this space} Scans the keys, so it takes linear time. */
    public long size() {
        long size = 0;
        try (Range.Cursor<byte[]> keys = store.prefix(prefix).keys()) {
            while (keys.hasNext()) {
                byte[] unused = keys.next();
                size++;
            }
        }
        return size;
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
        return store.deleteRange(from == null ? prefix : key(from), to == null ? end() : key(to));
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

    /** Deletes all keys of this space, like {@link Stave#deletePrefix(byte[])}. */
    public void clear() {
        long unused = store.deletePrefix(prefix);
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
    public <K, V> TypedStave<K, V> typed(Codec<K> keys, Codec<V> values) {
        return new TypedStave<>(store, this, keys, values);
    }

    @Override
    public String toString() {
        return "KeySpace[" + name + "]";
    }

    /**
     * Returns the exclusive upper bound of this space, or null if it has none: the prefix with its final zero
     * incremented.
     */
    private byte @Nullable [] end() {
        if (prefix.length == 0) {
            return null;
        }
        byte[] end = prefix.clone();
        end[end.length - 1] = 1;
        return end;
    }

    @SuppressWarnings("ReferenceEquality")
    boolean belongsTo(Stave other) {
        return store == other;
    }

    /** Removes the name of this space from a store key. */
    byte[] stripPrefix(byte[] whole) {
        return prefix.length == 0 ? whole : Arrays.copyOfRange(whole, prefix.length, whole.length);
    }

    private Entry stripPrefix(Entry entry) {
        return new Entry(stripPrefix(entry.key()), entry.value(), entry.version(), entry.expiry());
    }

    /** A range within this space that strips the space's prefix from the keys. */
    private final class SpaceRange implements Range {
        private final Range range;

        SpaceRange(Range range) {
            this.range = range;
        }

        @Override
        public Range after(byte[] key) {
            return new SpaceRange(range.after(key(key)));
        }

        @Override
        public Range descending() {
            return new SpaceRange(range.descending());
        }

        @Override
        public Cursor<byte[]> keys() {
            return new MappedCursor<>(range.keys(), KeySpace.this::stripPrefix, KeySpace.this::stripPrefix);
        }

        @Override
        public Cursor<Entry> entries() {
            return new MappedCursor<>(range.entries(), KeySpace.this::stripPrefix, KeySpace.this::stripPrefix);
        }
    }
}
