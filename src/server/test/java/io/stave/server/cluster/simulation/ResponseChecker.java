package io.stave.server.cluster.simulation;

import io.stave.server.cluster.simulation.Clients.Hold;
import io.stave.server.cluster.simulation.History.Applied;
import io.stave.server.cluster.simulation.History.Group;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Add;
import io.stave.server.service.Command.Append;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Checks the responses that clients received against the logs. */
final class ResponseChecker {

    /** The maximum relative drift between a client's clock and the leader's. */
    private static final double MAX_DRIFT = 5e-4;

    /** How long a key may outlive its TTL. */
    private static final long LATE_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private static final long MILLI = TimeUnit.MILLISECONDS.toNanos(1);

    private final Clients clients;
    private final History history;
    private final boolean isCalm;

    /** For each version, the time by which its value must have expired in a fault-free run. */
    private final Map<Long, Long> gone = new HashMap<>();

    /**
     * Creates a checker.
     *
     * @param isCalm whether no fault has delayed expiry
     */
    ResponseChecker(Clients clients, History history, boolean isCalm) {
        this.clients = clients;
        this.history = history;
        this.isCalm = isCalm;
    }

    void check() {
        clients.requests.forEach(this::check);
        Map<Integer, List<Request>> tries =
                clients.requests.stream().collect(Collectors.groupingBy(request -> request.number));
        tries.values().stream()
                .filter(all -> all.stream().allMatch(Clients::wasNotExecuted))
                .forEach(all -> require(
                        history.of(all.get(0)).isEmpty(),
                        "write was applied although every attempt was reported as not executed",
                        all.get(0)));
        checkLocks();
    }

    private static void require(boolean holds, String what, Request request) {
        if (!holds) {
            throw new Violation(what + ": " + request);
        }
    }

    private void check(Request request) {
        Outcome outcome = request.outcome;
        if (request.transaction.onlyReads()) {
            if (outcome != null && request.consistency == Consistency.QUORUM) {
                checkRead(request, outcome);
            }
            return;
        }
        List<Applied> entries = history.of(request);
        boolean isHandedOff = request.isHandedOff();
        boolean mayBeRepeated = request.transaction.idempotency() != null || request.consistency == Consistency.ONE;
        require(mayBeRepeated || entries.size() < 2, "write was applied twice", request);
        if (request.transaction.idempotency() == null) {
            require(
                    !Clients.wasNotExecuted(request) || entries.isEmpty(),
                    "write was applied although it was reported as not executed",
                    request);
            for (Applied entry : entries) {
                require(
                        outcome != null && !isHandedOff && mayBeRepeated || entry.appended() <= request.ended,
                        "write was appended after its response",
                        request);
            }
        }
        if (outcome != null && !isHandedOff) {
            Applied entry = entries.stream()
                    .filter(one ->
                            !mayBeRepeated || one.index() == outcome.result().version())
                    .findFirst()
                    .orElse(entries.isEmpty() ? null : entries.get(0));
            require(entry != null, "acknowledged write is missing from the log", request);
            checkWrite(request, outcome, entry);
        }
    }

    private void checkWrite(Request request, Outcome outcome, Applied entry) {
        Outcome real = entry.attempt().get();
        boolean isEqual = outcome.applied() == real.applied()
                && outcome.failed() == real.failed()
                && outcome.results().size() == real.results().size();
        for (int i = 0; isEqual && i < real.results().size(); i++) {
            Command command = request.transaction.commands().get(i);
            Result given = outcome.results().get(i);
            isEqual = isEqual(command, given, real.results().get(i));
            if (outcome.applied() && given.done() && given.version() != 0) {
                require(
                        given.version() > request.floor || request.transaction.idempotency() != null,
                        "write reused an old version",
                        request);
                checkLifetime(request, command, given.version());
            }
        }
        require(isEqual, "response differs from the applied result " + Request.describe(real), request);
        require(
                entry.group().log.committed(entry.index()) <= request.ended,
                "write was acknowledged before it was committed",
                request);
    }

    private static boolean isEqual(Command command, Result given, Result expected) {
        boolean isCount = command instanceof Add || command instanceof Append;
        boolean isRenewed = command.hasTimes() && given.version() > expected.version();
        return given.status() == expected.status()
                && (given.version() == expected.version() || isRenewed)
                && (!isCount || given.number() == expected.number())
                && isEqual(given.value(), expected.value());
    }

    static boolean isEqual(@Nullable Value one, @Nullable Value other) {
        return one == null || other == null
                ? one == other
                : one.version() == other.version() && Arrays.equals(one.bytes(), other.bytes());
    }

    /** A read must match a single log state between its start and its end. */
    private void checkRead(Request request, Outcome outcome) {
        for (Result result : outcome.results()) {
            Value value = result.value();
            require(
                    value == null || request.begun <= gone.getOrDefault(value.version(), Request.NEVER),
                    "read returned an expired value",
                    request);
        }
        for (Group group : history.groups) {
            long before = group.log.first() - 1;
            for (long index = Math.max(request.floor, before); index <= group.log.last(); index++) {
                if (index > before && group.log.committed(index) > request.ended) {
                    break;
                }
                if (isState(request.transaction, outcome, group, index)) {
                    return;
                }
            }
        }
        throw new Violation("read returned a stale or never-written value: " + request);
    }

    private static boolean isState(ServiceTransaction reads, Outcome outcome, Group group, long index) {
        for (int i = 0; i < outcome.results().size(); i++) {
            Value expected = group.value(reads.commands().get(i).key(), index);
            if (expected == History.MOVED || !isEqual(outcome.results().get(i).value(), expected)) {
                return false;
            }
        }
        return true;
    }

    /** A key must live as long as was promised when its write was acknowledged. */
    private void checkLifetime(Request request, Command command, long version) {
        long expiry = command instanceof Put put ? put.expiry() : command instanceof SetExpiry set ? set.expiry() : 0;
        if (!Command.isLifetime(expiry)) {
            return;
        }
        long lifetime = TimeUnit.MILLISECONDS.toNanos(Command.KEEP_EXPIRY - expiry);
        long until = request.ended + (long) (lifetime * (1 - MAX_DRIFT));
        if (isCalm) {
            gone.put(version, request.ended + (long) (lifetime * (1 + MAX_DRIFT)) + LATE_NANOS);
        }
        for (Group group : history.groups) {
            TreeMap<Long, @Nullable Value> states = group.states.getOrDefault(command.key(), new TreeMap<>());
            states.forEach((from, value) -> {
                if (value != null && value.version() == version) {
                    Long next = states.higherKey(from);
                    if (next != null && isBlindPut(request) && group.log.committed(next) <= request.ended) {
                        return; // It was overwritten before it was acknowledged, so it is not a lock.
                    }
                    checkLifetime(request, value, group, from, next == null ? group.log.last() + 1 : next, until);
                }
            });
        }
    }

    private static boolean isBlindPut(Request request) {
        return request.transaction.requirements().isEmpty()
                && request.transaction.commands().stream()
                        .allMatch(command -> command instanceof Put && !command.isConditional());
    }

    private static void checkLifetime(Request request, Value value, Group group, long from, long end, long until) {
        for (long index = Math.max(from, group.log.first()); index < end; index++) {
            long early = until - group.log.committed(index);
            require(
                    early < MILLI || !value.hasExpired(group.time(index)),
                    "a key expired " + early / 1_000_000 + " ms early",
                    request);
        }
    }

    private void checkLocks() {
        for (Hold hold : clients.holds) {
            long until = Math.min(hold.until - (long) ((hold.until - hold.from) * MAX_DRIFT), hold.released);
            for (Hold other : clients.holds) {
                if (hold != other && hold.lock.equals(other.lock) && other.from >= hold.from && other.from < until) {
                    throw new Violation("a lock has two holders for " + (until - other.from) / 1_000_000 + " ms: "
                            + hold.request + " and " + other.request);
                }
            }
        }
    }
}
