package io.stave.cache;

import io.stave.cache.CacheSpace.Hit;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import javax.cache.Cache;
import javax.cache.configuration.CompleteConfiguration;
import javax.cache.configuration.Factory;
import javax.cache.event.EventType;
import javax.cache.expiry.CreatedExpiryPolicy;
import javax.cache.expiry.Duration;
import javax.cache.expiry.EternalExpiryPolicy;
import javax.cache.expiry.ExpiryPolicy;
import javax.cache.expiry.ModifiedExpiryPolicy;
import javax.cache.integration.CacheLoader;
import javax.cache.integration.CacheLoaderException;
import javax.cache.integration.CacheWriter;
import javax.cache.integration.CacheWriterException;
import org.jspecify.annotations.Nullable;

/** The building blocks of {@link JCache} operations: expiry, read-through, write-through and listener notification. */
final class JCacheEntries<K, V> {
    private final CacheSpace space;
    private final java.time.@Nullable Duration timeToLive;
    private final ExpiryPolicy expiry;
    private final JCacheListeners<K, V> listeners;
    private final JCacheStatistics statistics;
    private final CompleteConfiguration<K, V> configuration;

    /** The {@link #preload} calls in progress, oldest first. */
    private final List<Preload> preloads = new CopyOnWriteArrayList<>();

    final @Nullable CacheLoader<K, V> loader;
    final @Nullable CacheWriter<K, V> writer;

    @SuppressWarnings("unchecked") // a writer of supertypes also accepts K and V
    JCacheEntries(
            CacheSpace space,
            CacheOptions options,
            CompleteConfiguration<K, V> configuration,
            JCacheListeners<K, V> listeners,
            JCacheStatistics statistics) {
        this.space = space;
        this.timeToLive = options.timeToLive();
        this.configuration = configuration;
        this.listeners = listeners;
        this.statistics = statistics;
        this.expiry = configuration.getExpiryPolicyFactory().create();
        this.loader = create(configuration.getCacheLoaderFactory());
        this.writer = configuration.isWriteThrough()
                ? (CacheWriter<K, V>) create(configuration.getCacheWriterFactory())
                : null;
    }

    private static <T> @Nullable T create(@Nullable Factory<T> factory) {
        return factory == null ? null : factory.create();
    }

    void close() {
        JCache.closeAll(loader, writer, expiry);
    }

    CacheKey toCacheKey(K key) {
        return space.key(checked(configuration.getKeyType(), key, "key"));
    }

    byte[] encode(V value) {
        return space.encode(checked(configuration.getValueType(), value, "value"));
    }

    /** Encodes a value for a put. If that fails, removes the values that the put would have replaced. */
    byte[] encodeOrDiscard(V value, Collection<CacheKey> replaced) {
        Object checked = checked(configuration.getValueType(), value, "value");
        try {
            return space.encode(checked);
        } catch (RuntimeException e) {
            for (CacheKey stored : replaced) {
                boolean unused = space.locks.locked(stored, () -> {
                    outdatePreloads(stored);
                    return space.remove(stored);
                });
            }
            throw e;
        }
    }

    private void outdatePreloads(CacheKey stored) {
        preloads.forEach(preload -> preload.outdated.add(stored.stripped()));
    }

    static Object checked(Class<?> type, @Nullable Object given, String what) {
        if (!type.isInstance(Objects.requireNonNull(given, what))) {
            throw new ClassCastException("expected a " + what + " of type " + type.getName() + ", got "
                    + given.getClass().getName());
        }
        return given;
    }

    @Nullable
    Hit lookup(CacheKey stored) {
        return space.get(stored, configuration.getValueType(), true);
    }

    @Nullable
    V valueOf(@Nullable Hit hit) {
        return hit == null ? null : configuration.getValueType().cast(hit.value());
    }

    @Nullable
    V find(CacheKey stored) {
        return valueOf(lookup(stored));
    }

    /** Reads the record only if reads extend its life, since it then holds the entry's deadline. */
    boolean contains(CacheKey stored) {
        return ignoresReads() ? space.hasRecord(stored) : space.find(stored, false) != null;
    }

    private boolean ignoresReads() {
        return expiry instanceof EternalExpiryPolicy
                || expiry instanceof CreatedExpiryPolicy
                || expiry instanceof ModifiedExpiryPolicy;
    }

    /** Decodes the value, so that a load replaces an entry that a get would miss. */
    private boolean isReadable(CacheKey stored) {
        return space.get(stored, configuration.getValueType(), false) != null;
    }

    /** Converts a policy's duration; null means no expiry. */
    private java.time.@Nullable Duration convert(Duration duration) {
        return duration.isEternal()
                ? timeToLive
                : java.time.Duration.ofMillis(
                        Math.max(1, duration.getTimeUnit().toMillis(duration.getDurationAmount())));
    }

    /** The lifetime of a value that replaces {@code previous}, or null if it expires at once. */
    private @Nullable Lifetime lifetime(@Nullable StoredEntry previous) {
        Duration duration;
        try {
            duration = previous == null ? expiry.getExpiryForCreation() : expiry.getExpiryForUpdate();
        } catch (RuntimeException e) {
            duration = null; // JSR 107 leaves the default to the implementation
        }
        if (duration == null) {
            return previous == null ? Lifetime.fixed(timeToLive) : Lifetime.remainderOf(previous);
        } else if (duration.isZero()) {
            return null;
        }
        return ignoresReads() ? Lifetime.fixed(convert(duration)) : Lifetime.extensible(convert(duration));
    }

    /** Applies the policy's access expiry to an entry that was read. */
    void onAccess(CacheKey stored, Hit hit) {
        Duration duration;
        try {
            duration = expiry.getExpiryForAccess();
        } catch (RuntimeException e) {
            return;
        }
        if (duration != null && duration.isZero()) {
            boolean unused = space.remove(stored);
        } else if (duration != null) {
            space.extend(stored, hit.entry(), convert(duration));
        }
    }

    /**
     * Stores a value, and returns false if it expired immediately. The caller must hold the key's lock, as for the
     * other mutators.
     */
    boolean store(K key, CacheKey stored, V value, byte[] encoded) {
        outdatePreloads(stored);
        return store(key, stored, value, encoded, CacheSpace.ANY_GENERATION);
    }

    /** Stores a value, unless it was loaded before the last clear. */
    boolean store(K key, CacheKey stored, V value, byte[] encoded, long generation) {
        V before = listeners.isEmpty() ? null : find(stored);
        StoredEntry previous = space.find(stored, false);
        Lifetime lifetime = lifetime(previous);
        if (lifetime == null) {
            boolean unused = space.remove(stored);
            return false;
        }
        if (space.put(stored, encoded, lifetime, generation) && !listeners.isEmpty()) {
            listeners.dispatch(previous != null ? EventType.UPDATED : EventType.CREATED, key, value, before);
        }
        return true;
    }

    boolean drop(K key, CacheKey stored, long begun) {
        outdatePreloads(stored);
        V before = listeners.isEmpty() ? null : find(stored);
        // The store alone would also count an entry that is past its deadline.
        boolean existed = contains(stored) && space.remove(stored);
        if (existed) {
            statistics.removals.add(begun);
            if (before != null) {
                listeners.dispatch(EventType.REMOVED, key, before, before);
            }
        }
        return existed;
    }

    void write(K key, V value) {
        if (writer != null) {
            writing(() -> writer.write(new Pair<>(key, value)));
        }
    }

    void writeDelete(K key) {
        if (writer != null) {
            writing(() -> writer.delete(key));
        }
    }

    static void writing(Runnable work) {
        try {
            work.run();
        } catch (CacheWriterException e) {
            throw e;
        } catch (RuntimeException e) {
            throw new CacheWriterException("the cache writer failed: " + e, e);
        }
    }

    static <T> T loading(Supplier<T> work) {
        try {
            return work.get();
        } catch (CacheLoaderException e) {
            throw e;
        } catch (RuntimeException e) {
            throw new CacheLoaderException("the cache loader failed: " + e, e);
        }
    }

    /** Loads a key after a miss, unless another thread has already done so. */
    @Nullable
    V load(K key, CacheKey stored) {
        CacheLoader<K, V> source = loader;
        return source == null
                ? null
                : space.locks.locked(stored, () -> {
                    V present = find(stored);
                    if (present != null) {
                        return present;
                    }
                    long generation = space.generation();
                    V loaded = loading(() -> source.load(key));
                    return loaded != null && store(key, stored, loaded, encode(loaded), generation) ? loaded : null;
                });
    }

    /** Loads the missed keys with a single loader call. */
    Map<K, V> load(Map<K, CacheKey> missed) {
        Map<K, V> found = new HashMap<>();
        CacheLoader<K, V> source = loader;
        if (source == null) {
            return found;
        }
        space.locks.locked(missed.values(), () -> {
            Set<K> absent = new LinkedHashSet<>();
            missed.forEach((key, stored) -> {
                V present = find(stored);
                if (present == null) {
                    absent.add(key);
                } else {
                    found.put(key, present);
                }
            });
            long generation = space.generation();
            Map<K, V> loaded = loadAll(source, absent);
            missed.forEach((key, stored) -> {
                V value = found.containsKey(key) ? null : loaded.get(key);
                if (value != null && store(key, stored, value, encode(value), generation)) {
                    found.put(key, value);
                }
            });
        });
        return found;
    }

    /** Implements {@link Cache#loadAll}. Holds no lock while the loader runs, and skips keys that change meanwhile. */
    void preload(CacheLoader<K, V> source, Map<K, CacheKey> keys, boolean replace) {
        if (!replace) {
            keys.values().removeIf(this::isReadable);
        }
        long generation = space.generation();
        Preload own = new Preload();
        preloads.add(own);
        try {
            loadAll(source, keys.keySet()).forEach((key, value) -> {
                if (value != null) {
                    CacheKey stored = toCacheKey(key);
                    byte[] encoded = encode(value);
                    boolean unused = space.locks.locked(
                            stored,
                            () -> (replace || !isReadable(stored))
                                    && own.claim(stored)
                                    && store(key, stored, value, encoded, generation));
                }
            });
        } finally {
            preloads.remove(own);
        }
    }

    private final class Preload {
        final Set<CacheKey> outdated = ConcurrentHashMap.newKeySet();

        /** Returns whether this load may store the key, in which case older loads no longer may. */
        boolean claim(CacheKey stored) {
            if (outdated.contains(stored)) {
                return false;
            }
            preloads.stream().takeWhile(other -> other != this).forEach(older -> older.outdated.add(stored.stripped()));
            return true;
        }
    }

    private Map<K, V> loadAll(CacheLoader<K, V> source, Set<K> keys) {
        return keys.isEmpty() ? Map.of() : loading(() -> Objects.requireNonNullElse(source.loadAll(keys), Map.of()));
    }

    /** Applies an entry processor's change. {@code generation} is the one in which the entry was read. */
    void apply(JCacheEntry<K, V> entry, CacheKey stored, @Nullable Hit hit, long generation, long begun) {
        K key = entry.getKey();
        V value = entry.value();
        switch (entry.change()) {
            case NONE -> {}
            case READ -> onAccess(stored, Objects.requireNonNull(hit));
            case LOADED -> {
                V loaded = Objects.requireNonNull(value);
                boolean unused = store(key, stored, loaded, encode(loaded), generation);
            }
            case SET -> {
                V next = Objects.requireNonNull(value);
                byte[] encoded = encodeOrDiscard(next, List.of(stored));
                write(key, next);
                if (store(key, stored, next, encoded)) {
                    statistics.puts.add(begun);
                }
            }
            case REMOVED -> {
                writeDelete(key);
                boolean unused = drop(key, stored, begun);
            }
        }
    }

    /**
     * Passes {@code pending} to the writer, then runs {@code work} for each key that was written. On a partial failure,
     * the writer leaves the unwritten items in the list.
     */
    <T> void writeThroughAll(
            Map<K, CacheKey> stored,
            List<T> pending,
            Function<? super T, ? extends K> keyOf,
            BiConsumer<CacheWriter<K, V>, List<T>> write,
            Consumer<K> work) {
        CacheWriterException failure = null;
        if (writer != null && !pending.isEmpty()) {
            try {
                writing(() -> write.accept(writer, pending));
                pending.clear();
            } catch (CacheWriterException e) {
                failure = e;
            }
        } else {
            pending.clear();
        }
        Set<K> undone = new HashSet<>();
        pending.forEach(next -> undone.add(keyOf.apply(next)));
        stored.keySet().stream().filter(key -> !undone.contains(key)).forEach(work);
        if (failure != null) {
            throw failure;
        }
    }

    record Pair<K, V>(K key, V value) implements Cache.Entry<K, V> {
        @Override
        public K getKey() {
            return key;
        }

        @Override
        public V getValue() {
            return value;
        }

        @Override
        public <T> T unwrap(Class<T> type) {
            return JCache.unwrapped(this, type);
        }
    }
}
