package io.stave.server.redis.channels;

import io.stave.server.redis.resp.Glob;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.Message;
import io.stave.server.util.Memory.Block;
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
 * Who listens to which channels on this node. All that clients publish anywhere in a cluster comes here. Messages of
 * one thread reach each client in their order. For all threads.
 */
@SuppressWarnings("ByteBufferBackingArray") // Names wrap whole arrays.
public final class Channels {

    /** Those who have subscribed to the same; whoever leaves last takes it with him. */
    private record Audience(
            Kind kind, ByteBuffer name, @Nullable Glob pattern, Set<Subscriber> clients) {

        Audience(Kind kind, ByteBuffer name) {
            this(kind, name, kind == Kind.PATTERN ? new Glob(name.array()) : null, ConcurrentHashMap.newKeySet());
        }

        /** How many may hear a message. */
        int count(Message message) {
            return (int)
                    clients.stream().filter(client -> client.mayHear(message)).count();
        }

        /** Queues the message for those who may hear it, and returns their number. */
        int tell(Message message, Block textMemory) {
            Push push = null;
            int count = 0;
            for (Subscriber client : clients) {
                if (client.mayHear(message)) {
                    push = push == null ? new Push(kind, name, message, textMemory) : push;
                    client.add(push);
                    count++;
                }
            }
            return count;
        }
    }

    private final Map<Kind, ConcurrentMap<ByteBuffer, Audience>> audiences = new EnumMap<>(Kind.class);

    private final KeyEvents events = new KeyEvents(this);

    private volatile Consumer<Message> others = message -> {};
    private volatile Function<byte[], CompletableFuture<List<byte[]>>> survey =
            query -> CompletableFuture.completedFuture(List.of());

    public Channels() {
        for (Kind kind : Kind.values()) {
            audiences.put(kind, new ConcurrentHashMap<>());
        }
    }

    /** Connects it with those on other nodes. */
    public void connect(KeyValueService service) {
        service.hear(message -> {
            if (KeyEvents.isSetting(message)) {
                events.hear(message);
            } else {
                int unused = tell(message);
            }
        });
        others = service::publish;
        survey = service::survey;
        // A cluster client queries every node and adds up the replies, so only its own node reports its subscribers.
        service.answerSurveys(
                query -> Census.encodeReply(countHere(Census.decode(query), client -> !client.isClusterClient())));
        events.connect(service);
    }

    /** {@return what is said of keys} */
    public KeyEvents events() {
        return events;
    }

    private ConcurrentMap<ByteBuffer, Audience> of(Kind kind) {
        return audiences.getOrDefault(kind, new ConcurrentHashMap<>());
    }

    void add(Kind kind, ByteBuffer name, Subscriber client) {
        var unused = of(kind).compute(name, (same, known) -> {
            Audience audience = known == null ? new Audience(kind, name) : known;
            audience.clients.add(client);
            return audience;
        });
    }

    void remove(Kind kind, ByteBuffer name, Subscriber client) {
        var unused = of(kind).computeIfPresent(name, (same, audience) -> {
            audience.clients.remove(client);
            return audience.clients.isEmpty() ? null : audience;
        });
    }

    /** Tells all who listen, on all nodes; returns how many do on this one. */
    public int publish(Message message) {
        if (!KeyEvents.isSetting(message)) { // Changing that takes another right than publishing.
            others.accept(message);
        }
        return tell(message);
    }

    /** Tells those on this node; returns how many. */
    public int tell(Message message) {
        Block textMemory = new Block(message.text().length);
        return concerned(message).stream()
                .mapToInt(audience -> audience.tell(message, textMemory))
                .sum();
    }

    /** {@return how many {@link #tell} would} */
    public int count(Message message) {
        return concerned(message).stream()
                .mapToInt(audience -> audience.count(message))
                .sum();
    }

    private List<Audience> concerned(Message message) {
        Audience named = of(message.sharded() ? Kind.SHARD : Kind.CHANNEL).get(ByteBuffer.wrap(message.channel()));
        ConcurrentMap<ByteBuffer, Audience> patterns = of(Kind.PATTERN);
        if (message.sharded() || patterns.isEmpty()) {
            return named == null ? List.of() : List.of(named);
        }
        List<Audience> all = new ArrayList<>();
        if (named != null) {
            all.add(named);
        }
        for (Audience audience : patterns.values()) {
            if (audience.pattern != null && audience.pattern.matches(message.channel())) {
                all.add(audience);
            }
        }
        return all;
    }

    /** {@return how many channels or patterns have subscribers} */
    public int count(Kind kind) {
        return of(kind).size();
    }

    /** Completes with the number of subscribers on all reachable nodes, for each name that has any. */
    public CompletableFuture<Map<ByteBuffer, Integer>> count(Census census) {
        Map<ByteBuffer, Integer> total = countHere(census, client -> true);
        return survey.apply(census.encode()).thenApply(replies -> {
            replies.forEach(reply -> Census.addReply(reply, total));
            return total;
        });
    }

    private Map<ByteBuffer, Integer> countHere(Census census, Predicate<Subscriber> included) {
        ConcurrentMap<ByteBuffer, Audience> all = of(census.kind());
        byte[] pattern = census.pattern();
        Stream<Audience> selected;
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
                    .filter(included.and(client -> client.mayHear(census.scope())))
                    .count();
            if (count > 0) {
                counts.put(audience.name, (int) count);
            }
        });
        return counts;
    }
}
