package io.stave.server.redis.channels;

import io.stave.server.replica.codec.LengthPrefixed;
import io.stave.server.service.Namespace;
import io.stave.server.service.PubSubMessage;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A {@code PUBSUB} query that is sent to every node. Each replies with its number of subscribers per channel or
 * pattern.
 *
 * <pre>
 * query: kind, restricted (1), namespace, has a pattern (1), the pattern if so, then the names until the end
 * reply: for each name until the end: name, subscribers (4)
 * </pre>
 *
 * <p>A pattern or name is preceded by its length (4); kind and namespace are in modified UTF-8.
 *
 * @param scope only subscribers that would receive a message with this namespace and restriction are counted
 * @param pattern selects the names to count; null to count {@code names}
 */
@SuppressWarnings({"ByteBufferBackingArray", "ArrayRecordComponent"}) // Names wrap whole arrays.
public record SubscriberQuery(
        SubscriptionKind kind, PubSubMessage scope, byte @Nullable [] pattern, List<byte[]> names) {

    private static final byte[] EMPTY = {};

    byte[] encode() {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            out.writeUTF(kind.name());
            out.writeBoolean(scope.onlyThere());
            out.writeUTF(scope.namespace().name());
            out.writeBoolean(pattern != null);
            if (pattern != null) {
                LengthPrefixed.write(pattern, out);
            }
            for (byte[] name : names) {
                LengthPrefixed.write(name, out);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return bytes.toByteArray();
    }

    static SubscriberQuery decode(byte[] query) {
        try (DataInputStream in = new DataInputStream(new ByteArrayInputStream(query))) {
            SubscriptionKind kind = SubscriptionKind.valueOf(in.readUTF());
            boolean restricted = in.readBoolean();
            PubSubMessage scope = new PubSubMessage(
                    Namespace.of(in.readUTF()), restricted, kind == SubscriptionKind.SHARD, EMPTY, EMPTY);
            byte[] pattern = in.readBoolean() ? in.readNBytes(in.readInt()) : null;
            List<byte[]> names = new ArrayList<>();
            while (in.available() > 0) {
                names.add(in.readNBytes(in.readInt()));
            }
            return new SubscriberQuery(kind, scope, pattern, names);
        } catch (IOException e) {
            throw new IllegalArgumentException("truncated PUBSUB query", e);
        }
    }

    static byte[] encodeReply(Map<ByteBuffer, Integer> counts) {
        ByteBuffer reply = ByteBuffer.allocate(counts.keySet().stream()
                .mapToInt(name -> 2 * Integer.BYTES + name.capacity())
                .sum());
        counts.forEach(
                (name, count) -> reply.putInt(name.capacity()).put(name.array()).putInt(count));
        return reply.array();
    }

    /** Adds the counts in a peer's reply to a total. */
    static void addReply(byte[] reply, Map<ByteBuffer, Integer> total) {
        for (ByteBuffer in = ByteBuffer.wrap(reply); in.hasRemaining(); ) {
            byte[] name = LengthPrefixed.read(in);
            total.merge(ByteBuffer.wrap(name), in.getInt(), Integer::sum);
        }
    }
}
