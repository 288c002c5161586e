package io.stave.engine.query.range;

import io.stave.engine.format.hint.AbbreviatedKeys;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.ReadableFile;
import io.stave.internal.Bounds;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * A {@link KeyRun} over unsorted records in a segment. It keeps their offsets in key order and reads each key from the
 * segment.
 */
final class RecordRun extends KeyRun {

    /** Enough for the header, the expiry and most keys. */
    private static final int INITIAL_BUFFER_SIZE = 128;

    private ReadableFile file;
    private SortedRecords records;
    private ByteBuffer record = allocate(INITIAL_BUFFER_SIZE);
    private boolean descending;
    private int at;

    RecordRun(int segment, ReadableFile file, SortedRecords records) {
        reset(segment, file, records);
    }

    /** Switches to another run, keeping the buffer. */
    final void reset(int newSegment, ReadableFile newFile, SortedRecords newRecords) {
        segment = newSegment;
        file = newFile;
        records = newRecords;
        minSequence = records.minSequence();
        maxSequence = records.maxSequence();
        at = -1;
    }

    SortedRecords records() {
        return records;
    }

    private static ByteBuffer allocate(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    @Override
    boolean seek(Bounds bounds) throws IOException {
        descending = bounds.descending();
        byte[] bound = descending ? bounds.to() : bounds.from();
        int index = (bound == null ? records.count() : firstFrom(bound)) - (descending ? 1 : 0);
        return exists(index) && !isKnownPastEnd(index, bounds) && load(index);
    }

    private boolean isKnownPastEnd(int index, Bounds bounds) {
        AbbreviatedKeys keys = records.keys();
        byte[] end = descending ? bounds.from() : bounds.to();
        return keys != null
                && end != null
                && (descending ? keys.get(index) < keys.abbreviate(end) : keys.get(index) > keys.abbreviate(end));
    }

    /** Returns the index of the first key that is not smaller than {@code bound}. */
    private int firstFrom(byte[] bound) throws IOException {
        int low = 0;
        int high = bound.length == 0 ? 0 : records.count();
        AbbreviatedKeys keys = records.keys();
        if (keys != null && high > 0) {
            long word = keys.abbreviate(bound);
            low = keys.countBelow(word);
            high = keys.countUpTo(word, low);
        }
        while (low < high) {
            int middle = (low + high) >>> 1;
            moveTo(middle);
            if (compareKey(bound) < 0) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    @Override
    boolean next() throws IOException {
        return load(descending ? at - 1 : at + 1);
    }

    @Override
    @SuppressWarnings("ByteBufferBackingArray") // a whole heap buffer, so its array offset is 0
    byte[] bytes() {
        return record.array();
    }

    private boolean exists(int index) {
        return index >= 0 && index < records.count();
    }

    private boolean load(int index) throws IOException {
        if (!exists(index)) {
            return false;
        }
        moveTo(index);
        return true;
    }

    void moveTo(int index) throws IOException {
        if (index != at) {
            read(records.offsets()[index]);
            at = index;
        }
    }

    private void read(int from) throws IOException {
        fill(from, INITIAL_BUFFER_SIZE);
        keyLength = RecordFormat.keyLength(record, 0);
        int end = RecordFormat.headLength(record, 0);
        if (end > INITIAL_BUFFER_SIZE) {
            record = end > record.capacity() ? allocate(2 * end) : record;
            fill(from, end);
        }
        keyAt = end - keyLength;
        offset = from;
        length = (int) RecordFormat.claimedLength(record, 0);
        sequence = RecordFormat.sequence(record, 0);
        tombstone = RecordFormat.kind(record, 0) == RecordKind.TOMBSTONE;
        expiry = RecordFormat.expiry(record, 0);
    }

    /** Reads the first {@code maxBytes} bytes of a record. */
    private void fill(int from, int maxBytes) throws IOException {
        int unused = file.read(record.limit(maxBytes).position(0), Integer.toUnsignedLong(from));
        record.clear();
    }
}
