package io.stave.engine.query.snapshot;

import io.stave.engine.keydir.FingerprintTable;
import io.stave.engine.keydir.Location;

/**
 * Identifies a record that a write has replaced, as a tag and a value of the {@link UndoLog}'s table. Mutable, so that
 * a thread can reuse one instance.
 *
 * <pre>
 *   tag     serial of the newest snapshot at the time, 47 bits | length, 16 bits
 *   value   segment, 32 bits | offset, 32 bits
 * </pre>
 *
 * If a merge had copied the record into a segment that some snapshot lacks, the length is 0 and the value is the
 * record's sequence.
 */
final class UndoEntry {

    /** Stands for this length or more. Only the record's header has the exact one. */
    static final int LONG_RECORD = 0xFFFF;

    private static final int LENGTH_BITS = 16;

    final FingerprintTable.Found words = new FingerprintTable.Found();

    /** The lowest tag of the entries that were recorded while this snapshot was open. */
    static long minTag(long serial) {
        return serial << LENGTH_BITS;
    }

    void set(long tag, long value) {
        words.tag = tag;
        words.value = value;
    }

    void setLocation(long serial, Location record) {
        set(
                minTag(serial) | Math.min(record.length, LONG_RECORD),
                (long) record.segment << Integer.SIZE | record.offset);
    }

    void setSequence(long serial, long sequence) {
        set(minTag(serial), sequence);
    }

    long serial() {
        return words.tag >>> LENGTH_BITS;
    }

    boolean isLocation() {
        return length() != 0;
    }

    int segment() {
        return (int) (words.value >> Integer.SIZE);
    }

    int offset() {
        return (int) words.value;
    }

    int length() {
        return (int) words.tag & LONG_RECORD;
    }

    long sequence() {
        return words.value;
    }

    boolean identifies(int segment, int offset, long sequence) {
        return isLocation() ? segment() == segment && offset() == offset : sequence() == sequence;
    }

    /** Whether the record had been written by this point. */
    boolean existedAt(SnapshotPoint point) {
        return isLocation() ? offset() < point.length(segment()) : sequence() <= point.sequence();
    }
}
