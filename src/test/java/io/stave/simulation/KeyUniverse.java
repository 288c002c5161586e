package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.KeySpaceReader;
import io.stave.Range;
import io.stave.internal.Bounds;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** All keys that a run may write. The rest of the simulation knows them by their index in key order. */
final class KeyUniverse {

    enum Shape {
        TEXT,
        /** Three key spaces. */
        SPACES,
        /** Two parts with a zero byte between them, which looks like many small key spaces. */
        COMPOSITE,
        LONG_PREFIX,
        /** Short strings of the lowest and highest bytes, many of which are prefixes of others. */
        BINARY
    }

    /** The keys from {@code first} to before {@code end}, and bounds that select them. A prefix, if any, does too. */
    record Span(int first, int end, byte @Nullable [] from, byte @Nullable [] to, byte @Nullable [] prefix) {

        Range of(KeySpaceReader view) {
            return prefix == null ? view.range(from, to) : view.prefix(prefix);
        }

        @Override
        public String toString() {
            return "[" + first + ", " + end + ")";
        }
    }

    private final byte[][] keys;

    KeyUniverse(Shape shape, int count) {
        keys = IntStream.range(0, count)
                .mapToObj(i -> create(shape, i))
                .sorted(Arrays::compareUnsigned)
                .toArray(byte[][]::new);
    }

    private static byte[] create(Shape shape, int i) {
        String number = Integer.toString(10_000 + i);
        String text = switch (shape) {
            case TEXT -> "key" + i;
            case SPACES -> "abc".charAt(i % 3) + "\0" + number;
            case COMPOSITE -> "c" + (10_000 + i / 4) + "\0" + i % 4;
            case LONG_PREFIX -> "p".repeat(300) + number;
            case BINARY ->
                Integer.toString(i + 2, 2).substring(1).replace('0', '\0').replace('1', '\u00ff');
        };
        return text.getBytes(StandardCharsets.ISO_8859_1);
    }

    int count() {
        return keys.length;
    }

    byte[] key(int index) {
        return keys[index].clone();
    }

    int indexOf(byte[] key) {
        int index = Arrays.binarySearch(keys, key, Arrays::compareUnsigned);
        assertTrue(index >= 0, () -> "a key that was never written: " + Arrays.toString(key));
        return index;
    }

    Span all() {
        return between(null, null);
    }

    Span between(byte @Nullable [] from, byte @Nullable [] to) {
        return new Span(from == null ? 0 : ceiling(from), to == null ? count() : ceiling(to), from, to, null);
    }

    Span between(int first, int end) {
        return between(key(first), end >= count() ? null : key(end));
    }

    Span withPrefix(byte[] prefix) {
        Span span = between(prefix, Bounds.endOfPrefix(prefix));
        return new Span(span.first, span.end, span.from, span.to, prefix);
    }

    /** The key space of a key, or the whole store if it has none. */
    Span spaceOf(int index) {
        return withPrefix(Arrays.copyOf(keys[index], Bounds.spaceLength(keys[index], keys[index].length)));
    }

    /** Returns a span that is at or near a key. */
    Span around(int index, Dice dice) {
        int end = Math.min(count(), index + dice.upTo(dice.oneIn(3) ? count() : 8));
        return switch (dice.below(8)) {
            case 0 -> withPrefix(Arrays.copyOf(keys[index], Math.max(0, keys[index].length - dice.below(3))));
            case 1 -> between(null, key(end - 1));
            case 2 -> between(key(index), successor(end - 1));
            case 3 -> between(successor(index), end == count() ? null : successor(end));
            default -> between(index, end);
        };
    }

    private byte[] successor(int index) {
        return Arrays.copyOf(keys[index], keys[index].length + 1);
    }

    private int ceiling(byte[] bound) {
        int index = Arrays.binarySearch(keys, bound, Arrays::compareUnsigned);
        return index < 0 ? -index - 1 : index;
    }
}
