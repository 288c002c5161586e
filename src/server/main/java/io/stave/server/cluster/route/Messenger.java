package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.ByteString;
import io.stave.server.jvm.HeapBudget;
import io.stave.server.replica.codec.LengthPrefixed;
import io.stave.server.service.Namespace;
import io.stave.server.service.PubSubMessage;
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
 * Carries pub/sub messages between nodes, in order and at most once. Each peer has one batch in flight, and messages
 * queued meanwhile form the next. Failed batches are not resent.
 *
 * <p>Each message is encoded as the flags {@link #ONLY_THERE} and {@link #SHARDED} (1 byte), the namespace with its
 * length (2), and channel and text with their lengths (4). A release without pub/sub sends an empty reply, as it does
 * to any unknown request.
 */
public final class Messenger {

    private static final int ONLY_THERE = 1;
    private static final int SHARDED = 2;

    /** The queue limit per peer. Further messages are dropped. */
    private static final long MAX_QUEUED_BYTES = HeapBudget.FORWARDED_MESSAGES.bytes();

    /** The maximum size of a batch, unless a single message is larger. */
    private static final int MAX_BATCH_BYTES = 1 << 20;

    /** The memory cost of a message, excluding its channel and text. */
    private static final int OVERHEAD = 200;

    private static final int TIMEOUT_MILLIS = 5_000;

    private static final int SURVEY_TIMEOUT_MILLIS = 2_000;

    private final ShardClient client;
    private final Supplier<Collection<Endpoint>> others;
    private final ConcurrentMap<Endpoint, PeerQueue> queues = new ConcurrentHashMap<>();
    private volatile Consumer<PubSubMessage> listener = message -> {};
    private volatile UnaryOperator<byte[]> responder = query -> new byte[0];

    /**
     * Creates a messenger.
     *
     * @param others supplies the peers that currently respond
     */
    Messenger(ShardClient client, Supplier<Collection<Endpoint>> others) {
        this.client = client;
        this.others = others;
    }

    /** Sets the listener for messages from peers. */
    public void setListener(Consumer<PubSubMessage> next) {
        listener = next;
    }

    /** Sends a message to all peers without blocking. */
    public void send(PubSubMessage message) {
        for (Endpoint node : others.get()) {
            queues.computeIfAbsent(node, PeerQueue::new).add(message);
        }
    }

    /** Handles a batch from a peer. */
    ByteString receive(ByteString request) {
        decode(request).forEach(listener);
        return ByteString.copyFrom(new byte[] {1});
    }

    /** Sends a query to all peers and completes with their replies. A peer that fails yields an empty reply. */
    public CompletableFuture<List<byte[]>> survey(byte[] query) {
        ByteString request = ByteString.copyFrom(query);
        List<CompletableFuture<byte[]>> replies = others.get().stream()
                .map(node -> client.send(node, ShardClient.SURVEY, request, SURVEY_TIMEOUT_MILLIS)
                        .handle((reply, failure) -> failure == null ? reply.toByteArray() : new byte[0]))
                .toList();
        return CompletableFuture.allOf(replies.toArray(CompletableFuture<?>[]::new))
                .thenApply(done -> replies.stream().map(CompletableFuture::join).toList());
    }

    /** Sets the function that replies to the queries of peers. */
    public void setSurveyResponder(UnaryOperator<byte[]> next) {
        responder = next;
    }

    ByteString respondToSurvey(ByteString query) {
        return ByteString.copyFrom(responder.apply(query.toByteArray()));
    }

    /** The outbound queue for one peer. */
    private final class PeerQueue {
        private final Endpoint node;

        // Guarded by this.
        private final ArrayDeque<PubSubMessage> waiting = new ArrayDeque<>();
        private long bytes;
        private boolean sending;

        PeerQueue(Endpoint node) {
            this.node = node;
        }

        void add(PubSubMessage message) {
            synchronized (this) {
                if (bytes > 0 && bytes + cost(message) > MAX_QUEUED_BYTES) {
                    return;
                }
                waiting.add(message);
                bytes += cost(message);
                if (sending) {
                    return;
                }
                sending = true;
            }
            sendNext();
        }

        private void sendNext() {
            List<PubSubMessage> next = next();
            if (!next.isEmpty()) {
                var unused = client.send(node, ShardClient.MESSAGES, encode(next), TIMEOUT_MILLIS)
                        .whenComplete((response, failure) -> sendNext());
            }
        }

        private synchronized List<PubSubMessage> next() {
            List<PubSubMessage> next = new ArrayList<>();
            long length = 0;
            for (PubSubMessage first = waiting.peek(); first != null; first = waiting.peek()) {
                length += cost(first);
                if (!next.isEmpty() && length > MAX_BATCH_BYTES) {
                    break;
                }
                next.add(waiting.remove());
                bytes -= cost(first);
            }
            sending = !next.isEmpty();
            return next;
        }
    }

    private static long cost(PubSubMessage message) {
        return (long) OVERHEAD + message.channel().length + message.text().length;
    }

    static ByteString encode(List<PubSubMessage> messages) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            for (PubSubMessage message : messages) {
                out.writeByte((message.onlyThere() ? ONLY_THERE : 0) | (message.sharded() ? SHARDED : 0));
                out.writeUTF(message.namespace().name());
                LengthPrefixed.write(message.channel(), out);
                LengthPrefixed.write(message.text(), out);
            }
        } catch (IOException e) {
            throw new UncheckedIOException("in-memory write failed", e);
        }
        return ByteString.copyFrom(bytes.toByteArray());
    }

    static List<PubSubMessage> decode(ByteString request) {
        List<PubSubMessage> messages = new ArrayList<>();
        try (DataInputStream in = new DataInputStream(request.newInput())) {
            while (in.available() > 0) {
                int what = in.readByte();
                messages.add(new PubSubMessage(
                        Namespace.of(in.readUTF()),
                        (what & ONLY_THERE) != 0,
                        (what & SHARDED) != 0,
                        in.readNBytes(in.readInt()),
                        in.readNBytes(in.readInt())));
            }
        } catch (IOException e) {
            throw new IllegalArgumentException("truncated message batch from a peer", e);
        }
        return messages;
    }
}
