package io.stave.server.migrate;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.util.zip.ZipException;

/** Reads the bytes and integers of an RDB stream, computing its checksum along the way. */
final class RdbInput {

    /** The reflected CRC-64 Jones polynomial, as used by Redis. */
    private static final long POLYNOMIAL = 0x95ac9329ac4bc9b5L;

    private static final long[] TABLE = new long[256];

    static {
        for (int i = 0; i < TABLE.length; i++) {
            long sum = i;
            for (int bit = 0; bit < Byte.SIZE; bit++) {
                sum = (sum & 1) == 0 ? sum >>> 1 : sum >>> 1 ^ POLYNOMIAL;
            }
            TABLE[i] = sum;
        }
    }

    /** Larger than any dump. Used to detect absurd lengths when the real size is unknown. */
    private static final long MAX_SIZE = 1L << 50;

    private final InputStream in;
    private final long size;
    private final byte[] buffer = new byte[1 << 16];
    private int next;
    private int end;

    /** Stream offset of the buffer. */
    private long before;

    /** Number of buffered bytes already included in the checksum. */
    private int summed;

    private long checksum;
    private boolean encoded;

    /**
     * Creates the input.
     *
     * @param size the length of the stream, or 0 if unknown
     */
    RdbInput(InputStream in, long size) {
        this.in = in;
        this.size = size == 0 ? MAX_SIZE : size;
    }

    long position() {
        return before + next;
    }

    /** {@return the checksum of all bytes read so far} */
    long checksum() {
        long sum = checksum;
        for (int i = summed; i < next; i++) {
            sum = TABLE[(int) (sum ^ buffer[i]) & 0xff] ^ sum >>> Byte.SIZE;
        }
        summed = next;
        checksum = sum;
        return sum;
    }

    /** Refills an exhausted buffer. Returns false at the end of the stream. */
    private boolean fill() throws IOException {
        if (next == end) {
            long unused = checksum();
            before += end;
            next = 0;
            summed = 0;
            try {
                end = Math.max(0, in.read(buffer));
            } catch (EOFException | ZipException e) {
                throw damaged("the compressed data is damaged or was cut off (" + e.getMessage() + ")");
            }
        }
        return next < end;
    }

    boolean atEnd() throws IOException {
        return !fill();
    }

    int read() throws IOException {
        if (!fill()) {
            throw damaged("it ends in the middle, and was probably cut off");
        }
        return buffer[next++] & 0xff;
    }

    /** Reads at least one byte and returns the count. */
    int read(byte[] to, int offset, int max) throws IOException {
        if (!fill()) {
            throw damaged("it ends in the middle, and was probably cut off");
        }
        int count = Math.min(max, end - next);
        System.arraycopy(buffer, next, to, offset, count);
        next += count;
        return count;
    }

    /** Reads exactly {@code count} bytes. */
    byte[] readNBytes(int count) throws IOException {
        byte[] bytes = new byte[count];
        for (int at = 0; at < count; ) {
            at += read(bytes, at, count - at);
        }
        return bytes;
    }

    void skip(long count) throws IOException {
        for (long left = count; left > 0; ) {
            if (!fill()) {
                throw damaged("it ends in the middle, and was probably cut off");
            }
            int step = (int) Math.min(left, end - next);
            next += step;
            left -= step;
        }
    }

    long littleEndian(int bytes) throws IOException {
        long number = 0;
        for (int i = 0; i < bytes; i++) {
            number |= (long) read() << (i * Byte.SIZE);
        }
        return number;
    }

    private long bigEndian(int bytes) throws IOException {
        long number = 0;
        for (int i = 0; i < bytes; i++) {
            number = number << Byte.SIZE | read();
        }
        return number;
    }

    /**
     * Reads a length of one to nine bytes, whose top two bits give its size. If both are set, the other six bits name a
     * special string {@link #isEncoded encoding} instead.
     */
    long lengthOrEncoding() throws IOException {
        int first = read();
        encoded = first >> 6 == 3;
        return switch (first >> 6) {
            case 0, 3 -> first & 0x3f;
            case 1 -> (first & 0x3fL) << Byte.SIZE | read();
            default ->
                switch (first) {
                    case 0x80 -> bigEndian(Integer.BYTES);
                    case 0x81 -> bigEndian(Long.BYTES);
                    default -> throw damaged("invalid length prefix " + first);
                };
        };
    }

    /** Whether the last number read was an encoding rather than a length. */
    boolean isEncoded() {
        return encoded;
    }

    /** Reads a length-encoded integer of up to 64 bits. */
    long number() throws IOException {
        long number = lengthOrEncoding();
        if (encoded) {
            throw damaged("expected a number, got an encoded string");
        }
        return number;
    }

    /** Checks that the stream can hold {@code length} more bytes. */
    long checkLength(long length) throws IOException {
        if (length < 0 || length > size - position()) {
            throw damaged("a string of " + Long.toUnsignedString(length) + " bytes begins, but the file has "
                    + (size == MAX_SIZE ? "far fewer" : "only " + (size - position()) + " more"));
        }
        return length;
    }

    /** {@return an exception for corruption at the current position} */
    RdbException damaged(String what) {
        return new RdbException("the dump is damaged at byte " + position() + ": " + what);
    }
}
