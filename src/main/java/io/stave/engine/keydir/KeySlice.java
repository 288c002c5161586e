package io.stave.engine.keydir;

import java.nio.ByteBuffer;

/**
 * A key in a slice of a buffer, read by absolute access.
 *
 * <p>Mutable, so that a thread can reuse one instance for many records. Not thread-safe.
 */
public final class KeySlice implements Key {

    private static final ByteBuffer NONE = ByteBuffer.allocate(0);

    private ByteBuffer buffer = NONE;
    private int offset;
    private int length;

    public KeySlice() {}

    /** Points this instance at another slice, and returns it. */
    public KeySlice at(ByteBuffer newBuffer, int newOffset, int newLength) {
        buffer = newBuffer;
        offset = newOffset;
        length = newLength;
        return this;
    }

    @Override
    public int length() {
        return length;
    }

    @Override
    public void copyTo(byte[] target) {
        buffer.get(offset, target, 0, length);
    }
}
