package io.stave.engine.format.segment;

import io.stave.internal.Bounds;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A range delete, which hides all older records of its keys until it has ended. The key of its record is the lower
 * bound, and the value is a byte of flags and the upper bound. The value of the record that ends it is its sequence.
 *
 * @param range ascending, and not empty
 * @param silent whether the change feed may lack the deletes of its keys
 * @param segmentId its <em>home</em>, the segment that holds its record
 * @param offset the offset of that record
 */
public record Drop(Bounds range, boolean silent, long sequence, long segmentId, long offset) {

    private static final int SILENT = 1;
    private static final int UNBOUNDED = 1 << 1;

    /** Returns the value of the record of a drop. */
    public static ByteBuffer value(Bounds range, boolean silent) {
        byte[] to = range.to();
        ByteBuffer value = ByteBuffer.allocate(1 + (to == null ? 0 : to.length));
        value.put((byte) ((silent ? SILENT : 0) | (to == null ? UNBOUNDED : 0)));
        return (to == null ? value : value.put(to)).flip();
    }

    /** Returns the value of the record that ends this drop. */
    public ByteBuffer endValue() {
        return ByteBuffer.allocate(Long.BYTES).order(ByteOrder.LITTLE_ENDIAN).putLong(0, sequence);
    }

    /** Returns the upper bound in the result of {@link #value}, or null if there is none. */
    public static byte @Nullable [] upperBound(byte[] value) {
        return (value[0] & UNBOUNDED) == 0 ? Arrays.copyOfRange(value, 1, value.length) : null;
    }

    /** Returns the sequence in the result of {@link #endValue}. */
    public static long ended(byte[] value) {
        return ByteBuffer.wrap(value).order(ByteOrder.LITTLE_ENDIAN).getLong();
    }

    /** Decodes a valid record of kind {@link RecordKind#DROP}, which has this place in a segment. */
    public static Drop decode(ByteBuffer record, int at, long segmentId, long offset) {
        byte[] from = new byte[RecordFormat.keyLength(record, at)];
        byte[] value = new byte[RecordFormat.valueLength(record, at)];
        record.get(at + RecordFormat.HEADER_LENGTH, from).get(at + RecordFormat.HEADER_LENGTH + from.length, value);
        return new Drop(
                new Bounds(from, upperBound(value), false),
                (value[0] & SILENT) != 0,
                RecordFormat.sequence(record, at),
                segmentId,
                offset);
    }

    /** The length of its record. */
    public int length() {
        return length(range);
    }

    public static int length(Bounds range) {
        byte[] to = range.to();
        return RecordFormat.length(range.from().length, 1 + (to == null ? 0 : to.length), false);
    }

    /** Writes its record at {@code at}, without the checksum. */
    public void encode(ByteBuffer target, int at) {
        ByteBuffer value = value(range, silent);
        byte[] from = range.from();
        RecordFormat.putHeader(target, at, RecordKind.DROP, 0, sequence, from.length, value.remaining());
        target.put(at + RecordFormat.HEADER_LENGTH, from)
                .put(at + RecordFormat.HEADER_LENGTH + from.length, value, 0, value.remaining());
    }

    /** Written by hand for the arrays, and because on Java 17 the generated method leaks the class loader. */
    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof Drop that
                && sequence == that.sequence
                && silent == that.silent
                && segmentId == that.segmentId
                && offset == that.offset
                && Arrays.equals(range.from(), that.range.from())
                && Arrays.equals(range.to(), that.range.to());
    }

    @Override
    public int hashCode() {
        return Long.hashCode(sequence);
    }
}
