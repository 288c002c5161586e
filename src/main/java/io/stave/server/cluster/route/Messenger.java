package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.ByteString;
import io.stave.server.replica.codec.LengthPrefixed;
import io.stave.server.runtime.HeapBudget;
import io.stave.server.service.Message;
import io.stave.server.service.Namespace;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/**
 * Brings messages of this node to the others, and theirs to who listens here. What gathers while some are under way to
 * a node goes there next, so their order is kept. What does not get there is forgotten, and never sent again.
 *
 * <p>Between nodes, each message is what {@link #ONLY_THERE} and {@link #SHARDED} say (1), the name of the namespace
 * with its length (2), and channel and text with their lengths (4). Nodes of a release that knows no messages answer
 * with nothing, as to every request that they do not know.
 */
public final class Messenger {

    private static final int ONLY_THERE = 1;
    private static final int SHARDED = 2;

    /** So many bytes may wait for a node; what is more is forgotten. */
    private static final long MOST_WAITING = HeapBudget.FORWARDED_MESSAGES.bytes();

    /** So many go together, beside the first message. */
    private static final int MOST_TOGETHER = 1 << 20;

    /** What a message takes beside its channel and text. */
    private static final int OVERHEAD = 200;

    private static final int PATIENCE_MILLIS = 5_000;

    private static final int SURVEY_TIMEOUT_MILLIS = 2_000;

    private final ShardClient client;
    private final Supplier<Collection<Endpoint>> others;
    private final ConcurrentMap<Endpoint, Line> lines = new ConcurrentHashMap<>();
    private volatile Consumer<Message> listener = message -> {};
    private volatile UnaryOperator<byte[]> responder = query -> new byte[0];

    /**
     * Creates it.
     *
     * @param others the other nodes that answer
     */
    Messenger(ShardClient client, Supplier<Collection<Endpoint>> others) {
        this.client = client;
        this.others = others;
    }

    /** Says who is told what the other nodes send. */
    public void hear(Consumer<Message> next) {
        listener = next;
    }

    /** Sends a message to all other nodes; never waits. */
    public void send(Message message) {
        for (Endpoint node : others.get()) {
            lines.computeIfAbsent(node, Line::new).add(message);
        }
    }

    /** Takes what another node has sent. */
    ByteString receive(ByteString request) {
        decode(request).forEach(listener);
        return ByteString.copyFrom(new byte[] {1});
    }

    /** Sends a query to all peers, and completes with their replies. That of a peer which fails is empty. */
    public CompletableFuture<List<byte[]>> survey(byte[] query) {
        ByteString request = ByteString.copyFrom(query);
        List<CompletableFuture<byte[]>> replies = others.get().stream()
                .map(node -> client.ask(node, ShardClient.SURVEY, request, SURVEY_TIMEOUT_MILLIS)
                        .handle((reply, failure) -> failure == null ? reply.toByteArray() : new byte[0]))
                .toList();
        return CompletableFuture.allOf(replies.toArray(CompletableFuture<?>[]::new))
                .thenApply(done -> replies.stream().map(CompletableFuture::join).toList());
    }

    /** Sets the function that replies to the queries of peers. */
    public void answerSurveys(UnaryOperator<byte[]> next) {
        responder = next;
    }

    ByteString answerSurvey(ByteString query) {
        return ByteString.copyFrom(responder.apply(query.toByteArray()));
    }

    /** The way to another node. */
    private final class Line {
        private final Endpoint node;

        // Guarded by this.
        private final ArrayDeque<Message> waiting = new ArrayDeque<>();
        private long bytes;
        private boolean underWay;

        Line(Endpoint node) {
            this.node = node;
        }

        void add(Message message) {
            synchronized (this) {
                if (bytes > 0 && bytes + cost(message) > MOST_WAITING) {
                    return;
                }
                waiting.add(message);
                bytes += cost(message);
                if (underWay) {
                    return;
                }
                underWay = true;
            }
            sendNext();
        }

        private void sendNext() {
            List<Message> next = next();
            if (!next.isEmpty()) {
                var unused = client.ask(node, ShardClient.MESSAGES, encode(next), PATIENCE_MILLIS)
                        .whenComplete((answer, failure) -> sendNext());
            }
        }

        private synchronized List<Message> next() {
            List<Message> next = new ArrayList<>();
            long length = 0;
            for (Message first = waiting.peek(); first != null; first = waiting.peek()) {
                length += cost(first);
                if (!next.isEmpty() && length > MOST_TOGETHER) {
                    break;
                }
                next.add(waiting.remove());
                bytes -= cost(first);
            }
            underWay = !next.isEmpty();
            return next;
        }
    }

    private static long cost(Message message) {
        return OVERHEAD + message.channel().length + message.text().length;
    }

    static ByteString encode(List<Message> messages) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            for (Message message : messages) {
                out.writeByte((message.onlyThere() ? ONLY_THERE : 0) | (message.sharded() ? SHARDED : 0));
                out.writeUTF(message.namespace().name());
                LengthPrefixed.write(message.channel(), out);
                LengthPrefixed.write(message.text(), out);
            }
        } catch (IOException e) {
            throw new UncheckedIOException("memory does not fail", e);
        }
        return ByteString.copyFrom(bytes.toByteArray());
    }

    static List<Message> decode(ByteString request) {
        List<Message> messages = new ArrayList<>();
        try (DataInputStream in = new DataInputStream(request.newInput())) {
            while (in.available() > 0) {
                int what = in.readByte();
                messages.add(new Message(
                        Namespace.of(in.readUTF()),
                        (what & ONLY_THERE) != 0,
                        (what & SHARDED) != 0,
                        in.readNBytes(in.readInt()),
                        in.readNBytes(in.readInt())));
            }
        } catch (IOException e) {
            throw new IllegalArgumentException("messages of another node are cut off", e);
        }
        return messages;
    }
}
