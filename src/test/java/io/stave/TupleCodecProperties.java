package io.stave;

import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.function.Predicate;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;

/** Order, round trip, prefixes and stored bytes of {@link Codec#tuple}. */
class TupleCodecProperties {
    private static final HexFormat HEX = HexFormat.of();

    /** A custom codec for arbitrary bytes. Their hexadecimal form has their order, and equals. */
    private static final Codec<String> BINARY = Codec.of(HEX::parseHex, HEX::formatHex);

    private record Head(String text, long number) {}

    private record Key(String text, long number, String binary) {}

    private record Numbers(int whole, double real, UUID id) {}

    private record Nested(Key key, Numbers numbers) {}

    private static final Codec<Head> HEAD = Codec.tuple(Head::new, Head::text, Codec.STRING, Head::number, Codec.LONG);
    private static final Codec<Key> KEY =
            Codec.tuple(Key::new, Key::text, Codec.STRING, Key::number, Codec.LONG, Key::binary, BINARY);
    private static final Codec<Numbers> NUMBERS = Codec.tuple(
            Numbers::new, Numbers::whole, Codec.INTEGER, Numbers::real, Codec.DOUBLE, Numbers::id, Codec.UUID);
    private static final Codec<Nested> NESTED = Codec.tuple(Nested::new, Nested::key, KEY, Nested::numbers, NUMBERS);

    private static final Comparator<Key> KEY_ORDER = Comparator.comparing(
                    (Key key) -> key.text().codePoints().toArray(), Arrays::compare)
            .thenComparingLong(Key::number)
            .thenComparing(Key::binary);
    private static final Comparator<Numbers> NUMBERS_ORDER = Comparator.comparingInt(Numbers::whole)
            .thenComparingDouble(Numbers::real)
            .thenComparing(numbers -> numbers.id().toString());

    /** Small alphabets make ties, and components that extend each other, common. */
    private static Arbitrary<String> words(int maxLength, String... alphabet) {
        return Arbitraries.of(alphabet).list().ofMaxSize(maxLength).map(letters -> String.join("", letters));
    }

    @Provide
    Arbitrary<Set<Key>> keys() {
        return Combinators.combine(
                        words(2, "\0", "\1", "a", "\uffff", "\ud83d\ude00"),
                        Arbitraries.oneOf(Arbitraries.of(Long.MIN_VALUE, -1L, 0L, Long.MAX_VALUE), Arbitraries.longs()),
                        words(3, "00", "01", "ff"))
                .as(Key::new)
                .set()
                .ofMinSize(2)
                .ofMaxSize(60);
    }

    @Provide
    Arbitrary<List<Numbers>> numbers() {
        return Combinators.combine(
                        Arbitraries.of(Integer.MIN_VALUE, -1, 0, Integer.MAX_VALUE),
                        Arbitraries.of(Double.NEGATIVE_INFINITY, -1.5, -0.0, 0.0, Double.NaN),
                        Arbitraries.longs().map(bits -> new UUID(bits, ~bits)))
                .as(Numbers::new)
                .list()
                .ofSize(4);
    }

    @Property(tries = 100)
    void tuplesRoundTripAndSortByComponent(@ForAll("keys") Set<Key> keys, @ForAll("numbers") List<Numbers> numbers) {
        List<Nested> tuples = keys.stream()
                .flatMap(key -> numbers.stream().map(tail -> new Nested(key, tail)))
                .toList();
        assertEquals(
                tuples.stream()
                        .sorted(Comparator.comparing(Nested::key, KEY_ORDER)
                                .thenComparing(Nested::numbers, NUMBERS_ORDER))
                        .toList(),
                tuples.stream()
                        .map(NESTED::encode)
                        .sorted(Arrays::compareUnsigned)
                        .map(NESTED::decode)
                        .toList());
    }

    @Property(tries = 30)
    void prefixesMatchWholeComponents(@ForAll("keys") Set<Key> keys) {
        try (Stave store = Engine.open(new SimulatedDirectory(), Options.defaults(), THREADED)) {
            TypedStave<Key, String> index = store.space("index").typed(KEY, Codec.STRING);
            keys.forEach(key -> index.put(key, ""));
            for (Key key : keys) {
                Predicate<Key> one = other -> other.text().equals(key.text());
                Predicate<Key> two = one.and(other -> other.number() == key.number());
                assertSelects(keys, one, index.prefix(key.text(), Codec.STRING));
                assertSelects(keys, two, index.prefix(key.text(), Codec.STRING, key.number(), Codec.LONG));
                assertSelects(keys, two, index.prefix(new Head(key.text(), key.number()), HEAD));
                assertSelects(keys, key::equals, index.prefix(key));
            }
        }
    }

    private static void assertSelects(Set<Key> keys, Predicate<Key> expected, TypedRange<Key, ?> range) {
        try (Range.Cursor<Key> found = range.keys()) {
            assertEquals(
                    keys.stream().filter(expected).sorted(KEY_ORDER).toList(),
                    found.stream().toList());
        }
    }

    @Example
    void prefixWithOtherCodecsIsRejected() {
        try (Stave store = Engine.open(new SimulatedDirectory(), Options.defaults(), THREADED)) {
            TypedStave<Head, String> index = store.typed(HEAD, Codec.STRING);
            assertThrows(IllegalArgumentException.class, () -> index.prefix(1L, Codec.LONG));
            assertThrows(IllegalArgumentException.class, () -> index.prefix("a", Codec.STRING, 1, Codec.INTEGER));
            assertThrows(IllegalArgumentException.class, () -> index.prefix(new Key("a", 1, ""), KEY));
        }
    }

    /** These bytes are in users' stores, and the first three in FORMAT.md. They must never change. */
    @Example
    void storedBytesAreStable() {
        assertBytes("616e6e 0001 8000000000000007", HEAD, new Head("ann", 7));
        assertBytes("0001 7fffffffffffffff", HEAD, new Head("", -1));
        assertBytes("61 00ff 62 0001 8000000000000000", HEAD, new Head("a\0b", 0));
        assertBytes(
                "c3a9 0001 8000000000000001 ff 00ff 0001 7ffffffe 4007ffffffffffff 0000000000000001 0000000000000002",
                NESTED,
                new Nested(new Key("\u00e9", 1, "ff00"), new Numbers(-2, -1.5, new UUID(1, 2))));

        Codec<Map.Entry<byte[], Double>> bytes =
                Codec.tuple(Map::entry, Map.Entry::getKey, Codec.BYTES, Map.Entry::getValue, Codec.DOUBLE);
        byte[] encoded = bytes.encode(Map.entry(new byte[] {0, 1}, 1.5));
        assertEquals("00ff010001bff8000000000000", HEX.formatHex(encoded));
        assertArrayEquals(new byte[] {0, 1}, bytes.decode(encoded).getKey());
    }

    private static <T> void assertBytes(String expected, Codec<T> codec, T value) {
        String digits = expected.replace(" ", "");
        assertEquals(digits, HEX.formatHex(codec.encode(value)));
        assertEquals(value, codec.decode(HEX.parseHex(digits)));
    }

    @Example
    void malformedTuplesAndNullComponentsAreRejected() {
        byte[] valid = KEY.encode(new Key("a\0", 1, "00ff"));
        for (int length = 0; length < valid.length; length++) {
            assertMalformed(Arrays.copyOf(valid, length));
        }
        assertMalformed(Arrays.copyOf(valid, valid.length + 1));
        valid[2] = 2;
        assertMalformed(valid);
        assertThrows(NullPointerException.class, () -> HEAD.encode(new Head(null, 1)));
    }

    private static void assertMalformed(byte[] bytes) {
        String message = assertThrows(IllegalArgumentException.class, () -> KEY.decode(bytes))
                .getMessage();
        assertTrue(message.startsWith("malformed tuple: expected "), message);
    }
}
