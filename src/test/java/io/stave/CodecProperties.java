package io.stave;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.DayOfWeek;
import java.time.Instant;
import java.time.Month;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.UUID;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.UniqueElements;

/** Property tests of the built-in codecs: values round-trip, and the encoding preserves their order. */
class CodecProperties {

    @Property(tries = 300)
    void integerEncodingPreservesOrder(
            @ForAll int oneInt, @ForAll int otherInt, @ForAll long oneLong, @ForAll long otherLong) {
        check(Codec.INTEGER, Integer::compare, oneInt, otherInt);
        check(Codec.LONG, Long::compare, oneLong, otherLong);
    }

    @Property(tries = 300)
    void doubleEncodingPreservesOrder(@ForAll long one, @ForAll long other) {
        check(Codec.DOUBLE, Double::compare, Double.longBitsToDouble(one), Double.longBitsToDouble(other));
    }

    @Example
    void nanInfinityAndSignedZeroPreserveOrder() {
        double[] ordered = {
            Double.NEGATIVE_INFINITY,
            -Double.MAX_VALUE,
            -1,
            -Double.MIN_VALUE,
            -0.0,
            0.0,
            Double.MIN_VALUE,
            1,
            Double.POSITIVE_INFINITY,
            Double.NaN
        };
        for (int i = 1; i < ordered.length; i++) {
            check(Codec.DOUBLE, Double::compare, ordered[i - 1], ordered[i]);
        }
        check(Codec.LONG, Long::compare, -1L, 0L);
        check(Codec.LONG, Long::compare, Long.MIN_VALUE, Long.MAX_VALUE);
    }

    @Property(tries = 300)
    void uuidsSortLikeTheirStringForm(@ForAll long high, @ForAll long low, @ForAll long other) {
        check(Codec.UUID, Comparator.comparing(UUID::toString), new UUID(high, low), new UUID(other, low));
        check(Codec.UUID, Comparator.comparing(UUID::toString), new UUID(high, low), new UUID(high, other));
    }

    @Property(tries = 300)
    void stringsSortByCodePoint(@ForAll @UniqueElements int[] points) {
        String[] texts = Arrays.stream(points)
                .map(point -> Math.floorMod(point, Character.MAX_CODE_POINT + 1))
                .filter(point -> point < Character.MIN_SURROGATE || point > Character.MAX_SURROGATE)
                .mapToObj(Character::toString)
                .toArray(String[]::new);
        for (int i = 1; i < texts.length; i++) {
            check(Codec.STRING, Comparator.comparing(text -> text.codePointAt(0)), texts[i - 1], texts[i]);
        }
        String all = String.join("", texts);
        assertEquals(all, Codec.STRING.decode(Codec.STRING.encode(all)));
    }

    @Property(tries = 300)
    void instantsSortChronologically(@ForAll long second, @ForAll int nanos, @ForAll int other) {
        Instant instant = Instant.ofEpochSecond(second >> 9, nanos);
        check(Codec.INSTANT, Instant::compareTo, instant, instant.plusNanos(other));
        check(Codec.INSTANT, Instant::compareTo, instant, Instant.MIN);
        check(Codec.INSTANT, Instant::compareTo, instant, Instant.MAX);
    }

    @Property(tries = 300)
    void anyBytesAreOneInstantOrRejected(@ForAll long second, @ForAll int nanos) {
        byte[] bytes = ByteBuffer.allocate(12)
                .putLong(second ^ Long.MIN_VALUE)
                .putInt(nanos)
                .array();
        try {
            assertArrayEquals(bytes, Codec.INSTANT.encode(Codec.INSTANT.decode(bytes)));
        } catch (IllegalArgumentException e) {
            assertTrue(e.getMessage().contains("not an instant"));
        }
    }

    private record Wrapper<T>(T value) {}

    private record Pair<A, B>(A first, B second) {}

    private static <A, B> Codec<Pair<A, B>> pair(Codec<A> first, Codec<B> second) {
        return Codec.tuple(Pair::new, Pair::first, first, Pair::second, second);
    }

    @Example
    void mappedCodecHasTheBytesOfTheOriginalAlsoInATuple() {
        checkMapped(Codec.LONG, 0L);
        checkMapped(Codec.STRING, "a\0b");
        checkMapped(pair(Codec.STRING, Codec.INSTANT), new Pair<>("a", Instant.EPOCH));
        assertThrows(
                NullPointerException.class,
                () -> Codec.<String, Long>mapped(number -> null, Long::valueOf, Codec.LONG)
                        .decode(new byte[8]));
    }

    private static <T> void checkMapped(Codec<T> codec, T value) {
        Codec<Wrapper<T>> mapped = Codec.mapped(Wrapper::new, Wrapper::value, codec);
        assertArrayEquals(codec.encode(value), mapped.encode(new Wrapper<>(value)));
        byte[] inTuple = pair(codec, Codec.INTEGER).encode(new Pair<>(value, 7));
        Pair<Wrapper<T>, Integer> wrapped = new Pair<>(new Wrapper<>(value), 7);
        assertArrayEquals(inTuple, pair(mapped, Codec.INTEGER).encode(wrapped));
        assertEquals(wrapped, pair(mapped, Codec.INTEGER).decode(inTuple));
    }

    @Example
    void enumsAreStoredByName() {
        Codec<DayOfWeek> days = Codec.enumByName(DayOfWeek.class);
        check(days, Comparator.comparing(DayOfWeek::name), DayOfWeek.MONDAY, DayOfWeek.FRIDAY);
        assertArrayEquals(Codec.STRING.encode("MONDAY"), days.encode(DayOfWeek.MONDAY));
        assertThrows(IllegalArgumentException.class, () -> days.decode(Codec.STRING.encode("MAY")));

        TupleCodec<?> tuple = (TupleCodec<?>) pair(days, Codec.LONG);
        tuple.checkPrefix(List.of(Codec.enumByName(DayOfWeek.class)));
        assertThrows(IllegalArgumentException.class, () -> tuple.checkPrefix(List.of(Codec.enumByName(Month.class))));
    }

    @Example
    void instantHasItsDocumentedBytes() {
        assertEquals(
                "800000000000000100000002",
                HexFormat.of().formatHex(Codec.INSTANT.encode(Instant.ofEpochSecond(1, 2))));
    }

    private static <T> void check(Codec<T> codec, Comparator<T> order, T one, T other) {
        byte[] bytes = codec.encode(one);
        assertEquals(one, codec.decode(bytes));
        assertEquals(
                Integer.signum(order.compare(one, other)),
                Integer.signum(Arrays.compareUnsigned(bytes, codec.encode(other))),
                () -> one + " and " + other);
    }

    /** Two strings with the same encoding would be the same key. */
    @Example
    void malformedInputIsRejected() {
        assertThrows(IllegalArgumentException.class, () -> Codec.STRING.encode("\ud800"));
        assertThrows(IllegalArgumentException.class, () -> Codec.STRING.decode(new byte[] {(byte) 0xff}));
        assertThrows(IllegalArgumentException.class, () -> Codec.LONG.decode(new byte[7]));
        assertThrows(NullPointerException.class, () -> Codec.BYTES.encode(null));
    }

    @Example
    void codecCanBeBuiltFromTwoFunctions() {
        Codec<String> reversed = Codec.of(
                text -> new StringBuilder(text).reverse().toString().getBytes(),
                bytes -> new StringBuilder(new String(bytes)).reverse().toString());
        assertArrayEquals("cba".getBytes(), reversed.encode("abc"));
        assertEquals("abc", reversed.decode("cba".getBytes()));

        Codec<String> broken = Codec.of(
                text -> {
                    throw new IOException("no");
                },
                String::new);
        assertThrows(UncheckedIOException.class, () -> broken.encode("abc"));
    }
}
