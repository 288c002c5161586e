package io.stave.cache;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import io.stave.cache.CacheKeysTest.User;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.ServiceLoader;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import javax.cache.Cache;
import javax.cache.CacheException;
import javax.cache.CacheManager;
import javax.cache.Caching;
import javax.cache.configuration.MutableConfiguration;
import javax.cache.expiry.AccessedExpiryPolicy;
import javax.cache.expiry.Duration;
import javax.cache.integration.CacheLoader;
import javax.cache.integration.CompletionListenerFuture;
import javax.cache.spi.CachingProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Behavior that the JCache TCK ({@code src/test/jcache}) does not cover. */
class JCacheTest {

    @TempDir
    private Path directory;

    private CacheManager open(CachingProvider provider, String... properties) {
        Properties given = new Properties();
        for (int i = 0; i < properties.length; i += 2) {
            given.setProperty(properties[i], properties[i + 1]);
        }
        return provider.getCacheManager(directory.resolve("store").toUri(), null, given);
    }

    /** Otherwise an application that embeds Stave and uses another provider would have two, and no default. */
    @Test
    void cachingProviderIsFoundOnlyByExplicitName() {
        assertFalse(ServiceLoader.load(CachingProvider.class).stream()
                .anyMatch(found -> found.type().getName().startsWith("io.stave")));
        assertTrue(Caching.getCachingProvider(JCacheProvider.class.getName()) instanceof JCacheProvider);
    }

    @Test
    void errorNamesTheMalformedProperty() {
        try (JCacheProvider provider = new JCacheProvider()) {
            CacheManager manager = open(provider, "timeToLive", "2s");
            Exception refusal = assertThrows(
                    IllegalArgumentException.class, () -> manager.createCache("c", new MutableConfiguration<>()));
            assertTrue(refusal.getMessage().contains("timeToLive '2s'"), refusal::getMessage);
        }
    }

    @Test
    void cacheContentsSurviveManagerCloseAndObeySizeLimit() throws IOException {
        try (JCacheProvider provider = new JCacheProvider()) {
            CacheManager first = open(provider, "small.maxBytes", "300");
            Cache<Integer, String> small = first.createCache("small", new MutableConfiguration<Integer, String>());
            Cache<Integer, String> large = first.createCache("large", new MutableConfiguration<Integer, String>());
            for (int key = 0; key < 10; key++) {
                small.put(key, "v".repeat(94));
                large.put(key, "v".repeat(94));
            }
            assertNull(small.get(6));
            assertEquals(Set.of(7, 8, 9), small.getAll(Set.of(0, 5, 7, 8, 9)).keySet());
            assertEquals(5, large.getAll(Set.of(0, 5, 7, 8, 9)).size());
            assertThrows(
                    CacheException.class,
                    () -> provider.getCacheManager(first.getURI(), new ClassLoader() {})
                            .createCache("small", new MutableConfiguration<>()));
            first.close();

            CacheManager second = open(provider);
            assertEquals(
                    3,
                    second.createCache("small", new MutableConfiguration<Integer, String>())
                            .getAll(Set.of(7, 8, 9))
                            .size());
            second.destroyCache("small");
            assertNull(second.createCache("small", new MutableConfiguration<Integer, String>())
                    .get(7));
        }
    }

    @Test
    void destroyCacheRemovesTheEntriesOfAnEarlierRun() {
        try (JCacheProvider provider = new JCacheProvider()) {
            open(provider).createCache("c", new MutableConfiguration<>()).put(1, "old");
            provider.close();
            open(provider).destroyCache("c");
            assertNull(open(provider)
                    .createCache("c", new MutableConfiguration<>())
                    .get(1));
        }
    }

    @Test
    void maxBytesPropertyMayBeANumber() {
        Properties properties = new Properties();
        properties.put("maxBytes", 100L);
        try (JCacheProvider provider = new JCacheProvider()) {
            Cache<Object, Object> cache = provider.getCacheManager(directory.toUri(), null, properties)
                    .createCache("c", new MutableConfiguration<>());
            cache.put(1, "v".repeat(90));
            cache.put(2, "v".repeat(90));
            assertEquals(Set.of(2), cache.getAll(Set.of(1, 2)).keySet());
        }
    }

    @Test
    void iterationReturnsTheKeysOfAnEarlierRun() {
        Set<Object> keys = Set.of("short", "long".repeat(1000), List.of(1, 2), new User("Ann", ""));
        try (JCacheProvider provider = new JCacheProvider()) {
            Cache<Object, Object> cache =
                    open(provider, "classes", "io.stave.**").createCache("c", new MutableConfiguration<>());
            keys.forEach(key -> cache.put(key, "value"));
            provider.close();
            List<Object> found = new ArrayList<>();
            open(provider, "classes", "io.stave.**")
                    .createCache("c", new MutableConfiguration<>())
                    .forEach(entry -> found.add(entry.getKey()));
            assertEquals(keys, Set.of(found.toArray()));
        }
    }

    @Test
    void readsWithAnAccessExpiryDoNotRewriteTheValue() {
        var configuration =
                new MutableConfiguration<>().setExpiryPolicyFactory(AccessedExpiryPolicy.factoryOf(Duration.ONE_HOUR));
        String value = "v".repeat(100_000);
        try (JCacheProvider provider = new JCacheProvider()) {
            Cache<Object, Object> cache = open(provider).createCache("c", configuration);
            cache.put(1, value);
            for (int i = 0; i < 50; i++) {
                assertEquals(value, cache.get(1));
            }
        }
        try (Stave store = Stave.open(directory.resolve("store"))) {
            CacheSpace space = new CacheSpace(store, "c", CacheOptions.defaults(), null, true);
            assertTrue(space.find(space.key(1), false).version() < 10, "each rewrite takes a new version");
        }
    }

    @Test
    void getAllAndLoadAllLoadTheMissingKeysInOneCall() throws Exception {
        RecordingLoader loader = new RecordingLoader();
        try (JCacheProvider provider = new JCacheProvider()) {
            Cache<Integer, String> cache = readThrough(provider, loader);
            cache.put(1, "put");
            assertEquals(Map.of(1, "put", 2, "loaded", 3, "loaded"), cache.getAll(Set.of(1, 2, 3)));
            CompletionListenerFuture done = new CompletionListenerFuture();
            cache.loadAll(Set.of(1, 4, 5), false, done);
            done.get(60, TimeUnit.SECONDS);
            assertEquals(Map.of(1, "put", 2, "loaded", 5, "loaded"), cache.getAll(Set.of(1, 2, 5)));
            assertEquals(List.of(Set.of(2, 3), Set.of(4, 5)), loader.calls);
        }
    }

    @Test
    void valueLoadedBeforeAClearIsNotCached() {
        RecordingLoader loader = new RecordingLoader();
        try (JCacheProvider provider = new JCacheProvider()) {
            Cache<Integer, String> cache = readThrough(provider, loader);
            loader.whileLoading = cache::clear;
            assertEquals("loaded", cache.get(1));
            assertFalse(cache.containsKey(1));
            assertEquals(2, cache.getAll(Set.of(1, 2)).size());
            assertFalse(cache.containsKey(1));
        }
    }

    @Test
    void removalDuringALoadIsAppliedAfterIt() throws InterruptedException {
        RecordingLoader loader = new RecordingLoader();
        try (JCacheProvider provider = new JCacheProvider()) {
            Cache<Integer, String> cache = readThrough(provider, loader);
            Thread remover = new Thread(() -> cache.remove(1));
            loader.whileLoading = () -> {
                remover.start();
                while (remover.isAlive() && remover.getState() != Thread.State.WAITING) {
                    Thread.onSpinWait();
                }
            };
            assertEquals(2, cache.getAll(Set.of(1, 2)).size());
            remover.join();
            assertFalse(cache.containsKey(1));
            assertTrue(cache.containsKey(2));
        }
    }

    private Cache<Integer, String> readThrough(CachingProvider provider, RecordingLoader loader) {
        var configuration =
                new MutableConfiguration<Integer, String>().setReadThrough(true).setCacheLoaderFactory(() -> loader);
        return open(provider).createCache("c", configuration);
    }

    private static final class RecordingLoader implements CacheLoader<Integer, String> {
        final List<Set<Integer>> calls = new CopyOnWriteArrayList<>();
        Runnable whileLoading = () -> {};

        @Override
        public String load(Integer key) {
            return loadAll(List.of(key)).get(key);
        }

        @Override
        public Map<Integer, String> loadAll(Iterable<? extends Integer> keys) {
            Map<Integer, String> loaded = new HashMap<>();
            keys.forEach(key -> loaded.put(key, "loaded"));
            calls.add(Set.copyOf(loaded.keySet()));
            whileLoading.run();
            return loaded;
        }
    }
}
