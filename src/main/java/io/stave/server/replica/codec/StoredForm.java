package io.stave.server.replica.codec;

import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Value;
import io.stave.server.service.Value.Chunks;
import io.stave.server.service.Value.Type;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/**
 * The bytes of a value in a store, big-endian. Later forms have other numbers, and this one stays readable.
 *
 * <pre>
 *  0        1        2                                                  8
 * +--------+--------+--------------------------------------------------+
 * | form=1 | flags  | written: milliseconds since 1970, 48 bits        |
 * +--------+--------+--------------------------------------------------+
 * | version, 64 bits, if VERSION; else that of the store's record      |
 * | expiry: milliseconds since 1970, 48 bits, if EXPIRY                |
 * | length, 8 bits, and characters of the content type, if CONTENT_TYPE|
 * | type, 8 bits, its number in Value.Type, if TYPE; else a string     |
 * | the value; if CHUNKS the id of its chunks and its length, each 64  |
 * +--------------------------------------------------------------------+
 * </pre>
 */
public final class StoredForm {

    static final byte FORM = 1;

    private static final int VERSION = 1;
    private static final int EXPIRY = 2;
    private static final int CONTENT_TYPE = 4;
    private static final int CHUNKS = 8;
    private static final int CONDITIONAL = 16;
    private static final int TYPE = 32;

    private static final int TIME_LENGTH = 6;
    private static final int HEADER_LENGTH = 1 + 1 + TIME_LENGTH;

    private static final Type[] TYPES = Type.values();

    /**
     * The most that a value takes beside its bytes and its content type. All releases that share a log have the same
     * figure: it decides what is too long. Only a string has chunks, and so space enough for a type is in it.
     */
    public static final int OVERHEAD = HEADER_LENGTH + Long.BYTES + TIME_LENGTH + 1 + 2 * Long.BYTES;

    /** The most that a value takes beside its bytes. */
    public static final int MAX_OVERHEAD = OVERHEAD + Value.MAX_CONTENT_TYPE;

    private StoredForm() {}

    /**
     * Writes a value.
     *
     * @param version what numbers the write; 0 to leave that to the record of the store
     */
    public static void encode(Value value, long version, ByteBuffer into) {
        String contentType = value.contentType();
        Chunks chunks = value.chunks();
        int flags = (version == 0 ? 0 : VERSION)
                | (value.expiry() == Value.NEVER ? 0 : EXPIRY)
                | (contentType == null ? 0 : CONTENT_TYPE)
                | (chunks == null ? 0 : CHUNKS)
                | (value.isConditional() ? CONDITIONAL : 0)
                | (value.type() == Type.STRING ? 0 : TYPE);
        into.put(FORM).put((byte) flags);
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
        if (value.type() != Type.STRING) {
            into.put((byte) value.type().ordinal());
        }
        if (chunks == null) {
            into.put(value.bytes());
        } else {
            into.putLong(chunks.id()).putLong(chunks.length());
        }
    }

    /**
     * Reads a value.
     *
     * @param version of the store's record
     * @throws ServiceException if it has a form that this release does not know, or none
     */
    public static Value decode(ByteBuffer stored, long version) {
        if (stored.remaining() < HEADER_LENGTH || stored.get(stored.position()) != FORM) {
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
        Type type = (flags & TYPE) == 0 ? Type.STRING : type(stored);
        Value value;
        if ((flags & CHUNKS) != 0) {
            value = Value.of(new Chunks(stored.getLong(), stored.getLong()), contentType, written, expiry, kept);
        } else {
            byte[] bytes = new byte[stored.remaining()];
            stored.get(bytes);
            value = Value.of(type, bytes, contentType, written, expiry, kept);
        }
        if ((flags & CONDITIONAL) != 0) {
            value.underCondition();
        }
        return value;
    }

    private static Type type(ByteBuffer stored) {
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
        String form = stored.hasRemaining() ? "form " + stored.get(stored.position()) : "no form";
        return new ServiceException(
                Reason.DAMAGED, "the stored value has " + form + ", which this release does not know; use a newer one");
    }
}
