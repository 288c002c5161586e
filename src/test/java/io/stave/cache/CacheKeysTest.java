package io.stave.cache;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.Serializable;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.sql.Timestamp;
import java.time.DayOfWeek;
import java.time.ZonedDateTime;
import java.util.ArrayList;
import java.util.Date;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.cache.interceptor.SimpleKey;

/** Keys match exactly when they are equal, within a run and after a restart. */
class CacheKeysTest extends CacheFixture {

    /** Equality ignores the case of one field, and the other field altogether. */
    record User(String name, String note) implements Serializable {
        @Override
        public boolean equals(Object other) {
            return other instanceof User that && name.equalsIgnoreCase(that.name);
        }

        @Override
        public int hashCode() {
            return name.toLowerCase(Locale.ROOT).hashCode();
        }
    }

    /** Its hash code depends on an enum's, which changes with every JVM run. */
    record Query(DayOfWeek day, List<String> terms, Object filter) implements Serializable {}

    static class Entity {
        int id;

        @Override
        public boolean equals(Object other) {
            return other instanceof Entity that && id == that.id;
        }

        @Override
        public int hashCode() {
            return id;
        }
    }

    static final class InheritedId extends Entity implements Serializable {
        private static final long serialVersionUID = 1L;

        InheritedId(int id) {
            this.id = id;
        }
    }

    static final class TransientId implements Serializable {
        private static final long serialVersionUID = 1L;
        private final transient int id;

        TransientId(int id) {
            this.id = id;
        }

        @Override
        public boolean equals(Object other) {
            return other instanceof TransientId that && id == that.id;
        }

        @Override
        public int hashCode() {
            return 0;
        }
    }

    static final class NoEquals implements Serializable {
        private static final long serialVersionUID = 1L;
    }

    record NotSerializable(int id) {}

    record Pair(Object key, Object same) {}

    static Stream<Pair> equalKeys() {
        return Stream.of(
                new Pair(List.of(1, 2), new ArrayList<>(List.of(1, 2))),
                new Pair(Set.of("a", "b"), new LinkedHashSet<>(List.of("b", "a"))),
                new Pair(Map.of("a", 1, "b", 2), new TreeMap<>(Map.of("a", 1, "b", 2))),
                new Pair(new User("Ann", "first"), new User("ANN", "second")),
                new Pair(new SimpleKey(1, new User("Ann", "x")), new SimpleKey(1, new User("ann", "y"))),
                new Pair(List.of(new User("Ann", "x")), new ArrayList<>(List.of(new User("ann", "y")))),
                new Pair(
                        new Query(DayOfWeek.MONDAY, List.of("a"), Map.of()),
                        new Query(DayOfWeek.MONDAY, new ArrayList<>(List.of("a")), new HashMap<>())),
                new Pair(ZonedDateTime.parse("2026-01-01T00:00Z[UTC]"), ZonedDateTime.parse("2026-01-01T00:00Z[UTC]")),
                new Pair(new int[] {1, 2}, new int[] {1, 2}),
                new Pair(new String[] {"a", null}, new String[] {"a", null}),
                new Pair(new User[] {new User("Ann", "x")}, new User[] {new User("ann", "y")}));
    }

    @ParameterizedTest(name = "{index}")
    @MethodSource("equalKeys")
    void equalKeysShareOneEntry(Pair keys) {
        cache.put(keys.key, "first");
        assertEquals("first", get(keys.same));
        restart();
        assertEquals("first", get(keys.same));
        restart();
        cache.put(keys.same, "second");
        assertEquals("second", get(keys.key));
        assertEquals(1, storedRecords());
        restart();
        assertTrue(cache.evictIfPresent(keys.key));
        assertNull(get(keys.same));
        assertEquals(0, storedRecords());
    }

    @Test
    void unequalKeysHaveTheirOwnEntries() {
        String longText = "k".repeat(100_000);
        List<Object> keys = List.of(
                1,
                1L,
                "1",
                (short) 1,
                0.0,
                -0.0,
                "\ud800",
                "\ud801",
                longText + "a",
                longText + "b",
                new BigDecimal("1.0"),
                new BigDecimal("1.00"),
                List.of(1),
                Set.of(1),
                new int[] {1},
                new long[] {1},
                new SimpleKey(1),
                new SimpleKey((Object) new int[] {1}),
                List.of("a", "bc"),
                List.of("ab", "c"),
                new Date(0),
                new Timestamp(0),
                new User("Aa", ""),
                new User("Bb", ""),
                new User(longText, ""));
        for (int i = 0; i < keys.size(); i++) {
            cache.put(keys.get(i), "value " + i);
        }
        for (int run = 0; run < 2; run++) {
            for (int i = 0; i < keys.size(); i++) {
                assertEquals("value " + i, get(keys.get(i)));
            }
            restart();
        }
    }

    static Stream<Object> unsafeKeys() {
        return Stream.of(new InheritedId(1), new TransientId(1), new NoEquals(), new NotSerializable(1));
    }

    @ParameterizedTest(name = "{index}")
    @MethodSource("unsafeKeys")
    void keyThatChangesInSerializationIsRejected(Object unsafe) {
        for (Object key : List.of(unsafe, new SimpleKey("a", unsafe), List.of(unsafe))) {
            String message = assertThrows(IllegalArgumentException.class, () -> cache.put(key, "value"))
                    .getMessage();
            assertTrue(message.contains(unsafe.getClass().getName()), message);
        }
        assertEquals(0, storedRecords());
    }

    @Test
    void changingAKeyAfterThePutDoesNotChangeTheEntry() {
        List<String> terms = new ArrayList<>(List.of("a"));
        Query key = new Query(DayOfWeek.MONDAY, terms, null);
        cache.put(key, "value");
        terms.add("b");
        assertNull(get(key));
        assertEquals("value", get(new Query(DayOfWeek.MONDAY, List.of("a"), null)));
    }

    @Test
    void evictAfterRestartFindsKeyDespiteOtherLookupOfSameClass() {
        Query nested = new Query(DayOfWeek.MONDAY, List.of(), new User("Ann", ""));
        cache.put(nested, "stale");
        restart();
        assertNull(get(new Query(DayOfWeek.FRIDAY, List.of(), null)));
        cache.evict(new Query(DayOfWeek.MONDAY, List.of(), new User("ANN", "")));
        assertNull(get(nested));
    }

    record Shape1(int a) implements Serializable {}

    record Shape2(int a, int b) implements Serializable {}

    static Stream<Pair> changedKeys() {
        return Stream.of(new Pair(new Shape2(1, 2), new Shape1(1)), new Pair(new Shape1(1), new Shape2(1, 0)));
    }

    @ParameterizedTest(name = "{index}")
    @MethodSource("changedKeys")
    void entryIsDroppedIfFieldsOfItsKeyClassHaveChanged(Pair keys) {
        CacheSpace space = (CacheSpace) cache.getNativeCache();
        // Renaming the class in the stream gives what an earlier version of the new class would have written.
        byte[] old = new String(space.key(keys.key).serialized(), StandardCharsets.ISO_8859_1)
                .replace(keys.key.getClass().getName(), keys.same.getClass().getName())
                .getBytes(StandardCharsets.ISO_8859_1);
        byte[] id = space.key(keys.same).id().clone();
        id[id.length - 1]++;
        store.space("cache/test").put(id, StoredEntry.encode(old, space.encode("other"), StoredEntry.NEVER));
        restart();
        assertNull(get(keys.same));
        assertEquals(0, storedRecords());
    }

    @Test
    void sortedCollectionWithCustomComparatorIsRejected() {
        Set<String> set = new TreeSet<>(String.CASE_INSENSITIVE_ORDER);
        Map<String, String> map = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
        for (Object key : List.of(set, map, List.of(set), new Query(DayOfWeek.MONDAY, List.of(), map))) {
            String message = assertThrows(IllegalArgumentException.class, () -> cache.put(key, "value"))
                    .getMessage();
            assertTrue(message.contains("java.util.Tree"), message);
        }
    }

    @Test
    void cyclicKeyIsRejected() {
        List<Object> list = new ArrayList<>();
        Query query = new Query(DayOfWeek.MONDAY, List.of(), list);
        list.add(query);
        for (Object key : List.of(list, query)) {
            String message = assertThrows(IllegalArgumentException.class, () -> cache.put(key, "value"))
                    .getMessage();
            assertTrue(message.contains(key.getClass().getName()), message);
        }
    }

    @Test
    void allowedClassesMayBeCommaSeparated() {
        restart(CacheOptions.defaults().classes("com.shop.*, io.stave.cache.*"));
        cache.put("key", new Shape1(1));
        assertEquals(new Shape1(1), cache.get("key", Shape1.class));
    }

    @Test
    void cacheEntriesWrittenByVersion03AreDropped() {
        byte[] stringKey = {2, 'k'};
        store.space("cache/test").put(stringKey, new byte[] {2, 'v'});
        restart();
        assertNull(get("k"));
        assertEquals(0, storedRecords());
    }
}
