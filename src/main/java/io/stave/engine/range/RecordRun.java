package io.stave.engine.range;

import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.io.ReadableFile;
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

    private final ReadableFile file;
    private final int[] offsets;
    private ByteBuffer record = allocate(INITIAL_BUFFER_SIZE);
    private boolean descending;
    private int at;

    /**
     * The records of a run. Immutable and shared by all scans.
     *
     * @param offsets the record offsets, sorted by key
     * @param end the offset up to which this run and the earlier ones cover the segment
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    record Records(int[] offsets, long minSequence, long maxSequence, long end) {}

    RecordRun(int segment, ReadableFile file, Records records) {
        super(records.minSequence, records.maxSequence);
        this.segment = segment;
        this.file = file;
        this.offsets = records.offsets;
    }

    private static ByteBuffer allocate(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    @Override
    boolean seek(Bounds bounds) throws IOException {
        descending = bounds.descending();
        byte[] bound = descending ? bounds.to() : bounds.from();
        at = bound == null ? offsets.length : firstFrom(bound);
        if (descending) {
            at--;
        }
        return load();
    }

    /** Returns the index of the first key that is not smaller than {@code bound}. */
    private int firstFrom(byte[] bound) throws IOException {
        int low = 0;
        int high = bound.length == 0 ? 0 : offsets.length;
        while (low < high) {
            int middle = (low + high) >>> 1;
            read(offsets[middle]);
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
        at += descending ? -1 : 1;
        return load();
    }

    @Override
    @SuppressWarnings("ByteBufferBackingArray") // a whole heap buffer, so its array offset is 0
    byte[] bytes() {
        return record.array();
    }

    private boolean load() throws IOException {
        if (at < 0 || at >= offsets.length) {
            return false;
        }
        read(offsets[at]);
        return true;
    }

    private void read(int from) throws IOException {
        int flags = fill(from, record.capacity());
        keyLength = RecordFormat.keyLength(record, 0);
        int end = RecordFormat.keyOffset(0, flags) + keyLength;
        if (end > record.capacity()) {
            record = allocate(2 * end);
            int unused = fill(from, end);
        }
        keyAt = end - keyLength;
        offset = from;
        boolean expires = (flags & RecordFormat.EXPIRY) != 0;
        length = RecordFormat.length(keyLength, RecordFormat.valueLength(record, 0), expires);
        sequence = RecordFormat.sequence(record, 0);
        tombstone = RecordFormat.kind(record, 0) == RecordFormat.TOMBSTONE;
        expiry = expires ? RecordFormat.expiry(record, 0) : RecordFormat.NO_EXPIRY;
    }

    /** Reads the first {@code maxBytes} bytes of a record, and returns its flags. */
    private int fill(int from, int maxBytes) throws IOException {
        int unused = file.read(record.limit(maxBytes).position(0), Integer.toUnsignedLong(from));
        record.clear();
        return RecordFormat.flags(record, 0);
    }
}
