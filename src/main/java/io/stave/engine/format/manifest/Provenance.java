package io.stave.engine.format.manifest;

import java.util.List;

/**
 * Tells whether the records of an unlisted segment were written by this store, or by a copy that has diverged (I21).
 *
 * <p>The nonce of a segment names an {@linkplain History epoch}: all its records were written in or before that epoch.
 *
 * <pre>
 *   bit 63     48                    22          0
 *   +----------+---------------------+-----------+
 *   | marker   | top of the epoch id | random    |
 *   +----------+---------------------+-----------+
 * </pre>
 *
 * Repairs and older releases write nonces that are entirely random.
 */
public final class Provenance {
    private static final int RANDOM_BITS = 22;
    private static final int EPOCH_BITS = 26;
    private static final long MARKER = 0x5345;

    private final History history;
    private final boolean marked;

    /** The last sequence of the epoch, or -1 if the history does not have it. */
    private final long lastOwn;

    public Provenance(History history, long nonce) {
        this.history = history;
        this.marked = isMarked(nonce);
        List<History.Epoch> epochs = history.epochs();
        long last = -1;
        for (int i = 0; marked && i < epochs.size(); i++) {
            if (prefix(epochs.get(i).id()) == nonce >>> RANDOM_BITS) {
                last = i == epochs.size() - 1 ? Long.MAX_VALUE : epochs.get(i).last();
            }
        }
        this.lastOwn = last;
    }

    /** Returns the nonce for a segment whose records are written in or before the epoch with this id. */
    public static long nonce(long epoch, long random) {
        return epoch == History.UNRECORDED
                ? random
                : prefix(epoch) << RANDOM_BITS | random >>> (Long.SIZE - RANDOM_BITS);
    }

    /** Whether two nonces prove that different opens have written their segments. */
    public static boolean differInEpoch(long first, long second) {
        return isMarked(first) && isMarked(second) && first >>> RANDOM_BITS != second >>> RANDOM_BITS;
    }

    private static boolean isMarked(long nonce) {
        return nonce >>> (EPOCH_BITS + RANDOM_BITS) == MARKER;
    }

    private static long prefix(long epoch) {
        return MARKER << EPOCH_BITS | epoch >>> (Long.SIZE - EPOCH_BITS);
    }

    /** Whether the segment's record with this sequence is known to be the store's own. */
    public boolean isOwn(long sequence) {
        return sequence <= lastOwn;
    }

    /** Whether the nonce names an epoch that the history does not have, either any more or at all. */
    public boolean namesUnknownEpoch() {
        return marked && lastOwn < 0;
    }

    /** Whether a record with this sequence proves that another copy has written the segment. */
    public boolean isForeign(long sequence) {
        return namesUnknownEpoch() && history.isCompleteFrom(sequence);
    }
}
