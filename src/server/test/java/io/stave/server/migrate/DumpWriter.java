package io.stave.server.migrate;

import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/** Builds RDB files for tests. Numbers are written as single bytes, and strings with a length prefix. */
final class DumpWriter {

    // The field a with the value 1, in the encodings of different Redis versions.
    static final String ZIPMAP = "\1\1a\1\0001\377";
    static final String ZIPLIST = "\20\0\0\0\15\0\0\0\2\0\0\1a\3\362\377";
    static final String LISTPACK = "\14\0\0\0\2\0\201a\2\1\1\377";

    private final ByteArrayOutputStream out = new ByteArrayOutputStream();

    DumpWriter(String magic) {
        out.writeBytes(magic.getBytes(StandardCharsets.US_ASCII));
    }

    DumpWriter add(Object... parts) {
        for (Object part : parts) {
            if (part instanceof Object[] more) {
                DumpWriter unused = add(more);
            } else if (part instanceof String text) {
                length(text.length());
                out.writeBytes(text.getBytes(StandardCharsets.ISO_8859_1));
            } else {
                out.write((int) part);
            }
        }
        return this;
    }

    /** Writes a length in the shortest RDB encoding. */
    private void length(int length) {
        if (length < 1 << 6) {
            out.write(length);
        } else if (length < 1 << 14) {
            out.write(0x40 | length >> 8);
            out.write(length);
        } else {
            out.write(0x80);
            out.writeBytes(
                    new byte[] {(byte) (length >> 24), (byte) (length >> 16), (byte) (length >> 8), (byte) length});
        }
    }

    static Object[] zeros(int count) {
        Object[] zeros = new Object[count];
        Arrays.fill(zeros, 0);
        return zeros;
    }

    /** Ends the dump without a checksum. */
    byte[] end() {
        out.write(255);
        out.writeBytes(new byte[Long.BYTES]);
        return out.toByteArray();
    }

    /** Ends the dump with the checksum of RDB version 5 and later: CRC-64/Jones, computed bit by bit. */
    byte[] endWithChecksum() {
        out.write(255);
        long sum = 0;
        for (byte next : out.toByteArray()) {
            for (int bit = 0; bit < Byte.SIZE; bit++) {
                boolean odd = ((sum ^ (next >> bit)) & 1) != 0;
                sum = sum >>> 1 ^ (odd ? 0x95ac9329ac4bc9b5L : 0);
            }
        }
        for (int shift = 0; shift < Long.SIZE; shift += Byte.SIZE) {
            out.write((int) (sum >>> shift));
        }
        return out.toByteArray();
    }

    /**
     * A dump with every string encoding that Redis has used, and one key of each other type and encoding up to version
     * 11. One string expired in 2004.
     */
    static byte[] everything() {
        String text = "a text that is longer than sixty-three bytes, so that its length takes two of them";
        DumpWriter dump = new DumpWriter("REDIS0011")
                .add(250, "redis-ver", "7.2.4", 250, "redis-bits", 0xc0, 64)
                .add(247, 1, 2, 7, 0) // auxiliary module data
                .add(245, "#!lua name=functions")
                .add(254, 0, 251, 0x40, 100, 1, 244, 1, 2, 0)
                .add(0, "empty", "", 0, text, text, 0, "long", "l".repeat(20_000))
                .add(0, "8", 0xc0, 8, 0, "-128", 0xc0, 0x80, 0, "32767", 0xc1, 0xff, 0x7f, 0, "-2", 0xc1, 0xfe, 0xff)
                .add(0, "2147483647", 0xc2, 0xff, 0xff, 0xff, 0x7f, 0, "-1", 0xc2, 0xff, 0xff, 0xff, 0xff)
                .add(0, 0xc0, 7, 0xc0, 7)
                // 'a', the previous byte ten times, then 'bc' with a back reference that overlaps its own output
                .add(0, "packed", 0xc3, 10, 18, 0, 97, 7 << 5, 1, 0, 1, 98, 99, 3 << 5, 1)
                .add(248, 5, 249, 200, 0, "used", "lately")
                .add(252, 0xff, 0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0, "expiring", "x")
                .add(1, "list", 2, "a", "b", 10, "list", "ziplist", 14, "list", 1, "ziplist")
                .add(18, "list", 1, 2, "listpack")
                .add(2, "set", 2, "a", "b", 11, "set", "intset", 20, "set", "listpack")
                .add(3, "zset", 4, "a", 3, 49, 46, 53, "b", 253, "c", 254, "d", 255)
                .add(5, "zset", 1, "a", zeros(8), 12, "zset", "ziplist", 17, "zset", "listpack")
                .add(4, "hash", 1, "a", "b", 9, "zipmap", ZIPMAP, 13, "ziplist", ZIPLIST, 16, "listpack", LISTPACK);
        Object[] pending = {1, zeros(24), 1};
        dump.add(15, "stream", 1, zeros(1), "listpack", 1, 2, 3, 1, "group", 1, 2, pending)
                .add(1, "consumer", zeros(8), 1, zeros(16));
        for (int type : new int[] {19, 21}) {
            dump.add(type, "stream", 0, zeros(8), 1, "group", 1, 2, 3, pending)
                    .add(1, "consumer", zeros(type == 19 ? 8 : 16), 1, zeros(16));
        }
        // The module id is nine 6-bit characters ("ABCDEFGHI" is 0 to 8), followed by a 10-bit version.
        dump.add(7, "module", 0x81, 0, 0x10, 0x83, 0x10, 0x51, 0x87, 0x20, 1)
                .add(1, 5, 2, 6, 3, zeros(4), 4, zeros(8), 5, "text", 0);
        return dump.add(254, 3, 0, "elsewhere", "value").endWithChecksum();
    }
}
