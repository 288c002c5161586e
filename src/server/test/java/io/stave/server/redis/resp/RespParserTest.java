package io.stave.server.redis.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.netty.buffer.Unpooled;
import io.stave.server.admission.MemoryBudget;
import io.stave.server.redis.RawClient;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Tests that RESP parsing does not depend on how the input is fragmented. */
class RespParserTest {

    private static final long SEED = 7;

    private final MemoryBudget memory = new MemoryBudget();

    private RespParser parser() {
        return new RespParser(memory, memory.share(), new RespParser.LargeArgumentSink() {
            @Override
            public void begin(CommandArgs before, int length) {}

            @Override
            public int take(byte[] from, int at, int length) {
                return length;
            }
        });
    }

    /** Feeds the input to the parser in fragments and returns the parsed arguments. */
    private List<String> parse(RespParser parser, byte[] input, int... cuts) {
        List<String> commands = new ArrayList<>();
        int from = 0;
        for (int i = 0; i <= cuts.length; i++) {
            int to = i < cuts.length ? cuts[i] : input.length;
            parser.add(Unpooled.wrappedBuffer(input, from, to - from), new byte[parser.unread() + to - from]);
            while (parser.next()) {
                CommandArgs words = parser.words();
                List<String> command = new ArrayList<>();
                for (int word = 0; word < words.count(); word++) {
                    command.add(words.prefix(word, Integer.MAX_VALUE));
                }
                commands.add(command.toString());
                parser.discardCommand();
            }
            parser.releaseSharedInput();
            from = to;
        }
        return commands;
    }

    private static byte[] join(byte[]... parts) {
        ByteArrayOutputStream all = new ByteArrayOutputStream();
        Arrays.stream(parts).forEach(all::writeBytes);
        return all.toByteArray();
    }

    @Test
    void respInputParsesTheSameWhenSplitAtAnyOffset() {
        byte[] input = join(
                RawClient.command("SET", "key", "value\r\n$3\r\n"),
                RawClient.ascii("\r\n*0\r\nget 'a b' x\"\\x41\\n\" plain\r\n"),
                RawClient.command("GET", ""),
                RawClient.command("PING"));
        List<String> whole = parse(parser(), input);
        assertEquals(List.of("[SET, key, value\r\n$3\r\n]", "[get, a b, xA\n, plain]", "[GET, ]", "[PING]"), whole);
        for (int first = 0; first <= input.length; first++) {
            for (int second = first; second <= input.length; second++) {
                assertEquals(whole, parse(parser(), input, first, second));
            }
        }
    }

    @Test
    void emptyLinesBetweenCommandsAreSkipped() {
        byte[] input = RawClient.ascii("\r\n".repeat(100_000) + " \nPING\r\n\n");
        assertEquals(List.of("[PING]"), parse(parser(), input));
    }

    /** Any input yields a command, an incomplete command, or an error that closes the connection. */
    @Test
    void corruptRespInputYieldsCommandsOrAProtocolError() {
        Random random = new Random(SEED);
        byte[] input = join(
                RawClient.command("SET", "key", "v".repeat(100)),
                RawClient.command("MGET", "a", "b", "c"),
                RawClient.ascii("get 'a' \"b\"\r\n"));
        String marks = "*$-0123456789\r\n\"'\\x ";
        for (int round = 0; round < 50_000; round++) {
            byte[] damaged = input.clone();
            for (int i = random.nextInt(4); i >= 0; i--) {
                damaged[random.nextInt(damaged.length)] =
                        (byte) (random.nextBoolean() ? marks.charAt(random.nextInt(marks.length())) : random.nextInt());
            }
            RespParser parser = parser();
            try {
                int cut = random.nextInt(damaged.length);
                assertTrue(parse(parser, damaged, cut).size() <= damaged.length);
            } catch (ReplyException e) {
                assertTrue(e.getMessage().startsWith("ERR Protocol error: "));
            }
            parser.discardCommand();
        }
        assertEquals(0, memory.reserved());
    }

    @Test
    void excessiveLengthIsRejectedBeforeTheDataArrives() {
        assertRejected("*2\r\n$3\r\nGET\r\n$9999999999999\r\n", "ERR Protocol error: invalid bulk length", false);
        assertRejected("*1048577\r\n", "ERR Protocol error: invalid multibulk length", false);
        assertRejected("a".repeat(70_000), "ERR Protocol error: too big inline request", false);
        assertRejected("*11\r\n", "ERR Protocol error: unauthenticated multibulk length", true);
        assertRejected("*2\r\n$3\r\nGET\r\n$16385\r\n", "ERR Protocol error: unauthenticated bulk length", true);
    }

    private void assertRejected(String input, String error, boolean unauthenticated) {
        RespParser parser = parser();
        parser.unauthenticated(unauthenticated);
        ReplyException thrown = assertThrows(ReplyException.class, () -> parse(parser, RawClient.ascii(input)));
        assertEquals(error, thrown.getMessage());
    }

    @Test
    void oversizedArgumentIsSkippedAndItsCommandRejected() {
        RespParser parser = parser();
        byte[] head = RawClient.ascii("*2\r\n$3\r\nGET\r\n$" + (RespParser.MAX_LENGTH + 1) + "\r\n");
        assertEquals(List.of(), parse(parser, head));
        byte[] piece = new byte[1 << 20];
        for (int i = 0; i < 64; i++) {
            assertEquals(List.of(), parse(parser, piece));
        }
        assertEquals(0, memory.reserved());
        parser.add(Unpooled.wrappedBuffer(RawClient.ascii("x\r\nPING\r\n")), new byte[100]);
        assertTrue(parser.next());
        assertEquals("ERR value exceeds 67108864 bytes; use HTTP for larger values", parser.rejection());
        assertTrue(parser.next());
        assertNull(parser.rejection());
        assertEquals("PING", parser.words().text(0));
    }

    @Test
    void largeCommandsReserveAndReleaseMemory() {
        RespParser parser = parser();
        byte[] input = RawClient.command("SET", "key", "v".repeat(1 << 20));
        assertEquals(List.of(), parse(parser, Arrays.copyOf(input, input.length - 1), 100, 200_000));
        assertTrue(memory.reserved() >= 1_000_000);
        assertEquals(1, parse(parser, RawClient.ascii("\n")).size());
        assertEquals(0, memory.reserved());
    }
}
