package io.stave.server.replica;

import io.stave.Batch;
import io.stave.BatchResult;
import io.stave.Change;
import io.stave.Changes;
import io.stave.Durability;
import io.stave.Entry;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Range;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.server.replica.codec.ValueCodec;
import io.stave.server.service.ChildShard;
import io.stave.server.service.ClearCommand;
import io.stave.server.service.Command;
import io.stave.server.service.Command.RaiseVersions;
import io.stave.server.service.ExpiryTimeBase;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The metadata of a {@link Replica}, as kept in its store, and the operations that seed a replica from existing data.
 *
 * @param index the index of the last applied entry, or 0
 * @param time that entry's timestamp in log time, the clock by which keys expire, in epoch milliseconds
 * @param slots the slots that the replica owns
 * @param epoch the number of cluster recoveries before the last version was assigned
 * @param behind the agreed number of milliseconds by which log time lags the wall clock
 * @param followed the log time until which deletes are recorded for the change feed
 */
public record ReplicaState(long index, long time, Slots slots, long epoch, long behind, long followed) {

    /**
     * The record of the applied position: format (1), index of the last entry (8), its time (8), and optionally a
     * {@link StoredUsage}. That depends on the node's quotas, and this is the only record that digests ignore. A
     * release that does not maintain the usage drops it with its first write.
     */
    static final NamespacedKey APPLIED =
            NamespacedKey.internal(NamespacedKey.SERVICE, "applied".getBytes(StandardCharsets.US_ASCII));

    private static final byte FORMAT = 1;
    private static final int APPLIED_LENGTH = 1 + 8 + 8;

    static final ReplicaState NONE = new ReplicaState(0, 0, Slots.ALL, 0, 0, 0);

    /**
     * Reads the state. Its index is 0 if the store does not belong to a replica.
     *
     * @throws ServiceException if a newer release wrote it
     */
    public static ReplicaState of(Stave store) {
        byte[] applied = store.get(APPLIED.stored());
        if (applied == null) {
            return NONE;
        }
        if (applied[0] != FORMAT) {
            throw new ServiceException(Reason.DAMAGED, "this replica's data was written by a newer release");
        }
        ByteBuffer fields = ByteBuffer.wrap(applied);
        return new ReplicaState(
                fields.getLong(1),
                fields.getLong(1 + Long.BYTES),
                Slots.of(ApplyBatch.read(store, Slots.KEY)),
                Value.number(ApplyBatch.read(store, RaiseVersions.KEY)),
                Value.number(ApplyBatch.read(store, ExpiryTimeBase.BEHIND)),
                ReplicaChanges.markedUntil(store));
    }

    static boolean isChangedBy(Command command) {
        return command instanceof Command.SplitShard
                || command instanceof RaiseVersions
                || command.key().equals(ExpiryTimeBase.BEHIND)
                || ReplicaChanges.isMark(command.key());
    }

    /** Encodes the {@link #APPLIED} record. */
    byte[] applied() {
        return applied(null);
    }

    byte[] applied(@Nullable StoredUsage usage) {
        byte[] trailer = usage == null ? new byte[0] : usage.encode();
        return ByteBuffer.allocate(APPLIED_LENGTH + trailer.length)
                .put(FORMAT)
                .putLong(index)
                .putLong(time)
                .put(trailer)
                .array();
    }

    /** {@return the usage in a store's {@link #APPLIED} record, or null} */
    static @Nullable StoredUsage usage(Stave store) {
        byte[] applied = store.get(APPLIED.stored());
        return applied == null
                ? null
                : StoredUsage.decode(ByteBuffer.wrap(applied).position(APPLIED_LENGTH));
    }

    /** Returns this state at a later entry. */
    ReplicaState at(long next, long now) {
        return new ReplicaState(next, now, slots, epoch, behind, followed);
    }

    /** {@return whether deletes are recorded at this log time} */
    boolean isFollowed(long ofLog) {
        return ofLog < followed;
    }

    /** {@return the converter of client expiries at this log time} */
    public ExpiryTimeBase times(long ofLog) {
        return new ExpiryTimeBase(ofLog, behind);
    }

    /** {@return a log time as wall-clock time, in epoch milliseconds} */
    public long timeOfDay(long ofLog) {
        return ofLog + behind;
    }

    /** {@return the outcome of a transaction, with its log times converted to wall-clock times} */
    public Outcome timeOfDay(Outcome outcome, ServiceTransaction transaction) {
        return outcome.ahead(behind, transaction.commands());
    }

    /** {@return the highest version of the applied entries} */
    public long version() {
        return version(epoch, index);
    }

    /** {@return the version of a log index in an epoch} */
    public static long version(long epoch, long index) {
        return epoch * RaiseVersions.GAP + index;
    }

    /**
     * The version after which a successor of this data continues, or 0 if it is not a replica's. It leaves a large gap,
     * since the original cluster may have continued too.
     */
    long inherited() {
        return index == 0 ? 0 : version() + RaiseVersions.GAP;
    }

    /**
     * Turns a standalone server's store, or a backup of another replica, into a replica whose log starts after it.
     *
     * @param nodes the old cluster's membership records, which are deleted
     * @return the data's log index, or 0 if it is empty. It is at least the highest version ever assigned, since
     *     versions never decrease
     */
    public static long adopt(Path directory, NamespacedKey... nodes) {
        try (Stave store = Stave.open(directory)) {
            long inherited = of(store).inherited();
            if (inherited > 0) {
                for (NamespacedKey record : nodes) {
                    long unused = store.delete(record.stored());
                }
                ReplicaChanges.forget(store);
                long unused = store.delete(RaiseVersions.KEY.stored()); // The new log's index includes the epoch.
                return inherited + store.stats().lastVersion(); // A standalone server may have written to it since.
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
     * Turns a copy of a parent shard's data into the data of its child.
     *
     * @param directory a store that is not in use
     */
    public static void inherit(Path directory, ChildShard child) {
        InstantSource then = InstantSource.fixed(Instant.ofEpochMilli(child.time()));
        try (Stave store = Stave.open(
                directory,
                Options.defaults()
                        .durability(Durability.OS)
                        .mergePolicy(MergePolicy.manual())
                        .clock(then))) {
            inherit(store, child);
        }
    }

    /** Does the same for an open store, whose clock must show the time of the split. */
    public static void inherit(Stave store, ChildShard child) {
        Batch changes = new Batch();
        // Drop what the parent wrote after the split: all copies must start identical, whenever they were made.
        try (Changes.Cursor records =
                store.changes(new byte[] {NamespacedKey.IDEMPOTENCY}).putsOnly().after(splitSequence(store, child))) {
            for (Change record = records.next(Duration.ZERO); record != null; record = records.next(Duration.ZERO)) {
                ByteBuffer value = ByteBuffer.wrap(Objects.requireNonNull(record.value()));
                if (ValueCodec.decode(value, record.version()).version() > child.version()) {
                    changes.delete(record.key());
                }
            }
        }
        try (Range.Cursor<Entry> records =
                store.prefix(new byte[] {NamespacedKey.SERVICE}).entries()) {
            while (records.hasNext()) {
                Entry record = records.next();
                // Marks keep the change feed going, and hand-offs must not undo a drop.
                if (!ReplicaChanges.isMark(record, child.version())
                        && !NamespacedKey.ofStored(record.key()).startsWith(ClearCommand.DROPS.stored())) {
                    changes.delete(record.key());
                }
            }
        }
        put(Slots.KEY, child.slots().encode(), child, changes);
        // Without the epoch its first leader would raise the versions again, to those of the next recovery.
        put(RaiseVersions.KEY, child.epoch(), child, changes);
        put(ExpiryTimeBase.BEHIND, child.behind(), child, changes);
        changes.put(APPLIED.stored(), NONE.at(child.index(), child.time()).applied(usage(store)));
        BatchResult unused = store.apply(changes);
        store.sync();
    }

    /** The store sequence after which the parent's later writes are found; 0 if its record of the split is gone. */
    private static long splitSequence(Stave store, ChildShard child) {
        Long found = store.read(
                ChildShard.key(child.group()).stored(),
                (value, sequence) -> ValueCodec.decode(value, sequence).version() == child.version() ? sequence : 0);
        return found == null ? 0 : found;
    }

    private static void put(NamespacedKey key, long number, ChildShard child, Batch changes) {
        if (number != 0) { // Replicas of the first release start without the record.
            put(key, ByteBuffer.allocate(Long.BYTES).putLong(number).array(), child, changes);
        }
    }

    private static void put(NamespacedKey key, byte[] bytes, ChildShard child, Batch changes) {
        ByteBuffer encoded = ByteBuffer.allocate(ValueCodec.MAX_OVERHEAD + bytes.length);
        ValueCodec.encode(Value.of(bytes, null, child.time(), Value.NEVER, 0), child.version(), encoded);
        changes.put(ByteBuffer.wrap(key.stored()), encoded.flip(), WriteOptions.defaults());
    }
}
