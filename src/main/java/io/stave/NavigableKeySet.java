package io.stave;

import java.util.Collection;
import java.util.Comparator;
import java.util.Iterator;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The keys of a {@link TypedNavigableMap}, and the view returned by {@link KeySpace#asSet}. */
final class NavigableKeySet<E> extends MapView.OfSet<E> implements NavigableSet<E> {

    private final TypedNavigableMap<E, ?> map;

    /** The same keys, without navigation. */
    private final Set<E> keys;

    NavigableKeySet(TypedNavigableMap<E, ?> map, Set<E> keys) {
        super(map);
        this.map = map;
        this.keys = keys;
    }

    private byte[] value() {
        byte[] value = map.setValue;
        if (value == null) {
            throw new UnsupportedOperationException("the keys of a map cannot be added without their values");
        }
        return value;
    }

    @Override
    public boolean add(E element) {
        byte[] value = value();
        return map.store.putIfAbsent(map.stored(element), value) != Stave.NO_VERSION;
    }

    @Override
    public boolean addAll(Collection<? extends E> elements) {
        try (BulkWrite writes = new BulkWrite(map.store)) {
            elements.forEach(element -> {
                byte[] value = value();
                boolean unused = writes.replace(map.stored(element), Stave.NO_VERSION, value);
            });
            return writes.changed();
        }
    }

    @Override
    public Iterator<E> iterator() {
        return keys.iterator();
    }

    @Override
    public boolean contains(Object element) {
        return keys.contains(element);
    }

    @Override
    public boolean containsAll(Collection<?> elements) {
        return keys.containsAll(elements);
    }

    @Override
    public boolean remove(Object element) {
        return keys.remove(element);
    }

    @Override
    public boolean removeAll(Collection<?> elements) {
        return keys.removeAll(elements);
    }

    @Override
    public boolean removeIf(Predicate<? super E> filter) {
        return keys.removeIf(filter);
    }

    @Override
    public Comparator<? super E> comparator() {
        return map.comparator();
    }

    @Override
    public E first() {
        return map.firstKey();
    }

    @Override
    public E last() {
        return map.lastKey();
    }

    @Override
    public @Nullable E lower(E element) {
        return map.lowerKey(element);
    }

    @Override
    public @Nullable E floor(E element) {
        return map.floorKey(element);
    }

    @Override
    public @Nullable E ceiling(E element) {
        return map.ceilingKey(element);
    }

    @Override
    public @Nullable E higher(E element) {
        return map.higherKey(element);
    }

    @Override
    public @Nullable E pollFirst() {
        return keyOf(map.pollFirstEntry());
    }

    @Override
    public @Nullable E pollLast() {
        return keyOf(map.pollLastEntry());
    }

    private @Nullable E keyOf(Map.@Nullable Entry<E, ?> entry) {
        return entry == null ? null : entry.getKey();
    }

    @Override
    public NavigableSet<E> descendingSet() {
        return map.descendingKeySet();
    }

    @Override
    public Iterator<E> descendingIterator() {
        return descendingSet().iterator();
    }

    @Override
    public NavigableSet<E> subSet(E from, boolean fromInclusive, E to, boolean toInclusive) {
        return map.subMap(from, fromInclusive, to, toInclusive).keySet();
    }

    @Override
    public NavigableSet<E> headSet(E to, boolean inclusive) {
        return map.headMap(to, inclusive).keySet();
    }

    @Override
    public NavigableSet<E> tailSet(E from, boolean inclusive) {
        return map.tailMap(from, inclusive).keySet();
    }

    @Override
    public NavigableSet<E> subSet(E from, E to) {
        return map.subMap(from, to).keySet();
    }

    @Override
    public NavigableSet<E> headSet(E to) {
        return map.headMap(to).keySet();
    }

    @Override
    public NavigableSet<E> tailSet(E from) {
        return map.tailMap(from).keySet();
    }
}
