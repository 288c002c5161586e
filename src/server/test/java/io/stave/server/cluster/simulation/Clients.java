package io.stave.server.cluster.simulation;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.stave.server.service.Command;
import io.stave.server.service.Command.Add;
import io.stave.server.service.Command.Append;
import io.stave.server.service.Command.Copy;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.Get;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.Condition;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.Result.Status;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Idempotency;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.ServiceTransaction.Requirement;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Simulated clients that use a few keys through any node and record the responses. */
final class Clients {

    /** A lock that was granted to a client. */
    static final class Hold {
        final Request request;
        final NamespacedKey lock;
        final long from;
        final long until;

        /** When the client started to release it. */
        long released = Request.NEVER;

        Hold(Request request, NamespacedKey lock, long from, long until) {
            this.request = request;
            this.lock = lock;
            this.from = from;
            this.until = until;
        }
    }

    /** A listing of all keys, across shards. */
    record Listed(long begun, long ended, Map<NamespacedKey, Value> items) {}

    /** Hash tags that can end up in separate shards: one for each quarter of the slots. */
    private static final List<String> PARTS = IntStream.range(0, 4)
            .mapToObj(quarter -> IntStream.rangeClosed('a', 'z')
                    .mapToObj(letter -> "{" + (char) letter + "}")
                    .filter(part -> 4 * Slots.of(key(part)) / Slots.COUNT == quarter)
                    .findFirst()
                    .orElseThrow())
            .toList();

    private static final int LISTED_TOGETHER = 7;

    private static final int MAX_ATTEMPTS = 4;

    private final Cluster cluster;
    private final World world;
    final List<Request> requests = new ArrayList<>();
    final List<Hold> holds = new ArrayList<>();
    final List<Listed> lists = new ArrayList<>();

    /** The highest version that any client has seen, per hash tag. */
    private final Map<String, Long> known = new HashMap<>();

    private final Map<NamespacedKey, Long> versions = new HashMap<>();
    private int count;

    Clients(Cluster cluster) {
        this.cluster = cluster;
        this.world = cluster.world;
    }

    static NamespacedKey key(String name) {
        return NamespacedKey.of(Namespace.DEFAULT, name.getBytes(US_ASCII));
    }

    /** Runs one random client operation. */
    void act(Random random) {
        String part = PARTS.get(random.nextInt(PARTS.size()));
        int node = random.nextInt(cluster.members.size());
        byte[] name = Integer.toString(++count).getBytes(US_ASCII);
        NamespacedKey key = key(part + "key" + random.nextInt(3));
        NamespacedKey counter = key(part + "counter");
        NamespacedKey loose = key(part + "loose" + random.nextInt(2));
        NamespacedKey one = key(part + "one");
        NamespacedKey other = key(part + "other");
        long lifetime = Command.in(200 + random.nextInt(2_500));
        NamespacedKey day = key(part + "day" + random.nextInt(2));
        long then = Cluster.EPOCH_MILLIS + world.millis() + 500 + random.nextInt(10_000);
        switch (random.nextInt(32)) {
            case 0 -> sendOnce(node, part, new Put(key, name));
            case 1 -> sendOnce(node, part, new Put(key, name, null, Value.NEVER, condition(key, random), true));
            case 2 -> sendOnce(node, part, new Delete(key, condition(key, random), random.nextBoolean()));
            case 3 -> sendOnce(node, part, new Add(counter, 1));
            case 4, 5 -> sendIdempotent(node, part, List.of(new Add(counter, 1)), random);
            case 6 -> sendOnce(node, part, new Put(one, name), new Put(other, name));
            case 7 -> sendIdempotent(node, part, List.of(new Put(one, name), new Put(other, name)), random);
            case 8 -> sendOnce(node, part, new Put(key, name, null, lifetime, Condition.NONE, false));
            case 9 -> sendOnce(node, part, new SetExpiry(key, lifetime, SetExpiry.When.ALWAYS));
            case 10 -> sendOnce(node, part, new Append(key(part + "list"), (count + ",").getBytes(US_ASCII)));
            case 11 -> sendOnce(node, part, new Copy(key, key(part + "key3"), true, random.nextBoolean()));
            case 12, 13 -> lock(node, part, random);
            case 14, 15, 18 -> writeAtOne(node, loose, 1 + random.nextInt(3));
            case 19 -> send(node, ServiceTransaction.of(new Put(loose, name)), count, unused -> {});
            case 20 -> sendIdempotent(node, List.of(new Delete(loose)), List.of(), random);
            case 21, 22 -> sendOnce(node, part, new Put(day, name, null, then, Condition.NONE, false));
            case 23, 24 -> readLocal(node, one, other);
            case 25, 26 -> readWithHandOffs(node, loose);
            case 27 -> list(node);
            case 28 -> writeAtAll(node, part, new Put(key, name));
            case 29 -> read(node, new Get(day));
            case 16 -> sendOnce(node, part, new Put(loose, name, null, Value.NEVER, condition(loose, random), false));
            case 17 -> read(node, new Get(one), new Get(other));
            default -> read(node, new Get(key));
        }
    }

    private Condition condition(NamespacedKey key, Random random) {
        Long version = versions.get(key);
        return switch (random.nextInt(4)) {
            case 0 -> Condition.ABSENT;
            case 1 -> Condition.PRESENT;
            case 2 -> version == null ? Condition.NONE : Condition.version(version);
            default -> Condition.NONE;
        };
    }

    /** A condition that always holds and identifies the request in the log. */
    private static Requirement mark(String part, int number) {
        return new Requirement(key(part + "#" + number), Condition.ABSENT);
    }

    /** The number of the request that caused a transaction, or 0 if it did not come from a client. */
    static int number(ServiceTransaction transaction) {
        Idempotency once = transaction.idempotency();
        if (once != null && once.key()[0] > 0) { // Hand-offs use idempotency keys of another format.
            return Integer.parseInt(new String(once.key(), US_ASCII));
        }
        for (Requirement requirement : transaction.requirements()) {
            String name = new String(requirement.key().bytes(), US_ASCII);
            if (name.contains("#")) {
                return Integer.parseInt(name.substring(name.indexOf('#') + 1));
            }
        }
        return transaction.commands().size() == 1
                        && transaction.commands().get(0) instanceof Put put
                        && !put.key().isInternal()
                ? number(put) // A plain write, which cannot carry a marker requirement.
                : 0;
    }

    static int number(Put put) {
        return Integer.parseInt(new String(put.value(), US_ASCII));
    }

    private void sendOnce(int node, String part, Command... commands) {
        send(
                node,
                new ServiceTransaction(List.of(commands), List.of(mark(part, count)), true, null),
                count,
                unused -> {});
    }

    /** Sends an idempotent request. */
    private void sendIdempotent(int node, String part, List<Command> commands, Random random) {
        sendIdempotent(node, commands, List.of(mark(part, count)), random);
    }

    private void sendIdempotent(int node, List<Command> commands, List<Requirement> requirements, Random random) {
        Idempotency name =
                new Idempotency(Namespace.DEFAULT, Integer.toString(count).getBytes(US_ASCII), new byte[32]);
        ServiceTransaction transaction = new ServiceTransaction(commands, requirements, true, name);
        int number = count;
        sendIdempotent(node, transaction, number, MAX_ATTEMPTS);
        if (random.nextInt(3) == 0) { // Send a duplicate, either concurrently or much later.
            long millis = random.nextBoolean() ? 0 : random.nextInt(8_000);
            world.after(
                    TimeUnit.MILLISECONDS.toNanos(millis),
                    () -> sendIdempotent((node + 1) % cluster.members.size(), transaction, number, 1));
        }
    }

    private void sendIdempotent(int node, ServiceTransaction transaction, int number, int tries) {
        send(node, transaction, number, request -> {
            if (request.failure != null && tries > 1) {
                sendIdempotent((node + 1) % cluster.members.size(), transaction, number, tries - 1);
            }
        });
    }

    /** Writes a key {@code times} times in sequence, without requiring a quorum. */
    private void writeAtOne(int node, NamespacedKey key, int times) {
        Command write = new Put(key, Integer.toString(count).getBytes(US_ASCII));
        send(node, ServiceTransaction.of(write), Consistency.ONE, count, request -> {
            if (times > 1) {
                count++;
                writeAtOne(node, key, times - 1);
            }
        });
    }

    boolean haveHandedOff() {
        return requests.stream().anyMatch(Request::isHandedOff);
    }

    /** Reads a node's local data, however stale. */
    private void readLocal(int node, NamespacedKey... keys) {
        ServiceTransaction reads =
                new ServiceTransaction(Stream.of(keys).<Command>map(Get::new).toList(), List.of(), false, null);
        send(node, reads, Consistency.ONE, count, unused -> {});
    }

    /** Reads a node's local data, including its own hand-offs. */
    private void readWithHandOffs(int node, NamespacedKey key) {
        Process process = cluster.process(node);
        if (process != null) {
            ServiceTransaction read = ServiceTransaction.of(new Get(key));
            send(
                    node,
                    read,
                    Consistency.ONE,
                    count,
                    unused -> {},
                    () -> process.handOffs.get(key).thenApply(Clients::found));
        }
    }

    /** Writes at a consistency level that requires all replicas. */
    private void writeAtAll(int node, String part, Command command) {
        ServiceTransaction transaction =
                new ServiceTransaction(List.of(command), List.of(mark(part, count)), true, null);
        send(node, transaction, Consistency.ALL, count, request -> {
            if (request.outcome != null && request.outcome.applied()) {
                cluster.requireEverywhere(
                        request.key(), request.outcome.result().version());
            }
        });
    }

    /** Reads all keys after all faults have healed. */
    void readAll() {
        for (int node = 0; node < cluster.members.size(); node++) {
            list(node);
        }
        for (String part : PARTS) {
            for (String name : List.of("key0", "key1", "key2", "counter", "loose0", "loose1", "day0", "day1")) {
                count++;
                read(count % cluster.members.size(), new Get(key(part + name)));
            }
        }
    }

    private void list(int node) {
        Process process = cluster.process(node);
        if (process != null) {
            process.after(0, () -> list(process, world.now(), null, new HashMap<>()));
        }
    }

    private void list(Process process, long begun, byte @Nullable [] after, Map<NamespacedKey, Value> found) {
        var unused = process.router
                .list(Namespace.DEFAULT, new byte[] {'{'}, after, LISTED_TOGETHER, true, Consistency.QUORUM)
                .whenComplete((page, failure) -> {
                    if (page == null) {
                        ServiceException known = refusal(failure);
                        return;
                    }
                    byte[] last = after;
                    for (var item : page.items()) {
                        if (last != null && Arrays.compareUnsigned(last, item.key()) >= 0) {
                            world.after(0, () -> {
                                throw new Violation("a listing has duplicate or unordered keys");
                            });
                        }
                        last = item.key();
                        found.put(NamespacedKey.of(Namespace.DEFAULT, last), item.value());
                    }
                    if (page.next() == null) {
                        lists.add(new Listed(begun, world.now(), found));
                    } else {
                        list(process, begun, page.next(), found);
                    }
                });
    }

    private void read(int node, Command... reads) {
        Process process = cluster.process(node);
        ServiceTransaction transaction = new ServiceTransaction(List.of(reads), List.of(), false, null);
        Consumer<Request> then = request -> {
            for (int i = 0; request.outcome != null && i < reads.length; i++) {
                Value value = request.outcome.results().get(i).value();
                if (value != null) {
                    versions.put(reads[i].key(), value.version());
                }
            }
        };
        // A plain GET takes a separate path through the router.
        if (process != null && reads.length == 1 && count % 4 != 0) {
            send(
                    node,
                    transaction,
                    Consistency.QUORUM,
                    count,
                    then,
                    () -> process.router.get(reads[0].key(), Consistency.QUORUM).thenApply(Clients::found));
        } else {
            send(node, transaction, count, then);
        }
    }

    private static Outcome found(@Nullable Value value) {
        return new Outcome(true, -1, List.of(Result.received(Status.DONE, value, 0, 0)));
    }

    private void lock(int node, String part, Random random) {
        NamespacedKey lock = key(part + "lock");
        int millis = 300 + random.nextInt(2_000);
        int kept = random.nextInt(2 * millis);
        Put take = new Put(lock, new byte[1], null, Command.in(millis), Condition.ABSENT, false);
        ServiceTransaction transaction = new ServiceTransaction(List.of(take), List.of(mark(part, count)), true, null);
        send(node, transaction, count, request -> {
            if (request.outcome == null || !request.outcome.applied()) {
                return;
            }
            long until = request.ended + TimeUnit.MILLISECONDS.toNanos(millis);
            Hold hold = new Hold(request, lock, request.ended, until);
            holds.add(hold);
            if (kept < millis) {
                long version = request.outcome.result().version();
                world.after(TimeUnit.MILLISECONDS.toNanos(kept), () -> {
                    hold.released = world.now();
                    count++;
                    sendOnce(node, part, new Delete(lock, Condition.version(version), false));
                });
            }
        });
    }

    private void send(int node, ServiceTransaction transaction, int number, Consumer<Request> then) {
        send(node, transaction, Consistency.QUORUM, number, then);
    }

    private void send(
            int node, ServiceTransaction transaction, Consistency consistency, int number, Consumer<Request> then) {
        Process process = cluster.process(node);
        if (process != null) {
            send(
                    node,
                    transaction,
                    consistency,
                    number,
                    then,
                    () -> transaction.onlyReads()
                            ? process.router.execute(transaction, consistency)
                            : process.handOffs.execute(transaction, consistency));
        }
    }

    private void send(
            int node,
            ServiceTransaction transaction,
            Consistency consistency,
            int number,
            Consumer<Request> then,
            Supplier<CompletableFuture<Outcome>> call) {
        Process process = Objects.requireNonNull(cluster.process(node));
        NamespacedKey key = transaction.commands().get(0).key();
        String part = new String(key.bytes(), US_ASCII).substring(0, 3);
        Request request = new Request(
                number,
                transaction,
                consistency,
                world.now(),
                known.getOrDefault(part, 0L),
                process.place,
                process.applied(key));
        requests.add(request);
        process.after(world.delay(10, 500), () -> {
            var unused = call.get().whenComplete((outcome, failure) -> {
                request.ended = world.now();
                request.appliedAfter = process.applied(key);
                request.lag = process.lag();
                request.nodeStarted = process.started;
                request.outcome = outcome;
                request.failure = failure == null ? null : refusal(failure);
                if (outcome != null) {
                    outcome.results().forEach(result -> learn(part, result));
                }
                then.accept(request);
            });
        });
    }

    private void learn(String part, Result result) {
        Value value = result.value();
        known.merge(part, Math.max(result.version(), value == null ? 0 : value.version()), Math::max);
    }

    private static ServiceException refusal(@Nullable Throwable failure) {
        Throwable cause = ServiceException.cause(failure);
        if (cause instanceof ServiceException known) {
            return known;
        }
        throw new Violation("a client got an unexpected exception: " + cause);
    }

    /** Whether the client was told that the request was not executed. */
    static boolean wasNotExecuted(Request request) {
        return request.failure != null && request.failure.reason() != Reason.OUTCOME_UNKNOWN;
    }
}
