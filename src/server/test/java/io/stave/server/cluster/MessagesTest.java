package io.stave.server.cluster;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.server.service.Namespace;
import io.stave.server.service.PubSubMessage;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that messages published on one node are delivered to its peers. */
@Tag("long")
class MessagesTest extends TestNodes {

    private static final int MANY = 5_000;

    @Test
    void pubSubMessagesReachAllOtherNodesInOrder() throws Exception {
        grow(3);
        List<BlockingQueue<String>> received = new ArrayList<>();
        for (ClusterService node : nodes) {
            BlockingQueue<String> texts = new LinkedBlockingQueue<>();
            received.add(texts);
            node.setMessageListener(message -> texts.add(new String(message.text(), US_ASCII)));
        }
        // Nodes discover each other within a second.
        until(() -> {
            nodes.get(0).publish(message("first"));
            return received.get(1).contains("first") && received.get(2).contains("first");
        });
        for (int i = 0; i < MANY; i++) {
            nodes.get(0).publish(message("m" + i));
        }
        for (BlockingQueue<String> texts : received.subList(1, 3)) {
            int next = 0;
            while (next < MANY) {
                String text = texts.poll(1, TimeUnit.MINUTES);
                if (!"first".equals(text)) {
                    assertEquals("m" + next++, text);
                }
            }
        }
        assertEquals(0, received.get(0).size(), "local subscribers are not served through this listener");
    }

    private static PubSubMessage message(String text) {
        return new PubSubMessage(Namespace.DEFAULT, false, false, new byte[] {'c'}, text.getBytes(US_ASCII));
    }
}
