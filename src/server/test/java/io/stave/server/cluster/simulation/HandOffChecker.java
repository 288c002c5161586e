package io.stave.server.cluster.simulation;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.simulation.History.Applied;
import io.stave.server.cluster.simulation.History.Group;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.HandOff;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Value;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Checks that each hand-off reaches the log, and never overwrites a newer write or a conditional write made in the
 * meantime.
 */
final class HandOffChecker {

    /** The maximum skew between two logs, or between a log and an isolated node. */
    private static final long MAX_SKEW_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    /** The minimum time that a node has been isolated when it accepts a hand-off. */
    private static final long ALONE = TimeUnit.SECONDS.toNanos(5);

    /** How long a client may wait for a peer to store a copy of its hand-off. */
    private static final long COPYING = TimeUnit.MILLISECONDS.toNanos(1_000);

    /** Stands for the node of a hand-off whose time of acceptance is unknown. */
    private static final PeerId UNKNOWN_NODE = new PeerId();

    /**
     * A write of a key.
     *
     * @param time when the write came into existence
     * @param place the node that accepted it as a hand-off, or null if it went directly to the log
     */
    private record Write(Applied entry, long time, @Nullable PeerId place) {}

    private final Cluster cluster;
    private final Clients clients;
    private final History history;

    /** The requests that were acknowledged as hand-offs, by number. */
    private final Map<Integer, Request> taken = new HashMap<>();

    private final Map<NamespacedKey, List<Write>> writes = new HashMap<>();
    private final Set<Integer> seen = new HashSet<>();

    HandOffChecker(Cluster cluster, Clients clients, History history) {
        this.cluster = cluster;
        this.clients = clients;
        this.history = history;
        clients.requests.stream().filter(Request::isHandedOff).forEach(request -> taken.put(request.number, request));
    }

    void check() {
        Set<Integer> known = new HashSet<>();
        for (Applied entry : history.all) {
            if (entry.transaction().idempotency() != null
                    && !(entry.transaction().commands().get(0) instanceof HandOff)
                    && !known.add(Clients.number(entry.transaction()))) {
                continue; // A duplicate, which got the original response.
            }
            if (entry.transaction().commands().get(0) instanceof HandOff handOff) {
                Request request = taken.get(History.number(handOff));
                if (request == null && entry.isDone()) {
                    add(handOff.key(), new Write(entry, entry.appended(), UNKNOWN_NODE)); // Its client got no response.
                } else if (request != null && seen.add(request.number)) { // otherwise it is a retry
                    check(entry, handOff, request);
                }
            } else if (entry.isDone() || entry.transaction().commands().get(0) instanceof Delete) {
                add(entry.transaction().commands().get(0).key(), new Write(entry, entry.appended(), null));
            }
        }
        taken.values().forEach(this::checkArrived);
    }

    private void add(NamespacedKey key, Write write) {
        writes.computeIfAbsent(key, unused -> new ArrayList<>()).add(write);
    }

    private void check(Applied entry, HandOff handOff, Request request) {
        List<Write> before = writes.getOrDefault(handOff.key(), List.of());
        if (!entry.isDone()) {
            long reason = entry.attempt().get().result().number();
            if (reason == HandOff.Refusal.LATE.ordinal() && !handOff.sure() && handOff.since() == 0) {
                return; // Its age counts from the last write that its node had seen, and there is none.
            }
            // A node cannot know which writes it missed for a key that has moved.
            long known = entry.group() == history.groups.get(0) ? request.appliedBefore : 0;
            if (before.stream()
                    .noneMatch(write -> write.entry.index() > known || write.entry.group() != entry.group())) {
                throw new Violation("a hand-off was rejected although no newer write exists; result "
                        + reason + " at entry " + entry.index() + ": " + request + " "
                        + handOff + " " + known);
            }
            return;
        }
        for (Write write : before) {
            // The clocks of two isolated nodes are not comparable.
            boolean isComparable = write.place == null || write.place.equals(request.place);
            if (isComparable && write.time > request.ended + MAX_SKEW_NANOS) {
                throw new Violation("a hand-off overwrote a write made "
                        + (write.time - request.ended) / 1_000_000 + " ms later, at entry "
                        + write.entry.index() + " of "
                        + write.entry.transaction().commands().get(0) + ": " + request + " " + handOff);
            }
        }
        Value found = entry.group().value(handOff.key(), entry.index() - 1);
        if (found != null && found.isConditional() && isUnknown(found, entry.group(), request)) {
            throw new Violation(
                    "a hand-off overwrote entry " + found.version() + ", which was a conditional write: " + request);
        }
        add(handOff.key(), new Write(entry, request.ended - COPYING, request.place));
    }

    /** Whether the node that accepted a hand-off cannot have seen a value. */
    private static boolean isUnknown(Value value, Group group, Request request) {
        return request.appliedAfter > 0
                ? value.version() > request.appliedAfter
                : value.version() >= group.log.first()
                        && group.log.entry(value.version()).appended() > request.begun - ALONE;
    }

    /**
     * A hand-off must reach the log, unless a later write of the key on the same node, or a later hand-off, replaced
     * it.
     */
    private void checkArrived(Request request) {
        boolean isReplaced = clients.requests.stream()
                .anyMatch(other -> other != request
                        && !other.transaction.onlyReads()
                        && (other.place.equals(request.place) || other.isHandedOff())
                        && other.key().equals(request.key())
                        && other.ended >= request.begun);
        boolean isLost = request.outcome != null && request.outcome.result().number() > 1
                ? cluster.hasLostDisk(request.begun)
                : cluster.hasLostDisk(request.place, request.begun);
        if (!seen.contains(request.number) && !isReplaced && !isLost) {
            throw new Violation("a hand-off was lost: " + request);
        }
    }
}
