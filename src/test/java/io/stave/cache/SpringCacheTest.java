package io.stave.cache;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Codec;
import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.cache.SpringCacheManager.Statistics;
import java.io.Serializable;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.LinkedList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.cache.interceptor.SimpleKey;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** Tests the Spring cache adapter. */
class SpringCacheTest {

    @TempDir
    private Path directory;

    private final AtomicReference<Instant> now = new AtomicReference<>(Instant.parse("2026-01-01T00:00:00Z"));
    private Stave store;

    @BeforeEach
    void open() {
        Clock clock = new Clock() {
            @Override
            public Instant instant() {
                return now.get();
            }

            @Override
            public ZoneOffset getZone() {
                return ZoneOffset.UTC;
            }

            @Override
            public Clock withZone(java.time.ZoneId zone) {
                return this;
            }
        };
        store = Stave.open(
                directory, Options.defaults().durability(Durability.OS).clock(clock));
    }

    @AfterEach
    void close() {
        store.close();
    }

    private Cache cache(CacheOptions options) {
        return new SpringCacheManager(store, options).getCache("cache");
    }

    record Price(String name, int cents) implements Serializable {}

    @Configuration
    @EnableCaching
    static class Application {
        static final AtomicReference<Stave> STORE = new AtomicReference<>();

        @Bean
        CacheManager caches() {
            return new SpringCacheManager(STORE.get(), CacheOptions.defaults().classes("io.stave.cache.*"));
        }

        @Bean
        Prices prices() {
            return new Prices();
        }
    }

    static class Prices {
        final AtomicInteger asked = new AtomicInteger();

        @Cacheable("prices")
        public Price price(String name, List<Integer> sizes) {
            asked.incrementAndGet();
            return name.isEmpty() ? null : new Price(name, sizes.size());
        }

        @CacheEvict("prices")
        public void changed(String name, List<Integer> sizes) {}

        public int asked() {
            return asked.get();
        }
    }

    /** Null results are cached, and equal arguments share a key. */
    @Test
    void cachedMethodRunsOnceAcrossRestarts() {
        Application.STORE.set(store);
        for (int start = 0; start < 2; start++) {
            try (var context = new AnnotationConfigApplicationContext(Application.class)) {
                Prices prices = context.getBean(Prices.class);
                for (List<Integer> sizes : List.of(Arrays.asList(1, 2), new LinkedList<>(List.of(1, 2)))) {
                    assertEquals(new Price("a", 2), prices.price("a", sizes));
                    assertNull(prices.price("", sizes));
                }
                assertEquals(start == 0 ? 2 : 0, prices.asked(), "cached values survive a restart");
                if (start == 1) {
                    prices.changed("a", new ArrayList<>(List.of(1, 2)));
                    assertEquals(new Price("a", 2), prices.price("a", List.of(1, 2)));
                    assertEquals(1, prices.asked());
                }
            }
        }
    }

    @Test
    void cachedValuesExpireAfterTheirTtl() {
        Cache cache = cache(CacheOptions.defaults().timeToLive(Duration.ofMinutes(1)));
        cache.put("key", "value");
        now.updateAndGet(before -> before.plusSeconds(59));
        assertEquals("value", cache.get("key", String.class));
        now.updateAndGet(before -> before.plusSeconds(1));
        assertNull(cache.get("key"));
    }

    /** Each entry takes 105 bytes: a tag and 4 for the key, a tag and 99 for the value. */
    @Test
    void leastRecentlyUsedEntryIsEvictedFirst() {
        CacheOptions options = CacheOptions.defaults().maxBytes(3 * 105);
        SpringCacheManager caches = new SpringCacheManager(store, options);
        Cache cache = caches.getCache("cache");
        String value = "v".repeat(99);
        for (int key = 1; key <= 3; key++) {
            cache.put(key, value);
        }
        assertNotNull(cache.get(1));
        cache.put(4, value);
        assertNull(cache.get(2));
        cache.put(4, value);
        cache.evict(3);
        cache.put(5, value);
        assertNotNull(cache.get(1));
        assertEquals(new Statistics(2, 1, 6, 1), caches.statistics("cache"));

        // After a restart, existing entries count towards the limit.
        Cache again = cache(options);
        again.put(6, value);
        assertEquals(3, store.space("cache/cache").size());
        again.put(7, "v".repeat(400));
        assertEquals(3, store.space("cache/cache").size(), "an oversized value evicts nothing");
    }

    @Test
    void concurrentCallersShareOneLoad() throws Exception {
        Cache cache = cache(CacheOptions.defaults());
        AtomicInteger loads = new AtomicInteger();
        CountDownLatch loading = new CountDownLatch(1);
        CountDownLatch go = new CountDownLatch(1);
        ExecutorService threads = Executors.newFixedThreadPool(4);
        List<Future<String>> values = new ArrayList<>();
        for (int i = 0; i < 4; i++) {
            values.add(threads.submit(() -> cache.get("key", () -> {
                loading.countDown();
                go.await();
                return "value " + loads.incrementAndGet();
            })));
        }
        loading.await();
        assertEquals("other", cache.get("other", () -> "other"), "other keys do not wait");
        go.countDown();
        for (Future<String> value : values) {
            assertEquals("value 1", value.get());
        }
        threads.shutdown();

        Exception failure = new Exception("no value");
        Cache.ValueRetrievalException thrown = assertThrows(
                Cache.ValueRetrievalException.class,
                () -> cache.get("failing", () -> {
                    throw failure;
                }));
        assertSame(failure, thrown.getCause());
        assertNull(cache.get("failing"));
        assertNull(cache.get("null", () -> null));
        assertNotNull(cache.get("null"));
        assertEquals(
                "later",
                cache.retrieve("later", () -> java.util.concurrent.CompletableFuture.completedFuture("later"))
                        .get());
    }

    /** Serialization ignores object identity and the iteration order of sets. */
    @Test
    void equalKeysShareOneEntry() {
        Cache cache = cache(CacheOptions.defaults());
        Set<String> set = new HashSet<>(List.of("Aa", "BB", "c"));
        Set<String> same = new HashSet<>(1000);
        same.addAll(List.of("c", "BB", "Aa"));
        String text = "twice";
        cache.put(new SimpleKey(text, text, set), "value");
        SimpleKey equal = new SimpleKey(text, new StringBuilder(text).toString(), same);
        assertEquals("value", cache.get(equal, String.class));
        assertNull(cache.get(new SimpleKey(text, text, Set.of("c"))));
        assertTrue(cache.evictIfPresent(equal));
        assertNull(cache.putIfAbsent(equal, "other"));
        assertEquals("other", cache.putIfAbsent(equal, "third").get());
    }

    /** Otherwise anyone with write access to the files could choose what is deserialized. */
    @Test
    void onlyAllowedClassesAreReadAndWritten() {
        Price price = new Price("a", 1);
        Cache strict = cache(CacheOptions.defaults());
        IllegalArgumentException refused = assertThrows(IllegalArgumentException.class, () -> strict.put("key", price));
        assertTrue(refused.getMessage().contains(Price.class.getName()), refused.getMessage());
        assertThrows(IllegalArgumentException.class, () -> strict.put("key", List.of(price)));

        cache(CacheOptions.defaults().classes("io.stave.cache.*")).put("key", price);
        assertNull(strict.get("key"));
        assertEquals(0, store.space("cache/cache").size(), "unreadable entries are removed");

        Codec<Object> codec = Codec.of(
                value -> Codec.STRING.encode(((Price) value).name()), name -> new Price(Codec.STRING.decode(name), 2));
        Cache own = cache(CacheOptions.defaults().codec(codec));
        own.put("key", price);
        assertEquals(new Price("a", 2), own.get("key", Price.class));
        own.put("key", null);
        assertNull(own.get("key").get());
    }

    @Test
    void clearingACacheDoesNotAffectKeySpaceOfSameName() {
        store.space("cache").put(new byte[] {1}, new byte[] {1});
        Cache cache = cache(CacheOptions.defaults().maxBytes(1000));
        cache.put("key", "value");
        cache.clear();
        assertNull(cache.get("key"));
        assertEquals(1, store.space("cache").size());
    }
}
