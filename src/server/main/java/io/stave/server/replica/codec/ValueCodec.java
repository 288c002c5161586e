package io.stave.server.replica.codec;

import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Value;
import io.stave.server.service.Value.Chunks;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/**
 * The stored encoding of a value, big-endian. Future formats will use other numbers, and this one stays readable.
 *
 * <pre>
 *  0        1        2                                                  8
 * +--------+--------+--------------------------------------------------+
 * |format=1| flags  | written: epoch milliseconds, 48 bits             |
 * +--------+--------+--------------------------------------------------+
 * | if VERSION: version, 64 bits; otherwise the record's version       |
 * | if EXPIRY: expiry in epoch milliseconds, 48 bits                   |
 * | if CONTENT_TYPE: its length, 8 bits, and its characters            |
 * | if TYPE: ordinal of Value.Type, 8 bits; otherwise a string         |
 * | the value or, if CHUNKS, the chunk id and the length, 64 bits each |
 * +--------------------------------------------------------------------+
 * </pre>
 */
public final class ValueCodec {

    static final byte FORMAT = 1;

    private static final int VERSION = 1;
    private static final int EXPIRY = 2;
    private static final int CONTENT_TYPE = 4;
    private static final int CHUNKS = 8;
    private static final int CONDITIONAL = 16;
    private static final int TYPE = 32;

    private static final int TIME_LENGTH = 6;
    private static final int HEADER_LENGTH = 1 + 1 + TIME_LENGTH;

    private static final Value.Type[] TYPES = Value.Type.values();

    /**
     * The maximum overhead of a value, excluding its content type. It decides which transactions are too large, so it
     * must be the same in all releases that share a log. The type byte fits because only strings have chunks.
     */
    public static final int OVERHEAD = HEADER_LENGTH + Long.BYTES + TIME_LENGTH + 1 + 2 * Long.BYTES;

    /** The maximum overhead of a value, including its content type. */
    public static final int MAX_OVERHEAD = OVERHEAD + Value.MAX_CONTENT_TYPE;

    private ValueCodec() {}

    /**
     * Encodes a value.
     *
     * @param version the write's version, or 0 to use the version of the store's record
     */
    @SuppressWarnings("EnumOrdinal") // the ordinal is the encoding
    public static void encode(Value value, long version, ByteBuffer into) {
        String contentType = value.contentType();
        Chunks chunks = value.chunks();
        int flags = (version == 0 ? 0 : VERSION)
                | (value.expiry() == Value.NEVER ? 0 : EXPIRY)
                | (contentType == null ? 0 : CONTENT_TYPE)
                | (chunks == null ? 0 : CHUNKS)
                | (value.isConditional() ? CONDITIONAL : 0)
                | (value.type() == Value.Type.STRING ? 0 : TYPE);
        into.put(FORMAT).put((byte) flags);
        putTime(into, value.written());
        if (version != 0) {
            into.putLong(version);
        }
        if (value.expiry() != Value.NEVER) {
            putTime(into, value.expiry());
        }
        if (contentType != null) {
            into.put((byte) contentType.length()).put(contentType.getBytes(StandardCharsets.US_ASCII));
        }
        if (value.type() != Value.Type.STRING) {
            into.put((byte) value.type().ordinal());
        }
        if (chunks == null) {
            into.put(value.bytes());
        } else {
            into.putLong(chunks.id()).putLong(chunks.length());
        }
    }

    /**
     * Decodes a value.
     *
     * @param version the version of the store's record
     * @throws ServiceException if the format is missing or unknown to this release
     */
    public static Value decode(ByteBuffer stored, long version) {
        if (stored.remaining() < HEADER_LENGTH || stored.get(stored.position()) != FORMAT) {
            throw unreadable(stored);
        }
        int flags = stored.get(stored.position() + 1);
        if ((flags & ~(VERSION | EXPIRY | CONTENT_TYPE | CHUNKS | CONDITIONAL | TYPE)) != 0) {
            throw unreadable(stored);
        }
        stored.position(stored.position() + 2);
        long written = time(stored);
        long kept = (flags & VERSION) == 0 ? version : stored.getLong();
        long expiry = (flags & EXPIRY) == 0 ? Value.NEVER : time(stored);
        String contentType = (flags & CONTENT_TYPE) == 0 ? null : contentType(stored);
        Value.Type type = (flags & TYPE) == 0 ? Value.Type.STRING : type(stored);
        Value value;
        if ((flags & CHUNKS) != 0) {
            value = Value.of(new Chunks(stored.getLong(), stored.getLong()), contentType, written, expiry, kept);
        } else {
            byte[] bytes = new byte[stored.remaining()];
            stored.get(bytes);
            value = Value.of(type, bytes, contentType, written, expiry, kept);
        }
        if ((flags & CONDITIONAL) != 0) {
            value.markConditional();
        }
        return value;
    }

    private static Value.Type type(ByteBuffer stored) {
        int number = stored.get();
        if (number <= 0 || number >= TYPES.length) {
            throw new ServiceException(
                    Reason.DAMAGED,
                    "the stored value has type " + number + ", which this release does not know; use a newer one");
        }
        return TYPES[number];
    }

    private static String contentType(ByteBuffer stored) {
        byte[] characters = new byte[Byte.toUnsignedInt(stored.get())];
        stored.get(characters);
        return new String(characters, StandardCharsets.US_ASCII);
    }

    private static void putTime(ByteBuffer into, long millis) {
        into.putShort((short) (millis >>> Integer.SIZE)).putInt((int) millis);
    }

    private static long time(ByteBuffer stored) {
        return Short.toUnsignedLong(stored.getShort()) << Integer.SIZE | Integer.toUnsignedLong(stored.getInt());
    }

    private static ServiceException unreadable(ByteBuffer stored) {
        String format = stored.hasRemaining() ? "format " + stored.get(stored.position()) : "no format";
        return new ServiceException(
                Reason.DAMAGED,
                "the stored value has " + format + ", which this release does not know; use a newer one");
    }
}
