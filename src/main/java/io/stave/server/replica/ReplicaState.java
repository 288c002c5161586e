package io.stave.server.replica;

import io.stave.Batch;
import io.stave.BatchResult;
import io.stave.Durability;
import io.stave.Entry;
import io.stave.Options;
import io.stave.Range;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.server.replica.codec.StoredForm;
import io.stave.server.service.Command;
import io.stave.server.service.Command.RaiseVersions;
import io.stave.server.service.Key;
import io.stave.server.service.Offspring;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Slots;
import io.stave.server.service.Times;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;

/**
 * What the store of a {@link Replica} says of it, and how others begin with its data.
 *
 * @param index of the last entry of the log that is in the store; 0 if there is none
 * @param time of that entry, in milliseconds since 1970
 * @param slots whose keys the replica has
 * @param epoch how often the cluster had gone on without lost nodes when it gave the last version that is here
 * @param behind by how many milliseconds the time of the log is behind the time of day, as the nodes have agreed
 * @param followed until when deletes are noted for those who follow the changes, by the time of the log
 */
public record ReplicaState(long index, long time, Slots slots, long epoch, long behind, long followed) {

    /** How far the log is applied: form (1), index of the last entry (8), its time (8). */
    static final Key APPLIED = Key.ofService(Key.SERVICE, "applied".getBytes(StandardCharsets.US_ASCII));

    private static final byte FORM = 1;
    private static final int APPLIED_LENGTH = 1 + 8 + 8;

    static final ReplicaState NONE = new ReplicaState(0, 0, Slots.ALL, 0, 0, 0);

    /**
     * Reads it; its index is 0 if the store is no replica's.
     *
     * @throws ServiceException if a later release has written it
     */
    public static ReplicaState of(Stave store) {
        byte[] applied = store.get(APPLIED.stored());
        if (applied == null) {
            return NONE;
        }
        if (applied[0] != FORM) {
            throw new ServiceException(Reason.DAMAGED, "the data of a replica was written by a newer release");
        }
        ByteBuffer fields = ByteBuffer.wrap(applied);
        return new ReplicaState(
                fields.getLong(1),
                fields.getLong(1 + Long.BYTES),
                Slots.of(Round.read(store, Slots.KEY)),
                Value.number(Round.read(store, RaiseVersions.KEY)),
                Value.number(Round.read(store, Times.BEHIND)),
                ReplicaChanges.markedUntil(store));
    }

    static boolean isChangedBy(Command command) {
        return command instanceof Command.Divide
                || command instanceof RaiseVersions
                || command.key().equals(Times.BEHIND)
                || ReplicaChanges.isMark(command.key());
    }

    /** The record {@link #APPLIED}. */
    byte[] applied() {
        return ByteBuffer.allocate(APPLIED_LENGTH)
                .put(FORM)
                .putLong(index)
                .putLong(time)
                .array();
    }

    /** The same behind another entry. */
    ReplicaState at(long next, long now) {
        return new ReplicaState(next, now, slots, epoch, behind, followed);
    }

    /** {@return whether deletes are noted, if it is so late in the log} */
    boolean isFollowed(long ofLog) {
        return ofLog < followed;
    }

    /** {@return how the log has times that somebody gives, if it is so late there} */
    public Times times(long ofLog) {
        return new Times(ofLog, behind);
    }

    /** {@return a time of the log as the time of day, in milliseconds since 1970} */
    public long timeOfDay(long ofLog) {
        return ofLog + behind;
    }

    /** {@return the outcome of a transaction, with its log times converted to wall-clock times} */
    public Outcome timeOfDay(Outcome outcome, Transaction transaction) {
        return outcome.ahead(behind, transaction.commands());
    }

    /** {@return the highest version that the entries up to the last one have} */
    public long version() {
        return version(epoch, index);
    }

    /** {@return the same of a log whose cluster has gone on so often without lost nodes} */
    public static long version(long epoch, long index) {
        return epoch * RaiseVersions.GAP + index;
    }

    /**
     * Behind which version those go on who begin with the data: far above, for the others may have gone on too; 0 if it
     * is no replica's.
     */
    long inherited() {
        return index == 0 ? 0 : version() + RaiseVersions.GAP;
    }

    /**
     * Makes a replica of the store of a service that ran on one machine, or of the backup of another replica; the log
     * goes on behind it.
     *
     * @param nodes records about the nodes of the other cluster, which say nothing of the new one
     * @return the index at which the data is, 0 if there is none: as high as the highest version that was given to
     *     anybody, for versions never go back
     */
    public static long adopt(Path directory, Key... nodes) {
        try (Stave store = Stave.open(directory)) {
            long inherited = of(store).inherited();
            if (inherited > 0) {
                for (Key record : nodes) {
                    long unused = store.delete(record.stored());
                }
                ReplicaChanges.forget(store);
                long unused = store.delete(RaiseVersions.KEY.stored()); // The new log begins with the version.
                return inherited + store.stats().lastVersion(); // A server on its own may have gone on with it.
            }
            long last = store.stats().lastVersion();
            if (last > 0) {
                long unused = store.put(
                        APPLIED.stored(),
                        NONE.at(last, System.currentTimeMillis()).applied());
            }
            return last;
        }
    }

    /**
     * Makes a copy of the data of a group that of a new one, which has got some of its slots.
     *
     * @param directory a store that nobody uses
     */
    public static void inherit(Path directory, Offspring offspring) {
        InstantSource then = InstantSource.fixed(Instant.ofEpochMilli(offspring.time()));
        try (Stave store = Stave.open(
                directory, Options.defaults().durability(Durability.OS).clock(then))) {
            inherit(store, offspring);
        }
    }

    /** Likewise, where the clock of the store says when the group was made. */
    public static void inherit(Stave store, Offspring offspring) {
        Batch changes = new Batch();
        // What has changed since is another group's: all copies have to begin alike, whenever they were made.
        try (Range.Cursor<Entry> records =
                store.prefix(new byte[] {Key.IDEMPOTENCY}).entries()) {
            while (records.hasNext()) {
                Entry record = records.next();
                if (StoredForm.decode(ByteBuffer.wrap(record.value()), record.version())
                                .version()
                        > offspring.version()) {
                    changes.delete(record.key());
                }
            }
        }
        try (Range.Cursor<Entry> records =
                store.prefix(new byte[] {Key.SERVICE}).entries()) {
            while (records.hasNext()) {
                Entry record = records.next();
                if (!ReplicaChanges.isMark(record, offspring.version())) { // Its changes are followed as before.
                    changes.delete(record.key());
                }
            }
        }
        put(Slots.KEY, offspring.slots().encode(), offspring, changes);
        // Without the epoch its first leader would raise the versions again, to those of the next recovery.
        put(RaiseVersions.KEY, offspring.epoch(), offspring, changes);
        put(Times.BEHIND, offspring.behind(), offspring, changes);
        changes.put(
                APPLIED.stored(), NONE.at(offspring.index(), offspring.time()).applied());
        BatchResult unused = store.apply(changes);
        store.sync();
    }

    private static void put(Key key, long number, Offspring offspring, Batch changes) {
        if (number != 0) { // Replicas of the first release begin without the record.
            put(key, ByteBuffer.allocate(Long.BYTES).putLong(number).array(), offspring, changes);
        }
    }

    private static void put(Key key, byte[] bytes, Offspring offspring, Batch changes) {
        ByteBuffer encoded = ByteBuffer.allocate(StoredForm.MAX_OVERHEAD + bytes.length);
        StoredForm.encode(Value.of(bytes, null, offspring.time(), Value.NEVER, 0), offspring.version(), encoded);
        changes.put(ByteBuffer.wrap(key.stored()), encoded.flip(), WriteOptions.defaults());
    }
}
