package io.stave.server.redis.channels;

import static io.stave.server.redis.RawClient.ascii;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.redis.resp.Output;
import io.stave.server.service.Message;
import io.stave.server.service.Namespace;
import io.stave.server.util.Memory;
import io.stave.server.util.Memory.Share;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The memory that messages take while they wait for many subscribers. */
class FanOutTest {

    private static final int LIMIT = 4 << 20;
    private static final int LENGTH = 100_000;

    private final Memory memory = new Memory(LIMIT);
    private final Channels channels = new Channels();
    private final List<Subscriber> subscribers = new ArrayList<>();
    private int disconnected;

    private Subscriber subscribe(Kind kind, String name) {
        Share share = memory.share();
        share.known(true);
        Subscriber subscriber = new Subscriber(share, new Subscriber.Line() {
            @Override
            public boolean mayHear(Message message) {
                return true;
            }

            @Override
            public void ring() {}

            @Override
            public void cut() {
                disconnected++;
            }
        });
        subscriber.subscribe(channels, kind, ascii(name));
        subscribers.add(subscriber);
        return subscriber;
    }

    private void publish(String channel, String text) {
        assertTrue(channels.tell(new Message(Namespace.DEFAULT, false, false, ascii(channel), ascii(text))) > 0);
    }

    private String read(Subscriber subscriber, int pieceLength) {
        StringBuilder all = new StringBuilder();
        Output out = new Output(memory, 0);
        while (subscriber.writeNext(out, pieceLength)) {
            assertTrue(out.length() <= pieceLength + 1);
            assertTrue(subscriber.hasNext(), "the next message would not wake the connection");
            all.append(new String(out.bytes(), 0, out.length(), StandardCharsets.US_ASCII));
            out.clear();
        }
        assertFalse(subscriber.hasNext());
        return all.toString();
    }

    @Test
    void aMessageCountsOnceForAllChannelsAndPatterns() {
        for (int i = 0; i < 100; i++) {
            subscribe(Kind.CHANNEL, "a");
            subscribe(Kind.PATTERN, "[a" + i + "]");
        }
        String text = "x".repeat(LENGTH);
        publish("a", text);
        assertEquals(0, disconnected);
        for (Subscriber subscriber : subscribers) {
            assertTrue(memory.taken() > LENGTH && memory.taken() < 2 * LENGTH, "taken: " + memory.taken());
            assertTrue(read(subscriber, 8_192).endsWith("\r\n" + text + "\r\n"));
        }
        assertEquals(0, memory.taken());
    }

    @Test
    void aMessageMayBeSplitAnywhere() {
        Subscriber subscriber = subscribe(Kind.CHANNEL, "a");
        for (int pieceLength = 1; pieceLength < 40; pieceLength++) {
            publish("a", "hello");
            assertEquals("*3\r\n$7\r\nmessage\r\n$1\r\na\r\n$5\r\nhello\r\n", read(subscriber, pieceLength));
        }
    }

    @Test
    void subscribersThatDoNotReadAreDisconnectedBeforeMemoryRunsOut() {
        String text = "x".repeat(LENGTH);
        for (int i = 0; i < 10; i++) {
            Subscriber subscriber = subscribe(Kind.CHANNEL, "c" + i);
            for (int sent = 0; sent <= LIMIT; sent += LENGTH) {
                publish("c" + i, text);
                assertTrue(memory.taken() < LIMIT);
            }
            subscriber.writeNext(new Output(memory), 10); // A partly written message must be released too.
        }
        assertEquals(10, disconnected);
        subscribers.forEach(Subscriber::close);
        assertEquals(0, memory.taken());
    }
}
