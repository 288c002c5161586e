package io.stave.cache;

import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import javax.cache.Cache;
import javax.cache.configuration.CacheEntryListenerConfiguration;
import javax.cache.configuration.Factory;
import javax.cache.event.CacheEntryCreatedListener;
import javax.cache.event.CacheEntryEvent;
import javax.cache.event.CacheEntryEventFilter;
import javax.cache.event.CacheEntryListener;
import javax.cache.event.CacheEntryListenerException;
import javax.cache.event.CacheEntryRemovedListener;
import javax.cache.event.CacheEntryUpdatedListener;
import javax.cache.event.EventType;
import org.jspecify.annotations.Nullable;

/** Dispatches entry events to a cache's listeners, on the thread that made the change. */
final class JCacheListeners<K, V> implements AutoCloseable {
    private final Cache<K, V> cache;
    private final Map<CacheEntryListenerConfiguration<K, V>, Listener<K, V>> listeners = new ConcurrentHashMap<>();

    private record Listener<K, V>(
            CacheEntryListener<? super K, ? super V> listener,
            @Nullable CacheEntryEventFilter<? super K, ? super V> filter) {}

    JCacheListeners(Cache<K, V> cache) {
        this.cache = cache;
    }

    boolean isEmpty() {
        return listeners.isEmpty();
    }

    void add(CacheEntryListenerConfiguration<K, V> configuration) {
        Factory<CacheEntryEventFilter<? super K, ? super V>> filter = configuration.getCacheEntryEventFilterFactory();
        Listener<K, V> listener = new Listener<>(
                configuration.getCacheEntryListenerFactory().create(), filter == null ? null : filter.create());
        if (listeners.putIfAbsent(configuration, listener) != null) {
            throw new IllegalArgumentException("this listener is already registered");
        }
    }

    void remove(CacheEntryListenerConfiguration<K, V> configuration) {
        Listener<K, V> unused = listeners.remove(configuration);
    }

    /** Dispatches an event. For a removal, {@code value} is the old value. */
    @SuppressWarnings("unchecked")
    void dispatch(EventType type, K key, V value, @Nullable V before) {
        for (Listener<K, V> each : listeners.values()) {
            Event<K, V> event = new Event<>(cache, type, key, value, before);
            try {
                if (each.filter != null && !each.filter.evaluate(event)) {
                    continue;
                }
                List<CacheEntryEvent<? extends K, ? extends V>> events = List.of(event);
                if (type == EventType.CREATED && each.listener instanceof CacheEntryCreatedListener<?, ?> listener) {
                    ((CacheEntryCreatedListener<K, V>) listener).onCreated(events);
                } else if (type == EventType.UPDATED
                        && each.listener instanceof CacheEntryUpdatedListener<?, ?> listener) {
                    ((CacheEntryUpdatedListener<K, V>) listener).onUpdated(events);
                } else if (type == EventType.REMOVED
                        && each.listener instanceof CacheEntryRemovedListener<?, ?> listener) {
                    ((CacheEntryRemovedListener<K, V>) listener).onRemoved(events);
                }
            } catch (CacheEntryListenerException e) {
                throw e;
            } catch (RuntimeException e) {
                throw new CacheEntryListenerException("a cache listener failed: " + e, e);
            }
        }
    }

    @Override
    public void close() {
        listeners.values().forEach(each -> JCache.closeAll(each.listener, each.filter));
        listeners.clear();
    }

    private static final class Event<K, V> extends CacheEntryEvent<K, V> {
        private static final long serialVersionUID = 1L;

        private final transient K key;
        private final transient V value;
        private final transient @Nullable V before;

        Event(Cache<K, V> cache, EventType type, K key, V value, @Nullable V before) {
            super(cache, type);
            this.key = key;
            this.value = value;
            this.before = before;
        }

        @Override
        public K getKey() {
            return key;
        }

        @Override
        public V getValue() {
            return value;
        }

        @Override
        public @Nullable V getOldValue() {
            return before;
        }

        @Override
        public boolean isOldValueAvailable() {
            return before != null;
        }

        @Override
        public <T> T unwrap(Class<T> type) {
            if (type.isInstance(this)) {
                return type.cast(this);
            }
            throw new IllegalArgumentException("cannot unwrap this event to " + type.getName());
        }
    }
}
