package io.stave.server.service;

import java.util.Arrays;

/** A string value that is updated in place. It copies its array only to grow, or if the array is shared. */
final class StringEditor implements Revision.Buffer {

    private byte[] bytes;
    private int length;
    private boolean shared = true;

    StringEditor(byte[] original) {
        this.bytes = original;
        this.length = original.length;
    }

    /** Overwrites a range and extends the string to {@code newLength}, with zeros in any gap. */
    void write(int offset, byte[] part, int newLength) {
        if (shared) {
            bytes = Arrays.copyOf(bytes, newLength);
            shared = false;
        } else if (newLength > bytes.length) {
            bytes = Arrays.copyOf(bytes, newLength + newLength / 2);
        }
        System.arraycopy(part, 0, bytes, offset, part.length);
        length = newLength;
    }

    @Override
    public int length() {
        return length;
    }

    @Override
    public byte[] toBytes() {
        if (bytes.length != length) {
            bytes = Arrays.copyOf(bytes, length);
        }
        shared = true;
        return bytes;
    }
}
