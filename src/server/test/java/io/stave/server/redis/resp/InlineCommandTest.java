package io.stave.server.redis.resp;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.redis.RawClient;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Tests that inline commands are split into the intended arguments, whatever bytes they contain. */
class InlineCommandTest {

    private static final long SEED = 5;

    private static byte[] quoted(byte[] word, Random random) {
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        boolean single = random.nextBoolean();
        line.write(single ? '\'' : '"');
        for (int i = 0; i < word.length; i++) {
            byte letter = word[i];
            if (single) {
                // Inside single quotes, a backslash is literal unless a quote follows.
                line.writeBytes(letter == '\'' ? new byte[] {'\\', '\''} : new byte[] {letter});
            } else if (letter == '"' || letter == '\\') {
                line.writeBytes(new byte[] {'\\', letter});
            } else if (letter < ' ' || random.nextInt(4) == 0) {
                line.writeBytes(RawClient.ascii(String.format("\\x%02x", letter)));
            } else {
                line.write(letter);
            }
        }
        line.write(single ? '\'' : '"');
        return line.toByteArray();
    }

    @Test
    void quotedInlineCommandArgumentsRoundTrip() {
        Random random = new Random(SEED);
        for (int round = 0; round < 20_000; round++) {
            List<byte[]> words = new ArrayList<>();
            ByteArrayOutputStream line = new ByteArrayOutputStream();
            for (int i = random.nextInt(5); i > 0; i--) {
                byte[] word = new byte[random.nextInt(6)];
                for (int j = 0; j < word.length; j++) {
                    word[j] = (byte) (random.nextBoolean() ? "a'\" x".charAt(random.nextInt(5)) : random.nextInt());
                    // A literal backslash would be ambiguous before a quote.
                    word[j] = word[j] == '\\' ? (byte) 'b' : word[j];
                }
                words.add(word);
                line.writeBytes(quoted(word, random));
                line.writeBytes(RawClient.ascii(" ".repeat(1 + random.nextInt(2))));
            }
            CommandArgs found = new CommandArgs();
            InlineCommand.split(line.toByteArray(), 0, line.size(), found);
            assertEquals(words.size(), found.count());
            for (int i = 0; i < words.size(); i++) {
                assertArrayEquals(words.get(i), found.bytes(i));
            }
        }
    }

    @Test
    void randomInlineCommandParsesOrFailsWithUnbalancedQuotes() {
        Random random = new Random(SEED);
        for (int round = 0; round < 100_000; round++) {
            byte[] line = new byte[random.nextInt(12)];
            for (int i = 0; i < line.length; i++) {
                line[i] = (byte) (random.nextInt(4) == 0 ? random.nextInt() : "'\"\\x4 an".charAt(random.nextInt(8)));
            }
            try {
                CommandArgs found = new CommandArgs();
                InlineCommand.split(line, 0, line.length, found);
                assertTrue(found.count() <= (line.length + 1) / 2);
            } catch (ReplyException e) {
                assertEquals("ERR Protocol error: unbalanced quotes in request", e.getMessage());
            }
        }
    }
}
