package io.stave.cluster.route;

import io.stave.service.Command;
import io.stave.service.Command.Put;
import io.stave.service.Command.SetExpiry;
import io.stave.service.Condition;
import io.stave.service.Key;
import io.stave.service.Result;
import io.stave.service.Transaction;
import io.stave.service.Transaction.Outcome;
import io.stave.service.Transaction.Requirement;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Gives keys their whole lifetimes again, for the answer to their write came so late that part of them was over:
 * whoever is told that he has a lock for a second has it for a second.
 */
final class Renewal {

    private final Outcome late;

    /** The places of the commands whose keys live again. */
    private final List<Integer> places;

    private final Transaction transaction;

    private Renewal(Outcome late, List<Integer> places, Transaction transaction) {
        this.late = late;
        this.places = places;
        this.transaction = transaction;
    }

    /** {@return what the outcome of a transaction needs; null if it has given no key a lifetime} */
    static @Nullable Renewal of(Transaction transaction, Outcome late) {
        Map<Key, Integer> last = new LinkedHashMap<>();
        for (int i = 0; late.applied() && i < late.results().size(); i++) {
            Result result = late.results().get(i);
            Command command = transaction.commands().get(i);
            if (result.done() && result.version() != 0 && Command.isLifetime(expiry(command))) {
                last.put(command.key(), i);
            }
        }
        if (last.isEmpty()) {
            return null;
        }
        List<Command> commands = new ArrayList<>();
        List<Requirement> unchanged = new ArrayList<>();
        last.forEach((key, place) -> {
            long lifetime = expiry(transaction.commands().get(place));
            commands.add(new SetExpiry(key, lifetime, SetExpiry.When.ALWAYS));
            unchanged.add(new Requirement(
                    key, Condition.version(late.results().get(place).version())));
        });
        return new Renewal(late, List.copyOf(last.values()), new Transaction(commands, unchanged, true, null));
    }

    private static long expiry(Command command) {
        if (command instanceof Put put) {
            return put.expiry();
        }
        return command instanceof SetExpiry change ? change.expiry() : 0;
    }

    /** What does it, unless somebody has changed one of the keys since. */
    Transaction transaction() {
        return transaction;
    }

    /** {@return the late outcome, with the versions that the keys have now; null if they were not renewed} */
    @Nullable
    Outcome outcome(Outcome renewed) {
        if (!renewed.applied()) {
            return null;
        }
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
                            renewed.results().get(i).version()));
        }
        return new Outcome(true, late.failed(), results);
    }
}
