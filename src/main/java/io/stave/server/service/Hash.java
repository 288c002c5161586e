package io.stave.server.service;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Fields with values, as the bytes of a {@link Value} of this type have them: in the order in which they were first
 * set. So the same changes give the same bytes on all replicas. Each makes a new hash, in one pass over the old one.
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

    /** What a change has made of a hash, and how many fields came or went. */
    record Change(Hash hash, int count) {}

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
        return EMPTY.set(fields).hash;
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

    /** {@return the value of a field, or null} */
    public byte @Nullable [] get(byte[] name) {
        return get(List.of(name))[0];
    }

    /** {@return the values of some fields, in this order; null for those that there are not} */
    public byte[] @Nullable [] get(List<byte[]> names) {
        Names wanted = new Names(names);
        byte[] @Nullable [] found = new byte[wanted.count()][];
        for (Cursor fields = fields(); fields.next(); ) {
            int place = wanted.find(fields);
            if (place >= 0) {
                found[place] = fields.value();
                if (wanted.count() == 1) {
                    break;
                }
            }
        }
        byte[] @Nullable [] values = new byte[names.size()][];
        for (int i = 0; i < values.length; i++) {
            values[i] = found[wanted.find(names.get(i))];
        }
        return values;
    }

    /** Sets fields; the count is that of the new ones. */
    Change set(List<Field> fields) {
        Names names = new Names(fields.stream().map(Field::name).toList());
        byte[][] values = new byte[names.count()][];
        long longest = bytes.length;
        for (Field field : fields) {
            values[names.find(field.name)] = field.value;
            longest += field.bytes();
        }
        Output out = new Output(Math.toIntExact(longest));
        boolean[] done = new boolean[values.length];
        int copied = 0;
        for (Cursor present = fields(); present.next(); ) {
            int place = names.find(present);
            if (place >= 0) {
                out.copy(bytes, copied, present.valueAt);
                out.write(values[place]);
                copied = present.end;
                done[place] = true;
            }
        }
        out.copy(bytes, copied, bytes.length);
        int added = 0;
        for (Field field : fields) {
            int place = names.find(field.name);
            if (!done[place]) {
                out.write(field.name);
                out.write(values[place]);
                done[place] = true;
                added++;
            }
        }
        return new Change(out.hash(), added);
    }

    /** Takes fields away; the count is that of those which were there. */
    Change remove(List<byte[]> names) {
        Names unwanted = new Names(names);
        Output out = new Output(bytes.length);
        int removed = 0;
        int copied = 0;
        for (Cursor present = fields(); present.next(); ) {
            if (unwanted.find(present) >= 0) {
                out.copy(bytes, copied, present.start);
                copied = present.end;
                removed++;
            }
        }
        out.copy(bytes, copied, bytes.length);
        return new Change(out.hash(), removed);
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

        /** Where the length of the value begins. */
        private int valueAt;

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
            valueAt = end;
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

        private int compareName(byte[] name) {
            return Arrays.compareUnsigned(bytes, nameStart, nameStart + nameLength, name, 0, name.length);
        }
    }

    /** Different names in the order of their bytes, so that many are found fast, whatever they are. */
    private static final class Names {
        private final byte[][] sorted;
        private final int count;

        Names(List<byte[]> names) {
            sorted = names.toArray(byte[][]::new);
            Arrays.sort(sorted, Arrays::compareUnsigned);
            int different = 0;
            for (byte[] name : sorted) {
                if (different == 0 || !Arrays.equals(name, sorted[different - 1])) {
                    sorted[different++] = name;
                }
            }
            count = different;
        }

        int count() {
            return count;
        }

        int find(byte[] name) {
            return Arrays.binarySearch(sorted, 0, count, name, Arrays::compareUnsigned);
        }

        /** {@return the place of the name that a field has; negative if it is none of these} */
        int find(Cursor field) {
            int low = 0;
            int high = count - 1;
            while (low <= high) {
                int middle = (low + high) >>> 1;
                int order = field.compareName(sorted[middle]);
                if (order == 0) {
                    return middle;
                }
                if (order < 0) {
                    high = middle - 1;
                } else {
                    low = middle + 1;
                }
            }
            return -1;
        }
    }

    /** Bytes of a new hash. */
    private static final class Output {
        private final byte[] target;
        private int length;

        /** For so many bytes at most. */
        Output(int most) {
            target = new byte[most];
        }

        void copy(byte[] from, int start, int end) {
            System.arraycopy(from, start, target, length, end - start);
            length += end - start;
        }

        /** Writes a name or a value, with its length before it. */
        void write(byte[] text) {
            int left = text.length;
            while (left >= MORE) {
                target[length++] = (byte) (left | MORE);
                left >>>= BITS;
            }
            target[length++] = (byte) left;
            copy(text, 0, text.length);
        }

        Hash hash() {
            return new Hash(length == target.length ? target : Arrays.copyOf(target, length));
        }
    }
}
