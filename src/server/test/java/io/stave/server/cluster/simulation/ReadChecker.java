package io.stave.server.cluster.simulation;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.simulation.Clients.Listed;
import io.stave.server.cluster.simulation.History.Applied;
import io.stave.server.cluster.simulation.History.Group;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.Put;
import io.stave.server.service.HandOff;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.Value;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Checks the guarantees for stale reads, key listings and wall-clock times. */
final class ReadChecker {

    private static final long MILLI = TimeUnit.MILLISECONDS.toNanos(1);

    /** How long expiry times take to be corrected once most clocks are right again, given a leader. */
    private static final long SETTLING_MILLIS = 8_000;

    /** The time a node needs to learn its peers and the current time, and so its lag. */
    private static final long STARTUP_MILLIS = 10_000;

    /** The tolerated wall-clock error. */
    private static final long WRONG_MILLIS = 1_800;

    private final Cluster cluster;
    private final Clients clients;
    private final History history;
    private final boolean isQuick;

    /**
     * Creates a checker.
     *
     * @param isQuick whether all writes are fast; log time stands still during a slow one
     */
    ReadChecker(Cluster cluster, Clients clients, History history, boolean isQuick) {
        this.isQuick = isQuick;
        this.cluster = cluster;
        this.clients = clients;
        this.history = history;
    }

    void check() {
        for (Request request : clients.requests) {
            if (request.outcome == null) {
                continue;
            }
            if (!request.transaction.onlyReads()) {
                checkAbsoluteExpiry(request);
            } else if (request.consistency == Consistency.ONE) {
                if (request.transaction.commands().size() > 1) {
                    checkAge(request);
                } else {
                    checkOwn(request);
                }
            }
        }
        clients.lists.forEach(this::check);
    }

    private static void require(boolean holds, String what, Object about) {
        if (!holds) {
            throw new Violation(what + ": " + about);
        }
    }

    /** A local read must see every write that is older than the lag that the node reported. */
    private void checkAge(Request request) {
        List<Result> found = request.outcome.results();
        long since = request.ended - (request.lag + 1) * MILLI;
        // A node that has not reached a leader since it started uses its own clock.
        boolean isKnown = cluster.areClocksRight(request.ended - SETTLING_MILLIS * MILLI, request.ended)
                && !cluster.wereClocksSet(request.place)
                && request.ended - request.nodeStarted >= STARTUP_MILLIS * MILLI;
        if (request.appliedBefore == 0 || request.appliedAfter == 0 || !isKnown) {
            return; // another node may have served the read
        }
        for (Group group : history.groups) {
            long first = group.log.first() - 1;
            for (long index = group.log.last(); index >= first; index--) {
                if (index < group.log.last() && group.log.committed(index + 1) < since) {
                    break;
                }
                boolean isState = true;
                for (int i = 0; i < found.size(); i++) {
                    Value value =
                            group.value(request.transaction.commands().get(i).key(), index);
                    isState &= value != History.MOVED
                            && ResponseChecker.isEqual(found.get(i).value(), value);
                }
                if (isState) {
                    return;
                }
            }
        }
        throw new Violation("a read was staler than the reported lag of " + request.lag + " ms: " + request);
    }

    /** While a hand-off is pending, its node must return it or a newer value. */
    private void checkOwn(Request read) {
        Value found = read.outcome.result().value();
        for (Request taken : clients.requests) {
            if (!taken.isHandedOff()
                    || !taken.place.equals(read.place)
                    || !taken.key().equals(read.key())
                    || taken.ended >= read.begun
                    || cluster.hasLostDisk(read.place, taken.begun)
                    || wasReplacedBefore(taken, read.nodeStarted)) {
                continue;
            }
            // A node keeps one hand-off per key. Of two concurrent ones, either may win.
            if (clients.requests.stream()
                    .filter(other -> other.isHandedOff()
                            && other.place.equals(taken.place)
                            && other.key().equals(taken.key())
                            && other.ended >= taken.begun)
                    .anyMatch(other -> hasArrived(other, read.ended))) {
                continue;
            }
            boolean isNewer = found == null
                    ? history.all.stream()
                            .anyMatch(entry -> entry.transaction().commands().get(0) instanceof Delete delete
                                    && delete.key().equals(read.key())
                                    && entry.index() > taken.appliedBefore)
                    : found.version() > taken.appliedBefore || !isBefore(found, taken);
            require(isNewer, "a node did not return its own hand-off, " + taken, read);
        }
    }

    /**
     * Whether a later or concurrent write on its node went through the log. Only the node's memory then has the
     * hand-off.
     */
    private boolean wasReplacedBefore(Request taken, long restart) {
        return clients.requests.stream()
                .anyMatch(other -> other.outcome != null
                        && !other.isHandedOff()
                        && HandOff.isEligible(other.transaction)
                        && other.place.equals(taken.place)
                        && other.key().equals(taken.key())
                        && other.begun >= taken.begun
                        && other.ended <= restart);
    }

    private boolean hasArrived(Request taken, long by) {
        List<Applied> arrived = history.handedOff(taken);
        return !arrived.isEmpty()
                && arrived.get(0).group().log.committed(arrived.get(0).index()) <= by;
    }

    /** Whether a value was written before a request began. */
    private boolean isBefore(Value value, Request request) {
        int number = Integer.parseInt(new String(value.bytes(), US_ASCII));
        return clients.requests.stream().anyMatch(one -> one.number == number && one.ended < request.begun);
    }

    /** A key with an absolute expiry must expire at that wall-clock time. */
    private void checkAbsoluteExpiry(Request request) {
        Command command = request.transaction.commands().get(0);
        if (!(command instanceof Put put) || put.expiry() <= Value.NEVER) {
            return;
        }
        long due = put.expiry() - Cluster.EPOCH_MILLIS;
        for (Group group : history.groups) {
            TreeMap<Long, @Nullable Value> states = group.states.getOrDefault(put.key(), new TreeMap<>());
            for (long index = group.log.first(); index <= group.log.last(); index++) {
                var last = states.floorEntry(index);
                Value value = last == null ? null : last.getValue();
                if (value == null || value == History.MOVED || !java.util.Arrays.equals(value.bytes(), put.value())) {
                    continue;
                }
                boolean isExpired = value.hasExpired(group.time(index));
                // An entry is timestamped when it is appended and takes effect when it is committed.
                long now = (isExpired
                                ? group.log.committed(index)
                                : group.log.entry(index).appended())
                        / MILLI;
                long since = uncorrectedSince(group.log.entry(index).leader(), Math.min(now, due) * MILLI);
                // Log time pauses while a write waits for a majority.
                boolean isWrong = isExpired
                        ? now < due - WRONG_MILLIS
                        : isQuick && now > due + WRONG_MILLIS + group.log.waited(since, now * MILLI) / MILLI;
                require(
                        !isWrong
                                || !cluster.areClocksRight(since, now * MILLI)
                                || group.log.hasElected(since, (now + 1) * MILLI),
                        "a key " + (isExpired ? "has" : "has not") + " expired at " + now + " ms but was due at " + due,
                        request);
                if (isExpired) {
                    break; // It stays expired, even once the fault that explains it has passed.
                }
            }
        }
    }

    /** The start of the faults that a leader may not have corrected yet. It cannot correct while it rejects puts. */
    private long uncorrectedSince(PeerId leader, long time) {
        long since = time - SETTLING_MILLIS * MILLI;
        return cluster.lackedSpace(leader, since, time) && since > 0 ? uncorrectedSince(leader, since) : since;
    }

    /** A listing must contain every key that existed throughout it, and none that never existed during it. */
    private void check(Listed list) {
        Set<NamespacedKey> keys = new HashSet<>(list.items().keySet());
        history.groups.forEach(group -> keys.addAll(group.states.keySet()));
        for (NamespacedKey key : keys) {
            if (key.isInternal() || key.bytes().length == 0 || key.bytes()[0] != '{') {
                continue;
            }
            List<@Nullable Value> states = statesOf(key, list);
            Value found = list.items().get(key);
            require(
                    states.stream().anyMatch(value -> ResponseChecker.isEqual(found, value)),
                    "a listing from " + list.begun() / MILLI + " to " + list.ended() / MILLI + " ms "
                            + (found == null ? "lacks a key" : "has a stale value"),
                    new String(key.bytes(), US_ASCII));
        }
    }

    /** The values that a key had during a listing. */
    private List<@Nullable Value> statesOf(NamespacedKey key, Listed list) {
        List<@Nullable Value> states = new ArrayList<>();
        for (Group group : history.groups) {
            for (long index = group.log.last(); index >= group.log.first() - 1; index--) {
                boolean isLater = index >= group.log.first() && group.log.committed(index) > list.ended();
                Value value = isLater ? History.MOVED : group.value(key, index);
                if (value != History.MOVED) {
                    states.add(value);
                }
                if (index >= group.log.first() && group.log.committed(index) <= list.begun()) {
                    break;
                }
            }
        }
        return states;
    }
}
