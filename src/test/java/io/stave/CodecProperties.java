package io.stave;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.Comparator;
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
