package io.stave.engine.format.segment;

import java.nio.ByteBuffer;

/**
 * A flyweight view of a verified record. The instance is reused, so it and its buffer are valid only until the visitor
 * returns.
 */
public final class RecordCursor {

    private ByteBuffer buffer = ByteBuffer.allocate(0);
    private int position;
    private long offset;
    private int length;
    private int kind;
    private int flags;
    private int keyLength;

    RecordCursor() {}

    void set(ByteBuffer newBuffer, int newPosition, long newOffset, int newLength) {
        buffer = newBuffer;
        position = newPosition;
        offset = newOffset;
        length = newLength;
        kind = RecordFormat.kind(newBuffer, newPosition);
        flags = RecordFormat.flags(newBuffer, newPosition);
        keyLength = RecordFormat.keyLength(newBuffer, newPosition);
    }

    /** The offset of the record in its file. */
    public long offset() {
        return offset;
    }

    /** The length of the whole record, including its header. */
    public int length() {
        return length;
    }

    /** {@link RecordFormat#PUT}, {@link RecordFormat#TOMBSTONE} or {@link RecordFormat#BLOB}. */
    public int kind() {
        return kind;
    }

    public boolean tombstone() {
        return kind == RecordFormat.TOMBSTONE;
    }

    /** The flags as stored, {@link RecordFormat#CONTINUES} included. */
    public int flags() {
        return flags;
    }

    public long sequence() {
        return RecordFormat.sequence(buffer, position);
    }

    public boolean hasExpiry() {
        return (flags & RecordFormat.EXPIRY) != 0;
    }

    /** The expiry in epoch milliseconds, or 0 if there is none. */
    public long expiry() {
        return hasExpiry() ? RecordFormat.expiry(buffer, position) : 0;
    }

    public int keyLength() {
        return keyLength;
    }

    public int valueLength() {
        return RecordFormat.valueLength(buffer, position);
    }

    /** The little-endian buffer that holds the record. For absolute reads by the visiting thread only. */
    public ByteBuffer buffer() {
        return buffer;
    }

    /** Where in {@link #buffer()} the record starts. */
    public int position() {
        return position;
    }

    /** Where in {@link #buffer()} the key starts. */
    public int keyPosition() {
        return RecordFormat.keyOffset(position, flags);
    }

    /** Where in {@link #buffer()} the value starts. */
    public int valuePosition() {
        return RecordFormat.valueOffset(position, flags, keyLength);
    }

    /** Returns a copy of the key. */
    public byte[] key() {
        byte[] key = new byte[keyLength];
        buffer.get(keyPosition(), key);
        return key;
    }

    /** Returns a copy of the value. */
    public byte[] value() {
        byte[] value = new byte[valueLength()];
        buffer.get(valuePosition(), value);
        return value;
    }
}
