package io.stave.server.http.routes;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.http.exchange.HttpException;
import io.stave.server.http.exchange.RequestTarget;
import io.stave.server.service.Command;
import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that batches, URLs, ranges and entity tags are parsed correctly or rejected. Each failure reports its seed. */
@Tag("long")
class ParsersTest {

    private static final int SEEDS = 2_000;

    /** Tokens that the parsers recognize, so that random input gets past their first check. */
    private static final String[] PIECES = {
        "{",
        "}",
        "[",
        "]",
        ":",
        ",",
        "\"",
        "\\",
        "\\u",
        "\\ud83d",
        "\\ude00",
        "operations",
        "op",
        "put",
        "delete",
        "check",
        "key",
        "key64",
        "value",
        "encoding",
        "base64",
        "ttl",
        "if",
        "absent",
        "1",
        "-",
        "9".repeat(1_001),
        ".",
        "e9",
        "null",
        "true",
        " ",
        "/",
        "?",
        "&",
        "=",
        "%",
        "%4",
        "%zz",
        "+",
        "://",
        "*",
        "bytes=",
        "W/",
        ";",
        "q=",
        "é",
        "\ud83d\ude00",
        "\0"
    };

    private static String junk(Random random) {
        StringBuilder text = new StringBuilder();
        for (int i = random.nextInt(12); i >= 0; i--) {
            text.append(PIECES[random.nextInt(PIECES.length)]);
        }
        return text.toString();
    }

    private static BatchOperations parse(String json) {
        return BatchOperations.parse(Namespace.DEFAULT, json.getBytes(UTF_8));
    }

    /** The input must either parse or be rejected with a client error. */
    private static void read(long seed, Runnable parser) {
        try {
            parser.run();
        } catch (HttpException e) {
            assertTrue(e.status() < 500, "seed " + seed + ": " + e.getMessage());
        } catch (ServiceException e) {
            assertEquals(400, HttpException.of(e).status(), "seed " + seed);
        }
    }

    private static String text(Random random) {
        StringBuilder text = new StringBuilder();
        for (int i = random.nextInt(8); i > 0; i--) {
            int[] highest = {0x7F, 0x7FF, 0xD7FF, 0x10FFFF};
            int character = random.nextInt(highest[random.nextInt(highest.length)] + 1);
            text.appendCodePoint(character >= 0xD800 && character < 0xE000 ? 'x' : character);
        }
        return text.toString();
    }

    /** Writes each character either literally or as an escape, at random. */
    private static String quoted(String text, Random random) {
        StringBuilder json = new StringBuilder("\"");
        for (char c : text.toCharArray()) {
            // A literal surrogate cannot be paired with an escaped one, so surrogates are always escaped.
            boolean plain = c >= ' ' && c != '"' && c != '\\' && !Character.isSurrogate(c) && random.nextBoolean();
            json.append(plain ? String.valueOf(c) : String.format("\\u%04x", (int) c));
        }
        return json.append('"').toString();
    }

    @Test
    void jsonEscapesInBatchKeysAndValuesDecodeToUtf8() {
        for (long seed = 0; seed < SEEDS; seed++) {
            Random random = new Random(seed);
            List<byte[]> expected = new ArrayList<>();
            StringBuilder json = new StringBuilder("[");
            for (int i = random.nextInt(4); i >= 0; i--) {
                String key = text(random);
                String value = text(random);
                expected.add(key.getBytes(UTF_8));
                expected.add(value.getBytes(UTF_8));
                json.append("{\"op\":\"put\",\"key\":")
                        .append(quoted(key, random))
                        .append(",\"value\":")
                        .append(quoted(value, random))
                        .append(i == 0 ? "}]" : "},");
            }
            List<byte[]> found = new ArrayList<>();
            for (Command command : parse(json.toString()).commands()) {
                found.add(command.key().bytes());
                found.add(((Command.Put) command).value());
            }
            assertEquals(expected.size(), found.size(), "seed " + seed);
            for (int i = 0; i < found.size(); i++) {
                assertArrayEquals(expected.get(i), found.get(i), "seed " + seed);
            }
        }
    }

    @Test
    void fuzzedBatchJsonIsParsedOrRejectedAsAClientError() {
        byte[] whole =
                ("{\"operations\":[{\"op\":\"put\",\"key\":\"ä\ud83d\ude00\",\"value\":1.5,\"ttl\":\"1h\",\"if\":7},"
                                + "{\"op\":\"delete\",\"key64\":\"_w\"}]}")
                        .getBytes(UTF_8);
        for (long seed = 0; seed < SEEDS; seed++) {
            Random random = new Random(seed);
            byte[] changed = whole.clone();
            changed[random.nextInt(changed.length)] = (byte) random.nextInt();
            read(seed, () -> BatchOperations.parse(Namespace.DEFAULT, changed));
            read(seed, () -> parse(junk(random)));
            read(seed, () -> parse("[{\"op\":\"put\"," + junk(random) + "}]"));
        }
        read(0, () -> parse("[".repeat(100_000)));
        read(0, () -> parse("[{\"key\":" + "{\"a\":".repeat(100_000)));
    }

    @Test
    void invalidJsonGivesAReadableError() {
        for (String json : List.of("[{\"value\":NaN}]", "// mine\n[]", "[{\"op\":\"put\"", "[{'op':1}]")) {
            String error = assertThrows(HttpException.class, () -> parse(json)).getMessage();
            assertTrue(
                    error.matches("this is not JSON: it (ends too early|cannot be read), in line 1, column \\d+"),
                    error);
        }
    }

    @Test
    void unpairedUnicodeSurrogateIsRejectedWithItsPosition() {
        for (String half : List.of("\\ud83d", "\\ude00", "\\ude00\\ud83d", "\\ud83dx")) {
            String put = "[{\"op\":\"delete\",\"key\":\"a\"},{\"op\":\"put\",\"key\":\"%s\",\"value\":\"%s\"}]";
            String key = assertThrows(HttpException.class, () -> parse(put.formatted("ab" + half, "")))
                    .getMessage();
            assertTrue(key.startsWith("operation 2 of the batch: character 3 of 'key' is an unpaired surrogate"), key);
            String value = assertThrows(HttpException.class, () -> parse(put.formatted("a", half)))
                    .getMessage();
            assertTrue(
                    value.startsWith("operation 2 of the batch: character 1 of 'value' is an unpaired surrogate"),
                    value);
        }
        // Invalid UTF-8 that lenient parsers accept, such as a lone surrogate or an overlong NUL.
        for (byte[] bytes : List.of(new byte[] {-19, -96, -67}, new byte[] {-64, -128}, new byte[] {-28})) {
            String json = "[{\"op\":\"delete\",\"key\":\"" + new String(bytes, ISO_8859_1) + "\"}]";
            HttpException error = assertThrows(
                    HttpException.class, () -> BatchOperations.parse(Namespace.DEFAULT, json.getBytes(ISO_8859_1)));
            assertTrue(error.getMessage().contains("byte 24 is invalid"), error.getMessage());
        }
    }

    @Test
    void arbitraryKeyBytesRoundTripThroughUrlEncoding() {
        for (long seed = 0; seed < SEEDS; seed++) {
            Random random = new Random(seed);
            byte[] key = new byte[random.nextInt(9)];
            random.nextBytes(key);
            StringBuilder path = new StringBuilder();
            for (byte octet : key) {
                boolean plain = octet > ' ' && octet < 0x7F && "%?+&=#".indexOf(octet) < 0 && random.nextBoolean();
                path.append(plain ? String.valueOf((char) octet) : String.format("%%%02X", octet));
            }
            String base64 = Base64.getUrlEncoder().encodeToString(key);
            RequestTarget target = RequestTarget.of((random.nextBoolean() ? "http://a:1" : "") + "/kv/" + path
                    + "?key64=" + base64 + "&prefix=" + path);
            assertArrayEquals(key, RequestTarget.decode(target.path().substring("/kv/".length())), "seed " + seed);
            assertArrayEquals(key, target.base64("key64"), "seed " + seed);
            assertArrayEquals(key, target.bytes("prefix"), "seed " + seed);
            read(seed, () -> {
                RequestTarget other = RequestTarget.of(junk(random));
                byte[] unused = RequestTarget.decode(other.path());
                other.allow("key64", "ttl");
                byte[] unusedToo = other.base64("key64");
                long unusedExpiry = KeyWriteHandler.expiry(other.text("ttl"));
            });
        }
    }

    @Test
    void rangeHeaderIsParsedAsInRfc9110() {
        for (long seed = 0; seed < SEEDS; seed++) {
            Random random = new Random(seed);
            long length = 1 + random.nextInt(9);
            long first = random.nextInt(12);
            long last = first + random.nextInt(12);
            String header = "Bytes= 0" + first + "-" + last + " ";
            if (first < length) {
                ByteRange expected = new ByteRange(first, Math.min(length, last + 1));
                assertEquals(expected, ByteRange.of(header, length), "seed " + seed);
                String far = "bytes=" + first + "-" + (random.nextBoolean() ? "" : "9".repeat(10 + random.nextInt(20)));
                assertEquals(new ByteRange(first, length), ByteRange.of(far, length), "seed " + seed);
            } else {
                assertThrows(HttpException.class, () -> ByteRange.of(header, length), "seed " + seed);
            }
            assertNull(ByteRange.of(header, 0), "seed " + seed);
            if (first > 0) {
                assertEquals(
                        new ByteRange(Math.max(0, length - first), length),
                        ByteRange.of("bytes=-" + first, length),
                        "seed " + seed);
                assertNull(ByteRange.of("bytes=" + first + "-" + (first - 1), length), "seed " + seed);
            }
            read(seed, () -> ByteRange.of("bytes=" + junk(random), length));
        }
    }

    @Test
    void etagListMatchesOnlyTheVersionsItContains() {
        for (long seed = 0; seed < SEEDS; seed++) {
            Random random = new Random(seed);
            long version = 1 + random.nextInt(5);
            StringBuilder tags = new StringBuilder();
            boolean named = false;
            for (int i = random.nextInt(4); i >= 0; i--) {
                int other = 1 + random.nextInt(5);
                named |= other == version;
                tags.append(random.nextBoolean() ? "W/" : " ")
                        .append('"')
                        .append(other)
                        .append(i == 0 ? "\"" : "\" ,");
            }
            assertEquals(named, Preconditions.containsTag(tags.toString(), Long.toString(version)), tags.toString());
            boolean unused = Preconditions.containsTag(junk(random), "1");
        }
    }

    @Test
    void acceptHeaderSelectsJsonOrBytes() {
        String octets = "application/octet-stream";
        assertEquals(ResponseFormat.JSON, ResponseFormat.of(null));
        assertEquals(ResponseFormat.JSON, ResponseFormat.of("*/*"));
        assertEquals(ResponseFormat.JSON, ResponseFormat.of(";"));
        assertEquals(ResponseFormat.JSON, ResponseFormat.of("application/json, text/plain, */*"));
        assertEquals(ResponseFormat.JSON, ResponseFormat.of(octets + ";q=0"));
        assertEquals(ResponseFormat.JSON, ResponseFormat.of(octets + "; q=0.5, application/json"));
        assertEquals(ResponseFormat.CHOSEN_BYTES, ResponseFormat.of("Application/Octet-Stream, */*;q=0.1"));
        assertEquals(ResponseFormat.CHOSEN_BYTES, ResponseFormat.of("application/json;q=0.1," + octets));
        for (long seed = 0; seed < SEEDS; seed++) {
            ResponseFormat unused = ResponseFormat.of(octets + junk(new Random(seed)));
        }
    }

    /** A different request with the same idempotency key must be rejected, not get the first response. */
    @Test
    void idempotencyDigestDistinguishesDifferentlySplitInput() {
        List<byte[]> digests = Stream.of(List.of("a", "bc"), List.of("ab", "c"), List.of("abc", ""))
                .map(parts -> parts.stream().map(part -> part.getBytes(UTF_8)).toArray(byte[][]::new))
                .map(parts -> KeyWriteHandler.idempotency(Namespace.DEFAULT, "name", "PUT", parts)
                        .digest())
                .toList();
        assertEquals(
                3, digests.stream().map(HexFormat.of()::formatHex).distinct().count());
    }
}
