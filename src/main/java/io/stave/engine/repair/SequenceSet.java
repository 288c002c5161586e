package io.stave.engine.repair;

import org.agrona.collections.Long2LongHashMap;

/** A sparse bit set of sequences. Runs of consecutive ones take less than a byte each. */
final class SequenceSet {

    private final Long2LongHashMap words = new Long2LongHashMap(0);
    private long size;
    private long max;

    /** Returns whether the sequence is new. */
    boolean add(long sequence) {
        if (contains(sequence)) {
            return false;
        }
        words.put(word(sequence), words.get(word(sequence)) | 1L << sequence);
        size++;
        max = Math.max(max, sequence);
        return true;
    }

    boolean contains(long sequence) {
        return (words.get(word(sequence)) & 1L << sequence) != 0;
    }

    long size() {
        return size;
    }

    /** The highest sequence, or 0. */
    long max() {
        return max;
    }

    private static long word(long sequence) {
        return 1 + sequence / Long.SIZE;
    }
}
