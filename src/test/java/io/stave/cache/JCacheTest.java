package io.stave.cache;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Properties;
import java.util.ServiceLoader;
import java.util.Set;
import javax.cache.Cache;
import javax.cache.CacheException;
import javax.cache.CacheManager;
import javax.cache.Caching;
import javax.cache.configuration.MutableConfiguration;
import javax.cache.spi.CachingProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What the official tests of JCache do not ask for; {@code mvn -Djcache test} runs those. */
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

    /** An application that embeds Stave, and has another provider, would have two and could choose none. */
    @Test
    void theProviderIsFoundByItsNameAlone() {
        assertFalse(ServiceLoader.load(CachingProvider.class).stream()
                .anyMatch(found -> found.type().getName().startsWith("io.stave")));
        assertTrue(Caching.getCachingProvider(JCacheProvider.class.getName()) instanceof JCacheProvider);
    }

    @Test
    void aPropertyThatCannotBeReadIsNamed() {
        try (JCacheProvider provider = new JCacheProvider()) {
            CacheManager manager = open(provider, "timeToLive", "2s");
            Exception refusal = assertThrows(
                    IllegalArgumentException.class, () -> manager.createCache("c", new MutableConfiguration<>()));
            assertTrue(refusal.getMessage().contains("timeToLive '2s'"), refusal::getMessage);
        }
    }

    @Test
    void cachesOutliveTheirManagerAndHaveLimits() throws IOException {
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
            assertThrows(CacheException.class, () -> provider.getCacheManager(first.getURI(), new ClassLoader() {})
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
}
