package io.stave.engine.recovery;

import io.stave.engine.keydir.CompactKeydir;

/** The records of one segment that a pass over it loads: a range of sequences for each stripe of the keydir. */
final class RecordSelection {

    static final RecordSelection ALL = all();

    private final long[] after = new long[CompactKeydir.stripes()];
    private final long[] upTo = new long[after.length];
    private long minAfter = Long.MAX_VALUE;

    private static RecordSelection all() {
        RecordSelection all = new RecordSelection();
        for (int stripe = 0; stripe < CompactKeydir.stripes(); stripe++) {
            all.add(stripe, -1, Long.MAX_VALUE);
        }
        return all;
    }

    /** Selects the sequences in {@code (from, to]} for a stripe. */
    void add(int stripe, long from, long to) {
        if (from < to) {
            after[stripe] = from;
            upTo[stripe] = to;
            minAfter = Math.min(minAfter, from);
        }
    }

    boolean isEmpty() {
        return minAfter == Long.MAX_VALUE;
    }

    /** A quick test that saves hashing the key. */
    boolean mayInclude(long sequence) {
        return sequence > minAfter;
    }

    boolean includes(long fingerprint, long sequence) {
        int stripe = CompactKeydir.stripeOf(fingerprint);
        return sequence > after[stripe] && sequence <= upTo[stripe];
    }
}
