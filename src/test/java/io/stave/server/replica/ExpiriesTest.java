package io.stave.server.replica;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.server.service.Key;
import io.stave.server.service.Namespace;
import io.stave.server.service.State.Write;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ExpiriesTest {

    private static final long PLENTY = 1L << 30;

    /** The time of the store, which the test moves. */
    private volatile long now = 1;

    private final List<Key> expired = new ArrayList<>();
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

    private static Key key(int number) {
        return Key.of(Namespace.DEFAULT, ("key" + number).getBytes(US_ASCII));
    }

    /** Puts keys that expire one after the other, from 1,000 on. */
    private List<Key> put(int count) {
        List<Key> keys = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            keys.add(key(i));
            store.put(key(i).stored(), new byte[1], WriteOptions.defaults().expiry(Instant.ofEpochMilli(1_000 + i)));
        }
        return keys;
    }

    /** All that were told of up to a time. */
    private List<Key> expired(Expiries expiries, long time) {
        boolean more = true;
        while (more) {
            more = expiries.tell(time);
        }
        return expired;
    }

    @Test
    void aKeyThatIsWrittenAgainHasExpiredIfItsTimeWasOver() {
        put(2);
        Expiries expiries = new Expiries(PLENTY, expired::add);
        assertFalse(expiries.scan(store, PLENTY));
        List<Write> writes = List.of(new Write(key(0), null), new Write(key(1), null));
        writes.forEach(write -> write.time = 1_000);
        expiries.written(writes);
        assertEquals(List.of(key(0)), expired(expiries, 2_000));
    }

    @Test
    void aScanGoesOnWhereItWas() {
        List<Key> keys = put(Expiries.SCANNED_TOGETHER + 10);
        Expiries expiries = new Expiries(PLENTY, expired::add);
        assertTrue(expiries.scan(store, PLENTY));
        assertFalse(expiries.scan(store, PLENTY));
        assertEquals(List.of(), expired(expiries, 999));
        assertEquals(keys, expired(expiries, Long.MAX_VALUE - 1));
    }

    @Test
    void whatDoesNotFitIntoMemoryIsFoundInTime() {
        List<Key> keys = put(100);
        long memory = 10L * Expiries.OVERHEAD;
        Expiries expiries = new Expiries(memory, expired::add);
        assertFalse(expiries.scan(store, memory));
        for (now = 1_000; now < 1_100; now++) {
            assertEquals(keys.subList(0, (int) now - 999), expired(expiries, now));
            assertFalse(expiries.scan(store, memory));
        }
    }

    @Test
    void aKeyThatIsDeletedWhileAScanReadsItDoesNotExpire() {
        put(2);
        Expiries expiries = new Expiries(PLENTY, expired::add);
        Stave overtaken = (Stave) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {Stave.class}, (proxy, method, arguments) -> {
                    expiries.written(List.of(new Write(key(0), null)));
                    return method.invoke(store, arguments);
                });
        assertFalse(expiries.scan(overtaken, PLENTY));
        assertEquals(List.of(key(1)), expired(expiries, 2_000));
    }
}
