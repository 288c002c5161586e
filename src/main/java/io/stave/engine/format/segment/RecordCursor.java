package io.stave.engine.format.segment;

import io.stave.engine.format.compression.Dictionary;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * A flyweight view of a verified record. The instance is reused, so it and its buffer are valid only until the visitor
 * returns.
 */
public final class RecordCursor implements KeyEntry {

    private ByteBuffer buffer = ByteBuffer.allocate(0);
    private int position;
    private long offset;
    private int length;
    private RecordKind kind = RecordKind.INVALID;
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

    @Override
    public long offset() {
        return offset;
    }

    @Override
    public int length() {
        return length;
    }

    @Override
    public RecordKind kind() {
        return kind;
    }

    @Override
    public int flags() {
        return flags;
    }

    @Override
    public long sequence() {
        return RecordFormat.sequence(buffer, position);
    }

    @Override
    public long expiry() {
        return RecordFormat.expiry(buffer, position);
    }

    @Override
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

    @Override
    public ByteBuffer buffer() {
        return buffer;
    }

    /** Where in {@link #buffer()} the record starts. */
    public int position() {
        return position;
    }

    @Override
    public int keyPosition() {
        return RecordFormat.keyOffset(position, flags);
    }

    /** Where in {@link #buffer()} the value starts. */
    public int valuePosition() {
        return RecordFormat.valueOffset(position, flags, keyLength);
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
