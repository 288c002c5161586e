package io.stave.server.service;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Fields with values, as the bytes of a {@link Value} of this type have them: in the order in which they were first
 * set. So the same changes give the same bytes on all replicas. Immutable; {@link HashEditor} applies changes.
 *
 * <pre>
 * of each field: length of its name, name, length of its value, value
 * </pre>
 *
 * <p>A length has seven bits in each byte, the lowest first; the eighth is set in all bytes but the last.
 */
public final class Hash {

    private static final Hash EMPTY = new Hash(new byte[0]);

    private static final int BITS = 7;
    private static final int MORE = 1 << BITS;

    /** The most bytes that a length has. */
    private static final int LONGEST_LENGTH = 5;

    /** A field; neither array is to be changed. */
    public record Field(byte[] name, byte[] value) {

        /** {@return the most bytes that it takes} */
        public long bytes() {
            return 2 * LONGEST_LENGTH + (long) name.length + value.length;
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

    /** The hash that a value is; one without fields for null. */
    public static Hash of(@Nullable Value value) {
        if (value == null) {
            return EMPTY;
        }
        if (value.type() != Value.Type.HASH) {
            throw new IllegalArgumentException("this is no hash, but a " + value.type());
        }
        return new Hash(value.bytes());
    }

    /** One with these fields; of a name that comes twice the last value counts. */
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
     * Reads what somebody else has written in this form.
     *
     * @throws IllegalArgumentException if it is none, or has no fields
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

    /** {@return the bytes, not to be changed} */
    public byte[] bytes() {
        return bytes;
    }

    /** Whether no key may have it, for it would be too long. */
    public boolean isTooLong() {
        return bytes.length > Value.CHUNK_LENGTH;
    }

    public boolean isEmpty() {
        return bytes.length == 0;
    }

    /** {@return how many fields there are; it has to count them} */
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

    /** {@return a walk over all fields, which stands before the first one} */
    public Cursor fields() {
        return new Cursor();
    }

    /** A walk over all fields, in their order. */
    public final class Cursor {
        private int start;
        private int nameStart;
        private int nameLength;
        private int valueLength;
        private int end;

        private Cursor() {}

        /** Goes to the next field; returns whether there is one. */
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
