package io.stave;

import io.stave.internal.Bounds;
import java.util.AbstractMap;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.Iterator;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.StringJoiner;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** The {@link ConcurrentMap} view returned by {@link TypedStave#asMap()}, or one of a range of its keys. */
class TypedMap<K, V> extends AbstractMap<K, V> implements ConcurrentMap<K, V> {

    /** Limits {@code toString}, because debuggers call it and a store may be larger than memory. */
    private static final int MAX_ENTRIES_SHOWN = 1000;

    final Stave store;
    final KeySpace space;
    final Codec<K> keys;
    final Codec<V> values;

    /** Within the key space. Other keys are absent, and cannot be written. */
    final Bounds bounds;

    TypedMap(KeySpace space, Codec<K> keys, Codec<V> values, Bounds bounds) {
        this.store = space.store();
        this.bounds = bounds;
        this.space = space;
        this.keys = keys;
        this.values = values;
    }

    // ---- single-key operations

    @Override
    public @Nullable V get(Object key) {
        byte[] stored = storedIfInRange(key);
        return stored == null ? null : decode(store.get(stored));
    }

    @Override
    public boolean containsKey(Object key) {
        byte[] stored = storedIfInRange(key);
        return stored != null && store.contains(stored);
    }

    @Override
    public @Nullable V put(K key, V value) {
        byte[] next = values.encode(value);
        return exchange(stored(key), any -> next);
    }

    @Override
    public @Nullable V remove(Object key) {
        byte[] stored = storedIfInRange(key);
        return stored == null ? null : exchange(stored, any -> null);
    }

    @Override
    public @Nullable V replace(K key, V value) {
        byte[] next = values.encode(value);
        return exchange(stored(key), now -> now == null ? null : next);
    }

    /** Updates a key and returns its previous value. */
    private @Nullable V exchange(byte[] stored, UnaryOperator<byte @Nullable []> update) {
        AtomicReference<V> before = new AtomicReference<>();
        byte[] unused = store.update(
                stored,
                now -> {
                    before.set(decode(now)); // first, so that nothing is written if decoding fails
                    return update.apply(now);
                },
                WriteOptions.defaults());
        return before.get();
    }

    @Override
    public @Nullable V putIfAbsent(K key, V value) {
        byte[] stored = stored(key);
        byte[] first = values.encode(value);
        while (store.putIfAbsent(stored, first) == Stave.NO_VERSION) {
            V there = decode(store.get(stored));
            if (there != null) {
                return there;
            }
        }
        return null;
    }

    @Override
    public boolean remove(Object key, Object value) {
        byte[] stored = storedIfInRange(key);
        return stored != null && exchangeIf(stored, value, null);
    }

    @Override
    public boolean replace(K key, V oldValue, V newValue) {
        Objects.requireNonNull(oldValue);
        return exchangeIf(stored(key), oldValue, values.encode(newValue));
    }

    /** Replaces or removes a value if it equals the expected one, and returns whether it did. */
    private boolean exchangeIf(byte[] stored, Object expected, byte @Nullable [] next) {
        Predicate<byte[]> isExpected = matching(expected);
        for (io.stave.Entry now = store.getEntry(stored); now != null; now = store.getEntry(stored)) {
            if (!isExpected.test(now.value())) {
                return false;
            }
            long version = next == null
                    ? store.delete(stored, now.version())
                    : store.compareAndSet(stored, now.version(), next);
            if (version != Stave.NO_VERSION) {
                return true;
            }
        }
        return false;
    }

    /** Accepts the same encoding too, since a class without {@code equals} would never match its decoded copy. */
    private Predicate<byte[]> matching(@Nullable Object value) {
        byte[] encoded = encodedIfValue(value);
        return stored -> Objects.deepEquals(value, values.decode(stored)) || Arrays.equals(encoded, stored);
    }

    @SuppressWarnings("unchecked")
    private byte @Nullable [] encodedIfValue(@Nullable Object value) {
        try {
            return value == null ? null : values.encode((V) value);
        } catch (RuntimeException e) {
            return null; // a query may pass any object
        }
    }

    @Override
    public @Nullable V compute(K key, BiFunction<? super K, ? super V, ? extends V> function) {
        return update(key, now -> function.apply(key, now));
    }

    @Override
    public @Nullable V computeIfPresent(K key, BiFunction<? super K, ? super V, ? extends V> function) {
        Objects.requireNonNull(function);
        return update(key, now -> now == null ? null : function.apply(key, now));
    }

    @Override
    public @Nullable V merge(K key, V value, BiFunction<? super V, ? super V, ? extends V> function) {
        Objects.requireNonNull(value);
        Objects.requireNonNull(function); // even if the key is absent and the function is not called
        return update(key, now -> now == null ? value : function.apply(now, value));
    }

    private @Nullable V update(K key, UnaryOperator<@Nullable V> function) {
        return decode(store.update(stored(key), now -> {
            V next = function.apply(decode(now));
            return next == null ? null : values.encode(next);
        }));
    }

    /** The codec rejects a key of another type with a ClassCastException. */
    @SuppressWarnings("unchecked")
    private byte @Nullable [] storedIfInRange(Object key) {
        byte[] encoded = keys.encode((K) key);
        return bounds.contains(encoded) ? space.key(encoded) : null;
    }

    byte[] stored(Object key) {
        byte[] stored = storedIfInRange(key);
        if (stored == null) {
            throw outOfRange();
        }
        return stored;
    }

    static IllegalArgumentException outOfRange() {
        return new IllegalArgumentException("the key is outside the range of this view");
    }

    /**
     * Like {@link #storedIfInRange}, but also returns null for an invalid key, since the argument of a bulk method may
     * contain anything.
     */
    private byte @Nullable [] storedIfKey(@Nullable Object key) {
        try {
            byte[] stored = key == null ? null : storedIfInRange(key);
            return stored == null || stored.length == 0 || stored.length > Stave.MAX_KEY_LENGTH ? null : stored;
        } catch (ClassCastException | IllegalArgumentException e) {
            return null;
        }
    }

    private @Nullable V decode(byte @Nullable [] value) {
        return value == null ? null : values.decode(value);
    }

    // ---- bulk operations

    @Override
    public int size() {
        return (int) Math.min(isWhole() ? space.size() : all().count(), Integer.MAX_VALUE);
    }

    private boolean isWhole() {
        return bounds.from().length == 0 && bounds.to() == null;
    }

    @Override
    public boolean isEmpty() {
        return !keySet().iterator().hasNext();
    }

    @Override
    public void clear() {
        long unused = space.deleteRange(bounds.from(), bounds.to());
    }

    @Override
    public void putAll(Map<? extends K, ? extends V> map) {
        try (BulkWrite writes = new BulkWrite(store)) {
            map.forEach((key, value) -> writes.put(stored(key), values.encode(value)));
        }
    }

    /** Compares versions. The default implementation compares values, and loops forever if they lack {@code equals}. */
    @Override
    public void replaceAll(BiFunction<? super K, ? super V, ? extends V> function) {
        Objects.requireNonNull(function);
        try (BulkWrite writes = new BulkWrite(store);
                Range.Cursor<io.stave.Entry> entries = all().entries()) {
            for (io.stave.Entry entry : entries) {
                byte[] stored = space.key(entry.key());
                K key = keys.decode(entry.key());
                UnaryOperator<byte[]> replacement = now -> values.encode(function.apply(key, values.decode(now)));
                if (!writes.replace(stored, entry.version(), replacement.apply(entry.value()))) {
                    byte[] unused = store.update(
                            stored, now -> now == null ? null : replacement.apply(now), WriteOptions.defaults());
                }
            }
        }
    }

    @Override
    public boolean containsValue(@Nullable Object value) {
        try (Range.Cursor<io.stave.Entry> entries = all().entries()) {
            return value != null && entries.stream().map(io.stave.Entry::value).anyMatch(matching(value));
        }
    }

    @Override
    public Set<K> keySet() {
        return new KeySet();
    }

    @Override
    public Set<Map.Entry<K, V>> entrySet() {
        return new EntrySet();
    }

    @Override
    public Collection<V> values() {
        return new Values();
    }

    private Range all() {
        return range(bounds);
    }

    Range range(Bounds within) {
        Range ascending = space.range(within.from(), within.to());
        return within.descending() ? ascending.descending() : ascending;
    }

    /** Removes up to {@code limit} entries that match, but never a value other than the one that was tested. */
    private boolean removeMatching(Predicate<io.stave.Entry> test, long limit) {
        try (BulkWrite writes = new BulkWrite(store);
                Range.Cursor<io.stave.Entry> entries = all().entries()) {
            for (long removed = 0; removed < limit && entries.hasNext(); ) {
                io.stave.Entry entry = entries.next();
                byte[] stored = space.key(entry.key());
                if (test.test(entry) && removeIfUnchanged(writes, stored, entry)) {
                    removed++;
                }
            }
            return writes.changed();
        }
    }

    private boolean removeIfUnchanged(BulkWrite writes, byte[] stored, io.stave.Entry tested) {
        for (io.stave.Entry now = tested;
                now != null && Arrays.equals(now.value(), tested.value());
                now = store.getEntry(stored)) {
            if (writes.delete(stored, now.version())) {
                return true;
            }
        }
        return false;
    }

    @Override
    public String toString() {
        StringJoiner shown = new StringJoiner(", ", "{", "}");
        int left = MAX_ENTRIES_SHOWN;
        for (Map.Entry<K, V> entry : entrySet()) {
            if (left-- == 0) {
                shown.add("...");
                break;
            }
            shown.add(entry.toString());
        }
        return shown.toString();
    }

    private final class KeySet extends MapView.OfSet<K> {
        KeySet() {
            super(TypedMap.this);
        }

        @Override
        public Iterator<K> iterator() {
            return new CursorIterator<>(all().keys(), key -> key, keys::decode);
        }

        @Override
        public boolean contains(Object key) {
            return containsKey(key);
        }

        @Override
        public boolean containsAll(Collection<?> others) {
            return others.stream().map(TypedMap.this::storedIfKey).allMatch(key -> key != null && store.contains(key));
        }

        @Override
        public boolean remove(Object key) {
            byte[] stored = storedIfInRange(key);
            return stored != null && store.delete(stored) != Stave.NO_VERSION;
        }

        @Override
        public boolean removeAll(Collection<?> others) {
            try (BulkWrite writes = new BulkWrite(store)) {
                for (Object key : others) {
                    byte[] stored = storedIfKey(key);
                    if (stored != null) {
                        writes.delete(stored);
                    }
                }
                return writes.changed();
            }
        }

        @Override
        public boolean removeIf(Predicate<? super K> filter) {
            Objects.requireNonNull(filter);
            try (BulkWrite writes = new BulkWrite(store);
                    Range.Cursor<byte[]> cursor = all().keys()) {
                for (byte[] key : cursor) {
                    byte[] stored = space.key(key);
                    if (filter.test(keys.decode(key))) {
                        writes.delete(stored);
                    }
                }
                return writes.changed();
            }
        }
    }

    private final class EntrySet extends MapView.OfSet<Map.Entry<K, V>> {
        EntrySet() {
            super(TypedMap.this);
        }

        @Override
        public Iterator<Map.Entry<K, V>> iterator() {
            return new CursorIterator<>(all().entries(), io.stave.Entry::key, this::show);
        }

        private Map.Entry<K, V> show(io.stave.Entry entry) {
            return new WritableEntry(keys.decode(entry.key()), values.decode(entry.value()));
        }

        /** Returns the entry of the store that equals {@code object}, or null. */
        private io.stave.@Nullable Entry find(@Nullable Object object) {
            if (!(object instanceof Map.Entry<?, ?> entry)) {
                return null;
            }
            byte[] stored = storedIfKey(entry.getKey());
            io.stave.Entry found = stored == null ? null : store.getEntry(stored);
            return found != null && matching(entry.getValue()).test(found.value()) ? found : null;
        }

        @Override
        public boolean contains(Object object) {
            return find(object) != null;
        }

        @Override
        public boolean remove(Object object) {
            return removeAll(Collections.singleton(object));
        }

        @Override
        public boolean removeAll(Collection<?> others) {
            try (BulkWrite writes = new BulkWrite(store)) {
                for (Object object : others) {
                    io.stave.Entry found = find(object);
                    while (found != null && !writes.delete(found.key(), found.version())) {
                        found = find(object);
                    }
                }
                return writes.changed();
            }
        }

        @Override
        public boolean removeIf(Predicate<? super Map.Entry<K, V>> filter) {
            Objects.requireNonNull(filter);
            return removeMatching(entry -> filter.test(show(entry)), Long.MAX_VALUE);
        }
    }

    private final class Values extends MapView<V> {
        Values() {
            super(TypedMap.this);
        }

        @Override
        public Iterator<V> iterator() {
            return new CursorIterator<>(all().entries(), io.stave.Entry::key, entry -> values.decode(entry.value()));
        }

        @Override
        public boolean contains(Object value) {
            return containsValue(value);
        }

        @Override
        public boolean remove(Object value) {
            Predicate<byte[]> isValue = matching(value);
            return removeMatching(entry -> isValue.test(entry.value()), 1);
        }

        @Override
        public boolean removeAll(Collection<?> others) {
            return !others.isEmpty() && removeIf(others::contains);
        }

        @Override
        public boolean removeIf(Predicate<? super V> filter) {
            Objects.requireNonNull(filter);
            return removeMatching(entry -> filter.test(values.decode(entry.value())), Long.MAX_VALUE);
        }
    }

    /** An entry whose {@code setValue} writes through to the map. */
    private final class WritableEntry extends SimpleEntry<K, V> {
        private static final long serialVersionUID = 1L;

        WritableEntry(K key, V value) {
            super(key, value);
        }

        @Override
        public V setValue(V value) {
            V unused = put(getKey(), value);
            return super.setValue(value);
        }
    }

    /**
     * Adapts a cursor to an iterator. The cursor is never closed, since loops may end early; that is safe because a
     * cursor over an open store holds only memory.
     */
    private final class CursorIterator<C, T> implements Iterator<T> {
        private final Range.Cursor<C> cursor;
        private final Function<C, byte[]> keyOf;
        private final Function<C, T> shape;
        private byte @Nullable [] last;

        CursorIterator(Range.Cursor<C> cursor, Function<C, byte[]> keyOf, Function<C, T> shape) {
            this.cursor = cursor;
            this.keyOf = keyOf;
            this.shape = shape;
        }

        @Override
        public boolean hasNext() {
            return cursor.hasNext();
        }

        @Override
        public T next() {
            C next = cursor.next();
            last = space.key(keyOf.apply(next)); // a copy, because the caller may receive the same array as its key
            return shape.apply(next);
        }

        @Override
        public void remove() {
            byte[] key = last;
            if (key == null) {
                throw new IllegalStateException("nothing to remove: call next first");
            }
            last = null;
            long unused = store.delete(key);
        }
    }
}
