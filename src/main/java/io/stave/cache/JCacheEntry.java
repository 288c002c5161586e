package io.stave.cache;

import java.util.Objects;
import java.util.function.UnaryOperator;
import javax.cache.processor.MutableEntry;
import org.jspecify.annotations.Nullable;

/** The mutable entry passed to an entry processor, which records the change to apply. */
final class JCacheEntry<K, V> implements MutableEntry<K, V> {

    /** What the processor did to the entry. */
    enum Change {
        NONE,
        READ,
        LOADED,
        SET,
        REMOVED
    }

    private final K key;
    private final boolean existed;
    private final UnaryOperator<@Nullable V> load;
    private @Nullable V value;
    private Change change = Change.NONE;

    JCacheEntry(K key, @Nullable V value, UnaryOperator<@Nullable V> load) {
        this.key = key;
        this.value = value;
        this.existed = value != null;
        this.load = load;
    }

    Change change() {
        return change;
    }

    @Nullable
    V value() {
        return value;
    }

    @Override
    public K getKey() {
        return key;
    }

    @Override
    public boolean exists() {
        return value != null;
    }

    @Override
    public @Nullable V getValue() {
        if (change == Change.NONE) {
            if (value == null) {
                value = load.apply(null);
                change = value == null ? Change.NONE : Change.LOADED;
            } else {
                change = Change.READ;
            }
        }
        return value;
    }

    @Override
    public void setValue(V next) {
        value = Objects.requireNonNull(next, "value");
        change = Change.SET;
    }

    @Override
    public void remove() {
        // Removing an entry that this processor created is a no-op.
        change = !existed && (change == Change.SET || change == Change.LOADED) ? Change.NONE : Change.REMOVED;
        value = null;
    }

    @Override
    public <T> T unwrap(Class<T> type) {
        if (type.isInstance(this)) {
            return type.cast(this);
        }
        throw new IllegalArgumentException("cannot unwrap this entry to " + type.getName());
    }
}
