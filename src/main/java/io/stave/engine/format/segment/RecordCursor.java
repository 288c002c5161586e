package io.stave.engine.format.segment;

import io.stave.engine.format.compression.Dictionary;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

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

    // Valid only for a compressed record.
    private @Nullable Dictionary dictionary;
    private String file = "";

    public RecordCursor() {}

    public void set(ByteBuffer newBuffer, int newPosition, long newOffset, int newLength) {
        buffer = newBuffer;
        position = newPosition;
        offset = newOffset;
        length = newLength;
        kind = RecordFormat.kind(newBuffer, newPosition);
        flags = RecordFormat.flags(newBuffer, newPosition);
        keyLength = RecordFormat.keyLength(newBuffer, newPosition);
    }

    /** Supplies what {@link #value()} needs for a compressed record. The dictionary is null if it is lost. */
    public void setDictionary(@Nullable Dictionary newDictionary, String newFile) {
        dictionary = newDictionary;
        file = newFile;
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

    /** The length of {@link #value()}. */
    public int valueLength() {
        return compressed()
                ? CompressedRecords.uncompressedLength(buffer.array(), buffer.arrayOffset() + valuePosition())
                : storedValueLength();
    }

    /** The bytes that the value takes in the record. */
    public int storedValueLength() {
        return RecordFormat.valueLength(buffer, position);
    }

    public boolean compressed() {
        return (flags & RecordFormat.COMPRESSED) != 0;
    }

    /** The dictionary that the value is compressed with; null if it is uncompressed or the dictionary is lost. */
    public @Nullable Dictionary dictionary() {
        return compressed() ? dictionary : null;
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

    /**
     * Returns a copy of the value, decompressed if necessary.
     *
     * @throws io.stave.CorruptionException if it cannot be decompressed
     */
    public byte[] value() {
        if (compressed()) {
            int at = buffer.arrayOffset() + valuePosition();
            return CompressedRecords.decompress(dictionary, buffer.array(), at, storedValueLength(), file, offset);
        }
        byte[] value = new byte[storedValueLength()];
        buffer.get(valuePosition(), value);
        return value;
    }
}
