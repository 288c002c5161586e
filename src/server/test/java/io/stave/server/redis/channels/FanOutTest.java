package io.stave.server.redis.channels;

import static io.stave.server.redis.RawClient.ascii;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.admission.MemoryBudget;
import io.stave.server.admission.MemoryBudget.Share;
import io.stave.server.redis.resp.RespOutput;
import io.stave.server.service.Namespace;
import io.stave.server.service.PubSubMessage;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the memory accounting of messages queued for many subscribers. */
@Tag("long")
class FanOutTest {

    private static final int LIMIT = 4 << 20;
    private static final int LENGTH = 100_000;

    private final MemoryBudget memory = new MemoryBudget(LIMIT);
    private final PubSubBroker channels = new PubSubBroker();
    private final List<Subscriber> subscribers = new ArrayList<>();
    private int disconnected;

    private Subscriber subscribe(SubscriptionKind kind, String name) {
        Share share = memory.share();
        share.authenticated(true);
        Subscriber subscriber = new Subscriber(share, new Subscriber.Sink() {
            @Override
            public boolean mayReceive(PubSubMessage message) {
                return true;
            }

            @Override
            public void wakeUp() {}

            @Override
            public void disconnect() {
                disconnected++;
            }
        });
        subscriber.subscribe(channels, kind, ascii(name));
        subscribers.add(subscriber);
        return subscriber;
    }

    private void publish(String channel, String text) {
        assertTrue(
                channels.deliverLocally(new PubSubMessage(Namespace.DEFAULT, false, false, ascii(channel), ascii(text)))
                        > 0);
    }

    private String read(Subscriber subscriber, int pieceLength) {
        StringBuilder all = new StringBuilder();
        RespOutput out = new RespOutput(memory, 0);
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
    void publishedMessageIsChargedToMemoryOnceForAllSubscribers() {
        for (int i = 0; i < 100; i++) {
            subscribe(SubscriptionKind.CHANNEL, "a");
            subscribe(SubscriptionKind.PATTERN, "[a" + i + "]");
        }
        String text = "x".repeat(LENGTH);
        publish("a", text);
        assertEquals(0, disconnected);
        for (Subscriber subscriber : subscribers) {
            assertTrue(memory.reserved() > LENGTH && memory.reserved() < 2 * LENGTH, "taken: " + memory.reserved());
            assertTrue(read(subscriber, 8_192).endsWith("\r\n" + text + "\r\n"));
        }
        assertEquals(0, memory.reserved());
    }

    @Test
    void pubSubMessageCanBeWrittenInPiecesOfAnySize() {
        Subscriber subscriber = subscribe(SubscriptionKind.CHANNEL, "a");
        for (int pieceLength = 1; pieceLength < 40; pieceLength++) {
            publish("a", "hello");
            assertEquals("*3\r\n$7\r\nmessage\r\n$1\r\na\r\n$5\r\nhello\r\n", read(subscriber, pieceLength));
        }
    }

    @Test
    void slowSubscribersAreDisconnectedBeforeMemoryRunsOut() {
        String text = "x".repeat(LENGTH);
        for (int i = 0; i < 10; i++) {
            Subscriber subscriber = subscribe(SubscriptionKind.CHANNEL, "c" + i);
            for (int sent = 0; sent <= LIMIT; sent += LENGTH) {
                publish("c" + i, text);
                assertTrue(memory.reserved() < LIMIT);
            }
            subscriber.writeNext(new RespOutput(memory), 10); // A partly written message must be released too.
        }
        assertEquals(10, disconnected);
        subscribers.forEach(Subscriber::close);
        assertEquals(0, memory.reserved());
    }
}
