package io.stave.cache;

import io.stave.Stave;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.time.format.DateTimeParseException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Properties;
import java.util.TreeMap;
import java.util.concurrent.locks.ReentrantLock;
import javax.cache.Cache;
import javax.cache.CacheException;
import javax.cache.CacheManager;
import javax.cache.configuration.CompleteConfiguration;
import javax.cache.configuration.Configuration;
import javax.cache.configuration.MutableConfiguration;
import javax.cache.spi.CachingProvider;
import org.jspecify.annotations.Nullable;

/** The JSR 107 manager for the caches in one store. The store is opened when the first cache is created. */
final class JCacheManager implements CacheManager {
    private final JCacheProvider provider;
    private final URI uri;
    private final ClassLoader loader;
    private final Properties properties;

    private final ReentrantLock lock = new ReentrantLock();

    // Guarded by the lock.
    private final Map<String, JCache<?, ?>> caches = new TreeMap<>();
    private @Nullable Stave store;
    private boolean closed;

    JCacheManager(JCacheProvider provider, URI uri, ClassLoader loader, Properties properties) {
        this.provider = provider;
        this.uri = uri;
        this.loader = loader;
        this.properties = properties;
    }

    private void ensureOpen() {
        if (closed) {
            throw new IllegalStateException("this cache manager is closed");
        }
    }

    @Override
    public <K, V, C extends Configuration<K, V>> Cache<K, V> createCache(String name, C configuration) {
        lock.lock();
        try {
            ensureOpen();
            Objects.requireNonNull(name, "name");
            MutableConfiguration<K, V> copy = copy(Objects.requireNonNull(configuration, "configuration"));
            if (!copy.isStoreByValue()) {
                throw new UnsupportedOperationException("store-by-reference is not supported");
            }
            if (caches.containsKey(name)) {
                throw new CacheException("the cache " + name + " already exists");
            }
            CacheOptions options = options(name);
            options = options.classes(String.join(
                    ";",
                    options.classes(),
                    Serialization.elementType(copy.getKeyType()).getName(),
                    Serialization.elementType(copy.getValueType()).getName()));
            JCache<K, V> cache =
                    new JCache<>(this, name, copy, new CacheSpace(store(), name, options, loader, true), options);
            caches.put(name, cache);
            return cache;
        } finally {
            lock.unlock();
        }
    }

    private Stave store() {
        if (store == null) {
            try {
                store = Stave.open(uri.getScheme() == null ? Path.of(uri.getPath()) : Path.of(uri));
            } catch (RuntimeException e) {
                throw new CacheException("cannot open the cache store at " + uri + ": " + e.getMessage(), e);
            }
        }
        return store;
    }

    static <K, V> MutableConfiguration<K, V> copy(Configuration<K, V> from) {
        return from instanceof CompleteConfiguration<K, V> complete
                ? new MutableConfiguration<>(complete)
                : new MutableConfiguration<K, V>()
                        .setTypes(from.getKeyType(), from.getValueType())
                        .setStoreByValue(from.isStoreByValue());
    }

    private CacheOptions options(String cache) {
        CacheOptions options = CacheOptions.defaults().classes(property(cache, "classes"));
        String maxBytes = property(cache, "maxBytes");
        String timeToLive = property(cache, "timeToLive");
        try {
            options = maxBytes.isEmpty() ? options : options.maxBytes(Long.parseLong(maxBytes));
            return timeToLive.isEmpty() ? options : options.timeToLive(Duration.parse(timeToLive));
        } catch (NumberFormatException | DateTimeParseException e) {
            throw new IllegalArgumentException(
                    "the cache '" + cache + "' has maxBytes '" + maxBytes + "' and timeToLive '" + timeToLive
                            + "'; expected values such as 1000000 and PT10M",
                    e);
        }
    }

    /**
     * Looks up a setting: the manager's per-cache property, then its default, then the same two as system properties.
     */
    private String property(String cache, String name) {
        return property(properties, cache + "." + name)
                .or(() -> property(properties, name))
                .or(() -> property(System.getProperties(), "stave.cache." + cache + "." + name))
                .or(() -> property(System.getProperties(), "stave.cache." + name))
                .orElse("");
    }

    /** {@code getProperty} ignores values that are not strings, and {@code get} ignores the defaults. */
    private static Optional<String> property(Properties from, String name) {
        return Optional.ofNullable(from.get(name))
                .or(() -> Optional.ofNullable(from.getProperty(name)))
                .map(value -> value.toString().strip());
    }

    @Override
    @SuppressWarnings("unchecked")
    public <K, V> @Nullable Cache<K, V> getCache(String name, Class<K> keyType, Class<V> valueType) {
        lock.lock();
        try {
            Objects.requireNonNull(keyType, "keyType");
            Objects.requireNonNull(valueType, "valueType");
            JCache<K, V> cache = (JCache<K, V>) getCache(name);
            if (cache != null) {
                Configuration<K, V> types = cache.configuration;
                if (!types.getKeyType().equals(keyType) || !types.getValueType().equals(valueType)) {
                    throw new ClassCastException("the cache " + name + " has keys of " + types.getKeyType()
                            + " and values of " + types.getValueType());
                }
            }
            return cache;
        } finally {
            lock.unlock();
        }
    }

    @Override
    @SuppressWarnings("unchecked")
    public <K, V> @Nullable Cache<K, V> getCache(String name) {
        lock.lock();
        try {
            ensureOpen();
            return (Cache<K, V>) caches.get(Objects.requireNonNull(name, "name"));
        } finally {
            lock.unlock();
        }
    }

    @Override
    public Iterable<String> getCacheNames() {
        lock.lock();
        try {
            ensureOpen();
            return List.copyOf(caches.keySet());
        } finally {
            lock.unlock();
        }
    }

    @Override
    public void destroyCache(String name) {
        lock.lock();
        try {
            ensureOpen();
            JCache<?, ?> cache = caches.get(Objects.requireNonNull(name, "name"));
            if (cache != null) {
                cache.clear();
                cache.close();
            } else {
                CacheSpace.destroy(store(), name); // a closed cache or an earlier run may have left entries
            }
        } finally {
            lock.unlock();
        }
    }

    void closed(JCache<?, ?> cache) {
        lock.lock();
        try {
            boolean unused = caches.remove(cache.getName(), cache);
        } finally {
            lock.unlock();
        }
    }

    @Override
    public void enableManagement(String name, boolean enabled) {
        lock.lock();
        try {
            ensureOpen();
            JCache<?, ?> cache = caches.get(Objects.requireNonNull(name, "name"));
            if (cache != null) {
                cache.enableManagement(enabled);
            }
        } finally {
            lock.unlock();
        }
    }

    @Override
    public void enableStatistics(String name, boolean enabled) {
        lock.lock();
        try {
            ensureOpen();
            JCache<?, ?> cache = caches.get(Objects.requireNonNull(name, "name"));
            if (cache != null) {
                cache.enableStatistics(enabled);
            }
        } finally {
            lock.unlock();
        }
    }

    @Override
    public void close() {
        lock.lock();
        try {
            if (closed) {
                return;
            }
            List.copyOf(caches.values()).forEach(JCache::close);
            closed = true;
            if (store != null) {
                store.close();
            }
        } finally {
            lock.unlock();
        }
        provider.closed(this);
    }

    @Override
    public boolean isClosed() {
        lock.lock();
        try {
            return closed;
        } finally {
            lock.unlock();
        }
    }

    @Override
    public CachingProvider getCachingProvider() {
        return provider;
    }

    @Override
    public URI getURI() {
        return uri;
    }

    @Override
    public ClassLoader getClassLoader() {
        return loader;
    }

    @Override
    public Properties getProperties() {
        return properties;
    }

    @Override
    public <T> T unwrap(Class<T> type) {
        if (type.isInstance(this)) {
            return type.cast(this);
        }
        throw new IllegalArgumentException("cannot unwrap this cache manager to " + type.getName());
    }
}
