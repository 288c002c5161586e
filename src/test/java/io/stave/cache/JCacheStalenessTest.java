package io.stave.cache;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import javax.cache.Cache;
import javax.cache.configuration.MutableConfiguration;
import javax.cache.integration.CacheLoader;
import javax.cache.integration.CompletionListenerFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Neither a load that overlaps a change nor a failed put leaves an outdated value. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class JCacheStalenessTest {
    private final JCacheProvider provider = new JCacheProvider();
    private Cache<String, Object> cache;
    private volatile Runnable duringLoad = () -> {};

    @TempDir
    private Path directory;

    private final class Loader implements CacheLoader<String, Object> {
        @Override
        public Object load(String key) {
            CompletableFuture.runAsync(duringLoad).join();
            return "loaded";
        }

        @Override
        public Map<String, Object> loadAll(Iterable<? extends String> keys) {
            return Map.of("key", load("key"));
        }
    }

    @BeforeEach
    void open() {
        cache = provider.getCacheManager(directory.toUri(), null, new Properties())
                .createCache(
                        "c",
                        new MutableConfiguration<String, Object>()
                                .setReadThrough(true)
                                .setCacheLoaderFactory(() -> new Loader()));
    }

    @AfterEach
    void close() {
        provider.close();
    }

    private void loadAll(Runnable change) throws Exception {
        duringLoad = change;
        CompletionListenerFuture done = new CompletionListenerFuture();
        cache.loadAll(Set.of("key"), true, done);
        done.get();
    }

    @Test
    void keyRemovedDuringLoadAllStaysRemoved() throws Exception {
        for (Runnable removal :
                List.<Runnable>of(() -> cache.remove("key"), () -> cache.removeAll(Set.of("key")), cache::removeAll)) {
            loadAll(removal);
            assertFalse(cache.containsKey("key"));
        }
    }

    @Test
    void putDuringLoadAllOverridesOnlyItsOwnKey() throws Exception {
        loadAll(() -> cache.put("key", "newer"));
        assertEquals("newer", cache.get("key"));
        loadAll(() -> cache.put("other", "newer"));
        assertEquals("loaded", cache.get("key"));
    }

    @Test
    void valueLoadedDuringRemoveAllIsNotCached() {
        duringLoad = cache::removeAll;
        assertEquals("loaded", cache.get("key"));
        assertEquals(Map.of("key", "loaded"), cache.getAll(Set.of("key")));
        assertEquals("loaded", cache.invoke("key", (entry, arguments) -> entry.getValue()));
        assertFalse(cache.containsKey("key"));
    }

    @Test
    void failedPutRemovesThePreviousValue() {
        Object bad = new Object();
        for (Runnable put : List.<Runnable>of(
                () -> cache.put("key", bad),
                () -> cache.getAndPut("key", bad),
                () -> cache.putAll(Map.of("key", bad)))) {
            cache.put("key", "old");
            assertThrows(IllegalArgumentException.class, put::run);
            assertFalse(cache.containsKey("key"));
        }
    }
}
