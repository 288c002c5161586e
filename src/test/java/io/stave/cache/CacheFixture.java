package io.stave.cache;

import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import java.nio.file.Path;
import java.time.Instant;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.cache.Cache;

/** A store with a manual clock, and one Spring cache in it that can be restarted. */
abstract class CacheFixture {
    final AtomicReference<Instant> now = new AtomicReference<>(Instant.parse("2026-01-01T00:00:00Z"));
    Stave store;
    Cache cache;

    @TempDir
    private Path directory;

    @BeforeEach
    void open() {
        open(CacheOptions.defaults());
    }

    private void open(CacheOptions options) {
        store = Stave.open(
                directory, Options.defaults().durability(Durability.OS).clock(now::get));
        cache = new SpringCacheManager(store, options).getCache("test");
    }

    @AfterEach
    void close() {
        store.close();
    }

    void restart() {
        restart(CacheOptions.defaults());
    }

    void restart(CacheOptions options) {
        close();
        open(options);
    }

    String get(Object key) {
        return cache.get(key, String.class);
    }

    int indexedEntries() {
        return ((CacheSpace) cache.getNativeCache()).indexedEntries();
    }

    int storedRecords() {
        int count = 0;
        try (var keys = store.space("cache/test").range(null, null).keys()) {
            for (; keys.hasNext(); keys.next()) {
                count++;
            }
        }
        return count;
    }
}
