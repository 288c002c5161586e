package io.stave.kafka;

import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Ranges in which a {@link TransactionBuffer} has a write for every stored key, so that scans can seek past them. They
 * never become invalid: a buffer forgets no key, and the store gains none until the buffer is replaced.
 *
 * <p>The store's lock guards it.
 */
final class ShadowedRanges {

    /** The bounds are inclusive, and {@code serial} is a write from which on the whole range is shadowed. */
    @SuppressWarnings("ArrayRecordComponent") // never compared or modified
    private record Span(byte[] low, byte[] high, long serial) {}

    /** Disjoint, by their upper bounds. */
    private final TreeMap<byte[], Span> spans = new TreeMap<>(Arrays::compareUnsigned);

    /** Adds the range between two keys in either order, and merges it with those that it overlaps. */
    void add(byte[] one, byte[] other, long serial) {
        Span added = new Span(min(one, other), max(one, other), serial);
        for (Span old; (old = overlapping(added.low(), added.high())) != null; ) {
            spans.remove(old.high());
            added = new Span(
                    min(old.low(), added.low()), max(old.high(), added.high()), Math.max(old.serial(), added.serial()));
        }
        spans.put(added.high(), added);
    }

    /** Returns the far end of the range that contains a key, or null if none is known as of that write. */
    byte @Nullable [] end(byte[] key, boolean forward, long serial) {
        Span span = overlapping(key, key);
        if (span == null || span.serial() > serial) {
            return null;
        }
        return forward ? span.high() : span.low();
    }

    private @Nullable Span overlapping(byte[] low, byte[] high) {
        Map.Entry<byte[], Span> next = spans.ceilingEntry(low);
        return next != null && Arrays.compareUnsigned(next.getValue().low(), high) <= 0 ? next.getValue() : null;
    }

    private static byte[] min(byte[] one, byte[] other) {
        return Arrays.compareUnsigned(one, other) <= 0 ? one : other;
    }

    private static byte[] max(byte[] one, byte[] other) {
        return Arrays.compareUnsigned(one, other) <= 0 ? other : one;
    }
}
