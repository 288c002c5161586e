package io.stave.engine.range;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The key bounds and direction of a range scan. The arrays are shared and must not be modified.
 *
 * @param from the inclusive lower bound; empty for none
 * @param to the exclusive upper bound; null for none
 * @param descending whether the largest key comes first
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record Bounds(byte[] from, byte @Nullable [] to, boolean descending) {

    private static final byte[] MIN_KEY = {};

    /** The keys from {@code from}, inclusive, to {@code to}, exclusive. Null means unbounded. */
    static Bounds between(byte @Nullable [] from, byte @Nullable [] to) {
        return new Bounds(from == null ? MIN_KEY : from.clone(), to == null ? null : to.clone(), false);
    }

    /** The keys that begin with {@code prefix}. */
    static Bounds of(byte[] prefix) {
        byte[] end = prefix.clone();
        for (int i = end.length - 1; i >= 0; i--) {
            if (++end[i] != 0) {
                return new Bounds(prefix.clone(), Arrays.copyOf(end, i + 1), false);
            }
        }
        return new Bounds(prefix.clone(), null, false); // all 0xff, so there is no upper bound
    }

    Bounds reversed() {
        return new Bounds(from, to, !descending);
    }

    /** The remaining keys after {@code key}, in scan order. */
    Bounds after(byte[] key) {
        if (descending) {
            return to != null && Arrays.compareUnsigned(to, key) <= 0 ? this : new Bounds(from, key.clone(), true);
        }
        byte[] next = Arrays.copyOf(key, key.length + 1); // appending a zero gives the immediate successor
        return Arrays.compareUnsigned(from, next) >= 0 ? this : new Bounds(next, to, false);
    }
}
