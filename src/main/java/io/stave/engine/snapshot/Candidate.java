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
 * A record that a snapshot cursor has reached and must still check for visibility, read from the segment or from its
 * hint. One instance is reused for all records.
 */
final class Candidate {

    private @Nullable RecordCursor record;
    private ByteBuffer buffer = ByteBuffer.allocate(0);
    private int keyPosition;
    private int keyLength;

    /** The record's offset in its segment. */
    int offset;

    /** The length of the whole record. */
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
     * Whether the snapshot would return this record if it were the latest of its key. Cursors never reach records newer
     * than the snapshot.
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

    /** The offset just past the record. */
    long end() {
        return (long) offset + length;
    }

    /** Returns a copy of the key. */
    byte[] key() {
        byte[] key = new byte[keyLength];
        buffer.get(keyPosition, key);
        return key;
    }

    /** Returns a copy of the key and value. Not available for a record read from a hint. */
    Entry entry(BlobFiles blobs) {
        RecordCursor whole = record;
        if (whole == null) {
            throw new IllegalStateException("a hint has no values: " + Arrays.toString(key()));
        }
        byte[] value = whole.value();
        if (whole.kind() == RecordFormat.BLOB) {
            value = blobs.readAll(blobs.open(value));
        }
        return new Entry(key(), value, sequence, ExpiryClock.instant(expiry));
    }
}
