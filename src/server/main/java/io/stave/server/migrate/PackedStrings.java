package io.stave.server.migrate;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/**
 * Decodes Redis's compact encodings of small collections: zipmap (up to Redis 2.4), ziplist (up to 6.2) and listpack.
 * Integers in them are stored in little-endian binary.
 */
final class PackedStrings {

    private static final int END = 0xff;
    private static final int LONG_LENGTH = 0xfe;
    private static final int INT_24 = 3;

    private final ByteBuffer in;
    private final List<byte[]> strings = new ArrayList<>();

    private PackedStrings(byte[] packed) {
        in = ByteBuffer.wrap(packed).order(ByteOrder.LITTLE_ENDIAN);
    }

    /**
     * {@return the strings of a zipmap, alternating names and values}
     *
     * @throws RuntimeException if the input is corrupt, as do the other decoders
     */
    static List<byte[]> ofZipmap(byte[] packed) {
        PackedStrings map = new PackedStrings(packed);
        map.in.position(1);
        for (int length = map.next(); length != END; length = map.next()) {
            map.text(length == LONG_LENGTH ? map.in.getInt() : length);
            int value = map.next();
            int bytes = value == LONG_LENGTH ? map.in.getInt() : value;
            int unused = map.next();
            map.text(bytes);
            map.skip(unused);
        }
        return map.strings;
    }

    /** {@return the strings of a ziplist} */
    static List<byte[]> ofZiplist(byte[] packed) {
        PackedStrings list = new PackedStrings(packed);
        list.in.position(2 * Integer.BYTES + Short.BYTES);
        for (int before = list.next(); before != END; before = list.next()) {
            list.skip(before == LONG_LENGTH ? Integer.BYTES : 0);
            int head = list.next();
            switch (head >> 6) {
                case 0 -> list.text(head);
                case 1 -> list.text((head & 0x3f) << Byte.SIZE | list.next());
                case 2 -> list.text(Integer.reverseBytes(list.in.getInt()));
                default -> {
                    switch (head) {
                        case 0xc0 -> list.number(Short.BYTES);
                        case 0xd0 -> list.number(Integer.BYTES);
                        case 0xe0 -> list.number(Long.BYTES);
                        case 0xf0 -> list.number(INT_24);
                        case 0xfe -> list.number(1);
                        default -> {
                            if (head < 0xf1 || head > 0xfd) {
                                throw new IllegalArgumentException("invalid entry header " + head);
                            }
                            list.add((head & 0x0f) - 1);
                        }
                    }
                }
            }
        }
        return list.strings;
    }

    /** {@return the strings of a listpack} */
    static List<byte[]> ofListpack(byte[] packed) {
        PackedStrings list = new PackedStrings(packed);
        list.in.position(Integer.BYTES + Short.BYTES);
        int start = list.in.position();
        for (int head = list.next(); head != END; head = list.next()) {
            if (head < 0x80) {
                list.add(head);
            } else if (head < 0xc0) {
                list.text(head & 0x3f);
            } else if (head < 0xe0) {
                int number = (head & 0x1f) << Byte.SIZE | list.next();
                list.add(number << 19 >> 19); // sign-extend 13 bits
            } else if (head < 0xf0) {
                list.text((head & 0x0f) << Byte.SIZE | list.next());
            } else {
                switch (head) {
                    case 0xf0 -> list.text(list.in.getInt());
                    case 0xf1 -> list.number(Short.BYTES);
                    case 0xf2 -> list.number(INT_24);
                    case 0xf3 -> list.number(Integer.BYTES);
                    case 0xf4 -> list.number(Long.BYTES);
                    default -> throw new IllegalArgumentException("invalid entry header " + head);
                }
            }
            list.skip(backlenSize(list.in.position() - start));
            start = list.in.position();
        }
        return list.strings;
    }

    /** The size of the trailing length that lets a listpack be traversed backwards. */
    private static int backlenSize(int length) {
        return length <= 127 ? 1 : length < 16_383 ? 2 : length < 2_097_151 ? 3 : length < 268_435_455 ? 4 : 5;
    }

    private int next() {
        return Byte.toUnsignedInt(in.get());
    }

    private void skip(int count) {
        in.position(in.position() + count);
    }

    private void text(int length) {
        if (length < 0 || length > in.remaining()) {
            throw new IllegalArgumentException("a string extends past the end of its container");
        }
        byte[] text = new byte[length];
        in.get(text);
        strings.add(text);
    }

    private void number(int bytes) {
        long number = 0;
        for (int i = 0; i < bytes; i++) {
            number |= (long) next() << (i * Byte.SIZE);
        }
        int unused = Long.SIZE - bytes * Byte.SIZE;
        add(number << unused >> unused);
    }

    private void add(long number) {
        strings.add(Long.toString(number).getBytes(StandardCharsets.US_ASCII));
    }
}
