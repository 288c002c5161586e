package io.stave.cache;

import java.net.URI;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.locks.ReentrantLock;
import javax.cache.CacheManager;
import javax.cache.configuration.OptionalFeature;
import javax.cache.spi.CachingProvider;
import org.jspecify.annotations.Nullable;

/**
 * A JCache (JSR 107) provider backed by Stave. It must be requested by class name, so that embedding Stave never
 * displaces an application's default provider:
 *
 * <pre>{@code
 * CachingProvider provider = Caching.getCachingProvider("io.stave.cache.JCacheProvider");
 * CacheManager caches = provider.getCacheManager(Path.of("cache").toUri(), null, properties);
 * }</pre>
 *
 * <p>The URI is the store's directory, by default {@code stave-cache} in the working directory. The store is opened
 * when the first cache is created, and closed with the manager. Entries persist across managers until
 * {@code destroyCache}.
 *
 * <p>The following properties correspond to {@link CacheOptions}. They apply to all caches, or to one if prefixed with
 * its name and a dot. A value may be a string or an object such as a {@code Long} or a {@code Duration}.
 *
 * <ul>
 *   <li>{@code timeToLive}, such as {@code PT10M}, for entries that the {@code ExpiryPolicy} makes eternal
 *   <li>{@code maxBytes}
 *   <li>{@code classes}; the key and value types in a cache's configuration are always allowed
 * </ul>
 *
 * <p>Missing properties fall back to system properties with the prefix {@code stave.cache.}. A store can have only one
 * manager at a time, so managers for different class loaders need different URIs.
 *
 * <p>See the {@linkplain io.stave.cache package description} for the supported keys. Reads that would extend an entry's
 * life by less than a second, and by less than 1/64 of the access expiry, are not recorded.
 *
 * <p>Only store-by-value is supported. Each operation on a key is atomic, including its loader, writer, entry processor
 * and listeners, which all run while other writers of that key wait. Listeners are called on the thread that made the
 * change. Expiry and eviction produce no events.
 *
 * @since 0.3
 */
public final class JCacheProvider implements CachingProvider {
    private final Map<Name, JCacheManager> managers = new HashMap<>();
    private final ReentrantLock lock = new ReentrantLock();

    private record Name(URI uri, ClassLoader loader) {

        /** Written by hand because on Java 17 the generated method leaks the class loader of an application. */
        @Override
        public boolean equals(@Nullable Object other) {
            return other instanceof Name that && uri.equals(that.uri) && loader.equals(that.loader);
        }

        @Override
        public int hashCode() {
            return 31 * uri.hashCode() + loader.hashCode();
        }
    }

    /** Creates a provider. Called by {@code Caching}. */
    public JCacheProvider() {}

    @Override
    public CacheManager getCacheManager(
            @Nullable URI uri, @Nullable ClassLoader loader, @Nullable Properties properties) {
        lock.lock();
        try {
            Name name = name(uri, loader);
            return managers.computeIfAbsent(
                    name,
                    absent -> new JCacheManager(
                            this, name.uri, name.loader, properties == null ? getDefaultProperties() : properties));
        } finally {
            lock.unlock();
        }
    }

    private Name name(@Nullable URI uri, @Nullable ClassLoader loader) {
        return new Name(uri == null ? getDefaultURI() : uri, loader == null ? getDefaultClassLoader() : loader);
    }

    @Override
    public CacheManager getCacheManager(@Nullable URI uri, @Nullable ClassLoader loader) {
        return getCacheManager(uri, loader, null);
    }

    @Override
    public CacheManager getCacheManager() {
        return getCacheManager(null, null, null);
    }

    @Override
    public ClassLoader getDefaultClassLoader() {
        return JCacheProvider.class.getClassLoader();
    }

    @Override
    public URI getDefaultURI() {
        return URI.create("stave-cache");
    }

    @Override
    public Properties getDefaultProperties() {
        return new Properties();
    }

    @Override
    public void close() {
        all().forEach(JCacheManager::close);
    }

    @Override
    public void close(ClassLoader loader) {
        all().stream()
                .filter(manager -> manager.getClassLoader().equals(loader))
                .forEach(JCacheManager::close);
    }

    @Override
    public void close(URI uri, ClassLoader loader) {
        Name name = name(uri, loader);
        all().stream()
                .filter(manager -> name.equals(new Name(manager.getURI(), manager.getClassLoader())))
                .forEach(JCacheManager::close);
    }

    private List<JCacheManager> all() {
        lock.lock();
        try {
            return List.copyOf(managers.values());
        } finally {
            lock.unlock();
        }
    }

    void closed(JCacheManager manager) {
        lock.lock();
        try {
            boolean unused = managers.values().remove(manager);
        } finally {
            lock.unlock();
        }
    }

    @Override
    public boolean isSupported(OptionalFeature feature) {
        return false;
    }
}
