package io.stave.engine.query.range;

import io.stave.engine.format.hint.AbbreviatedKeys;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.internal.Bounds;
import java.io.IOException;
import java.util.Arrays;

/**
 * An iterator over one sorted run of keys, in either direction. The fields describe the current record and change when
 * it advances.
 */
abstract class KeyRun {

    /** A lower bound on the sequences in the run. */
    long minSequence;

    /** An upper bound on the sequences in the run. */
    long maxSequence;

    /** The position of the key in {@link #bytes}. */
    int keyAt;

    int keyLength;

    // The 16 bytes of the key that decide most comparisons; see abbreviate.
    long firstWord;
    long secondWord;

    /** The record's location: segment handle, offset and length. */
    int segment;

    int offset;
    int length;

    long sequence;
    boolean tombstone;

    /** In epoch milliseconds, or {@link RecordFormat#NO_EXPIRY}. */
    long expiry;

    /** Seeks to the first key within the bounds, in scan order. Returns false if there is none. */
    abstract boolean seek(Bounds bounds) throws IOException;

    /** Advances to the next key, or returns false at the end. */
    abstract boolean next() throws IOException;

    /** Returns the array that holds the current key. */
    abstract byte[] bytes() throws IOException;

    /**
     * Prepares the current key for comparisons with those of other runs.
     *
     * @param shared the length of a prefix that they all have, such as their key space
     */
    final void abbreviate(int shared) throws IOException {
        byte[] bytes = bytes();
        firstWord = AbbreviatedKeys.word(bytes, keyAt + shared, keyLength - shared);
        secondWord = AbbreviatedKeys.word(bytes, keyAt + shared + Long.BYTES, keyLength - shared - Long.BYTES);
    }

    /** Like {@link #compareKey(KeyRun)}, for keys that have both been {@linkplain #abbreviate abbreviated}. */
    final int compareAbbreviated(KeyRun other) throws IOException {
        if (firstWord != other.firstWord) {
            return Long.compare(firstWord, other.firstWord);
        }
        return secondWord != other.secondWord ? Long.compare(secondWord, other.secondWord) : compareKey(other);
    }

    final int compareKey(KeyRun other) throws IOException {
        return Arrays.compareUnsigned(
                bytes(), keyAt, keyAt + keyLength, other.bytes(), other.keyAt, other.keyAt + other.keyLength);
    }

    final int compareKey(byte[] key) throws IOException {
        return Arrays.compareUnsigned(bytes(), keyAt, keyAt + keyLength, key, 0, key.length);
    }

    /** Whether the current key is past the end of the bounds, in scan order. */
    final boolean isPastEnd(Bounds bounds) throws IOException {
        byte[] to = bounds.to();
        return bounds.descending() ? compareKey(bounds.from()) < 0 : to != null && compareKey(to) >= 0;
    }
}
