package io.stave.cache;

import io.stave.Stave;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;

/**
 * Keeps the caches of Spring's {@code @Cacheable} in a store:
 *
 * <pre>{@code
 * @Bean
 * CacheManager cacheManager(Stave store) {
 *     CacheOptions defaults = CacheOptions.defaults().timeToLive(Duration.ofMinutes(10)).classes("com.shop.**");
 *     return new SpringCacheManager(store, defaults).cache("prices", defaults.maxBytes(100 << 20));
 * }
 * }</pre>
 *
 * <p>A cache is created on first use, in the {@linkplain Stave#space key space} {@code cache/} plus its name. Only one
 * manager at a time may use a cache. Null is cached like any other value, and a value that does not fit on the disk is
 * not cached. The {@linkplain io.stave.cache package description} says which keys are supported; an array that is the
 * whole key matches by content.
 *
 * <p>With {@code @Cacheable(sync = true)} the first caller that misses a key runs the method on its own thread, and
 * concurrent callers share the result; if the method returns a future, none of them blocks. A result is not cached if
 * its key was put or evicted, or the cache cleared, while it was being computed.
 *
 * @since 0.3
 */
public final class SpringCacheManager implements CacheManager {
    private final Stave store;
    private final CacheOptions defaults;
    private final Map<String, CacheOptions> options = new ConcurrentHashMap<>();
    private final Map<String, SpringCache> caches = new ConcurrentHashMap<>();
    private final Map<String, Lock> opening = new ConcurrentHashMap<>();
    private final List<Consumer<String>> listeners = new CopyOnWriteArrayList<>();

    /**
     * Creates a manager for the caches in a store.
     *
     * @param store the store, which the caller remains responsible for closing
     * @param defaults the options for caches that are not configured individually
     */
    public SpringCacheManager(Stave store, CacheOptions defaults) {
        this.store = Objects.requireNonNull(store, "store");
        this.defaults = Objects.requireNonNull(defaults, "defaults");
    }

    /**
     * Sets the options of one cache.
     *
     * @param name the cache name
     * @param options options that replace the defaults entirely; derive them from the defaults to keep some
     * @return this manager
     * @throws IllegalStateException if the cache is already in use
     */
    public SpringCacheManager cache(String name, CacheOptions options) {
        if (caches.containsKey(name)) {
            throw new IllegalStateException("the cache " + name + " is in use; set its options before first use");
        }
        this.options.put(name, Objects.requireNonNull(options, "options"));
        return this;
    }

    @Override
    public Cache getCache(String name) {
        SpringCache cache = caches.get(name);
        if (cache == null) {
            cache = open(name);
            listeners.forEach(listener -> listener.accept(name));
        }
        return cache;
    }

    /** Opening writes to the store, so it must not run in {@code computeIfAbsent}, which holds a monitor. */
    private SpringCache open(String name) {
        Lock fresh = new ReentrantLock();
        Lock lock = Objects.requireNonNullElse(opening.putIfAbsent(name, fresh), fresh);
        lock.lock();
        try {
            SpringCache cache = caches.get(name);
            if (cache == null) {
                cache = new SpringCache(store, name, options.getOrDefault(name, defaults));
                caches.put(name, cache);
            }
            return cache;
        } finally {
            lock.unlock();
        }
    }

    /**
     * Registers a listener that is called for each cache already in use, and for each later one on the thread that
     * first uses it.
     *
     * @param listener receives the cache name, possibly more than once if threads race to open it
     * @since 0.4
     */
    public void onCacheOpened(Consumer<String> listener) {
        listeners.add(Objects.requireNonNull(listener, "listener"));
        caches.keySet().forEach(listener);
    }

    /** {@return the names of the caches that have been used or configured through this manager} */
    @Override
    public Collection<String> getCacheNames() {
        Set<String> names = new TreeSet<>(options.keySet());
        names.addAll(caches.keySet());
        return names;
    }

    /**
     * The statistics of a cache since this manager opened it.
     *
     * @param hits gets that found a value
     * @param misses gets that found no value
     * @param puts values stored
     * @param evictions values evicted by the size limit
     * @since 0.3
     */
    public record Statistics(long hits, long misses, long puts, long evictions) {}

    /**
     * {@return the statistics of a cache}
     *
     * @param name the cache name
     */
    public Statistics statistics(String name) {
        return ((SpringCache) getCache(name)).statistics();
    }
}
