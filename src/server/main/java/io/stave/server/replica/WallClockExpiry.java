package io.stave.server.replica;

import io.stave.Entry;
import io.stave.Range;
import io.stave.Stave;
import io.stave.server.replica.codec.ValueCodec;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Command.PutNew;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.Condition;
import io.stave.server.service.ExpiryTimeBase;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.ServiceTransaction.Requirement;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A record of a key's absolute expiry in a cluster, as set by {@code EXPIREAT}. Replicas expire keys by a monotonic
 * clock, the log time, so the stored expiry must be corrected whenever the offset between that clock and the wall clock
 * changes.
 *
 * @param timeOfDay the wall-clock expiry in epoch milliseconds
 * @param ofLog the expiry in log time, as written
 */
public record WallClockExpiry(NamespacedKey key, long timeOfDay, long ofLog) {

    /** How long the record outlives the key's expiry, since the wall clock may be set back. */
    private static final long RETENTION_MILLIS = TimeUnit.DAYS.toMillis(1);

    /** The key prefix of these records. */
    private static final byte[] PREFIX = {NamespacedKey.DUE};

    /** Corrections per second. There may be millions, and client writes must continue. */
    static final int BATCH_SIZE = 10_000;

    /** Smaller differences are not corrected. */
    private static final long TOLERANCE_MILLIS = 1_000;

    /** {@return the absolute expiries that a transaction has set} */
    static List<WallClockExpiry> of(ServiceTransaction transaction, Outcome outcome, ExpiryTimeBase times) {
        List<WallClockExpiry> all = new ArrayList<>();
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

    private static void add(NamespacedKey key, long expiry, ExpiryTimeBase times, List<WallClockExpiry> all) {
        if (expiry > Value.NEVER && !key.isInternal()) {
            all.add(new WallClockExpiry(key, expiry, times.of(expiry)));
        }
    }

    /** {@return a transaction that records the absolute expiries set by another, or null if there are none} */
    public static @Nullable ServiceTransaction remember(
            ServiceTransaction transaction, Outcome outcome, ExpiryTimeBase times) {
        List<WallClockExpiry> all = of(transaction, outcome, times);
        return all.isEmpty() ? null : remember(all, times);
    }

    private static ServiceTransaction remember(List<WallClockExpiry> all, ExpiryTimeBase times) {
        return new ServiceTransaction(
                all.stream()
                        .<Command>map(due -> new Put(
                                due.key.due(),
                                ByteBuffer.allocate(2 * Long.BYTES)
                                        .putLong(due.timeOfDay)
                                        .putLong(due.ofLog)
                                        .array(),
                                null,
                                Command.in(Math.max(0, due.ofLog - times.now()) + RETENTION_MILLIS),
                                Condition.NONE,
                                false))
                        .toList(),
                List.of(),
                false,
                null);
    }

    /**
     * A batch of transactions that correct expiries.
     *
     * @param last the record after which to continue, or null at the end
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    public record Corrections(List<ServiceTransaction> changes, byte @Nullable [] last) {}

    /** {@return the start position of a scan} */
    public static byte[] beginning() {
        return PREFIX.clone();
    }

    /** Computes corrections for the next batch of records. */
    static Corrections next(Stave store, byte[] after, ExpiryTimeBase times) {
        List<ServiceTransaction> changes = new ArrayList<>();
        try (Range.Cursor<Entry> records = store.prefix(PREFIX).after(after).entries()) {
            for (int count = 1; records.hasNext(); count++) {
                Entry record = records.next();
                Value value = ValueCodec.decode(ByteBuffer.wrap(record.value()), record.version());
                correct(store, NamespacedKey.ofStored(record.key()), value, times, changes);
                if (count == BATCH_SIZE) {
                    return new Corrections(changes, record.key());
                }
            }
        }
        return new Corrections(changes, null);
    }

    /** Computes corrections for the records that a transaction has written. */
    static List<ServiceTransaction> corrections(Stave store, ServiceTransaction remembered, ExpiryTimeBase times) {
        List<ServiceTransaction> changes = new ArrayList<>();
        for (Command put : remembered.commands()) {
            Value record = ApplyBatch.read(store, put.key());
            if (record != null) {
                correct(store, put.key(), record, times, changes);
            }
        }
        return changes;
    }

    private static void correct(
            Stave store, NamespacedKey place, Value record, ExpiryTimeBase times, List<ServiceTransaction> changes) {
        ByteBuffer fields = ByteBuffer.wrap(record.bytes());
        WallClockExpiry due = new WallClockExpiry(place.subject(), fields.getLong(), fields.getLong());
        ServiceTransaction change = due.follow(ApplyBatch.read(store, due.key), record.version(), times);
        if (change != null) {
            changes.add(change);
        }
    }

    /**
     * {@return the transaction that corrects the key's expiry, or null if it is right}
     *
     * @param value the key's value in log time, or null if it does not exist
     * @param version the version of this record
     */
    @Nullable
    ServiceTransaction follow(@Nullable Value value, long version, ExpiryTimeBase times) {
        if (value == null || value.expiry() != ofLog) {
            // The key has since been changed. Delete only this version of the record, as a newer one may be in flight.
            return ServiceTransaction.of(new Command.Delete(key.due(), Condition.version(version), false));
        }
        return Math.abs(times.of(timeOfDay) - ofLog) <= TOLERANCE_MILLIS
                ? null
                : new ServiceTransaction(
                        List.of(new SetExpiry(key, timeOfDay, SetExpiry.When.ALWAYS)),
                        List.of(new Requirement(key, Condition.version(value.version()))),
                        false,
                        null);
    }
}
