package io.stave.cache;

import java.net.URI;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import javax.cache.CacheManager;
import javax.cache.configuration.OptionalFeature;
import javax.cache.spi.CachingProvider;
import org.jspecify.annotations.Nullable;

/**
 * The caches of JCache (JSR 107) in stores. It is found by its name alone, so that it never takes the place of the
 * provider of an application that only embeds Stave:
 *
 * <pre>{@code
 * CachingProvider provider = Caching.getCachingProvider("io.stave.cache.JCacheProvider");
 * CacheManager caches = provider.getCacheManager(Path.of("cache").toUri(), null, properties);
 * }</pre>
 *
 * <p>The URI names the directory of the store, by default {@code stave-cache} in the working directory. The store is
 * opened for the first cache and closed with the manager; what it holds is there again for the next one, until
 * {@code destroyCache}. These properties correspond to {@link CacheOptions}. They apply to all caches, or to one if
 * prefixed with its name and a dot. A value may be a string or an object such as a {@code Long} or a {@code Duration}.
 *
 * <ul>
 *   <li>{@code timeToLive}, such as {@code PT10M}, for entries that the {@code ExpiryPolicy} makes eternal
 *   <li>{@code maxBytes}
 *   <li>{@code classes}; the key and value types in a cache's configuration are allowed already
 * </ul>
 *
 * <p>Missing properties are taken from system properties with the prefix {@code stave.cache.}. A store has one manager
 * at a time, so managers for different class loaders need different URIs.
 *
 * <p>The {@linkplain io.stave.cache package description} says which keys are supported. Reads that extend an entry's
 * life by less than a second, and by less than 1/64 of the access expiry, are not recorded.
 *
 * <p>Caches keep values, never references. Each operation on a key is atomic, its loader, writer, entry processor and
 * listeners included: they run while other threads that change the key wait. Listeners are told on the thread that made
 * the change; nobody is told of values that expire or are evicted.
 *
 * @since 0.3
 */
public final class JCacheProvider implements CachingProvider {
    private final Map<Name, JCacheManager> managers = new HashMap<>();

    private record Name(URI uri, ClassLoader loader) {}

    /** Made by {@code Caching}. */
    public JCacheProvider() {}

    @Override
    public synchronized CacheManager getCacheManager(
            @Nullable URI uri, @Nullable ClassLoader loader, @Nullable Properties properties) {
        Name name = name(uri, loader);
        return managers.computeIfAbsent(
                name,
                absent -> new JCacheManager(
                        this, name.uri, name.loader, properties == null ? getDefaultProperties() : properties));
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

    private synchronized List<JCacheManager> all() {
        return List.copyOf(managers.values());
    }

    synchronized void closed(JCacheManager manager) {
        boolean unused = managers.values().remove(manager);
    }

    @Override
    public boolean isSupported(OptionalFeature feature) {
        return false;
    }
}
