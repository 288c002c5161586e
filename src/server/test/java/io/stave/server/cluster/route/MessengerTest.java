package io.stave.server.cluster.route;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.BytesValue;
import com.google.protobuf.Message;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.wire.PeerLink.Callback;
import io.stave.server.service.Namespace;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests that pub/sub messages between nodes stay in order and never block on a peer. */
class MessengerTest {

    private static final Endpoint NODE = new Endpoint("127.0.0.1", 1);

    private final List<Message> requests = new ArrayList<>();
    private final List<Callback> callbacks = new ArrayList<>();
    private final Messenger messenger = new Messenger(
            new ShardClient(
                    (to, request, millis, callback) -> {
                        requests.add(request);
                        callbacks.add(callback);
                    },
                    GroupContext.HOME),
            () -> List.of(NODE));

    private static io.stave.server.service.PubSubMessage message(String text) {
        return new io.stave.server.service.PubSubMessage(
                Namespace.of("orders"), true, false, "channel".getBytes(UTF_8), text.getBytes(UTF_8));
    }

    private String sent(int index) {
        List<String> texts = new ArrayList<>();
        messenger.setListener(message -> texts.add(new String(message.text(), UTF_8)));
        var request = ((BytesValue) requests.get(index)).getValue();
        assertEquals(ShardClient.MESSAGES, request.byteAt(ShardClient.HEADER_BYTES - 1));
        var unused = messenger.receive(request.substring(ShardClient.HEADER_BYTES));
        return String.join(" ", texts);
    }

    @Test
    void pubSubMessagesAreBatchedWhileARequestIsInFlight() {
        messenger.send(message("1"));
        messenger.send(message("2"));
        messenger.send(message("3"));
        assertEquals(1, requests.size());
        assertEquals("1", sent(0));
        callbacks.get(0).accept(null, new IOException("no response"));
        assertEquals("2 3", sent(1));
        callbacks.get(1).accept(BytesValue.getDefaultInstance(), null); // the response of a release without pub/sub
        assertEquals(2, requests.size());
        messenger.send(message("4"));
        assertEquals("4", sent(2));
    }

    @Test
    void pubSubMessageEncodingRoundTrips() {
        var sent = new io.stave.server.service.PubSubMessage(
                Namespace.DEFAULT, false, true, new byte[] {0, -1}, new byte[] {7});
        var arrived = Messenger.decode(Messenger.encode(List.of(message("x"), sent)));
        assertEquals("orders", arrived.get(0).namespace().name());
        assertTrue(arrived.get(0).onlyThere() && !arrived.get(0).sharded());
        assertTrue(!arrived.get(1).onlyThere() && arrived.get(1).sharded());
        assertEquals(-1, arrived.get(1).channel()[1]);
        assertEquals(7, arrived.get(1).text()[0]);
    }

    @Test
    void pubSubQueueForAnUnresponsivePeerIsBounded() {
        String text = "x".repeat(1 << 20);
        for (int i = 0; i < 100; i++) {
            messenger.send(message(text));
        }
        for (int i = 0; i < callbacks.size(); i++) {
            callbacks.get(i).accept(null, new IOException("no response"));
        }
        assertTrue(requests.size() < 40, requests.size() + " requests");
    }
}
