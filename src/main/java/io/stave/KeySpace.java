package io.stave;

import java.util.Arrays;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * A part of a store with keys of its own: {@link Stave#space} gives it. Two spaces never see each other's keys.
 *
 * <pre>{@code
 * KeySpace sessions = store.space("sessions");
 * sessions.put(id, session, WriteOptions.defaults().timeToLive(Duration.ofHours(1)));
 * }</pre>
 *
 * <p>In the store a key of a space is the name in UTF-8, a zero byte, and the key. {@link #key} makes it, for all that
 * a store can do and this class has no method for:
 *
 * <pre>{@code
 * store.increment(visits.key(user), 1);
 * store.apply(new Batch().put(orders.key(id), order).delete(carts.key(user)));    // over several spaces at once
 * }</pre>
 *
 * <p>Keys may be empty here, and are shorter than {@value Stave#MAX_KEY_LENGTH} bytes by the name and the zero.
 * Besides, methods do what those of {@link Stave} do, and throw what those throw. A space exists by its keys alone:
 * nothing has to be created or closed. It is immutable and may be used by any number of threads.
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

    private byte[] own(byte[] whole) {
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
            return new PartCursor<>(range.keys(), KeySpace.this::own);
        }

        @Override
        public Cursor<Entry> entries() {
            return new PartCursor<>(range.entries(), KeySpace.this::own);
        }
    }

    private final class PartCursor<T> implements Range.Cursor<T> {
        private final Range.Cursor<T> cursor;
        private final UnaryOperator<T> own;

        PartCursor(Range.Cursor<T> cursor, UnaryOperator<T> own) {
            this.cursor = cursor;
            this.own = own;
        }

        @Override
        public boolean hasNext() {
            return cursor.hasNext();
        }

        @Override
        public T next() {
            return own.apply(cursor.next());
        }

        @Override
        public byte @Nullable [] skipDamage() {
            byte[] skipped = cursor.skipDamage();
            return skipped == null ? null : own(skipped);
        }

        @Override
        public void close() {
            cursor.close();
        }
    }
}
