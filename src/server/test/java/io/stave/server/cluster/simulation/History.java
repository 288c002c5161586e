package io.stave.server.cluster.simulation;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.server.replica.Replica;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.service.Attempt;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Add;
import io.stave.server.service.Command.Copy;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Command.SplitShard;
import io.stave.server.service.HandOff;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The history of each key according to the cluster's logs. A reference replica applies entries one at a time, which
 * gives the value of each key after every entry.
 */
final class History {

    /** Marks a key that has moved to another group. */
    static final Value MOVED = Value.of(new byte[0], null, 0, Value.NEVER, 0);

    /** A log entry caused by a client, with its outcome. */
    record Applied(Group group, long index, ServiceTransaction transaction, Attempt<Outcome> attempt) {

        /** Whether the transaction was fully applied. */
        boolean isDone() {
            return attempt instanceof Attempt.Done
                    && attempt.get().applied()
                    && attempt.get().result().done();
        }

        long appended() {
            return group.log.entry(index).appended();
        }
    }

    /** A log and every state that its keys have had. */
    static final class Group {
        final GroupLog log;
        final Map<NamespacedKey, TreeMap<Long, @Nullable Value>> states = new HashMap<>();

        /** The log time after each entry, starting with the time before the first. */
        private final List<Long> times = new ArrayList<>();

        Group(GroupLog log) {
            this.log = log;
        }

        private void add(long time) {
            if (!times.isEmpty() && time < times.get(times.size() - 1)) {
                throw new Violation("log time went backwards, which would revive expired keys");
            }
            times.add(time);
        }

        long time(long index) {
            return times.get((int) (index - log.first() + 1));
        }

        /** A key's value after an entry, or null if it has none. */
        @Nullable
        Value value(NamespacedKey key, long index) {
            TreeMap<Long, @Nullable Value> known = states.get(key);
            Map.Entry<Long, @Nullable Value> last = known == null ? null : known.floorEntry(index);
            Value value = last == null ? null : last.getValue();
            return value == null || value.hasExpired(time(index)) ? null : value;
        }
    }

    final List<Group> groups = new ArrayList<>();

    /** The entries with commands, in log order. */
    final List<Applied> all = new ArrayList<>();

    /** The entries of each request. */
    private final Map<Integer, List<Applied>> requests = new HashMap<>();

    /** The hand-off entries of each request, in log order. */
    private final Map<Integer, List<Applied>> handOffs = new HashMap<>();

    /** The increments applied to each counter. */
    private final Map<NamespacedKey, Set<Integer>> additions = new HashMap<>();

    History(Cluster cluster) {
        cluster.logs().values().forEach(log -> groups.add(replay(log)));
    }

    List<Applied> of(Request request) {
        return requests.getOrDefault(request.number, List.of());
    }

    /** The log entries of a request that was accepted as a hand-off; empty if it never reached the log. */
    List<Applied> handedOff(Request request) {
        return handOffs.getOrDefault(request.number, List.of());
    }

    /** The number of the request behind a hand-off. */
    static int number(HandOff handOff) {
        return Clients.number((Put) handOff.write());
    }

    private Group replay(GroupLog log) {
        Group group = new Group(log);
        SimulatedDirectory data = log.begin.data().afterCrash(CrashState.everything());
        try (Replica replica = Process.replica(data, unused -> new CompletableFuture<>())) {
            long before = log.first() - 1;
            groups.stream()
                    .filter(parent -> log.parent == parent.log)
                    .forEach(parent -> group.add(parent.time(before)));
            groups.forEach(other -> other.states.keySet().forEach(key -> note(group, before, key, replica)));
            group.add(replica.time());
            group.times.subList(0, group.times.size() - 1).clear();
            for (long index = log.first(); index <= log.last(); index++) {
                byte[] entry = log.entry(index).data();
                if (entry != null) {
                    ServiceTransaction transaction = TransactionCodec.read(entry);
                    Attempt<Outcome> attempt = replica.apply(index, ByteBuffer.wrap(entry));
                    replica.commit();
                    if (!attempt.failedWith(Reason.MOVED)) {
                        note(new Applied(group, index, transaction, attempt), replica);
                    }
                }
                group.add(replica.time());
            }
            additions.forEach((key, numbers) -> check(replica, key, numbers.size()));
        }
        return group;
    }

    private void note(Applied entry, Replica replica) {
        if (!entry.transaction.commands().isEmpty()
                && entry.transaction.commands().get(0) instanceof HandOff handOff) {
            handOffs.computeIfAbsent(number(handOff), unused -> new ArrayList<>())
                    .add(entry);
        }
        int number = Clients.number(entry.transaction);
        if (number != 0) {
            requests.computeIfAbsent(number, unused -> new ArrayList<>()).add(entry);
        }
        if (!entry.transaction.commands().isEmpty()) {
            all.add(entry);
        }
        for (Command command : entry.transaction.commands()) {
            note(entry.group, entry.index, command.key(), replica);
            if (command instanceof Copy copy) {
                note(entry.group, entry.index, copy.to(), replica);
            } else if (command instanceof SplitShard) {
                List.copyOf(entry.group.states.keySet()).forEach(key -> note(entry.group, entry.index, key, replica));
            } else if (command instanceof Add && entry.isDone()) {
                boolean unused = additions
                        .computeIfAbsent(command.key(), none -> new HashSet<>())
                        .add(number);
            }
        }
    }

    private static void note(Group group, long index, NamespacedKey key, Replica replica) {
        Value value = MOVED;
        if (replica.slots().has(key)) {
            Value found = replica.get(key);
            value = found == null ? null : found.ahead(-replica.state().behind()); // in log time
        }
        group.states.computeIfAbsent(key, unused -> new TreeMap<>()).put(index, value);
    }

    private static void check(Replica replica, NamespacedKey counter, long expected) {
        if (!replica.slots().has(counter)) {
            return; // The key belongs to another group.
        }
        Value value = replica.get(counter);
        long sum = value == null ? 0 : Long.parseLong(new String(value.bytes(), US_ASCII));
        if (sum != expected) {
            throw new Violation("a counter has the value " + sum + " after " + expected + " additions");
        }
    }
}
