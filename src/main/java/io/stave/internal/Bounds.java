package io.stave.internal;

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

    /** The same as for a key. */
    private static final int MAX_STORED_LENGTH = 65_535;

    /** The keys from {@code from}, inclusive, to {@code to}, exclusive. Null means unbounded. */
    public static Bounds between(byte @Nullable [] from, byte @Nullable [] to) {
        return new Bounds(from == null ? MIN_KEY : from.clone(), to == null ? null : to.clone(), false);
    }

    /** Like {@link #between}, for bounds that are to be stored. */
    public static Bounds toDrop(byte @Nullable [] from, byte @Nullable [] to) {
        int longest = Math.max(from == null ? 0 : from.length, to == null ? 0 : to.length);
        if (longest > MAX_STORED_LENGTH) {
            throw new IllegalArgumentException(
                    "a bound of a drop must be at most " + MAX_STORED_LENGTH + " bytes, got " + longest);
        }
        return between(from, to);
    }

    /** Returns the length of a key's key space, which ends with its first zero byte, or 0 if it has none. */
    public static int spaceLength(byte[] key, int length) {
        for (int i = 0; i < length; i++) {
            if (key[i] == 0) {
                return i + 1;
            }
        }
        return 0;
    }

    /** The keys that begin with {@code prefix}. */
    public static Bounds of(byte[] prefix) {
        return new Bounds(prefix.clone(), endOfPrefix(prefix), false);
    }

    /** The smallest key that is larger than all keys with this prefix, or null if there is none. */
    public static byte @Nullable [] endOfPrefix(byte[] prefix) {
        for (int last = prefix.length - 1; last >= 0; last--) {
            if (prefix[last] != (byte) 0xFF) {
                byte[] end = Arrays.copyOf(prefix, last + 1);
                end[last]++;
                return end;
            }
        }
        return null;
    }

    /** The range of a single key. The array is retained. */
    public static Bounds only(byte[] key) {
        return new Bounds(key, successor(key), false);
    }

    /** Compares keys or upper bounds; null is larger than any key. */
    public static int compare(byte @Nullable [] one, byte @Nullable [] other) {
        return one == null || other == null
                ? Boolean.compare(one == null, other == null)
                : NoInline.compareUnsigned(one, other);
    }

    /** The smallest key that is larger than {@code key}. */
    public static byte[] successor(byte[] key) {
        return Arrays.copyOf(key, key.length + 1);
    }

    public boolean isEmpty() {
        return compare(from, to) >= 0;
    }

    public boolean contains(byte[] key) {
        return compare(from, key) <= 0 && compare(key, to) < 0;
    }

    /** Compares keys in scan order. */
    public int order(byte[] one, byte[] other) {
        return descending ? compare(other, one) : compare(one, other);
    }

    /** The keys that precede one of this range, in scan order. The array is retained. */
    public Bounds before(byte[] key) {
        return descending ? new Bounds(successor(key), to, true) : new Bounds(from, key, false);
    }

    /** The keys that precede an overlapping range, in scan order. */
    public Bounds before(Bounds other) {
        if (!descending) {
            return intersect(null, other.from);
        }
        return other.to == null ? new Bounds(from, from, true) : intersect(other.to, null);
    }

    /** Like {@link #before(byte[])}, but including the key. */
    public Bounds through(byte[] key) {
        return descending ? new Bounds(key, to, true) : new Bounds(from, successor(key), false);
    }

    /** The keys that are also at least {@code low} and less than {@code high}. The arrays are retained. */
    public Bounds intersect(byte @Nullable [] low, byte @Nullable [] high) {
        return new Bounds(
                low != null && compare(low, from) > 0 ? low : from, compare(high, to) < 0 ? high : to, descending);
    }

    /** Whether the two ranges share a key. */
    public boolean overlaps(Bounds other) {
        return !intersect(other.from, other.to).isEmpty();
    }

    /** Whether the two ranges overlap or are adjacent. */
    public boolean touches(Bounds other) {
        return compare(from, other.to) <= 0 && compare(other.from, to) <= 0;
    }

    /** The smallest ascending range that includes both. */
    public Bounds span(Bounds other) {
        return new Bounds(
                compare(from, other.from) <= 0 ? from : other.from, compare(to, other.to) >= 0 ? to : other.to, false);
    }

    public Bounds reversed() {
        return new Bounds(from, to, !descending);
    }

    /** The remaining keys from {@code key} on, in scan order. */
    public Bounds startAt(byte[] key) {
        return descending ? intersect(null, successor(key)) : intersect(key.clone(), null);
    }

    /** The remaining keys after {@code key}, in scan order. */
    public Bounds after(byte[] key) {
        if (descending) {
            return to != null && compare(to, key) <= 0 ? this : new Bounds(from, key.clone(), true);
        }
        byte[] next = successor(key);
        return compare(from, next) >= 0 ? this : new Bounds(next, to, false);
    }
}
