package io.stave.cache;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Codec;
import java.io.Serializable;
import java.net.URI;
import java.sql.Timestamp;
import java.time.ZonedDateTime;
import java.util.Calendar;
import java.util.Currency;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TimeZone;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

class CacheValuesTest extends CacheFixture {

    record Price(int cents) implements Serializable {}

    record Connection(int id) {}

    @Test
    void jdkValueClassesCanBeCachedWithoutConfiguration() {
        List<Object> values = List.of(
                new ConcurrentHashMap<>(Map.of("a", 1)),
                new CopyOnWriteArrayList<>(List.of(1)),
                Calendar.getInstance(TimeZone.getTimeZone("Europe/Paris"), Locale.FRANCE),
                new Timestamp(1),
                ZonedDateTime.parse("2026-01-01T00:00+01:00[Europe/Paris]"),
                Currency.getInstance("EUR"),
                URI.create("urn:price"));
        for (Object value : values) {
            cache.put("key", value);
            assertEquals(value, cache.get("key", Object.class));
        }
    }

    @Test
    void errorNamesTheNonSerializableClass() {
        for (Object value : List.of(new Connection(1), List.of(new Connection(1)))) {
            String message = assertThrows(IllegalArgumentException.class, () -> cache.put("key", value))
                    .getMessage();
            assertTrue(message.contains(Connection.class.getName()), message);
        }
    }

    @Test
    void allowedClassPatternsMatchAsDocumented() {
        for (String allowing : List.of(Price.class.getName(), "io.stave.cache.*", "com.shop.*; io.stave.**")) {
            restart(CacheOptions.defaults().classes(allowing));
            cache.put("key", new Price(1));
            assertEquals(new Price(1), cache.get("key", Price.class));
        }
        for (String rejecting : List.of("io.stave.*", "!io.stave.cache.*;io.stave.**")) {
            restart(CacheOptions.defaults().classes(rejecting));
            assertThrows(IllegalArgumentException.class, () -> cache.put("key", new Price(1)));
        }
    }

    @Test
    void valueWhoseClassIsNoLongerAllowedIsAMissAndIsRemoved() {
        restart(CacheOptions.defaults().classes(Price.class.getName()));
        cache.put("key", new Price(1));
        restart();
        assertNull(cache.get("key"));
        assertEquals(0, storedRecords());
    }

    @Test
    void valueThatTheCodecRejectsIsLoadedAgain() {
        restart(CacheOptions.defaults().codec(versionedCodec(1)));
        cache.put("key", "version 1");
        restart(CacheOptions.defaults().codec(versionedCodec(2)));
        assertEquals("version 2", cache.get("key", () -> "version 2"));
        restart();
        assertNull(cache.get("key"));
        assertEquals(0, storedRecords());
    }

    private static Codec<Object> versionedCodec(int version) {
        return new Codec<>() {
            @Override
            public byte[] encode(Object value) {
                return new byte[] {(byte) version};
            }

            @Override
            public Object decode(byte[] bytes) {
                if (bytes[0] != version) {
                    throw new IllegalStateException("unknown version");
                }
                return "version " + version;
            }
        };
    }
}
