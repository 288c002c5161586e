package io.stave.cache;

import io.stave.Range;
import io.stave.cache.CacheSpace.Hit;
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
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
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

/** A JSR 107 cache, managed by a {@link JCacheManager}. Every change to a key is made under that key's lock. */
final class JCache<K, V> implements Cache<K, V> {
    private static final int MAX_LOADER_THREADS = 4;

    private final JCacheManager manager;
    private final String name;
    private final CacheSpace space;
    private final JCacheEntries<K, V> entries;
    private final JCacheListeners<K, V> listeners = new JCacheListeners<>(this);
    private final JCacheStatistics statistics;
    private final JCacheBeans beans;
    private final ThreadPoolExecutor loaderThreads = newLoaderThreads();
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
        this.entries = new JCacheEntries<>(space, options, configuration, listeners, statistics);
        this.beans = new JCacheBeans(manager.getURI(), name, configuration, statistics);
        configuration.getCacheEntryListenerConfigurations().forEach(listeners::add);
        enableStatistics(configuration.isStatisticsEnabled());
        enableManagement(configuration.isManagementEnabled());
    }

    /** Loaders block, so they do not run on the common pool. Idle threads time out. */
    private static ThreadPoolExecutor newLoaderThreads() {
        ThreadPoolExecutor threads = new ThreadPoolExecutor(
                MAX_LOADER_THREADS, MAX_LOADER_THREADS, 1, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), task -> {
                    Thread thread = new Thread(task, "stave-cache-loader");
                    thread.setDaemon(true);
                    return thread;
                });
        threads.allowCoreThreadTimeOut(true);
        return threads;
    }

    void enableStatistics(boolean enabled) {
        MutableConfiguration<K, V> unused = configuration.setStatisticsEnabled(enabled);
        statistics.enabled = enabled;
        beans.setStatisticsEnabled(enabled);
    }

    void enableManagement(boolean enabled) {
        MutableConfiguration<K, V> unused = configuration.setManagementEnabled(enabled);
        beans.setConfigurationEnabled(enabled);
    }

    // ---- shared helpers

    private void ensureOpen() {
        if (closed) {
            throw new IllegalStateException("the cache " + name + " is closed");
        }
    }

    private CacheKey toCacheKey(K key) {
        ensureOpen();
        return entries.toCacheKey(key);
    }

    private byte[] encode(V value) {
        ensureOpen();
        return entries.encode(value);
    }

    /** Stores a value if the key's presence matches the flags. Returns the previous value, or null. */
    private @Nullable V exchange(K key, V next, boolean ifAbsent, boolean ifPresent) {
        CacheKey stored = toCacheKey(key);
        byte[] encoded = entries.encodeOrDiscard(next, ifPresent ? List.of(stored) : List.of());
        long begun = System.nanoTime();
        return space.locks.locked(stored, () -> {
            V found = entries.find(stored);
            (found == null ? statistics.misses : statistics.hits).add(begun);
            if (found == null ? ifAbsent : ifPresent) {
                entries.write(key, next);
                if (entries.store(key, stored, next, encoded)) {
                    statistics.puts.add(begun);
                }
            }
            return found;
        });
    }

    /** Runs {@code work} under the key's lock if the current value equals {@code expected}. */
    private boolean ifEqual(K key, V expected, Consumer<CacheKey> work) {
        CacheKey stored = toCacheKey(key);
        Object unused = JCacheEntries.checked(configuration.getValueType(), expected, "value");
        long begun = System.nanoTime();
        return space.locks.locked(stored, () -> {
            Hit hit = entries.lookup(stored);
            V found = entries.valueOf(hit);
            (found == null ? statistics.misses : statistics.hits).add(begun);
            boolean equal = Objects.deepEquals(expected, found);
            if (equal) {
                work.accept(stored);
            } else if (hit != null) {
                entries.onAccess(stored, hit);
            }
            return equal;
        });
    }

    // ---- single-key operations

    @Override
    public @Nullable V get(K key) {
        CacheKey stored = toCacheKey(key);
        V found = read(stored);
        return found == null && configuration.isReadThrough() ? entries.load(key, stored) : found;
    }

    private @Nullable V read(CacheKey stored) {
        long begun = System.nanoTime();
        Hit hit = entries.lookup(stored);
        if (hit != null) {
            entries.onAccess(stored, hit);
        }
        (hit == null ? statistics.misses : statistics.hits).add(begun);
        return entries.valueOf(hit);
    }

    @Override
    public boolean containsKey(K key) {
        return entries.contains(toCacheKey(key));
    }

    @Override
    public void put(K key, V value) {
        CacheKey stored = toCacheKey(key);
        byte[] encoded = entries.encodeOrDiscard(value, List.of(stored));
        long begun = System.nanoTime();
        boolean unused = space.locks.locked(stored, () -> {
            entries.write(key, value);
            boolean kept = entries.store(key, stored, value, encoded);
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
        byte[] encoded = encode(newValue);
        long begun = System.nanoTime();
        return ifEqual(key, oldValue, stored -> {
            entries.write(key, newValue);
            if (entries.store(key, stored, newValue, encoded)) {
                statistics.puts.add(begun);
            }
        });
    }

    @Override
    public boolean remove(K key) {
        CacheKey stored = toCacheKey(key);
        long begun = System.nanoTime();
        return space.locks.locked(stored, () -> {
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
        CacheKey stored = toCacheKey(key);
        long begun = System.nanoTime();
        return space.locks.locked(stored, () -> {
            V found = entries.find(stored);
            (found == null ? statistics.misses : statistics.hits).add(begun);
            entries.writeDelete(key);
            boolean unused = entries.drop(key, stored, begun);
            return found;
        });
    }

    @Override
    public <T> @Nullable T invoke(K key, EntryProcessor<K, V, T> processor, Object... arguments) {
        CacheKey stored = toCacheKey(key);
        Objects.requireNonNull(processor, "processor");
        long begun = System.nanoTime();
        return space.locks.locked(stored, () -> {
            long generation = space.generation();
            Hit hit = entries.lookup(stored);
            V found = entries.valueOf(hit);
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
            entries.apply(entry, stored, hit, generation, begun);
            return result;
        });
    }

    // ---- bulk operations

    private Map<K, CacheKey> toCacheKey(Collection<? extends K> keys) {
        ensureOpen();
        Map<K, CacheKey> stored = new LinkedHashMap<>();
        keys.forEach(key -> stored.put(key, toCacheKey(key)));
        return stored;
    }

    @Override
    public Map<K, V> getAll(Set<? extends K> keys) {
        Map<K, V> found = new HashMap<>();
        Map<K, CacheKey> missed = new LinkedHashMap<>();
        Map<K, CacheKey> wanted = toCacheKey(keys);
        space.prefetch(wanted.values());
        wanted.forEach((key, stored) -> {
            V value = read(stored);
            if (value == null) {
                missed.put(key, stored);
            } else {
                found.put(key, value);
            }
        });
        if (configuration.isReadThrough()) {
            found.putAll(entries.load(missed));
        }
        return found;
    }

    @Override
    public void putAll(Map<? extends K, ? extends V> map) {
        ensureOpen();
        Map<K, CacheKey> stored = toCacheKey(map.keySet());
        Map<K, byte[]> encoded = new HashMap<>();
        map.forEach((key, value) -> encoded.put(key, entries.encodeOrDiscard(value, stored.values())));
        long begun = System.nanoTime();
        space.locks.locked(stored.values(), () -> {
            List<Entry<? extends K, ? extends V>> pairs = new ArrayList<>();
            map.forEach((key, value) -> pairs.add(new JCacheEntries.Pair<>(key, value)));
            entries.writeThroughAll(stored, pairs, Entry::getKey, CacheWriter::writeAll, key -> {
                V value = Objects.requireNonNull(map.get(key));
                if (entries.store(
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
        Map<K, CacheKey> stored = toCacheKey(keys);
        long begun = System.nanoTime();
        space.locks.locked(
                stored.values(),
                () -> entries.writeThroughAll(
                        stored, new ArrayList<>(stored.keySet()), key -> key, CacheWriter::deleteAll, key -> {
                            boolean unused = entries.drop(key, Objects.requireNonNull(stored.get(key)), begun);
                        }));
    }

    @Override
    public void removeAll() {
        ensureOpen();
        space.cancelLoads(); // the scan cannot see keys that are still being loaded
        Set<K> keys = new HashSet<>();
        try (Range.Cursor<byte[]> ids = space.ids()) {
            for (K key = nextKey(ids); key != null; key = nextKey(ids)) {
                keys.add(key);
            }
        }
        removeAll(keys);
    }

    private @Nullable K nextKey(Range.Cursor<byte[]> ids) {
        return space.nextKey(ids, configuration.getKeyType());
    }

    @Override
    public void clear() {
        ensureOpen();
        space.clear();
    }

    @Override
    public void loadAll(Set<? extends K> keys, boolean replace, @Nullable CompletionListener listener) {
        Map<K, CacheKey> stored = toCacheKey(keys);
        CacheLoader<K, V> source = entries.loader;
        CompletableFuture<Void> loaded = source == null
                ? CompletableFuture.completedFuture(null)
                : CompletableFuture.runAsync(() -> entries.preload(source, stored, replace), loaderThreads);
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
        for (K key : toCacheKey(keys).keySet()) {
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
        return new EntryIterator(space.ids());
    }

    // ---- configuration and lifecycle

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
        throw new IllegalArgumentException("cannot unwrap to " + type.getName());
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
            beans.setStatisticsEnabled(false);
            beans.setConfigurationEnabled(false);
            listeners.close();
            entries.close();
        }
    }

    /** Closes those of the application-supplied objects that are {@link Closeable}. */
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

    /** An iterator cannot be closed, which is safe because the cursor holds only memory. */
    private final class EntryIterator implements Iterator<Entry<K, V>> {
        private final Range.Cursor<byte[]> ids;
        private @Nullable Found<K> next;
        private @Nullable Entry<K, V> last;

        private record Found<K>(K key, CacheKey stored, Hit hit) {}

        EntryIterator(Range.Cursor<byte[]> ids) {
            this.ids = ids;
        }

        @Override
        public boolean hasNext() {
            while (next == null) {
                K key = nextKey(ids);
                if (key == null) {
                    return false;
                }
                CacheKey stored = entries.toCacheKey(key);
                Hit hit = entries.lookup(stored);
                next = hit == null ? null : new Found<>(key, stored, hit);
            }
            return true;
        }

        @Override
        public Entry<K, V> next() {
            ensureOpen();
            long begun = System.nanoTime();
            if (!hasNext()) {
                throw new NoSuchElementException();
            }
            Found<K> found = Objects.requireNonNull(next);
            entries.onAccess(found.stored(), found.hit());
            statistics.hits.add(begun);
            next = null;
            last = new JCacheEntries.Pair<>(found.key(), Objects.requireNonNull(entries.valueOf(found.hit())));
            return last;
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
