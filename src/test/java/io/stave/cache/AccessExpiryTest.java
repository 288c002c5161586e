package io.stave.cache;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reads that move an entry's deadline. */
class AccessExpiryTest {
    private static final Duration HOUR = Duration.ofHours(1);

    private Stave store;
    private CacheSpace space;
    private CacheKey key;

    @BeforeEach
    void putEntryWithOneHourTtl(@TempDir Path directory) {
        store = Stave.open(directory);
        space = openSpace();
        key = space.key("key");
        put();
    }

    @AfterEach
    void close() {
        store.close();
    }

    @Test
    void smallExpiryExtensionOnReadDoesNotRewriteTheValue() {
        StoredEntry before = entry();
        space.extend(key, before, Duration.ofMinutes(90));
        space = openSpace();
        assertEquals(before.version(), entry().version());
        assertTrue(
                entry().deadline() - before.deadline() > Duration.ofMinutes(29).toMillis());
    }

    @Test
    void largeExpiryExtensionOnReadLastsTheFullDuration() {
        space.extend(key, entry(), Duration.ofDays(1));
        assertTrue(entry().deadline() > System.currentTimeMillis() + 23 * HOUR.toMillis());
        assertTrue(entry().expiry() >= entry().deadline());
    }

    @Test
    void expiredCacheEntryIsAMissEvenIfItsRecordStillExists() {
        space.extend(key, entry(), Duration.ZERO);
        assertNull(entry());
    }

    @Test
    void staleReadDoesNotChangeExpiryOfNewerValue() {
        StoredEntry older = entry();
        put();
        space.extend(key, older, Duration.ZERO);
        assertNotNull(entry());
    }

    @Test
    void readDoesNotResurrectRemovedEntry() {
        StoredEntry removed = entry();
        assertTrue(space.remove(key));
        space.extend(key, removed, Duration.ofDays(1));
        assertNull(entry());
    }

    private CacheSpace openSpace() {
        return new CacheSpace(store, "test", CacheOptions.defaults(), null, true);
    }

    private void put() {
        assertTrue(space.put(key, space.encode("value"), Lifetime.extensible(HOUR), CacheSpace.ANY_GENERATION));
    }

    private StoredEntry entry() {
        return space.find(key, false);
    }
}
