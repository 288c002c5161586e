package io.stave.kafka;

import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The stored keys that a scan returns.
 *
 * @param from the inclusive lower bound
 * @param to the exclusive upper bound, or null
 * @param filter selects among the keys within the bounds
 * @param skipper set if the filter may reject most keys, whose values are then not read
 * @param candidates if set, the only keys to look up, in order
 */
@SuppressWarnings("ArrayRecordComponent") // never compared or modified
record Selection(
        byte[] from,
        byte @Nullable [] to,
        boolean forward,
        Predicate<byte[]> filter,
        @Nullable Skipper skipper,
        @Nullable List<byte[]> candidates) {
    static final Selection NOTHING = all(Layout.checkpointKey(), Layout.checkpointKey(), true);

    static Selection all(byte[] from, byte @Nullable [] to, boolean forward) {
        return new Selection(from, to, forward, key -> true, null, null);
    }

    boolean withinBounds(byte[] key) {
        return Arrays.compareUnsigned(key, from) >= 0 && (to == null || Arrays.compareUnsigned(key, to) < 0);
    }

    /** Compares keys in the order in which they are returned. */
    int compare(byte[] key, byte[] other) {
        return forward ? Arrays.compareUnsigned(key, other) : Arrays.compareUnsigned(other, key);
    }

    /** Tells how far a scan may jump. */
    interface Skipper {
        /** Given a run of rejected keys, returns the key after which to continue, or null for the last of them. */
        byte @Nullable [] skip(byte[] first, byte[] last);
    }
}
