package io.stave;

import java.util.Arrays;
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

    /** The space with a name. */
    static KeySpace named(Stave store, String name) {
        if (name.isEmpty() || name.indexOf('\0') >= 0) {
            throw new IllegalArgumentException("the name of a space has a character at least, and none that is zero");
        }
        byte[] characters = Codec.STRING.encode(name);
        return new KeySpace(store, name, Arrays.copyOf(characters, characters.length + 1));
    }

    /** All keys of a store, as they are. */
    static KeySpace all(Stave store) {
        return new KeySpace(store, "", new byte[0]);
    }

    /** {@return the name, as given to {@link Stave#space}} */
    public String name() {
        return name;
    }

    /** {@return a key of this space as the store has it, in a new array} */
    public byte[] key(byte[] key) {
        byte[] whole = Arrays.copyOf(prefix, prefix.length + key.length);
        System.arraycopy(key, 0, whole, prefix.length, key.length);
        return whole;
    }

    /** {@return the value of a key in a new array, or null if the key is absent} */
    public byte @Nullable [] get(byte[] key) {
        return store.get(key(key));
    }

    /** {@return the value of a key with its version and a copy of the key, or null if the key is absent} */
    public @Nullable Entry getEntry(byte[] key) {
        Entry entry = store.getEntry(key(key));
        return entry == null ? null : own(entry);
    }

    /**
     * Sets the value of a key, as {@link Stave#put(byte[], byte[], WriteOptions)}.
     *
     * @param key the key
     * @param value the value
     * @param options what this write does differently
     * @return the version of this write
     */
    public long put(byte[] key, byte[] value, WriteOptions options) {
        return store.put(key(key), value, options);
    }

    /** Sets the value of a key: {@link #put(byte[], byte[], WriteOptions)} with the store's options. */
    public long put(byte[] key, byte[] value) {
        return put(key, value, WriteOptions.defaults());
    }

    /**
     * Removes a key and its value, as {@link Stave#delete(byte[], WriteOptions)}.
     *
     * @param key the key
     * @param options what this write does differently
     * @return the version of this write, or {@link Stave#NO_VERSION} if the key was absent
     */
    public long delete(byte[] key, WriteOptions options) {
        return store.delete(key(key), options);
    }

    /** Removes a key and its value: {@link #delete(byte[], WriteOptions)} with the store's options. */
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
     * The keys of this space between two bounds, in order, as {@link StaveReader#range}.
     *
     * @param from the smallest key, if it exists; null to begin with the first there is
     * @param to the key to end before; null to end with the last there is
     * @return them, to be walked over in either direction
     */
    public Range range(byte @Nullable [] from, byte @Nullable [] to) {
        return new Part(store.range(from == null ? prefix : key(from), to == null ? end() : key(to)));
    }

    /**
     * The keys of this space that begin with some bytes, in order, as {@link StaveReader#prefix}.
     *
     * @param prefix what the keys begin with; empty for all
     * @return them, to be walked over in either direction
     */
    public Range prefix(byte[] prefix) {
        return new Part(store.prefix(key(prefix)));
    }

    /** {@return how many keys there are; walks over them, so it takes time in proportion to their number} */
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
     * Removes all keys of this space between two bounds, as {@link Stave#deleteRange(byte[], byte[])}.
     *
     * @param from the smallest key, if it exists; null to begin with the first there is
     * @param to the key to end before; null to end with the last there is
     * @return how many keys were removed
     * @since 0.3
     */
    public long deleteRange(byte @Nullable [] from, byte @Nullable [] to) {
        return store.deleteRange(from == null ? prefix : key(from), to == null ? end() : key(to));
    }

    /**
     * Removes all keys of this space that begin with some bytes, as {@link Stave#deletePrefix(byte[])}.
     *
     * @param prefix what the keys begin with; empty for all
     * @return how many keys were removed
     * @since 0.3
     */
    public long deletePrefix(byte[] prefix) {
        return store.deletePrefix(key(prefix));
    }

    /** Removes all keys, as {@link Stave#deletePrefix(byte[])}. */
    public void clear() {
        long unused = store.deletePrefix(prefix);
    }

    /**
     * Shows this space with keys and values of other types than bytes, as {@link Stave#typed} does the whole store.
     *
     * @param keys turns keys into bytes
     * @param values turns values into bytes
     * @param <K> the type of the keys
     * @param <V> the type of the values
     * @return the same keys and values
     */
    public <K, V> TypedStave<K, V> typed(Codec<K> keys, Codec<V> values) {
        return new TypedStave<>(store, this, keys, values);
    }

    @Override
    public String toString() {
        return "KeySpace[" + name + "]";
    }

    /** The first key behind those of this space; null if there is none. The zero that ends the name makes it easy. */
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
    byte[] own(byte[] whole) {
        return prefix.length == 0 ? whole : Arrays.copyOfRange(whole, prefix.length, whole.length);
    }

    private Entry own(Entry entry) {
        return new Entry(own(entry.key()), entry.value(), entry.version(), entry.expiry());
    }

    /** A range of the store that lies in this space, with the keys as they are here. */
    private final class Part implements Range {
        private final Range range;

        Part(Range range) {
            this.range = range;
        }

        @Override
        public Range after(byte[] key) {
            return new Part(range.after(key(key)));
        }

        @Override
        public Range descending() {
            return new Part(range.descending());
        }

        @Override
        public Cursor<byte[]> keys() {
            return new MappedCursor<>(range.keys(), KeySpace.this::own, KeySpace.this::own);
        }

        @Override
        public Cursor<Entry> entries() {
            return new MappedCursor<>(range.entries(), KeySpace.this::own, KeySpace.this::own);
        }
    }
}
