package io.stave.engine.range;

import io.stave.engine.format.segment.RecordFormat;
import java.io.IOException;
import java.util.Arrays;

/**
 * A walk over sorted keys in one direction. The fields describe the record of the present key, until the walk moves on.
 */
abstract class KeyRun {

    /** No record of the run has a smaller sequence. */
    final long minSequence;

    /** No record of the run has a larger sequence. */
    final long maxSequence;

    /** Where in {@link #bytes} the key begins. */
    int keyAt;

    int keyLength;

    /** The place of the record: handle of the segment, offset there, and length. */
    int segment;

    int offset;
    int length;

    long sequence;
    boolean tombstone;

    /** In epoch milliseconds, or {@link RecordFormat#NO_EXPIRY}. */
    long expiry;

    KeyRun(long minSequence, long maxSequence) {
        this.minSequence = minSequence;
        this.maxSequence = maxSequence;
    }

    /** Goes to the first key within the bounds, in their direction; false if there is none. */
    abstract boolean seek(Bounds bounds) throws IOException;

    /** Goes to the next key in that direction; false at the end. */
    abstract boolean next() throws IOException;

    /** Holds the key. */
    abstract byte[] bytes() throws IOException;

    final int compareKey(KeyRun other) throws IOException {
        return Arrays.compareUnsigned(
                bytes(), keyAt, keyAt + keyLength, other.bytes(), other.keyAt, other.keyAt + other.keyLength);
    }

    final int compareKey(byte[] key) throws IOException {
        return Arrays.compareUnsigned(bytes(), keyAt, keyAt + keyLength, key, 0, key.length);
    }
}
