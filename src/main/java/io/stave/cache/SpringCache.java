package io.stave.cache;

import io.stave.Stave;
import io.stave.WriteOptions;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.cache.support.AbstractValueAdaptingCache;
import org.springframework.cache.support.NullValue;

/** One cache of a {@link SpringCacheManager}. */
final class SpringCache extends AbstractValueAdaptingCache {
    private final String name;
    private final CacheSpace space;
    private final Serialization form;
    private final WriteOptions how;
    private final LongAdder hits = new LongAdder();
    private final LongAdder misses = new LongAdder();
    private final LongAdder puts = new LongAdder();

    SpringCache(Stave store, String name, CacheOptions options) {
        super(true);
        this.name = name;
        this.space = new CacheSpace(store, "cache/" + name, options.maxBytes());
        this.form = new Serialization(options, null);
        this.how = options.timeToLive() == null
                ? CacheSpace.UNFORCED
                : CacheSpace.UNFORCED.timeToLive(options.timeToLive());
    }

    SpringCacheManager.Statistics statistics() {
        return new SpringCacheManager.Statistics(hits.sum(), misses.sum(), puts.sum(), space.evictions());
    }

    @Override
    public String getName() {
        return name;
    }

    @Override
    public Object getNativeCache() {
        return space;
    }

    private byte[] stored(Object key) {
        return form.encodeKey(key, false);
    }

    @Override
    protected @Nullable Object lookup(Object key) {
        Object found = find(stored(key));
        (found == null ? misses : hits).increment();
        return found;
    }

    /** The value, {@link NullValue} for one that is null, and null for none. */
    private @Nullable Object find(byte[] key) {
        byte[] value = space.get(key);
        if (value == null) {
            return null;
        }
        try {
            return toStoreValue(form.decode(value));
        } catch (IllegalArgumentException e) {
            // A release before this one of the application has put it.
            boolean unused = space.remove(key);
            return null;
        }
    }

    private void put(byte[] key, @Nullable Object value) {
        space.put(key, form.encode(value), how);
        puts.increment();
    }

    @Override
    public void put(Object key, @Nullable Object value) {
        byte[] stored = stored(key);
        boolean unused = space.locked(stored, () -> {
            put(stored, value);
            return true;
        });
    }

    @Override
    public @Nullable ValueWrapper putIfAbsent(Object key, @Nullable Object value) {
        byte[] stored = stored(key);
        return space.locked(stored, () -> {
            Object found = find(stored);
            if (found == null) {
                put(stored, value);
            }
            return toValueWrapper(found);
        });
    }

    @Override
    public <T> @Nullable T get(Object key, Callable<T> loader) {
        return load(key, () -> {
            try {
                return loader.call();
            } catch (Exception e) {
                throw new ValueRetrievalException(key, loader, e);
            }
        });
    }

    /** Of all threads that miss a key one loads it, and the others wait. */
    @SuppressWarnings("unchecked")
    private <T> @Nullable T load(Object key, Supplier<T> loader) {
        Object found = lookup(key);
        if (found != null) {
            return (T) fromStoreValue(found);
        }
        byte[] stored = stored(key);
        return space.locked(stored, () -> {
            Object loaded = find(stored);
            if (loaded != null) {
                return (T) fromStoreValue(loaded);
            }
            T value = loader.get();
            put(stored, value);
            return value;
        });
    }

    @Override
    public @Nullable CompletableFuture<?> retrieve(Object key) {
        ValueWrapper found = get(key);
        return found == null ? null : CompletableFuture.completedFuture(found);
    }

    @Override
    public <T> CompletableFuture<T> retrieve(Object key, Supplier<CompletableFuture<T>> loader) {
        return CompletableFuture.supplyAsync(() -> load(key, () -> loader.get().join()));
    }

    @Override
    public void evict(Object key) {
        boolean unused = evictIfPresent(key);
    }

    @Override
    public boolean evictIfPresent(Object key) {
        return space.remove(stored(key));
    }

    @Override
    public void clear() {
        space.clear();
    }
}
