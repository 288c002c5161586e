package io.stave.server.replica;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.server.service.KeyState.Write;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ExpiryTrackerTest {

    private static final long AMPLE_MEMORY = 1L << 30;

    /** The store's clock, which the test advances. */
    private volatile long now = 1;

    private final List<NamespacedKey> expired = new ArrayList<>();
    private Stave store;

    @BeforeEach
    void open(@TempDir Path directory) {
        store = Stave.open(
                directory, Options.defaults().durability(Durability.OS).clock(() -> Instant.ofEpochMilli(now)));
    }

    @AfterEach
    void close() {
        store.close();
    }

    private static NamespacedKey key(int number) {
        return NamespacedKey.of(Namespace.DEFAULT, ("key" + number).getBytes(US_ASCII));
    }

    /** Puts keys that expire in sequence, starting at time 1,000. */
    private List<NamespacedKey> put(int count) {
        List<NamespacedKey> keys = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            keys.add(key(i));
            store.put(key(i).stored(), new byte[1], WriteOptions.defaults().expiry(Instant.ofEpochMilli(1_000 + i)));
        }
        return keys;
    }

    /** Returns all keys reported as expired up to the given time. */
    private List<NamespacedKey> expired(ExpiryTracker expiries, long time) {
        boolean more = true;
        while (more) {
            more = expiries.notifyExpired(time);
        }
        return expired;
    }

    @Test
    void overwritingAnExpiredKeyReportsItsExpiry() {
        put(2);
        ExpiryTracker expiries = new ExpiryTracker(AMPLE_MEMORY, expired::add);
        assertFalse(expiries.scan(store, AMPLE_MEMORY));
        List<Write> writes = List.of(new Write(key(0), null), new Write(key(1), null));
        writes.forEach(write -> write.time = 1_000);
        expiries.written(writes);
        assertEquals(List.of(key(0)), expired(expiries, 2_000));
    }

    @Test
    void keysOfAnEmptiedNamespaceAreNotReportedAsExpired() {
        put(2);
        NamespacedKey elsewhere = NamespacedKey.of(Namespace.of("other"), new byte[1]);
        store.put(elsewhere.stored(), new byte[1], WriteOptions.defaults().expiry(Instant.ofEpochMilli(1_000)));
        ExpiryTracker expiries = new ExpiryTracker(AMPLE_MEMORY, expired::add);
        assertFalse(expiries.scan(store, AMPLE_MEMORY));
        expiries.emptied(Namespace.DEFAULT);
        assertEquals(List.of(elsewhere), expired(expiries, 2_000));
    }

    @Test
    void keysOfANamespaceEmptiedDuringAScanAreNotReportedAsExpired() {
        put(2);
        ExpiryTracker expiries = new ExpiryTracker(AMPLE_MEMORY, expired::add);
        Stave overtaken = (Stave) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {Stave.class}, (proxy, method, arguments) -> {
                    expiries.emptied(Namespace.DEFAULT);
                    return method.invoke(store, arguments);
                });
        assertFalse(expiries.scan(overtaken, AMPLE_MEMORY));
        assertEquals(List.of(), expired(expiries, 2_000));
    }

    @Test
    void expiryScanResumesAcrossBatches() {
        List<NamespacedKey> keys = put(ExpiryTracker.SCAN_BATCH_KEYS + 10);
        ExpiryTracker expiries = new ExpiryTracker(AMPLE_MEMORY, expired::add);
        assertTrue(expiries.scan(store, AMPLE_MEMORY));
        assertFalse(expiries.scan(store, AMPLE_MEMORY));
        assertEquals(List.of(), expired(expiries, 999));
        assertEquals(keys, expired(expiries, Long.MAX_VALUE - 1));
    }

    @Test
    void keysExpireOnTimeEvenIfNotAllExpiriesFitInMemory() {
        List<NamespacedKey> keys = put(100);
        long memory = 10L * ExpiryTracker.OVERHEAD;
        ExpiryTracker expiries = new ExpiryTracker(memory, expired::add);
        assertFalse(expiries.scan(store, memory));
        for (now = 1_000; now < 1_100; now++) {
            assertEquals(keys.subList(0, (int) now - 999), expired(expiries, now));
            assertFalse(expiries.scan(store, memory));
        }
    }

    @Test
    void keyDeletedDuringAScanIsNotReportedAsExpired() {
        put(2);
        ExpiryTracker expiries = new ExpiryTracker(AMPLE_MEMORY, expired::add);
        Stave overtaken = (Stave) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {Stave.class}, (proxy, method, arguments) -> {
                    expiries.written(List.of(new Write(key(0), null)));
                    return method.invoke(store, arguments);
                });
        assertFalse(expiries.scan(overtaken, AMPLE_MEMORY));
        assertEquals(List.of(key(1)), expired(expiries, 2_000));
    }
}
