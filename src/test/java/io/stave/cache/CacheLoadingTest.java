package io.stave.cache;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.springframework.cache.Cache;

/** Loads as made by {@code @Cacheable(sync = true)}. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class CacheLoadingTest extends CacheFixture {

    enum Change {
        CLEAR,
        INVALIDATE,
        EVICT,
        PUT;

        void apply(Cache cache) {
            switch (this) {
                case CLEAR -> cache.clear();
                case INVALIDATE -> cache.invalidate();
                case EVICT -> cache.evict("key");
                case PUT -> cache.put("key", "newer");
            }
        }

        String expected() {
            return this == PUT ? "newer" : null;
        }
    }

    @ParameterizedTest
    @EnumSource
    void cacheUpdateDuringALoadIsNotOverwrittenByIt(Change change) {
        String loaded = cache.get("key", () -> {
            CompletableFuture.runAsync(() -> change.apply(cache)).join();
            return "stale";
        });
        assertEquals("stale", loaded);
        assertEquals(change.expected(), get("key"));
    }

    @ParameterizedTest
    @EnumSource
    void cacheUpdateDuringAnAsyncLoadIsNotOverwrittenByIt(Change change) {
        CompletableFuture<String> source = new CompletableFuture<>();
        CompletableFuture<String> result = cache.retrieve("key", () -> source);
        change.apply(cache);
        source.complete("stale");
        assertEquals("stale", result.getNow(null));
        assertEquals(change.expected(), get("key"));
    }

    @Test
    void getAfterEvictDoesNotShareAnOlderInFlightLoad() {
        CompletableFuture<String> older = new CompletableFuture<>();
        CompletableFuture<String> first = cache.retrieve("key", () -> older);
        cache.evict("key");
        assertEquals("fresh", retrieve("fresh").getNow(null));
        older.complete("stale");
        assertEquals("stale", first.getNow(null));
        assertEquals("fresh", get("key"));
    }

    @Test
    void callersShareOneLoadThatRunsOnTheFirstCallersThread() {
        CompletableFuture<String> source = new CompletableFuture<>();
        List<Thread> loaders = new ArrayList<>();
        List<CompletableFuture<String>> results = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            results.add(cache.retrieve("key", () -> {
                loaders.add(Thread.currentThread());
                return source;
            }));
        }
        assertEquals(List.of(Thread.currentThread()), loaders);
        assertTrue(results.remove(0).cancel(true));
        assertFalse(results.get(0).isDone());
        source.complete("value");
        results.forEach(result -> assertEquals("value", result.getNow(null)));
        assertEquals("value", get("key"));
    }

    @Test
    void failedLoadIsNotCachedAndDoesNotBlockTheNext() {
        RuntimeException failure = new IllegalStateException();
        assertTrue(cache.retrieve("key", () -> CompletableFuture.failedFuture(failure))
                .isCompletedExceptionally());
        assertThrows(
                IllegalStateException.class,
                () -> cache.retrieve("key", () -> {
                    throw failure;
                }));
        Exception wrapped = assertThrows(
                Cache.ValueRetrievalException.class,
                () -> cache.get("key", () -> {
                    throw failure;
                }));
        assertSame(failure, wrapped.getCause());
        assertNull(cache.get("key"));
        assertEquals("value", retrieve("value").getNow(null));
    }

    @Test
    void nullResultIsCached() {
        assertNull(retrieve(null).getNow("pending"));
        assertNull(retrieve("other").getNow("pending"));
    }

    @Test
    void loaderMayUseTheCache() {
        assertEquals("ab", cache.get("key", () -> cache.get("key", () -> "a") + cache.get("other", () -> "b")));
    }

    @Test
    void newCallerDoesNotWaitForACancelledLoad() {
        assertTrue(cache.retrieve("key", CompletableFuture::new).cancel(true));
        assertEquals("fresh", retrieve("fresh").getNow(null));
    }

    @Test
    void callerWaitsForInFlightLoadNoLongerThanTheTtl() {
        restart(CacheOptions.defaults().timeToLive(Duration.ofMillis(20)));
        assertFalse(cache.retrieve("key", CompletableFuture::new).isDone());
        assertEquals("fresh", cache.get("key", () -> "fresh"));
    }

    @Test
    void cancelledLoadThatCompletesLateStillFillsTheCache() {
        CompletableFuture<String> slow = new CompletableFuture<>();
        assertTrue(cache.retrieve("key", () -> slow).cancel(true));
        assertFalse(cache.retrieve("key", CompletableFuture::new).isDone());
        slow.complete("slow");
        assertEquals("slow", get("key"));
    }

    @Test
    void asyncLoaderMayRequestItsOwnKey() {
        assertEquals("inner", cache.retrieve("key", () -> retrieve("inner")).getNow(null));
    }

    @Test
    void asyncRetrieveWithInvalidKeyFailsTheFuture() {
        assertTrue(cache.retrieve(new Object()).isCompletedExceptionally());
        assertTrue(cache.retrieve(new Object(), CompletableFuture::new).isCompletedExceptionally());
    }

    @Test
    void failedPutRemovesThePreviousValue() {
        cache.put("key", "old");
        assertThrows(IllegalArgumentException.class, () -> cache.put("key", new Object()));
        assertNull(get("key"));
    }

    private CompletableFuture<String> retrieve(String loaded) {
        return cache.retrieve("key", () -> CompletableFuture.completedFuture(loaded));
    }
}
