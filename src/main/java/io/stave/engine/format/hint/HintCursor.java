package io.stave.engine.format.hint;

import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.format.segment.RecordKind;
import java.nio.ByteBuffer;

/** A flyweight view of a hint entry. */
public final class HintCursor implements KeyEntry {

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

    @Override
    public RecordKind kind() {
        return HintFormat.kind(buffer, position);
    }

    @Override
    public long sequence() {
        return HintFormat.sequence(buffer, position);
    }

    @Override
    public long offset() {
        return HintFormat.offset(buffer, position);
    }

    @Override
    public int length() {
        return HintFormat.recordLength(buffer, position);
    }

    @Override
    public int keyLength() {
        return HintFormat.keyLength(buffer, position);
    }

    @Override
    public int flags() {
        return flags;
    }

    @Override
    public long expiry() {
        return hasExpiry() ? HintFormat.expiry(buffer, position) : 0;
    }

    @Override
    public ByteBuffer buffer() {
        return buffer;
    }

    @Override
    public int keyPosition() {
        return HintFormat.keyPosition(position, flags);
    }
}
