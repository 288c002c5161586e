package io.stave.engine.enumeration;

import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.Operation;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** Finds the last record of a single append to a segment. */
final class LastRecord {

    private LastRecord() {}

    /**
     * Returns the offset of the last record within the write, or the write's length if it is not an append of records.
     * A write at the start of a file does not count, since the file is not listed yet.
     */
    static int begins(Operation write) {
        if (SegmentNames.parse(write.name()).isEmpty() || write.position() == 0) {
            return write.length();
        }
        ByteBuffer bytes = ByteBuffer.wrap(write.written()).order(ByteOrder.LITTLE_ENDIAN);
        int at = 0;
        for (int length = length(bytes, at); length > 0; length = length(bytes, at)) {
            if (at + length >= bytes.capacity()) {
                return at;
            }
            at += length;
        }
        return bytes.capacity();
    }

    private static int length(ByteBuffer bytes, int at) {
        if (at + RecordFormat.HEADER_LENGTH > bytes.capacity()) {
            return 0;
        }
        RecordKind kind = RecordFormat.kind(bytes, at);
        int flags = RecordFormat.flags(bytes, at);
        int key = RecordFormat.keyLength(bytes, at);
        int value = RecordFormat.valueLength(bytes, at);
        boolean legal = RecordFormat.isValid(kind, flags, RecordFormat.sequence(bytes, at), key, value);
        return legal ? RecordFormat.length(key, value, (flags & RecordFormat.EXPIRY) != 0) : 0;
    }
}
