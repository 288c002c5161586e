package io.stave.cache;

import io.stave.WriteOptions;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import javax.cache.Cache;
import javax.cache.configuration.CompleteConfiguration;
import javax.cache.configuration.Factory;
import javax.cache.event.EventType;
import javax.cache.expiry.Duration;
import javax.cache.expiry.ExpiryPolicy;
import javax.cache.integration.CacheLoader;
import javax.cache.integration.CacheLoaderException;
import javax.cache.integration.CacheWriter;
import javax.cache.integration.CacheWriterException;
import org.jspecify.annotations.Nullable;

/**
 * What the operations of a {@link JCache} consist of: finding, keeping and dropping a value, with its expiry, and what
 * loader, writer and listeners have to do with it.
 */
final class JCacheEntries<K, V> {
    private final CacheSpace space;
    private final Serialization form;
    private final WriteOptions forEver;
    private final ExpiryPolicy expiry;
    private final JCacheListeners<K, V> listeners;
    private final JCacheStatistics statistics;
    private final CompleteConfiguration<K, V> configuration;
    final @Nullable CacheLoader<K, V> loader;
    final @Nullable CacheWriter<K, V> writer;

    @SuppressWarnings("unchecked") // a writer of more than these types writes these
    JCacheEntries(
            CacheSpace space,
            CacheOptions options,
            ClassLoader classes,
            CompleteConfiguration<K, V> configuration,
            JCacheListeners<K, V> listeners,
            JCacheStatistics statistics) {
        this.space = space;
        this.form = new Serialization(options, classes);
        this.forEver = options.timeToLive() == null
                ? CacheSpace.UNFORCED
                : CacheSpace.UNFORCED.timeToLive(options.timeToLive());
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

    byte[] stored(K key) {
        return form.encodeKey(checked(configuration.getKeyType(), key, "key"), true);
    }

    @SuppressWarnings("unchecked")
    K key(byte[] stored) {
        return (K) Objects.requireNonNull(form.decode(stored));
    }

    byte[] encoded(V value) {
        return form.encode(checked(configuration.getValueType(), value, "value"));
    }

    static Object checked(Class<?> type, @Nullable Object given, String what) {
        if (!type.isInstance(Objects.requireNonNull(given, what))) {
            throw new ClassCastException("a " + what + " is a " + type.getName() + ", this one a "
                    + given.getClass().getName());
        }
        return given;
    }

    @SuppressWarnings("unchecked")
    @Nullable
    V find(byte[] stored) {
        byte[] value = space.get(stored);
        try {
            return value == null ? null : (V) form.decode(value);
        } catch (IllegalArgumentException e) {
            // A release before this one of the application has put it.
            boolean unused = space.remove(stored);
            return null;
        }
    }

    /** How a value is written that lives so long; null if it does not live at all. */
    private @Nullable WriteOptions living(Duration duration) {
        return duration.isEternal()
                ? forEver
                : duration.isZero()
                        ? null
                        : CacheSpace.UNFORCED.timeToLive(java.time.Duration.ofMillis(
                                duration.getTimeUnit().toMillis(duration.getDurationAmount())));
    }

    private @Nullable WriteOptions living(boolean isUpdate) {
        Duration duration;
        try {
            duration = isUpdate ? expiry.getExpiryForUpdate() : expiry.getExpiryForCreation();
        } catch (RuntimeException e) {
            duration = isUpdate ? null : Duration.ETERNAL;
        }
        return duration == null ? CacheSpace.UNFORCED.keepExpiry(true) : living(duration);
    }

    /** A policy may let a value live longer because it was read. */
    void accessed(byte[] stored) {
        Duration duration;
        try {
            duration = expiry.getExpiryForAccess();
        } catch (RuntimeException e) {
            return;
        }
        if (duration != null) {
            if (duration.isZero()) {
                boolean unused = space.remove(stored);
            } else {
                space.expire(
                        stored,
                        duration.isEternal()
                                ? null
                                : Instant.ofEpochMilli(duration.getAdjustedTime(System.currentTimeMillis())));
            }
        }
    }

    /** Keeps a value; returns whether it is there now. Under the lock of the key, like what follows. */
    boolean keep(K key, byte[] stored, V value, byte[] encoded) {
        boolean there = space.contains(stored);
        V before = there && !listeners.isEmpty() ? find(stored) : null;
        WriteOptions how = living(there);
        if (how == null) {
            boolean unused = space.remove(stored);
            return false;
        }
        space.put(stored, encoded, how);
        if (!listeners.isEmpty()) {
            listeners.tell(there ? EventType.UPDATED : EventType.CREATED, key, value, before);
        }
        return true;
    }

    boolean drop(K key, byte[] stored, long begun) {
        V before = listeners.isEmpty() ? null : find(stored);
        boolean there = space.remove(stored);
        if (there) {
            statistics.removals.add(begun);
            if (before != null) {
                listeners.tell(EventType.REMOVED, key, before, before);
            }
        }
        return there;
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
            throw new CacheWriterException("the writer of the cache has failed: " + e, e);
        }
    }

    static <T> T loading(Supplier<T> work) {
        try {
            return work.get();
        } catch (CacheLoaderException e) {
            throw e;
        } catch (RuntimeException e) {
            throw new CacheLoaderException("the loader of the cache has failed: " + e, e);
        }
    }

    /** The value of a key that was absent, from the loader if there is one. */
    @Nullable
    V load(K key, byte[] stored) {
        CacheLoader<K, V> source = loader;
        return source == null
                ? null
                : space.locked(stored, () -> {
                    V there = find(stored);
                    if (there != null) {
                        return there;
                    }
                    V loaded = loading(() -> source.load(key));
                    return loaded != null && keep(key, stored, loaded, encoded(loaded)) ? loaded : null;
                });
    }

    /** Does what an entry processor has asked for. */
    void apply(JCacheEntry<K, V> entry, byte[] stored, long begun) {
        K key = entry.getKey();
        V value = entry.value();
        switch (entry.change()) {
            case NONE -> {}
            case READ -> accessed(stored);
            case LOADED, SET -> {
                V next = Objects.requireNonNull(value);
                byte[] encoded = encoded(next);
                if (entry.change() == JCacheEntry.Change.SET) {
                    write(key, next);
                }
                if (keep(key, stored, next, encoded) && entry.change() == JCacheEntry.Change.SET) {
                    statistics.puts.add(begun);
                }
            }
            case REMOVED -> {
                writeDelete(key);
                boolean unused = drop(key, stored, begun);
            }
        }
    }

    /** Has the writer do what is pending, then the cache what the writer has done: it takes that out of its list. */
    <T> void each(
            Map<K, byte[]> stored,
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
