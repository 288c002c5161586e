package io.stave.cache;

import io.stave.Range;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import javax.cache.Cache;
import javax.cache.CacheException;
import javax.cache.CacheManager;
import javax.cache.configuration.CacheEntryListenerConfiguration;
import javax.cache.configuration.Configuration;
import javax.cache.configuration.MutableConfiguration;
import javax.cache.integration.CacheLoader;
import javax.cache.integration.CacheWriter;
import javax.cache.integration.CompletionListener;
import javax.cache.processor.EntryProcessor;
import javax.cache.processor.EntryProcessorException;
import javax.cache.processor.EntryProcessorResult;
import org.jspecify.annotations.Nullable;

/**
 * One cache of a {@link JCacheManager}. What changes a key does so under the lock that {@link CacheSpace} has for it.
 */
final class JCache<K, V> implements Cache<K, V> {
    private final JCacheManager manager;
    private final String name;
    private final CacheSpace space;
    private final JCacheEntries<K, V> entries;
    private final JCacheListeners<K, V> listeners = new JCacheListeners<>(this);
    private final JCacheStatistics statistics;
    private final JCacheBeans beans;
    final MutableConfiguration<K, V> configuration;
    private volatile boolean closed;

    JCache(
            JCacheManager manager,
            String name,
            MutableConfiguration<K, V> configuration,
            CacheSpace space,
            CacheOptions options) {
        this.manager = manager;
        this.name = name;
        this.configuration = configuration;
        this.space = space;
        this.statistics = new JCacheStatistics(space::evictions);
        this.entries =
                new JCacheEntries<>(space, options, manager.getClassLoader(), configuration, listeners, statistics);
        this.beans = new JCacheBeans(manager.getURI(), name, configuration, statistics);
        configuration.getCacheEntryListenerConfigurations().forEach(listeners::add);
        enableStatistics(configuration.isStatisticsEnabled());
        enableManagement(configuration.isManagementEnabled());
    }

    void enableStatistics(boolean enabled) {
        MutableConfiguration<K, V> unused = configuration.setStatisticsEnabled(enabled);
        statistics.enabled = enabled;
        beans.showStatistics(enabled);
    }

    void enableManagement(boolean enabled) {
        MutableConfiguration<K, V> unused = configuration.setManagementEnabled(enabled);
        beans.showConfiguration(enabled);
    }

    // ---- what all methods are made of

    private void ensureOpen() {
        if (closed) {
            throw new IllegalStateException("the cache " + name + " is closed");
        }
    }

    private byte[] stored(K key) {
        ensureOpen();
        return entries.stored(key);
    }

    private byte[] encoded(V value) {
        ensureOpen();
        return entries.encoded(value);
    }

    /** What to put in the place of what was found, or nothing. */
    private @Nullable V exchange(K key, V next, boolean ifAbsent, boolean ifPresent) {
        byte[] stored = stored(key);
        byte[] encoded = encoded(next);
        long begun = System.nanoTime();
        return space.locked(stored, () -> {
            V found = entries.find(stored);
            (found == null ? statistics.misses : statistics.hits).add(begun);
            if (found == null ? ifAbsent : ifPresent) {
                entries.write(key, next);
                if (entries.keep(key, stored, next, encoded)) {
                    statistics.puts.add(begun);
                }
            }
            return found;
        });
    }

    /** Does something if a value is the expected one. */
    private boolean ifEqual(K key, V expected, Consumer<byte[]> work) {
        byte[] stored = stored(key);
        Object unused = JCacheEntries.checked(configuration.getValueType(), expected, "value");
        long begun = System.nanoTime();
        return space.locked(stored, () -> {
            V found = entries.find(stored);
            (found == null ? statistics.misses : statistics.hits).add(begun);
            boolean equal = Objects.deepEquals(expected, found);
            if (equal) {
                work.accept(stored);
            } else if (found != null) {
                entries.accessed(stored);
            }
            return equal;
        });
    }

    // ---- one key

    @Override
    public @Nullable V get(K key) {
        byte[] stored = stored(key);
        long begun = System.nanoTime();
        V found = entries.find(stored);
        if (found != null) {
            entries.accessed(stored);
            statistics.hits.add(begun);
            return found;
        }
        statistics.misses.add(begun);
        return configuration.isReadThrough() ? entries.load(key, stored) : null;
    }

    @Override
    public boolean containsKey(K key) {
        return space.contains(stored(key));
    }

    @Override
    public void put(K key, V value) {
        byte[] stored = stored(key);
        byte[] encoded = encoded(value);
        long begun = System.nanoTime();
        boolean unused = space.locked(stored, () -> {
            entries.write(key, value);
            boolean kept = entries.keep(key, stored, value, encoded);
            if (kept) {
                statistics.puts.add(begun);
            }
            return kept;
        });
    }

    @Override
    public @Nullable V getAndPut(K key, V value) {
        return exchange(key, value, true, true);
    }

    @Override
    public boolean putIfAbsent(K key, V value) {
        return exchange(key, value, true, false) == null;
    }

    @Override
    public @Nullable V getAndReplace(K key, V value) {
        return exchange(key, value, false, true);
    }

    @Override
    public boolean replace(K key, V value) {
        return exchange(key, value, false, true) != null;
    }

    @Override
    public boolean replace(K key, V oldValue, V newValue) {
        byte[] encoded = encoded(newValue);
        long begun = System.nanoTime();
        return ifEqual(key, oldValue, stored -> {
            entries.write(key, newValue);
            if (entries.keep(key, stored, newValue, encoded)) {
                statistics.puts.add(begun);
            }
        });
    }

    @Override
    public boolean remove(K key) {
        byte[] stored = stored(key);
        long begun = System.nanoTime();
        return space.locked(stored, () -> {
            entries.writeDelete(key);
            return entries.drop(key, stored, begun);
        });
    }

    @Override
    public boolean remove(K key, V oldValue) {
        long begun = System.nanoTime();
        return ifEqual(key, oldValue, stored -> {
            entries.writeDelete(key);
            boolean unused = entries.drop(key, stored, begun);
        });
    }

    @Override
    public @Nullable V getAndRemove(K key) {
        byte[] stored = stored(key);
        long begun = System.nanoTime();
        return space.locked(stored, () -> {
            V found = entries.find(stored);
            (found == null ? statistics.misses : statistics.hits).add(begun);
            entries.writeDelete(key);
            boolean unused = entries.drop(key, stored, begun);
            return found;
        });
    }

    @Override
    public <T> @Nullable T invoke(K key, EntryProcessor<K, V, T> processor, Object... arguments) {
        byte[] stored = stored(key);
        Objects.requireNonNull(processor, "processor");
        long begun = System.nanoTime();
        return space.locked(stored, () -> {
            V found = entries.find(stored);
            (found == null ? statistics.misses : statistics.hits).add(begun);
            UnaryOperator<@Nullable V> load = there -> {
                CacheLoader<K, V> source = configuration.isReadThrough() ? entries.loader : null;
                return source == null ? null : JCacheEntries.loading(() -> source.load(key));
            };
            JCacheEntry<K, V> entry = new JCacheEntry<>(key, found, load);
            T result;
            try {
                result = processor.process(entry, arguments);
            } catch (CacheException e) {
                throw e;
            } catch (RuntimeException e) {
                throw new EntryProcessorException(e);
            }
            entries.apply(entry, stored, begun);
            return result;
        });
    }

    // ---- many keys

    private Map<K, byte[]> stored(Collection<? extends K> keys) {
        ensureOpen();
        Map<K, byte[]> stored = new LinkedHashMap<>();
        keys.forEach(key -> stored.put(key, stored(key)));
        return stored;
    }

    @Override
    public Map<K, V> getAll(Set<? extends K> keys) {
        Map<K, V> found = new HashMap<>();
        for (K key : stored(keys).keySet()) {
            V value = get(key);
            if (value != null) {
                found.put(key, value);
            }
        }
        return found;
    }

    @Override
    public void putAll(Map<? extends K, ? extends V> map) {
        ensureOpen();
        Map<K, byte[]> stored = stored(map.keySet());
        Map<K, byte[]> encoded = new HashMap<>();
        map.forEach((key, value) -> encoded.put(key, encoded(value)));
        long begun = System.nanoTime();
        space.locked(stored.values(), () -> {
            List<Entry<? extends K, ? extends V>> pairs = new ArrayList<>();
            map.forEach((key, value) -> pairs.add(new JCacheEntries.Pair<>(key, value)));
            entries.each(stored, pairs, Entry::getKey, CacheWriter::writeAll, key -> {
                V value = Objects.requireNonNull(map.get(key));
                if (entries.keep(
                        key,
                        Objects.requireNonNull(stored.get(key)),
                        value,
                        Objects.requireNonNull(encoded.get(key)))) {
                    statistics.puts.add(begun);
                }
            });
        });
    }

    @Override
    public void removeAll(Set<? extends K> keys) {
        Map<K, byte[]> stored = stored(keys);
        long begun = System.nanoTime();
        space.locked(
                stored.values(),
                () -> entries.each(
                        stored, new ArrayList<>(stored.keySet()), key -> key, CacheWriter::deleteAll, key -> {
                            boolean unused = entries.drop(key, Objects.requireNonNull(stored.get(key)), begun);
                        }));
    }

    @Override
    public void removeAll() {
        ensureOpen();
        Set<K> keys = new HashSet<>();
        forEachKey(keys::add);
        removeAll(keys);
    }

    private void forEachKey(Consumer<K> work) {
        try (Range.Cursor<byte[]> stored = space.keys()) {
            stored.forEachRemaining(key -> work.accept(entries.key(key)));
        }
    }

    @Override
    public void clear() {
        ensureOpen();
        space.clear();
    }

    @Override
    public void loadAll(Set<? extends K> keys, boolean replace, @Nullable CompletionListener listener) {
        Map<K, byte[]> stored = stored(keys);
        CacheLoader<K, V> source = entries.loader;
        CompletableFuture<Void> loaded = source == null
                ? CompletableFuture.completedFuture(null)
                : CompletableFuture.runAsync(() -> {
                    if (!replace) {
                        stored.values().removeIf(space::contains);
                    }
                    JCacheEntries.loading(() -> source.loadAll(stored.keySet())).forEach((key, value) -> {
                        if (value != null) {
                            byte[] bytes = stored(key);
                            byte[] encoded = encoded(value);
                            boolean unused = space.locked(bytes, () -> entries.keep(key, bytes, value, encoded));
                        }
                    });
                });
        CompletableFuture<Void> unused = loaded.whenComplete((done, failure) -> {
            if (listener != null && failure == null) {
                listener.onCompletion();
            } else if (listener != null) {
                listener.onException(
                        failure.getCause() instanceof Exception cause ? cause : new CacheException(failure));
            }
        });
    }

    @Override
    public <T> Map<K, EntryProcessorResult<T>> invokeAll(
            Set<? extends K> keys, EntryProcessor<K, V, T> processor, Object... arguments) {
        Objects.requireNonNull(processor, "processor");
        Map<K, EntryProcessorResult<T>> results = new HashMap<>();
        for (K key : stored(keys).keySet()) {
            try {
                T result = invoke(key, processor, arguments);
                if (result != null) {
                    results.put(key, () -> result);
                }
            } catch (RuntimeException e) {
                results.put(key, () -> {
                    throw e instanceof EntryProcessorException ? e : new EntryProcessorException(e);
                });
            }
        }
        return results;
    }

    @Override
    public Iterator<Entry<K, V>> iterator() {
        ensureOpen();
        return new Walk(space.keys());
    }

    // ---- the cache

    @Override
    public void registerCacheEntryListener(CacheEntryListenerConfiguration<K, V> listener) {
        ensureOpen();
        listeners.add(listener);
        MutableConfiguration<K, V> unused = configuration.addCacheEntryListenerConfiguration(listener);
    }

    @Override
    public void deregisterCacheEntryListener(CacheEntryListenerConfiguration<K, V> listener) {
        ensureOpen();
        listeners.remove(listener);
        MutableConfiguration<K, V> unused = configuration.removeCacheEntryListenerConfiguration(listener);
    }

    @Override
    public <C extends Configuration<K, V>> C getConfiguration(Class<C> type) {
        return type.cast(unwrapped(new MutableConfiguration<>(configuration), type));
    }

    static <T> T unwrapped(Object whole, Class<T> type) {
        if (type.isInstance(whole)) {
            return type.cast(whole);
        }
        throw new IllegalArgumentException("this is no " + type.getName());
    }

    @Override
    public <T> T unwrap(Class<T> type) {
        return unwrapped(this, type);
    }

    @Override
    public String getName() {
        return name;
    }

    @Override
    public CacheManager getCacheManager() {
        return manager;
    }

    @Override
    public boolean isClosed() {
        return closed;
    }

    @Override
    public void close() {
        if (!closed) {
            closed = true;
            manager.closed(this);
            beans.showStatistics(false);
            beans.showConfiguration(false);
            listeners.close();
            entries.close();
        }
    }

    /** Closes what the application has given, where that can be closed. */
    static void closeAll(@Nullable Object... given) {
        for (Object each : given) {
            if (each instanceof Closeable closeable) {
                try {
                    closeable.close();
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            }
        }
    }

    /** Nobody closes its cursor, which holds nothing but memory. */
    private final class Walk implements Iterator<Entry<K, V>> {
        private final Range.Cursor<byte[]> keys;
        private @Nullable Entry<K, V> next;
        private @Nullable Entry<K, V> last;

        Walk(Range.Cursor<byte[]> keys) {
            this.keys = keys;
        }

        @Override
        public boolean hasNext() {
            while (next == null && keys.hasNext()) {
                byte[] stored = keys.next();
                V value = entries.find(stored);
                next = value == null ? null : new JCacheEntries.Pair<>(entries.key(stored), value);
            }
            return next != null;
        }

        @Override
        public Entry<K, V> next() {
            ensureOpen();
            long begun = System.nanoTime();
            if (!hasNext()) {
                throw new NoSuchElementException();
            }
            Entry<K, V> found = Objects.requireNonNull(next);
            entries.accessed(stored(found.getKey()));
            statistics.hits.add(begun);
            last = found;
            next = null;
            return found;
        }

        @Override
        public void remove() {
            if (last == null) {
                throw new IllegalStateException("there is nothing to remove: call next first");
            }
            boolean unused = JCache.this.remove(last.getKey());
            last = null;
        }
    }
}
