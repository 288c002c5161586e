package io.stave.server.cluster.route;

import io.stave.server.replica.ReplicaChanges;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.Condition;
import io.stave.server.service.HashCommand;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.ServiceTransaction.Requirement;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A follow-up transaction that restarts the TTLs set by a write whose reply was delayed. Without it, a client could be
 * told that it holds a lock for one second when most of that second has already passed. A key that another write has
 * superseded needs no renewal.
 */
final class Renewal {

    /** Each key has to be present, and then unchanged: the requirement that fails tells the two cases apart. */
    private static final int REQUIREMENTS_PER_KEY = 2;

    /** The leader's clock may run faster than this node's by one part in this many. */
    private static final int CLOCK_DRIFT = 1_000;

    private final ServiceTransaction written;
    private final Outcome late;

    /** The indexes of the commands whose keys are renewed. */
    private final List<Integer> places;

    private Renewal(ServiceTransaction written, Outcome late, List<Integer> places) {
        this.written = written;
        this.late = late;
        this.places = places;
    }

    /** {@return the renewal that a delayed outcome needs; null if it has set no TTL of a client's key} */
    static @Nullable Renewal of(ServiceTransaction transaction, Outcome late) {
        Map<NamespacedKey, Integer> last = finalTtls(transaction, late);
        last.keySet().removeIf(ReplicaChanges::isMark);
        return last.isEmpty() ? null : new Renewal(transaction, late, List.copyOf(last.values()));
    }

    /**
     * {@return the index of the command that set each key's TTL} All writes of a transaction share a version, so the
     * renewal's condition would not notice that a later command has replaced the expiry or the key.
     */
    static Map<NamespacedKey, Integer> finalTtls(ServiceTransaction transaction, Outcome outcome) {
        Map<NamespacedKey, Integer> last = new LinkedHashMap<>();
        for (int i = 0; outcome.applied() && i < outcome.results().size(); i++) {
            Result result = outcome.results().get(i);
            Command command = transaction.commands().get(i);
            if (!result.done() || result.version() == 0) {
                continue;
            }
            if (Command.isLifetime(expiry(command))) {
                last.put(command.key(), i);
            } else if (command instanceof Command.Copy copy && !copy.move()) {
                last.remove(copy.to());
            } else if (mayEndTtl(command)) {
                command.forEachKey(last::remove);
            }
        }
        return last;
    }

    private static boolean mayEndTtl(Command command) {
        return command instanceof Put put
                ? put.expiry() != Command.KEEP_EXPIRY
                : command instanceof SetExpiry
                        || command instanceof Command.Delete
                        || command instanceof Command.Copy
                        || command instanceof HashCommand.DeleteFields;
    }

    static long expiry(Command command) {
        if (command instanceof Put put) {
            return put.expiry();
        }
        return command instanceof SetExpiry change ? change.expiry() : 0;
    }

    /** Renews all keys, or none if one has changed. */
    ServiceTransaction transaction() {
        List<Command> commands = new ArrayList<>();
        List<Requirement> unchanged = new ArrayList<>();
        for (int place : places) {
            Command command = written.commands().get(place);
            commands.add(new SetExpiry(command.key(), expiry(command), SetExpiry.When.ALWAYS));
            unchanged.add(new Requirement(command.key(), Condition.PRESENT));
            unchanged.add(new Requirement(
                    command.key(), Condition.version(late.results().get(place).version())));
        }
        return new ServiceTransaction(commands, unchanged, true, null);
    }

    /**
     * Drops the key on which the renewal has failed, if the write can be acknowledged without it: either its TTL cannot
     * have run out yet, so that another write has changed it, or it was put unconditionally and has a newer value.
     *
     * @param elapsedMillis since the write was sent
     * @return null if the key may have expired, so that a lock may have another holder
     */
    @Nullable
    Renewal withoutSuperseded(Outcome failed, long elapsedMillis) {
        int index = failed.failed() / REQUIREMENTS_PER_KEY;
        if (failed.failed() < 0 || index >= places.size()) {
            return null;
        }
        Command command = written.commands().get(places.get(index));
        boolean isPresent = failed.failed() % REQUIREMENTS_PER_KEY != 0;
        boolean isUnconditional = command instanceof Put
                && written.requirements().isEmpty()
                && written.commands().stream().allMatch(Renewal::isBlindPut);
        boolean mayHaveExpired =
                elapsedMillis + elapsedMillis / CLOCK_DRIFT + 1 >= Command.KEEP_EXPIRY - expiry(command);
        if (mayHaveExpired && !(isPresent && isUnconditional)) {
            return null;
        }
        List<Integer> rest = new ArrayList<>(places);
        rest.remove(/* index */ index);
        return new Renewal(written, late, rest);
    }

    private static boolean isBlindPut(Command command) {
        return command instanceof Put put && !put.isConditional() && !put.previous();
    }

    /** Whether no key is left to renew. */
    boolean isEmpty() {
        return places.isEmpty();
    }

    /** {@return the delayed outcome with the new versions, given the results of {@link #transaction}} */
    Outcome outcome(List<Result> renewed) {
        List<Result> results = new ArrayList<>(late.results());
        for (int i = 0; i < places.size(); i++) {
            int place = places.get(i);
            Result before = results.get(place);
            results.set(
                    place,
                    Result.received(
                            before.status(),
                            before.value(),
                            before.number(),
                            renewed.get(i).version()));
        }
        return new Outcome(true, late.failed(), results);
    }
}
