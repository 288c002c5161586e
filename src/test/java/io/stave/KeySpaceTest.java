package io.stave;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.nio.file.Path;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that the key spaces of a store are isolated from each other. */
class KeySpaceTest {

    private static final WriteOptions FAST = WriteOptions.defaults().durability(Durability.OS);

    @TempDir
    Path directory;

    private Stave store;

    @BeforeEach
    void open() {
        store = Stave.open(directory, Options.defaults().durability(Durability.OS));
    }

    @AfterEach
    void close() {
        store.close();
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static List<String> keys(Range range) {
        try (Range.Cursor<byte[]> keys = range.keys()) {
            return keys.stream().map(key -> new String(key, UTF_8)).toList();
        }
    }

    /** One name is a prefix of another, and some keys look like the remainder of a name. */
    @Test
    void keySpacesAreIsolatedFromEachOther() {
        List<KeySpace> spaces = List.of(store.space("a"), store.space("ab"), store.space("b"), store.space("a\u0001"));
        for (KeySpace space : spaces) {
            for (String key : List.of("", "b", "b\0c", "\0", "\u00ff")) {
                space.put(bytes(key), bytes(space.name() + key));
            }
        }
        for (KeySpace space : spaces) {
            assertEquals(List.of("", "\0", "b", "b\0c", "\u00ff"), keys(space.range(null, null)));
            assertEquals(5, space.size());
            assertArrayEquals(bytes(space.name() + "b"), space.get(bytes("b")));
        }

        spaces.get(0).deleteRange(null, null);

        assertEquals(0, spaces.get(0).size());
        assertNull(spaces.get(0).get(bytes("b")));
        for (KeySpace space : spaces.subList(1, 4)) {
            assertEquals(5, space.size());
        }
    }

    @Test
    void rangesReturnKeysWithoutTheKeySpacePrefix() {
        KeySpace space = store.space("space");
        for (String key : List.of("a", "b1", "b2", "c")) {
            space.put(bytes(key), bytes("value"), FAST);
        }
        assertEquals(List.of("b1", "b2"), keys(space.prefix(bytes("b"))));
        assertEquals(List.of("b2", "c"), keys(space.range(bytes("b2"), null)));
        assertEquals(List.of("a", "b1"), keys(space.range(null, bytes("b2"))));
        assertEquals(
                List.of("b1", "a"), keys(space.range(null, null).descending().after(bytes("b2"))));
        try (Range.Cursor<Entry> entries = space.prefix(bytes("c")).entries()) {
            assertEquals(space.getEntry(bytes("c")), entries.next());
        }
        assertArrayEquals(bytes("c"), space.getEntry(bytes("c")).key());
    }

    @Test
    void batchMaySpanKeySpaces() {
        KeySpace orders = store.space("orders");
        KeySpace carts = store.space("carts");
        carts.put(bytes("1"), bytes("cart"));

        store.apply(new Batch().put(orders.key(bytes("1")), bytes("order")).delete(carts.key(bytes("1"))));

        assertArrayEquals(bytes("order"), orders.get(bytes("1")));
        assertNull(carts.get(bytes("1")));
        assertEquals(Stave.NO_VERSION, carts.delete(bytes("1")));
    }

    /** Needs more than one batch of deletes. */
    @Test
    void clearRemovesMoreKeysThanFitInOneBatch() {
        KeySpace space = store.space("many");
        Batch puts = new Batch();
        for (int i = 0; i < 5000; i++) {
            puts.put(space.key(Codec.INTEGER.encode(i)), bytes("value"));
        }
        store.apply(puts);
        store.put(bytes("other"), bytes("value"));

        space.deleteRange(null, null);

        assertEquals(0, space.size());
        assertEquals(List.of("other"), keys(store.range(null, null)));
    }

    @Test
    void keySpaceNameMustNotBeEmptyOrContainNul() {
        assertThrows(IllegalArgumentException.class, () -> store.space(""));
        assertThrows(IllegalArgumentException.class, () -> store.space("a\0b"));
    }

    @Test
    void typedKeySpacesHaveIndependentCodecs() {
        ConcurrentMap<String, Long> stock =
                store.space("stock").typed(Codec.STRING, Codec.LONG).asMap();
        TypedStave<Integer, String> names = store.space("names").typed(Codec.INTEGER, Codec.STRING);
        names.put(1, "one");
        names.put(-1, "minus one", FAST);

        assertNull(stock.put("apples", 5L));
        assertEquals(5L, stock.put("apples", 6L));
        assertEquals(8L, stock.merge("apples", 2L, Long::sum));
        assertThrows(NullPointerException.class, () -> stock.merge("absent", 2L, null));
        assertEquals(9, store.increment(store.space("stock").key(bytes("apples")), 1));

        assertEquals("{apples=9}", stock.toString());
        assertEquals("{-1=minus one, 1=one}", names.asMap().toString());
        assertEquals("one", names.get(1));
        names.delete(1);
        assertNull(names.get(1));
    }

    @Test
    void arrayValuesAreComparedByContent() {
        ConcurrentMap<String, byte[]> map =
                store.typed(Codec.STRING, Codec.BYTES).asMap();
        map.put("key", bytes("value"));
        assertEquals(false, map.replace("key", bytes("other"), bytes("new")));
        assertEquals(true, map.replace("key", bytes("value"), bytes("new")));
        assertEquals(true, map.remove("key", bytes("new")));
    }

    @Test
    void streamsTolerateConcurrentRemoval() {
        ConcurrentMap<String, String> map =
                store.typed(Codec.STRING, Codec.STRING).asMap();
        for (Function<ConcurrentMap<String, String>, Collection<?>> view :
                List.<Function<ConcurrentMap<String, String>, Collection<?>>>of(
                        ConcurrentMap::keySet, ConcurrentMap::values, ConcurrentMap::entrySet)) {
            map.putAll(Map.of("a", "1", "b", "2", "c", "3"));
            Object[] seen =
                    view.apply(map).stream().peek(any -> map.remove("b")).toArray();
            assertEquals(2, seen.length);
        }
    }

    /** A value that equals only itself. */
    private record Box(byte[] bytes) {}

    @Test
    void replaceAllAppliesOnceToValuesThatLackEquals() {
        ConcurrentMap<String, Box> map =
                store.typed(Codec.STRING, Codec.of(Box::bytes, Box::new)).asMap();
        map.put("a", new Box(bytes("1")));
        AtomicInteger calls = new AtomicInteger();
        map.replaceAll((key, box) -> {
            assertEquals(1, calls.incrementAndGet());
            return new Box(bytes("2"));
        });
        assertArrayEquals(bytes("2"), map.get("a").bytes());
    }

    /** A JSON codec treats null as an ordinary value. */
    @Test
    void codecThatReturnsNullThrowsInsteadOfDeletingOrHidingKeys() {
        Codec<String> json = Codec.of(
                value -> value == null ? bytes("null") : value.isEmpty() ? null : bytes(value),
                stored -> Arrays.equals(stored, bytes("null")) ? null : new String(stored, UTF_8));
        KeySpace space = store.space("json");
        TypedStave<String, String> typed = space.typed(Codec.STRING, json);
        typed.put("key", "value");
        assertThrows(NullPointerException.class, () -> typed.put("key", null));
        assertThrows(NullPointerException.class, () -> typed.asMap().merge("key", "", (old, next) -> next));
        assertEquals("value", typed.get("key"));

        space.put(bytes("key"), bytes("null"));
        assertThrows(NullPointerException.class, () -> typed.get("key"));
        assertThrows(NullPointerException.class, () -> typed.asMap().putIfAbsent("key", "value"));
    }
}
