package io.stave;

import java.util.AbstractCollection;
import java.util.Collection;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.Spliterator;
import java.util.Spliterators;
import org.jspecify.annotations.Nullable;

/**
 * Base class for the collection views of a {@link TypedMap}. It avoids relying on the size, which can change
 * concurrently.
 */
abstract class MapView<T> extends AbstractCollection<T> {

    private final Map<?, ?> map;

    MapView(Map<?, ?> map) {
        this.map = map;
    }

    @Override
    public int size() {
        return map.size();
    }

    @Override
    public boolean isEmpty() {
        return map.isEmpty();
    }

    @Override
    public void clear() {
        map.clear();
    }

    @Override
    public boolean retainAll(Collection<?> others) {
        Objects.requireNonNull(others);
        return removeIf(element -> !others.contains(element));
    }

    @Override
    public Object[] toArray() {
        return stream().toArray();
    }

    @Override
    public <A> A[] toArray(A[] array) {
        return stream().toList().toArray(array);
    }

    @Override
    public Spliterator<T> spliterator() {
        int distinct = this instanceof Set ? Spliterator.DISTINCT : 0;
        return Spliterators.spliteratorUnknownSize(
                iterator(), Spliterator.ORDERED | Spliterator.NONNULL | Spliterator.CONCURRENT | distinct);
    }

    /** A view whose elements are distinct. */
    abstract static class OfSet<T> extends MapView<T> implements Set<T> {

        OfSet(Map<?, ?> map) {
            super(map);
        }

        @Override
        public boolean equals(@Nullable Object other) {
            return other == this || (other instanceof Set<?> set && containsAll(set) && set.size() == size());
        }

        @Override
        public int hashCode() {
            return stream().mapToInt(Object::hashCode).sum();
        }
    }
}
