package io.stave.engine.format.hint;

import java.nio.ByteBuffer;

/**
 * A flyweight view of a hint entry. The instance is reused, so it and its buffer are valid only until the visitor
 * returns.
 */
public final class HintCursor {

    private ByteBuffer buffer = ByteBuffer.allocate(0);
    private int position;
    private int flags;

    HintCursor() {}

    void set(ByteBuffer newBuffer, int newPosition) {
        buffer = newBuffer;
        position = newPosition;
        flags = HintFormat.flags(newBuffer, newPosition);
    }

    int position() {
        return position;
    }

    /** The kind of the record, as in the segment: 1 put, 2 tombstone, 3 blob reference. */
    public int kind() {
        return HintFormat.kind(buffer, position);
    }

    public boolean tombstone() {
        return kind() == HintFormat.TOMBSTONE;
    }

    public long sequence() {
        return HintFormat.sequence(buffer, position);
    }

    /** The record's offset in the segment. */
    public int offset() {
        return HintFormat.offset(buffer, position);
    }

    /** The length of the whole record, including its header. */
    public int recordLength() {
        return HintFormat.recordLength(buffer, position);
    }

    public int keyLength() {
        return HintFormat.keyLength(buffer, position);
    }

    /** The record's flags without the batch flag: 1 if it has an expiry. */
    public int flags() {
        return flags;
    }

    public boolean hasExpiry() {
        return (flags & HintFormat.EXPIRY) != 0;
    }

    /** The expiry in epoch milliseconds, or 0 if there is none. */
    public long expiry() {
        return hasExpiry() ? HintFormat.expiry(buffer, position) : 0;
    }

    /** The little-endian buffer that holds the entry. For absolute reads by the visiting thread only. */
    public ByteBuffer buffer() {
        return buffer;
    }

    /** Where in {@link #buffer()} the key starts. */
    public int keyPosition() {
        return HintFormat.keyPosition(position, flags);
    }

    /** Returns a copy of the key. */
    public byte[] key() {
        byte[] key = new byte[keyLength()];
        buffer.get(keyPosition(), key);
        return key;
    }
}
