package io.stave.server.migrate;

import static io.stave.server.migrate.DumpWriter.zeros;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.service.Hash;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests parsing of Redis RDB files. */
@Tag("long")
class RdbReaderTest {

    /** Counts the keys it receives and keeps the strings as text. */
    private static final class Found implements ImportSink {
        private final Map<String, Integer> kinds = new TreeMap<>();
        private final Map<String, String> strings = new TreeMap<>();

        @Override
        public void string(long database, byte[] key, long expiry, long length, InputStream value) throws IOException {
            byte[] bytes = value.readAllBytes();
            assertEquals(length, bytes.length);
            kinds.merge(expiry == NEVER ? "string" : "expiring", 1, Integer::sum);
            strings.put(
                    database + "/" + new String(key, StandardCharsets.ISO_8859_1),
                    new String(bytes, StandardCharsets.ISO_8859_1));
        }

        @Override
        public void hash(long database, byte[] key, long expiry, HashFields fields) {
            String obstacle = fields.skipReason();
            kinds.merge(obstacle != null ? obstacle : fields.isEmpty() ? "empty hash" : "hash", 1, Integer::sum);
            StringBuilder all = new StringBuilder();
            for (Hash.Cursor each = fields.hash().fields(); each.next(); ) {
                all.append(new String(each.name(), StandardCharsets.ISO_8859_1)).append('=');
                all.append(new String(each.value(), StandardCharsets.ISO_8859_1))
                        .append(' ');
            }
            strings.put(database + "/" + new String(key, StandardCharsets.ISO_8859_1), all.toString());
        }

        @Override
        public void skipped(String kind, long database, byte[] key) {
            kinds.merge(kind, 1, Integer::sum);
        }

        @Override
        public void library(String name) {
            kinds.merge("library " + name, 1, Integer::sum);
        }
    }

    private static Found read(byte[] dump, long size) throws IOException {
        Found found = new Found();
        new RdbReader(new RdbInput(new ByteArrayInputStream(dump), size), found).read(() -> {});
        return found;
    }

    private static byte[] dump(String magic, Object... parts) {
        return new DumpWriter(magic).add(parts).end();
    }

    private static Object[] join(Object... parts) {
        return Arrays.stream(parts)
                .flatMap(part ->
                        part instanceof Object[] more ? Arrays.stream(more) : Arrays.stream(new Object[] {part}))
                .toArray();
    }

    @Test
    void allRdbTypesAreParsedAndTheChecksumIsVerified() throws IOException {
        byte[] dump = DumpWriter.everything();
        Found found = read(dump, dump.length);
        assertEquals(
                "{expiring=1, hash=4, library functions=1, of type ABCDEFGHI=1, of type list=4, of type set=3, of type stream=3,"
                        + " of type zset=4, string=13}",
                found.kinds.toString());
        for (String number : List.of("8", "-128", "32767", "-2", "2147483647", "-1", "7")) {
            assertEquals(number, found.strings.get("0/" + number));
        }
        for (String form : List.of("zipmap", "ziplist", "listpack")) {
            assertEquals("a=1 ", found.strings.get("0/" + form));
        }
        assertEquals("a=b ", found.strings.get("0/hash"));
        assertEquals("aaaaaaaaaaabcbcbcb", found.strings.get("0/packed"));
        assertEquals("", found.strings.get("0/empty"));
        assertEquals("l".repeat(20_000), found.strings.get("0/long"));
        assertEquals("value", found.strings.get("3/elsewhere"));
        dump[dump.length - 1]++;
        assertThrows(RdbException.class, () -> read(dump, dump.length));
    }

    /** The layouts follow the sources of Redis 8 and Valkey 9. */
    @Test
    void rdbTypesOfNewerRedisVersionsAreSkipped() throws IOException {
        Object[] stream = join(0, zeros(8), 1, "group", zeros(3), 0, 1, "consumer", zeros(16), 0);
        Object[] messages = join(1, 2, 1, "producer", 1, "message", 0, 0, 0, 0);
        Found redis = read(
                dump(
                        "REDIS0015",
                        join(
                                242,
                                7,
                                2,
                                "a",
                                "b", // a template with two fields
                                30,
                                "hash",
                                "listpack",
                                32,
                                "hash",
                                7,
                                "1",
                                "2",
                                26,
                                "stream",
                                stream,
                                messages,
                                27,
                                "stream",
                                stream,
                                1,
                                zeros(16),
                                messages,
                                243,
                                1,
                                zeros(4),
                                2,
                                5,
                                0, // module metadata for the next key
                                0,
                                "key",
                                "value")),
                0);
        assertEquals(
                "{of type hash with a template, which can only be imported from a running Redis=2, of type stream=2, string=1}",
                redis.kinds.toString());
    }

    /**
     * Expired fields are dropped. A hash with fields that have yet to expire is skipped, as they would become
     * permanent.
     */
    @Test
    void expiringHashFieldsDoNotBecomePermanent() throws IOException {
        Object[] never = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff};
        Object[] in2100 = {0, 0, 0x5f, 0xd9, 0xbb, 3, 0, 0};
        String until = "\5\0\0\0\3\0\201a\2\1\1";
        Found redis = read(
                dump(
                        "REDIS0012",
                        join(24, "stays", zeros(8), 1, 0, "a", "1", 25, "packed", zeros(8), until + "\0\1\377"),
                        join(24, "partly gone", 5, zeros(7), 2, 1, "a", "1", 0, "b", "2"),
                        join(24, "expiring", in2100, 2, 1, "a", "1", 0, "b", "2"),
                        join(25, "gone", zeros(8), until + "\5\1\377")),
                0);
        assertEquals("{empty hash=1, hash=3, of type hash with fields that expire=1}", redis.kinds.toString());
        assertEquals("a=1 ", redis.strings.get("0/packed"));
        assertEquals("b=2 ", redis.strings.get("0/partly gone"));
        Found valkey = read(
                dump("VALKEY080", join(22, "a", 1, "a", "1", never, 22, "b", 1, "a", "1", in2100, 0, "key", "value")),
                0);
        assertEquals("{hash=1, of type hash with fields that expire=1, string=1}", valkey.kinds.toString());
    }

    @Test
    void oversizedHashInAnRdbFileIsSkippedWithoutBuffering() throws IOException {
        Object[] field = {"x", "v".repeat(1 << 20)};
        Found found = read(dump("REDIS0009", 4, "long", 3, field, field, field, 4, "short", 1, "a", "1"), 0);
        assertEquals("{hash=1, of type hash with more than 1 MiB=1}", found.kinds.toString());
        assertEquals("", found.strings.get("0/long"));
    }

    private static String unpacked(List<byte[]> strings) {
        return strings.stream()
                .map(text -> text.length > 20 ? text.length + " bytes" : new String(text, StandardCharsets.ISO_8859_1))
                .toList()
                .toString();
    }

    private static byte[] bytes(Object... parts) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        for (Object part : parts) {
            if (part instanceof Object[] more) {
                bytes.writeBytes(bytes(more));
            } else if (part instanceof String text) {
                bytes.writeBytes(text.getBytes(StandardCharsets.ISO_8859_1));
            } else {
                bytes.write((int) part);
            }
        }
        return bytes.toByteArray();
    }

    /** Every entry type, as described in the Redis sources. */
    @Test
    void ziplistListpackAndZipmapEntriesAreDecoded() {
        Object[] entries = {
            join(0, 0x41, 0x2c, "x".repeat(300)),
            join(0xfe, zeros(4), 0x80, 0, 0, 0x40, 0, "x".repeat(16_384)),
            join(0, 0xc0, 0, 0x80, 0, 0xd0, 0xff, 0xff, 0xff, 0x7f, 0, 0xe0, zeros(7), 0x80),
            join(0, 0xf0, 0xff, 0xff, 0xff, 0, 0xfe, 0x80, 0, 0xf1, 0, 0xfd)
        };
        assertEquals(
                "[300 bytes, 16384 bytes, -32768, 2147483647, -9223372036854775808, -1, -128, 0, 12]",
                unpacked(PackedStrings.ofZiplist(bytes(zeros(10), entries, 0xff))));
        Object[] newer = {
            join(0, 1, 0x7f, 1, 0x82, "ab", 3),
            join(0xdf, 0xff, 2, 0xcf, 0xff, 2), // -1 and the largest 13-bit value
            join(0xe1, 0x2c, "x".repeat(300), zeros(2)),
            // 16,378 bytes is the smallest size that needs a three-byte back length
            join(0xf0, 0xfa, 0x3f, 0, 0, "x".repeat(16_378), zeros(3)),
            join(0xf1, 0, 0x80, 3, 0xf2, 0xff, 0xff, 0xff, 4, 0xf3, 0, 0, 0, 0x80, 5, 0xf4, zeros(7), 0x80, 9)
        };
        assertEquals(
                "[0, 127, ab, -1, 4095, 300 bytes, 16378 bytes, -32768, -1, -2147483648, -9223372036854775808]",
                unpacked(PackedStrings.ofListpack(bytes(zeros(6), newer, 0xff))));
        assertEquals(
                "[a, bc, 300 bytes, ]",
                unpacked(PackedStrings.ofZipmap(
                        bytes(2, 1, "a", 2, 1, "bc?", 0xfe, 0x2c, 1, 0, 0, "x".repeat(300), 0, 0, 0xff))));
    }

    @Test
    void unknownRdbTypeIsReportedWithItsOffset() {
        RdbException failure =
                assertThrows(RdbException.class, () -> read(dump("REDIS0016", 0, "a", "b", 99, "key", "value"), 0));
        assertTrue(failure.getMessage().contains("type 99 before byte 19"), failure.getMessage());
    }

    @Test
    void oversizedKeyInAnRdbFileIsSkipped() throws IOException {
        int length = ImportSink.MAX_KEY_LENGTH + 1;
        byte[] dump = dump(
                "REDIS0006",
                join(0, 0x80, 0, 0, length >> 8, length & 0xff, zeros(length), "value", 0, "short", "value"));
        assertEquals(
                "{longer than 65000 bytes=1, string=1}", read(dump, 0).kinds.toString());
    }

    @Test
    void aofCommandsAfterTheRdbPreambleAreDetected() throws IOException {
        assertTrue(readBefore("", 250, "aof-base", 0xc0, 1).isAofBase());
        assertFalse(readBefore("", 250, "aof-base", 0xc0, 0).isAofBase());
        String select = "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n";
        assertEquals(0, readBefore(select).commands());
        String set = "#TS:1797800000\r\n*3\r\n$3\r\nset\r\n$3\r\na\r\n\r\n$0\r\n\r\n";
        assertEquals(2, readBefore(select + set + set).commands());
        assertThrows(RdbException.class, () -> readBefore(set + "*x"));
    }

    /** {@code redis-cli --rdb -} passes through the EOF marker that Redis sends to replicas. */
    @Test
    void redisCliEofMarkerIsNotCountedAsAnAofCommand() throws IOException {
        assertEquals(0, readBefore("8b5a5868e0603d8358c3cfd62f5029ed18bb16ba").commands());
    }

    @Test
    void twoConcatenatedRdbFilesAreRejected() {
        assertThrows(RdbException.class, () -> readBefore("REDIS0009"));
    }

    private static RdbReader readBefore(String more, Object... parts) throws IOException {
        InputStream file = new SequenceInputStream(
                new ByteArrayInputStream(dump("REDIS0011", parts)),
                new ByteArrayInputStream(more.getBytes(StandardCharsets.US_ASCII)));
        RdbReader dump = new RdbReader(new RdbInput(file, 0), new Found());
        dump.read(() -> {});
        return dump;
    }

    @Test
    void truncatedRdbFileIsRejectedAtAnyOffset() throws IOException {
        byte[] whole = DumpWriter.everything();
        for (int length = 0; length < whole.length; length += length > 400 && length < whole.length - 1_000 ? 99 : 1) {
            byte[] cut = Arrays.copyOf(whole, length);
            long size = length % 2 == 0 ? length : 0;
            assertThrows(RdbException.class, () -> read(cut, size), "after " + length);
        }
    }

    /** Any input is parsed or rejected: no other exception, endless loop or huge allocation. */
    @Test
    void corruptRdbFileIsParsedOrRejectedWithAnRdbError() throws IOException {
        Random random = new Random(7);
        byte[] whole = DumpWriter.everything();
        for (int i = 0; i < 5_000; i++) {
            byte[] dump = whole.clone();
            for (int changes = 1 + random.nextInt(3); changes > 0; changes--) {
                dump[9 + random.nextInt(dump.length - 9)] = (byte) random.nextInt();
            }
            try {
                Found unused = read(dump, random.nextBoolean() ? dump.length : 0);
            } catch (RdbException e) {
                assertTrue(e.getMessage().contains("the dump "), e.getMessage());
            }
        }
    }
}
