package io.stave.server.redis.channels;

import io.stave.server.admission.MemoryBudget.Block;
import io.stave.server.redis.resp.Glob;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.PubSubMessage;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * This node's pub/sub registry. It receives every message published anywhere in the cluster and delivers it to local
 * subscribers. Messages published by one thread reach each client in order. Thread-safe.
 */
@SuppressWarnings("ByteBufferBackingArray") // Names wrap whole arrays.
public final class PubSubBroker {

    /** The subscribers of one channel or pattern. Removed when the last one leaves. */
    private record Subscription(
            SubscriptionKind kind,
            ByteBuffer name,
            @Nullable Glob pattern,
            Set<Subscriber> clients) {

        Subscription(SubscriptionKind kind, ByteBuffer name) {
            this(
                    kind,
                    name,
                    kind == SubscriptionKind.PATTERN ? new Glob(name.array()) : null,
                    ConcurrentHashMap.newKeySet());
        }

        /** Counts the subscribers that may receive a message. */
        int count(PubSubMessage message) {
            return (int) clients.stream()
                    .filter(client -> client.mayReceive(message))
                    .count();
        }

        /** Queues the message for the subscribers that may receive it, and returns their number. */
        int deliver(PubSubMessage message, Block textMemory) {
            Push push = null;
            int count = 0;
            for (Subscriber client : clients) {
                if (client.mayReceive(message)) {
                    push = push == null ? new Push(kind, name, message, textMemory) : push;
                    client.add(push);
                    count++;
                }
            }
            return count;
        }
    }

    private final Map<SubscriptionKind, ConcurrentMap<ByteBuffer, Subscription>> subscriptions =
            new EnumMap<>(SubscriptionKind.class);

    private final KeyspaceNotifier events = new KeyspaceNotifier(this);

    private volatile Consumer<PubSubMessage> peers = message -> {};
    private volatile Function<byte[], CompletableFuture<List<byte[]>>> survey =
            query -> CompletableFuture.completedFuture(List.of());

    public PubSubBroker() {
        for (SubscriptionKind kind : SubscriptionKind.values()) {
            subscriptions.put(kind, new ConcurrentHashMap<>());
        }
    }

    /** Connects this broker to its peers through the service. */
    public void connect(KeyValueService service) {
        service.setMessageListener(message -> {
            if (KeyspaceNotifier.isSetting(message)) {
                events.onSettingMessage(message);
            } else {
                int unused = deliverLocally(message);
            }
        });
        peers = service::publish;
        survey = service::survey;
        // A cluster client queries every node and adds up the replies, so only its own node reports its subscribers.
        service.setSurveyResponder(query -> SubscriberQuery.encodeReply(
                countLocally(SubscriberQuery.decode(query), client -> !client.isClusterClient())));
        events.connect(service);
    }

    /** {@return the keyspace notification publisher} */
    public KeyspaceNotifier events() {
        return events;
    }

    private ConcurrentMap<ByteBuffer, Subscription> of(SubscriptionKind kind) {
        return subscriptions.getOrDefault(kind, new ConcurrentHashMap<>());
    }

    void add(SubscriptionKind kind, ByteBuffer name, Subscriber client) {
        var unused = of(kind).compute(name, (same, known) -> {
            Subscription audience = known == null ? new Subscription(kind, name) : known;
            audience.clients.add(client);
            return audience;
        });
    }

    void remove(SubscriptionKind kind, ByteBuffer name, Subscriber client) {
        var unused = of(kind).computeIfPresent(name, (same, audience) -> {
            audience.clients.remove(client);
            return audience.clients.isEmpty() ? null : audience;
        });
    }

    /** Publishes to all nodes. Returns the number of receivers on this node. */
    public int publish(PubSubMessage message) {
        if (!KeyspaceNotifier.isSetting(message)) { // Changing the setting needs more than the permission to publish.
            peers.accept(message);
        }
        return deliverLocally(message);
    }

    /** Delivers to this node's subscribers, and returns their number. */
    public int deliverLocally(PubSubMessage message) {
        Block textMemory = new Block(message.text().length);
        return matching(message).stream()
                .mapToInt(audience -> audience.deliver(message, textMemory))
                .sum();
    }

    /** {@return the number of subscribers that {@link #deliverLocally} would reach} */
    public int count(PubSubMessage message) {
        return matching(message).stream()
                .mapToInt(audience -> audience.count(message))
                .sum();
    }

    private List<Subscription> matching(PubSubMessage message) {
        Subscription named = of(message.sharded() ? SubscriptionKind.SHARD : SubscriptionKind.CHANNEL)
                .get(ByteBuffer.wrap(message.channel()));
        ConcurrentMap<ByteBuffer, Subscription> patterns = of(SubscriptionKind.PATTERN);
        if (message.sharded() || patterns.isEmpty()) {
            return named == null ? List.of() : List.of(named);
        }
        List<Subscription> all = new ArrayList<>();
        if (named != null) {
            all.add(named);
        }
        for (Subscription audience : patterns.values()) {
            if (audience.pattern != null && audience.pattern.matches(message.channel())) {
                all.add(audience);
            }
        }
        return all;
    }

    /** {@return how many channels or patterns have subscribers} */
    public int count(SubscriptionKind kind) {
        return of(kind).size();
    }

    /** Completes with the number of subscribers on all reachable nodes, for each name that has any. */
    public CompletableFuture<Map<ByteBuffer, Integer>> count(SubscriberQuery census) {
        Map<ByteBuffer, Integer> total = countLocally(census, client -> true);
        return survey.apply(census.encode()).thenApply(replies -> {
            replies.forEach(reply -> SubscriberQuery.addReply(reply, total));
            return total;
        });
    }

    private Map<ByteBuffer, Integer> countLocally(SubscriberQuery census, Predicate<Subscriber> included) {
        ConcurrentMap<ByteBuffer, Subscription> all = of(census.kind());
        byte[] pattern = census.pattern();
        Stream<Subscription> selected;
        if (pattern == null) {
            selected = census.names().stream()
                    .map(name -> all.get(ByteBuffer.wrap(name)))
                    .filter(Objects::nonNull);
        } else {
            Glob glob = new Glob(pattern);
            selected = all.values().stream().filter(audience -> glob.matches(audience.name.array()));
        }
        Map<ByteBuffer, Integer> counts = new HashMap<>();
        selected.forEach(audience -> {
            long count = audience.clients.stream()
                    .filter(included.and(client -> client.mayReceive(census.scope())))
                    .count();
            if (count > 0) {
                counts.put(audience.name, (int) count);
            }
        });
        return counts;
    }
}
