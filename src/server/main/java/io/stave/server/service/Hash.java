package io.stave.server.service;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The fields of a hash, as encoded in a {@link Value} of that type. Fields are kept in insertion order, so the same
 * updates produce the same bytes on every replica. Immutable; {@link HashEditor} applies updates.
 *
 * <pre>
 * for each field: name length, name, value length, value
 * </pre>
 *
 * <p>Lengths are varints: seven bits per byte, least significant first, with the high bit set in all bytes but the
 * last.
 */
public final class Hash {

    private static final Hash EMPTY = new Hash(new byte[0]);

    private static final int BITS = 7;
    private static final int MORE = 1 << BITS;

    /** The maximum size of an encoded length. */
    private static final int MAX_VARINT_BYTES = 5;

    /** A field. Neither array may be modified. */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    public record Field(byte[] name, byte[] value) {

        /** {@return an upper bound on the encoded size} */
        public long bytes() {
            return 2 * MAX_VARINT_BYTES + (long) name.length + value.length;
        }
    }

    /** Access to single fields. */
    public interface Lookup {

        /** {@return the value of a field, or null; not to be modified} */
        byte @Nullable [] get(byte[] name);

        /** {@return the number of fields} */
        int size();
    }

    private final byte[] bytes;

    private Hash(byte[] bytes) {
        this.bytes = bytes;
    }

    /** Returns the hash in a value, or an empty hash for null. */
    public static Hash of(@Nullable Value value) {
        if (value == null) {
            return EMPTY;
        }
        if (value.type() != Value.Type.HASH) {
            throw new IllegalArgumentException("expected a hash, got " + value.type());
        }
        return new Hash(value.bytes());
    }

    /** Builds a hash. If a name repeats, the last value wins. */
    public static Hash of(List<Field> fields) {
        HashEditor editor = new HashEditor(EMPTY);
        editor.set(fields);
        return new Hash(editor.toBytes());
    }

    /** Gives access to the fields of a hash value, or of none, without assembling pending updates. */
    public static Lookup lookup(@Nullable Value value) {
        return value == null || value.isAssembled()
                ? new HashEditor(of(value))
                : Value.hashRevision(value).buffer();
    }

    /**
     * Parses and validates untrusted bytes.
     *
     * @throws IllegalArgumentException if they are malformed or have no fields
     */
    public static Hash parse(byte[] bytes) {
        List<Field> fields = new ArrayList<>();
        try {
            for (Cursor given = new Hash(bytes).fields(); given.next(); ) {
                fields.add(new Field(given.name(), given.value()));
            }
        } catch (IndexOutOfBoundsException e) {
            throw new IllegalArgumentException("it ends within a field", e);
        }
        if (fields.isEmpty()) {
            throw new IllegalArgumentException("it has no fields");
        }
        return of(fields);
    }

    /** {@return the encoded bytes, which must not be modified} */
    public byte[] bytes() {
        return bytes;
    }

    /** Whether the hash is too large to store. */
    public boolean isTooLong() {
        return bytes.length > Value.CHUNK_LENGTH;
    }

    public boolean isEmpty() {
        return bytes.length == 0;
    }

    /** {@return the number of fields} Takes linear time. */
    public int size() {
        int size = 0;
        for (Cursor fields = fields(); fields.next(); ) {
            size++;
        }
        return size;
    }

    /** {@return a cursor on the field that starts at an offset} */
    Cursor fieldAt(int offset) {
        Cursor field = new Cursor();
        field.end = offset;
        boolean unused = field.next();
        return field;
    }

    /** Writes a name or a value, preceded by its length. */
    static void encode(byte[] text, ByteBuffer out) {
        int left = text.length;
        while (left >= MORE) {
            out.put((byte) (left | MORE));
            left >>>= BITS;
        }
        out.put((byte) left).put(text);
    }

    /** {@return the number of bytes that {@link #encode} writes} */
    static int encodedLength(byte[] text) {
        int bits = Integer.SIZE - Integer.numberOfLeadingZeros(text.length | 1);
        return (bits + BITS - 1) / BITS + text.length;
    }

    /** {@return a cursor positioned before the first field} */
    public Cursor fields() {
        return new Cursor();
    }

    /** Iterates over the fields in order. */
    public final class Cursor {
        private int start;
        private int nameStart;
        private int nameLength;
        private int valueLength;
        private int end;

        private Cursor() {}

        /** Advances to the next field and returns whether there is one. */
        public boolean next() {
            start = end;
            if (start == bytes.length) {
                return false;
            }
            nameLength = length();
            nameStart = end;
            end += nameLength;
            valueLength = length();
            end += valueLength;
            return true;
        }

        private int length() {
            int length = 0;
            int next = MORE;
            for (int shift = 0; (next & MORE) != 0; shift += BITS) {
                next = bytes[end++];
                length |= (next & MORE - 1) << shift;
            }
            int unused = Objects.checkFromIndexSize(end, length, bytes.length);
            return length;
        }

        public byte[] name() {
            return Arrays.copyOfRange(bytes, nameStart, nameStart + nameLength);
        }

        public byte[] value() {
            return Arrays.copyOfRange(bytes, end - valueLength, end);
        }

        public int nameLength() {
            return nameLength;
        }

        public int valueLength() {
            return valueLength;
        }

        int start() {
            return start;
        }

        int nameEnd() {
            return nameStart + nameLength;
        }

        int end() {
            return end;
        }

        boolean hasName(byte[] name) {
            return nameLength == name.length && Arrays.equals(bytes, nameStart, nameEnd(), name, 0, nameLength);
        }
    }
}
