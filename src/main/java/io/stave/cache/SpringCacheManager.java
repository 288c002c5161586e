package io.stave.cache;

import io.stave.Stave;
import java.util.Collection;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;

/**
 * The caches of Spring's {@code @Cacheable} in a store. A bean of this class is all that an application with
 * {@code @EnableCaching} needs:
 *
 * <pre>{@code
 * @Bean
 * CacheManager caches(Stave store) {
 *     return new SpringCacheManager(store, CacheOptions.defaults().timeToLive(Duration.ofMinutes(10)))
 *             .cache("prices", CacheOptions.defaults().maxBytes(100 << 20).classes("com.shop.*"));
 * }
 * }</pre>
 *
 * <p>A cache exists once it is asked for, and lies in the {@linkplain Stave#space key space} {@code cache/} with its
 * name. Null is kept like any other value. With {@code @Cacheable(sync = true)} threads that miss the same key wait for
 * one of them to compute it; other keys do not wait. Keys must be serializable, and equal ones are the same whatever
 * their class of list, set or map. A value that the disk has no space for is not kept.
 *
 * @since 0.3
 */
public final class SpringCacheManager implements CacheManager {
    private final Stave store;
    private final CacheOptions defaults;
    private final Map<String, CacheOptions> options = new ConcurrentHashMap<>();
    private final Map<String, SpringCache> caches = new ConcurrentHashMap<>();

    /**
     * For one store.
     *
     * @param store the store; it stays the caller's to close
     * @param defaults for the caches that have no options of their own
     */
    public SpringCacheManager(Stave store, CacheOptions defaults) {
        this.store = Objects.requireNonNull(store, "store");
        this.defaults = Objects.requireNonNull(defaults, "defaults");
    }

    /**
     * Gives a cache options of its own.
     *
     * @param name the name of the cache
     * @param options take the place of the defaults
     * @return this manager
     * @throws IllegalStateException if the cache is in use already
     */
    public SpringCacheManager cache(String name, CacheOptions options) {
        if (caches.containsKey(name)) {
            throw new IllegalStateException("the cache " + name + " is in use: give it its options before");
        }
        this.options.put(name, Objects.requireNonNull(options, "options"));
        return this;
    }

    @Override
    public Cache getCache(String name) {
        SpringCache there = caches.get(name);
        return there != null
                ? there
                : caches.computeIfAbsent(
                        name, absent -> new SpringCache(store, absent, options.getOrDefault(absent, defaults)));
    }

    /** {@return the caches that were asked for since the start, and those with options} */
    @Override
    public Collection<String> getCacheNames() {
        Set<String> names = new java.util.TreeSet<>(options.keySet());
        names.addAll(caches.keySet());
        return names;
    }

    /**
     * What a cache has done since the start.
     *
     * @param hits gets that found a value
     * @param misses gets that found none
     * @param puts values that were put
     * @param evictions values that were removed because of the limit
     * @since 0.3
     */
    public record Statistics(long hits, long misses, long puts, long evictions) {}

    /** {@return what a cache has done} */
    public Statistics statistics(String name) {
        return ((SpringCache) getCache(name)).statistics();
    }
}
