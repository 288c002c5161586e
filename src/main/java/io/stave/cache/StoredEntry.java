package io.stave.cache;

import io.stave.Entry;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A cache entry as read from the store. Its record is the encoded value, preceded by a header if one is needed:
 *
 * <pre>
 * 0x7f | deadline i64 | key length i32 | serialized key | encoded value
 * </pre>
 *
 * <p>For expiry after access, the entry expires at its <i>deadline</i>, while its record in the store is given a later
 * expiry. A read can then postpone the deadline up to the record's expiry without rewriting the value. Times are epoch
 * milliseconds.
 */
final class StoredEntry {
    static final long NEVER = Long.MAX_VALUE;

    private static final byte HEADER = 0x7f;
    private static final int HEADER_LENGTH = 1 + Long.BYTES + Integer.BYTES;

    private final Entry record;
    private final int keyStart;
    private final int valueStart;
    private long deadline = NEVER;

    /** A malformed header is treated as part of the value, which then fails to decode. */
    StoredEntry(Entry record) {
        this.record = record;
        ByteBuffer bytes = ByteBuffer.wrap(record.value());
        int keyLength = bytes.limit() >= HEADER_LENGTH && bytes.get(0) == HEADER ? bytes.getInt(1 + Long.BYTES) : -1;
        boolean hasHeader = keyLength >= 0 && keyLength <= bytes.limit() - HEADER_LENGTH;
        this.keyStart = hasHeader ? HEADER_LENGTH : 0;
        this.valueStart = hasHeader ? HEADER_LENGTH + keyLength : 0;
        if (hasHeader) {
            deadline = bytes.getLong(1);
        }
    }

    static byte[] encode(byte[] key, byte[] value, long deadline) {
        if (key.length == 0 && deadline == NEVER) {
            return value;
        }
        return ByteBuffer.allocate(HEADER_LENGTH + key.length + value.length)
                .put(HEADER)
                .putLong(deadline)
                .putInt(key.length)
                .put(key)
                .put(value)
                .array();
    }

    static long millis(@Nullable Instant expiry) {
        return expiry == null ? NEVER : expiry.toEpochMilli();
    }

    byte[] id() {
        return record.key();
    }

    long version() {
        return record.version();
    }

    int length() {
        return record.value().length;
    }

    byte[] key() {
        return Arrays.copyOfRange(record.value(), keyStart, valueStart);
    }

    byte[] value() {
        return valueStart == 0 ? record.value() : Arrays.copyOfRange(record.value(), valueStart, length());
    }

    /** When the store drops the record. */
    long expiry() {
        return millis(record.expiry());
    }

    /** When the entry expires ahead of its record, or {@link #NEVER}. */
    long deadline() {
        return deadline;
    }

    /** Encodes a new deadline. It includes the version, so that it cannot apply to a later value. */
    byte[] encodeDeadline(long newDeadline) {
        return ByteBuffer.allocate(2 * Long.BYTES)
                .putLong(version())
                .putLong(newDeadline)
                .array();
    }

    void applyDeadline(byte @Nullable [] encoded) {
        if (encoded != null && encoded.length == 2 * Long.BYTES) {
            ByteBuffer bytes = ByteBuffer.wrap(encoded);
            if (bytes.getLong() == version()) {
                deadline = bytes.getLong();
            }
        }
    }
}
