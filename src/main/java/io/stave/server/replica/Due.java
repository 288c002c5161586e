package io.stave.server.replica;

import io.stave.Entry;
import io.stave.Range;
import io.stave.Stave;
import io.stave.server.replica.codec.StoredForm;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Command.PutNew;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.Condition;
import io.stave.server.service.Key;
import io.stave.server.service.Times;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Transaction.Requirement;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A key of a cluster that expires at a time of day, which the log can only have as a time of its own. When it turns out
 * later that the two clocks are apart by something else, the expiry has to follow the time of day.
 *
 * @param timeOfDay when it expires, in milliseconds since 1970
 * @param ofLog the same by the clock of the log, as it was written
 */
public record Due(Key key, long timeOfDay, long ofLog) {

    /** Such a record stays for so long after the key has expired: the time of day may be set back. */
    private static final long KEPT_MILLIS = TimeUnit.DAYS.toMillis(1);

    /** Behind it are all records. */
    private static final byte[] BEGINNING = {Key.DUE};

    /** So many are corrected in a second: there may be millions, and others write too. */
    static final int TOGETHER = 10_000;

    /** Smaller differences are left alone. */
    private static final long TOLERANCE_MILLIS = 1_000;

    /** {@return the keys that a transaction has given such an expiry} */
    static List<Due> of(Transaction transaction, Outcome outcome, Times times) {
        List<Due> all = new ArrayList<>();
        for (int i = 0; outcome.applied() && i < outcome.results().size(); i++) {
            Command command = transaction.commands().get(i);
            if (!outcome.results().get(i).done()) {
                continue;
            }
            if (command instanceof Put put) {
                add(put.key(), put.expiry(), times, all);
            } else if (command instanceof SetExpiry change) {
                add(change.key(), change.expiry(), times, all);
            } else if (command instanceof PutNew several) {
                several.puts().forEach(put -> add(put.key(), put.expiry(), times, all));
            }
        }
        return all;
    }

    private static void add(Key key, long expiry, Times times, List<Due> all) {
        if (expiry > Value.NEVER && !key.isOfService()) {
            all.add(new Due(key, expiry, times.of(expiry)));
        }
    }

    /** {@return what remembers the keys that a transaction of the log lets expire at a time of day; null if none} */
    public static @Nullable Transaction remember(Transaction transaction, Outcome outcome, Times times) {
        List<Due> all = of(transaction, outcome, times);
        return all.isEmpty() ? null : remember(all, times);
    }

    private static Transaction remember(List<Due> all, Times times) {
        return new Transaction(
                all.stream()
                        .<Command>map(due -> new Put(
                                due.key.due(),
                                ByteBuffer.allocate(2 * Long.BYTES)
                                        .putLong(due.timeOfDay)
                                        .putLong(due.ofLog)
                                        .array(),
                                null,
                                Command.in(Math.max(0, due.ofLog - times.now()) + KEPT_MILLIS),
                                Condition.NONE,
                                false))
                        .toList(),
                List.of(),
                false,
                null);
    }

    /**
     * What lets some keys expire at their time of day again.
     *
     * @param last behind which record others follow; null if there are none
     */
    public record Corrections(List<Transaction> changes, byte @Nullable [] last) {}

    /** {@return where to begin} */
    public static byte[] beginning() {
        return BEGINNING.clone();
    }

    /** Corrects the keys of the records behind one. */
    static Corrections next(Stave store, byte[] after, Times times) {
        List<Transaction> changes = new ArrayList<>();
        try (Range.Cursor<Entry> records = store.prefix(BEGINNING).after(after).entries()) {
            for (int count = 1; records.hasNext(); count++) {
                Entry record = records.next();
                Value value = StoredForm.decode(ByteBuffer.wrap(record.value()), record.version());
                correct(store, Key.ofStored(record.key()), value, times, changes);
                if (count == TOGETHER) {
                    return new Corrections(changes, record.key());
                }
            }
        }
        return new Corrections(changes, null);
    }

    /** Corrects the keys of the records that a transaction has put. */
    static List<Transaction> corrections(Stave store, Transaction remembered, Times times) {
        List<Transaction> changes = new ArrayList<>();
        for (Command put : remembered.commands()) {
            Value record = Round.read(store, put.key());
            if (record != null) {
                correct(store, put.key(), record, times, changes);
            }
        }
        return changes;
    }

    private static void correct(Stave store, Key place, Value record, Times times, List<Transaction> changes) {
        ByteBuffer fields = ByteBuffer.wrap(record.bytes());
        Due due = new Due(place.subject(), fields.getLong(), fields.getLong());
        Transaction change = due.follow(Round.read(store, due.key), record.version(), times);
        if (change != null) {
            changes.add(change);
        }
    }

    /**
     * {@return what gives the key its expiry again; null if that is right}
     *
     * @param value of the key, as the log has it; null if there is none
     * @param version of this record
     */
    @Nullable
    Transaction follow(@Nullable Value value, long version, Times times) {
        if (value == null || value.expiry() != ofLog) {
            // Somebody has changed the key since. The record of that write may be on its way, and has to stay.
            return Transaction.of(new Command.Delete(key.due(), Condition.version(version), false));
        }
        return Math.abs(times.of(timeOfDay) - ofLog) <= TOLERANCE_MILLIS
                ? null
                : new Transaction(
                        List.of(new SetExpiry(key, timeOfDay, SetExpiry.When.ALWAYS)),
                        List.of(new Requirement(key, Condition.version(value.version()))),
                        false,
                        null);
    }
}
