package io.stave.engine.snapshot;

import io.stave.Entry;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.format.hint.HintCursor;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.read.BlobFiles;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A record that a cursor has come to, read from the segment or known from its hint. The same object stands for each
 * record in turn.
 */
final class Candidate {

    private @Nullable RecordCursor record;
    private ByteBuffer buffer = ByteBuffer.allocate(0);
    private int keyPosition;
    private int keyLength;

    /** Where in its segment it begins. */
    int offset;

    /** The bytes of the whole record. */
    int length;

    long sequence;
    boolean tombstone;

    /** In epoch milliseconds, or {@link RecordFormat#NO_EXPIRY}. */
    long expiry;

    void set(RecordCursor from) {
        record = from;
        buffer = from.buffer();
        keyPosition = from.keyPosition();
        keyLength = from.keyLength();
        offset = (int) from.offset();
        length = from.length();
        sequence = from.sequence();
        tombstone = from.tombstone();
        expiry = from.hasExpiry() ? from.expiry() : RecordFormat.NO_EXPIRY;
    }

    void set(HintCursor from) {
        record = null;
        buffer = from.buffer();
        keyPosition = from.keyPosition();
        keyLength = from.keyLength();
        offset = from.offset();
        length = from.recordLength();
        sequence = from.sequence();
        tombstone = from.tombstone();
        expiry = from.hasExpiry() ? from.expiry() : RecordFormat.NO_EXPIRY;
    }

    /**
     * Whether a snapshot at this point could see the record as a value, if it were the newest one of its key. None of
     * the records that cursors come to is newer than the point.
     */
    boolean visible(SnapshotPoint point, byte[] prefix) {
        return !tombstone && (expiry == RecordFormat.NO_EXPIRY || expiry > point.time()) && hasPrefix(prefix);
    }

    private boolean hasPrefix(byte[] prefix) {
        if (prefix.length > keyLength) {
            return false;
        }
        for (int i = 0; i < prefix.length; i++) {
            if (buffer.get(keyPosition + i) != prefix[i]) {
                return false;
            }
        }
        return true;
    }

    boolean isLive(VisibilityCheck visibility, int segment) {
        return visibility.isLive(segment, offset, sequence, buffer, keyPosition, keyLength);
    }

    /** The offset behind the record. */
    long end() {
        return (long) offset + length;
    }

    /** Returns a copy of the key. */
    byte[] key() {
        byte[] key = new byte[keyLength];
        buffer.get(keyPosition, key);
        return key;
    }

    /** Returns copies of key and value. Not for a record known from the hint alone. */
    Entry entry(BlobFiles blobs) {
        RecordCursor whole = record;
        if (whole == null) {
            throw new IllegalStateException("a hint has no values: " + Arrays.toString(key()));
        }
        byte[] value = whole.value();
        if (whole.kind() == RecordFormat.BLOB) {
            value = blobs.whole(blobs.open(value));
        }
        return new Entry(key(), value, sequence, ExpiryClock.instant(expiry));
    }
}
