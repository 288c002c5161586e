package io.stave;

import io.stave.internal.Bounds;
import java.util.Comparator;
import java.util.Map;
import java.util.NavigableSet;
import java.util.NoSuchElementException;
import java.util.concurrent.ConcurrentNavigableMap;
import org.jspecify.annotations.Nullable;

/**
 * The view returned by {@link TypedStave#asNavigableMap()}. Its submaps and its reverse differ only in their bounds.
 */
final class TypedNavigableMap<K, V> extends TypedMap<K, V> implements ConcurrentNavigableMap<K, V> {

    /** The value of each key that is added through the key set, or null if that cannot add. */
    final byte @Nullable [] setValue;

    TypedNavigableMap(KeySpace space, Codec<K> keys, Codec<V> values, Bounds bounds, byte @Nullable [] setValue) {
        super(space, keys, values, bounds);
        this.setValue = setValue;
    }

    private TypedNavigableMap<K, V> with(Bounds other) {
        return new TypedNavigableMap<>(space, keys, values, other, setValue);
    }

    @Override
    public Comparator<? super K> comparator() {
        return (one, other) -> bounds.order(keys.encode(one), keys.encode(other));
    }

    // ---- navigation

    private Bounds ceiling(K key) {
        return bounds.startAt(keys.encode(key));
    }

    private Bounds higher(K key) {
        return bounds.after(keys.encode(key));
    }

    private Bounds floor(K key) {
        return bounds.reversed().startAt(keys.encode(key));
    }

    private Bounds lower(K key) {
        return bounds.reversed().after(keys.encode(key));
    }

    private Map.@Nullable Entry<K, V> firstEntry(Bounds within) {
        io.stave.Entry first = range(within).first();
        return first == null ? null : decode(first);
    }

    private Map.Entry<K, V> decode(io.stave.Entry entry) {
        return new SimpleImmutableEntry<>(keys.decode(entry.key()), values.decode(entry.value()));
    }

    /** Reads no value. */
    private @Nullable K firstKey(Bounds within) {
        try (Range.Cursor<byte[]> cursor = range(within).keys()) {
            return cursor.hasNext() ? keys.decode(cursor.next()) : null;
        }
    }

    private K requireKey(Bounds within) {
        K key = firstKey(within);
        if (key == null) {
            throw new NoSuchElementException("the map is empty");
        }
        return key;
    }

    /** Only one caller can delete a version, so none gets an entry that another has got. */
    private Map.@Nullable Entry<K, V> poll(Bounds within) {
        Range range = range(within);
        for (io.stave.Entry first = range.first(); first != null; first = range.first()) {
            byte[] stored = space.key(first.key());
            Map.Entry<K, V> decoded = decode(first); // first, so that nothing is deleted if decoding fails
            if (store.delete(stored, first.version()) != Stave.NO_VERSION) {
                return decoded;
            }
        }
        return null;
    }

    @Override
    public Map.@Nullable Entry<K, V> lowerEntry(K key) {
        return firstEntry(lower(key));
    }

    @Override
    public @Nullable K lowerKey(K key) {
        return firstKey(lower(key));
    }

    @Override
    public Map.@Nullable Entry<K, V> floorEntry(K key) {
        return firstEntry(floor(key));
    }

    @Override
    public @Nullable K floorKey(K key) {
        return firstKey(floor(key));
    }

    @Override
    public Map.@Nullable Entry<K, V> ceilingEntry(K key) {
        return firstEntry(ceiling(key));
    }

    @Override
    public @Nullable K ceilingKey(K key) {
        return firstKey(ceiling(key));
    }

    @Override
    public Map.@Nullable Entry<K, V> higherEntry(K key) {
        return firstEntry(higher(key));
    }

    @Override
    public @Nullable K higherKey(K key) {
        return firstKey(higher(key));
    }

    @Override
    public Map.@Nullable Entry<K, V> firstEntry() {
        return firstEntry(bounds);
    }

    @Override
    public K firstKey() {
        return requireKey(bounds);
    }

    @Override
    public Map.@Nullable Entry<K, V> pollFirstEntry() {
        return poll(bounds);
    }

    @Override
    public Map.@Nullable Entry<K, V> lastEntry() {
        return firstEntry(bounds.reversed());
    }

    @Override
    public K lastKey() {
        return requireKey(bounds.reversed());
    }

    @Override
    public Map.@Nullable Entry<K, V> pollLastEntry() {
        return poll(bounds.reversed());
    }

    // ---- views

    /** Cuts off the keys before one, in the order of {@code within}. */
    private Bounds tail(Bounds within, K key, boolean inclusive) {
        byte[] encoded = keys.encode(key);
        // A bound may name a key at which this view ends, but it may not include that key.
        boolean touches = Bounds.compare(Bounds.successor(encoded), within.from()) >= 0
                && Bounds.compare(encoded, within.to()) <= 0;
        boolean before = within.descending()
                ? Bounds.compare(encoded, within.to()) >= 0
                : Bounds.compare(encoded, within.from()) < 0;
        if (!touches || (inclusive && before)) {
            throw outOfRange();
        }
        return inclusive ? within.startAt(encoded) : within.after(encoded);
    }

    private Bounds head(K key, boolean inclusive) {
        return tail(bounds.reversed(), key, inclusive).reversed();
    }

    @Override
    public TypedNavigableMap<K, V> subMap(K from, boolean fromInclusive, K to, boolean toInclusive) {
        if (comparator().compare(from, to) > 0) {
            throw new IllegalArgumentException("the first bound is after the second, in the order of the encoded keys");
        }
        Bounds head = head(to, toInclusive);
        return with(tail(bounds, from, fromInclusive).intersect(head.from(), head.to()));
    }

    @Override
    public TypedNavigableMap<K, V> headMap(K to, boolean inclusive) {
        return with(head(to, inclusive));
    }

    @Override
    public TypedNavigableMap<K, V> tailMap(K from, boolean inclusive) {
        return with(tail(bounds, from, inclusive));
    }

    @Override
    public TypedNavigableMap<K, V> subMap(K from, K to) {
        return subMap(from, true, to, false);
    }

    @Override
    public TypedNavigableMap<K, V> headMap(K to) {
        return headMap(to, false);
    }

    @Override
    public TypedNavigableMap<K, V> tailMap(K from) {
        return tailMap(from, true);
    }

    @Override
    public TypedNavigableMap<K, V> descendingMap() {
        return with(bounds.reversed());
    }

    @Override
    public NavigableSet<K> keySet() {
        return new NavigableKeySet<>(this, super.keySet());
    }

    @Override
    public NavigableSet<K> navigableKeySet() {
        return keySet();
    }

    @Override
    public NavigableSet<K> descendingKeySet() {
        return descendingMap().keySet();
    }
}
