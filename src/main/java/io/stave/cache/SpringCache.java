package io.stave.cache;

import io.stave.Stave;
import io.stave.cache.CacheSpace.Hit;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.cache.interceptor.SimpleKey;
import org.springframework.cache.support.AbstractValueAdaptingCache;

/**
 * One cache of a {@link SpringCacheManager}.
 *
 * <p>The first caller that misses a key registers a load and runs the loader on its own thread, holding no lock. Other
 * callers share the result. A put, evict or clear unregisters the load: its callers still get the value, but it is not
 * cached, because it may predate the change.
 *
 * <p>A loader's future may never complete. Once all its callers have given up, or it is overdue, the next caller starts
 * another load. The first of them to complete is cached, so a source that is merely slow still fills the cache.
 */
final class SpringCache extends AbstractValueAdaptingCache {
    private static final Duration MAX_SHARING_TIME = Duration.ofMinutes(1);

    private final String name;
    private final long sharingNanos;
    private final CacheSpace space;
    private final @Nullable Duration timeToLive;
    private final Map<CacheKey, Load> loads = new ConcurrentHashMap<>();
    private final LongAdder hits = new LongAdder();
    private final LongAdder misses = new LongAdder();
    private final LongAdder puts = new LongAdder();

    SpringCache(Stave store, String name, CacheOptions options) {
        super(true);
        this.name = name;
        this.space = new CacheSpace(store, name, options, null, false);
        this.timeToLive = options.timeToLive();
        this.sharingNanos = (timeToLive == null || timeToLive.compareTo(MAX_SHARING_TIME) > 0
                        ? MAX_SHARING_TIME
                        : timeToLive)
                .toNanos();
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

    @Override
    protected @Nullable Object lookup(Object key) {
        Hit hit = findAndCount(cacheKey(key));
        return hit == null ? null : toStoreValue(hit.value());
    }

    /** Distinguishes a wrapped array from the keys that Spring generates. */
    private enum Marker {
        ARRAY
    }

    /** Wraps an array of objects, so that it matches by content whatever its elements are. */
    private CacheKey cacheKey(Object key) {
        return space.key(key instanceof Object[] ? new SimpleKey(Marker.ARRAY, key) : key);
    }

    private @Nullable Hit findAndCount(CacheKey key) {
        Hit hit = find(key);
        (hit == null ? misses : hits).increment();
        return hit;
    }

    private @Nullable Hit find(CacheKey key) {
        return space.get(key, Object.class, true);
    }

    /** The caller holds the key's lock. */
    private boolean store(CacheKey key, byte[] value, long generation) {
        boolean stored = space.put(key, value, Lifetime.fixed(timeToLive), generation);
        loads.remove(key);
        if (stored) {
            puts.increment();
        }
        return stored;
    }

    @Override
    public void put(Object key, @Nullable Object value) {
        CacheKey cacheKey = cacheKey(key);
        byte[] encoded;
        try {
            encoded = space.encode(value);
        } catch (RuntimeException e) {
            evict(key); // the previous value is outdated
            throw e;
        }
        boolean unused = space.locks.locked(cacheKey, () -> store(cacheKey, encoded, CacheSpace.ANY_GENERATION));
    }

    @Override
    public @Nullable ValueWrapper putIfAbsent(Object key, @Nullable Object value) {
        CacheKey cacheKey = cacheKey(key);
        return space.locks.locked(cacheKey, () -> {
            Hit hit = find(cacheKey);
            if (hit != null) {
                return toValueWrapper(toStoreValue(hit.value()));
            }
            boolean unused = store(cacheKey, space.encode(value), CacheSpace.ANY_GENERATION);
            return null;
        });
    }

    @Override
    @SuppressWarnings("unchecked")
    public <T> @Nullable T get(Object key, Callable<T> loader) {
        CacheKey cacheKey = cacheKey(key);
        Hit hit = findAndCount(cacheKey);
        if (hit != null) {
            return (T) hit.value();
        }
        while (true) {
            Load own = new Load(cacheKey, true);
            Load running = own.registerOrJoin();
            if (running == own) {
                own.run(() -> CompletableFuture.completedFuture(call(key, loader)));
                try {
                    return (T) own.result.join();
                } catch (CompletionException e) {
                    throw e.getCause() instanceof RuntimeException cause ? cause : e;
                }
            }
            try {
                return (T) running.await();
            } catch (CompletionException | CancellationException e) {
                // Another caller's load failed or is overdue. Try again with this caller's loader.
            }
        }
    }

    private static <T> T call(Object key, Callable<T> loader) {
        try {
            return loader.call();
        } catch (Exception e) {
            throw new ValueRetrievalException(key, loader, e);
        }
    }

    @Override
    public @Nullable CompletableFuture<?> retrieve(Object key) {
        ValueWrapper found;
        try {
            found = get(key);
        } catch (IllegalArgumentException e) {
            return CompletableFuture.failedFuture(e);
        }
        return found == null ? null : CompletableFuture.completedFuture(found);
    }

    @Override
    @SuppressWarnings("unchecked")
    public <T> CompletableFuture<T> retrieve(Object key, Supplier<CompletableFuture<T>> loader) {
        CacheKey cacheKey;
        try {
            cacheKey = cacheKey(key);
        } catch (IllegalArgumentException e) {
            return CompletableFuture.failedFuture(e);
        }
        Hit hit = findAndCount(cacheKey);
        if (hit != null) {
            return (CompletableFuture<T>) CompletableFuture.completedFuture(hit.value());
        }
        Load own = new Load(cacheKey, false);
        Load running = own.registerOrJoin();
        if (running == own) {
            own.run(loader);
        }
        return (CompletableFuture<T>) running.share();
    }

    @Override
    public void evict(Object key) {
        boolean unused = evictIfPresent(key);
    }

    @Override
    public boolean evictIfPresent(Object key) {
        CacheKey cacheKey = cacheKey(key);
        return space.locks.locked(cacheKey, () -> {
            boolean existed = space.remove(cacheKey);
            loads.remove(cacheKey);
            return existed;
        });
    }

    @Override
    public void clear() {
        space.clear();
        loads.clear();
    }

    /** A load in flight. It is unregistered before its result completes. */
    private final class Load {
        final CompletableFuture<@Nullable Object> result = new CompletableFuture<>();
        volatile @Nullable Thread loadingThread;
        private final CacheKey key;
        private final long generation = space.generation();
        private final boolean blocking;
        private final long started = System.nanoTime();
        private final AtomicInteger callers = new AtomicInteger(1);

        /** Shared by loads that replaced one another with no change to the key in between. */
        private volatile Object series = new Object();

        Load(CacheKey key, boolean blocking) {
            this.key = key;
            this.blocking = blocking;
        }

        /** Returns the load to wait for, or this one if the caller must run it. */
        Load registerOrJoin() {
            Load registered = loads.compute(key, (same, running) -> {
                if (running == null) {
                    return this;
                } else if (running.isStalled()) {
                    if (running.generation == generation) {
                        series = running.series;
                    }
                    return this;
                }
                running.callers.incrementAndGet();
                return running;
            });
            // A loader that asks for its own key must not wait for itself.
            if (registered.loadingThread == Thread.currentThread()) {
                registered.callers.decrementAndGet();
                return this;
            }
            return registered;
        }

        private boolean isStalled() {
            return !blocking && (callers.get() == 0 || remainingNanos() <= 0);
        }

        private long remainingNanos() {
            return sharingNanos - (System.nanoTime() - started);
        }

        /** A future for one caller, whose cancellation or timeout does not affect the others. */
        CompletableFuture<@Nullable Object> share() {
            CompletableFuture<@Nullable Object> copy = result.copy();
            CompletableFuture<?> unused = copy.whenComplete((value, failure) -> callers.decrementAndGet());
            return copy;
        }

        @Nullable
        Object await() {
            return (blocking ? result : share().orTimeout(remainingNanos(), TimeUnit.NANOSECONDS)).join();
        }

        private boolean isCurrent() {
            Load registered = loads.get(key);
            return registered != null && registered.series.equals(series);
        }

        /** Calls the loader, and rethrows what it throws. */
        void run(Supplier<? extends CompletableFuture<?>> loader) {
            loadingThread = Thread.currentThread();
            try {
                Hit hit = find(key); // another load may have finished since the miss
                if (hit != null) {
                    finish(hit.value(), null);
                } else {
                    CompletableFuture<?> unused = Objects.requireNonNull(loader.get(), "the loader returned no future")
                            .thenApply(this::cache)
                            .whenComplete(this::finish);
                }
            } catch (Throwable e) {
                finish(null, e);
                throw e;
            } finally {
                loadingThread = null;
            }
        }

        private @Nullable Object cache(@Nullable Object value) {
            byte[] encoded = space.encode(value);
            boolean unused = space.locks.locked(key, () -> isCurrent() && store(key, encoded, generation));
            return value;
        }

        private void finish(@Nullable Object value, @Nullable Throwable failure) {
            loads.remove(key, this);
            if (failure == null) {
                result.complete(value);
            } else {
                result.completeExceptionally(failure);
            }
        }
    }
}
