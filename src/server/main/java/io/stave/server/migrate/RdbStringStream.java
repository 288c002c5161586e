package io.stave.server.migrate;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;

/**
 * Streams one string of a dump, decompressing it on the fly so that memory use is independent of its length. One
 * instance is reused for all strings.
 *
 * <p>Redis stores small integers in binary and compresses longer strings with LZF: literal runs, and back-references of
 * up to 8,192 bytes.
 */
final class RdbStringStream extends InputStream {

    private static final int WINDOW = 1 << 13;

    /** The maximum expansion per byte of a three-byte back-reference. */
    private static final int MAX_COMPRESSION_RATIO = 88;

    private final RdbInput in;

    /** The digits of an integer, or the most recent output of a compressed string. */
    private final byte[] window = new byte[WINDOW];

    private Encoding encoding = Encoding.PLAIN;
    private long length;

    /** Bytes of the string returned so far. */
    private long done;

    /** Stored bytes of the string that remain unread. */
    private long stored;

    /** LZF state: remaining literal bytes, remaining back-reference bytes, and their distance. */
    private int literal;

    private int repeated;
    private int distance;

    private enum Encoding {
        PLAIN,
        NUMBER,
        PACKED
    }

    RdbStringStream(RdbInput in) {
        this.in = in;
    }

    /** Opens the string at the current position and returns its length. */
    long open() throws IOException {
        done = 0;
        stored = 0;
        literal = 0;
        repeated = 0;
        long head = in.lengthOrEncoding();
        if (!in.isEncoded()) {
            encoding = Encoding.PLAIN;
            length = in.checkLength(head);
            stored = length;
            return length;
        }
        switch ((int) head) {
            case 0 -> number((byte) in.read());
            case 1 -> number((short) in.littleEndian(Short.BYTES));
            case 2 -> number((int) in.littleEndian(Integer.BYTES));
            case 3 -> {
                encoding = Encoding.PACKED;
                long packed = in.number();
                length = in.number();
                stored = in.checkLength(packed);
                if (length < 0 || length / MAX_COMPRESSION_RATIO > stored) {
                    throw in.damaged(stored + " bytes cannot be unpacked to " + Long.toUnsignedString(length));
                }
            }
            default -> throw in.damaged("unknown string encoding " + head);
        }
        return length;
    }

    private void number(int number) {
        encoding = Encoding.NUMBER;
        byte[] text = Integer.toString(number).getBytes(StandardCharsets.US_ASCII);
        System.arraycopy(text, 0, window, 0, text.length);
        length = text.length;
    }

    /** Skips the rest of the current string. */
    void finish() throws IOException {
        in.skip(stored);
        stored = 0;
        done = length;
    }

    /** Skips the string at the current position. */
    void skip() throws IOException {
        long unused = open();
        finish();
    }

    /** Reads up to {@code max} bytes of the next string and skips the rest. */
    byte[] read(int max) throws IOException {
        byte[] bytes = readNBytes((int) Math.min(max, open()));
        finish();
        return bytes;
    }

    @Override
    public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] to, int offset, int max) throws IOException {
        int count = (int) Math.min(max, length - done);
        if (count == 0) {
            return max == 0 ? 0 : -1;
        }
        switch (encoding) {
            case PLAIN -> {
                count = in.read(to, offset, count);
                stored -= count;
            }
            case NUMBER -> System.arraycopy(window, (int) done, to, offset, count);
            case PACKED -> unpack(to, offset, count);
        }
        done += count;
        return count;
    }

    private void unpack(byte[] to, int offset, int count) throws IOException {
        for (int i = 0; i < count; i++) {
            long at = done + i;
            if (literal == 0 && repeated == 0) {
                begin(at);
            }
            byte value;
            if (literal > 0) {
                literal--;
                value = (byte) next();
            } else {
                repeated--;
                value = window[(int) (at - distance) & WINDOW - 1];
            }
            window[(int) at & WINDOW - 1] = value;
            to[offset + i] = value;
        }
    }

    private void begin(long at) throws IOException {
        int control = next();
        if (control < 0x20) {
            literal = control + 1;
            return;
        }
        int more = control >> 5;
        repeated = 2 + (more == 7 ? more + next() : more);
        distance = 1 + ((control & 0x1f) << Byte.SIZE | next());
        if (distance > at) {
            throw in.damaged("a compressed string refers to bytes before its start");
        }
    }

    private int next() throws IOException {
        if (stored == 0) {
            throw in.damaged("a compressed string is shorter than its length");
        }
        stored--;
        return in.read();
    }
}
