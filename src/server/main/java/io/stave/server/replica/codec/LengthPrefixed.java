package io.stave.server.replica.codec;

import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;

/** A byte string preceded by its length in four big-endian bytes, as log entries and messages between nodes use it. */
public final class LengthPrefixed {

    private LengthPrefixed() {}

    public static void write(byte[] bytes, DataOutputStream out) throws IOException {
        out.writeInt(bytes.length);
        out.write(bytes);
    }

    /** Reads a byte string; throws {@link BufferUnderflowException} if the buffer does not hold all of it. */
    public static byte[] read(ByteBuffer in) {
        return read(in, in.getInt());
    }

    /** Reads a byte string whose length the caller has decoded. The length is checked before anything is allocated. */
    static byte[] read(ByteBuffer in, int length) {
        if (length < 0 || length > in.remaining()) {
            throw new BufferUnderflowException();
        }
        byte[] bytes = new byte[length];
        in.get(bytes);
        return bytes;
    }
}
