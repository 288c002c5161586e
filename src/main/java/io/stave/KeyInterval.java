package io.stave;

import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The encoded bounds and the direction of a {@link TypedRange}, and the tuple components that its keys share. */
final class KeyInterval {
    private static final byte[] EMPTY = {};

    private final byte[] from;
    private final byte @Nullable [] to;
    private final boolean descending;

    // The shared leading components: their encoding and their codecs.
    private final byte[] leading;
    private final List<Codec<?>> codecs;

    private KeyInterval(byte[] from, byte @Nullable [] to, boolean descending, byte[] leading, List<Codec<?>> codecs) {
        this.from = from;
        this.to = to;
        this.descending = descending;
        this.leading = leading;
        this.codecs = codecs;
    }

    static KeyInterval between(byte @Nullable [] from, byte @Nullable [] to) {
        return new KeyInterval(
                from == null ? EMPTY : from.clone(), to == null ? null : to.clone(), false, EMPTY, List.of());
    }

    /** {@code codecs} are those of the components that make up the prefix, or empty if it is not made of components. */
    static KeyInterval ofPrefix(byte[] prefix, List<Codec<?>> codecs) {
        byte[] start = prefix.clone();
        return new KeyInterval(start, endOfPrefix(prefix), false, codecs.isEmpty() ? EMPTY : start, codecs);
    }

    /** Returns the first key after all those with this prefix, or null if there is none. */
    static byte @Nullable [] endOfPrefix(byte[] prefix) {
        int length = prefix.length;
        while (length > 0 && prefix[length - 1] == (byte) 0xFF) {
            length--;
        }
        byte[] end = length == 0 ? null : Arrays.copyOf(prefix, length);
        if (end != null) {
            end[length - 1]++;
        }
        return end;
    }

    Range in(KeySpaceReader space) {
        Range range = space.range(from, to);
        return descending ? range.descending() : range;
    }

    KeyInterval reversed() {
        return new KeyInterval(from, to, !descending, leading, codecs);
    }

    KeyInterval after(byte[] key) {
        return descending ? intersect(null, key.clone()) : intersect(Arrays.copyOf(key, key.length + 1), null);
    }

    /** Bounds the component after the leading ones. No encoded component is a prefix of another, so bytes suffice. */
    <C> KeyInterval withComponent(TupleCodec<?> keys, @Nullable C low, @Nullable C high, Codec<C> codec) {
        List<Codec<?>> all = new ArrayList<>(codecs);
        all.add(codec);
        keys.checkPrefix(all);
        return intersect(low == null ? null : bound(low, codec), high == null ? null : bound(high, codec));
    }

    private <C> byte[] bound(C component, Codec<C> codec) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        bytes.writeBytes(leading);
        TupleCodec.write(bytes, codec, component);
        return bytes.toByteArray();
    }

    private KeyInterval intersect(byte @Nullable [] low, byte @Nullable [] high) {
        return new KeyInterval(
                low != null && Arrays.compareUnsigned(low, from) > 0 ? low : from,
                high != null && (to == null || Arrays.compareUnsigned(high, to) < 0) ? high : to,
                descending,
                leading,
                codecs);
    }
}
