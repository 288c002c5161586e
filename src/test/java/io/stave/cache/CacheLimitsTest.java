package io.stave.cache;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.Serializable;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class CacheLimitsTest extends CacheFixture {

    /** Takes 100 bytes together with an int key. */
    private static final String VALUE = "v".repeat(94);

    private static final CacheOptions THREE_ENTRIES = CacheOptions.defaults().maxBytes(300);

    record Id(int id) implements Serializable {}

    @Test
    void oversizedValueEvictsOnlyTheOldValueOfItsKey() {
        restart(THREE_ENTRIES);
        List.of(1, 2, 3).forEach(key -> cache.put(key, VALUE));
        cache.put(2, VALUE.repeat(4));
        assertEquals(List.of(1, 3), cachedKeys());
    }

    @Test
    void afterARestartTheOldestWriteIsEvictedFirst() {
        restart(THREE_ENTRIES);
        List.of(3, 1, 2).forEach(key -> cache.put(key, VALUE));
        restart(THREE_ENTRIES);
        cache.put(4, VALUE);
        assertEquals(List.of(1, 2, 4), cachedKeys());
    }

    @Test
    void loweringTheCacheLimitKeepsTheNewestEntries() {
        List.of(5, 4, 3, 2, 1).forEach(key -> cache.put(key, VALUE));
        restart(THREE_ENTRIES);
        assertEquals(List.of(1, 2, 3), cachedKeys());
    }

    @Test
    void expiredEntriesAreEvictedBeforeLiveOnes() {
        restart(THREE_ENTRIES.timeToLive(Duration.ofHours(2)));
        cache.put(1, VALUE);
        advance(Duration.ofHours(1));
        List.of(2, 3).forEach(key -> cache.put(key, VALUE));
        assertEquals(VALUE, get(1));
        advance(Duration.ofMinutes(90));
        cache.put(4, VALUE);
        assertEquals(List.of(2, 3, 4), cachedKeys());
    }

    @Test
    void expiredEntriesFreeTheirHeap() {
        CacheOptions expiring = CacheOptions.defaults().timeToLive(Duration.ofHours(1));
        for (CacheOptions options : List.of(expiring, expiring.maxBytes(1 << 30))) {
            restart(options);
            IntStream.range(0, 500).forEach(id -> cache.put(new Id(id), VALUE));
            assertEquals(500, indexedEntries());
            advance(Duration.ofHours(2));
            IntStream.range(0, 100).forEach(i -> assertNull(get(new Id(-1))));
            assertEquals(0, indexedEntries());
        }
    }

    @Test
    void keysKeptOnTheHeapAreEvictedWithTheirValues() {
        restart(CacheOptions.defaults().maxBytes(2000));
        IntStream.range(0, 200).forEach(id -> cache.put(new Id(id), VALUE));
        assertEquals(VALUE, get(new Id(199)));
        assertTrue(indexedEntries() < 20);
        assertEquals(indexedEntries(), storedRecords());
    }

    private void advance(Duration duration) {
        now.set(now.get().plus(duration));
    }

    private List<Integer> cachedKeys() {
        return IntStream.range(0, 10).filter(key -> get(key) != null).boxed().toList();
    }
}
