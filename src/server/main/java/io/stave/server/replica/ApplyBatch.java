package io.stave.server.replica;

import io.stave.Batch;
import io.stave.BatchResult;
import io.stave.Stave;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.replica.codec.ValueCodec;
import io.stave.server.service.ClearCommand;
import io.stave.server.service.Command;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.HandOff;
import io.stave.server.service.KeyState;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.ServiceTransaction.Requirement;
import io.stave.server.service.Value;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Applies a series of transactions in memory and collects their writes, which then go to the store as one batch. Each
 * transaction sees the uncommitted writes of the previous ones. Confined to the writing thread. {@link LocalApplyBatch}
 * and {@link ReplicatedApplyBatch} differ in how versions are assigned and where quotas are enforced.
 *
 * <p>Consecutive partial updates of a key, such as appends or changes to hash fields, are coalesced: the store receives
 * only the last state, and the value counts once towards the limits.
 */
abstract class ApplyBatch extends KeyState {

    /** The write limit of a transaction, which must fit into one store batch. */
    static final long MAX_WRITE_BYTES = 60L << 20;

    /** A batch is full at this size, which leaves the store room for one more transaction of maximum size. */
    private static final long BATCH_BYTES = 3 << 20;

    private static final byte[] EMPTY = {};

    /** An upper bound on the store's overhead per record. */
    private static final int RECORD_OVERHEAD = 28;

    final Stave store;
    final QuotaUsage usage;

    /** The time of the current transaction. */
    long now;

    /** The read limit of a transaction, whose values are all held in memory. */
    private final long maxReadBytes;

    /** The write limit of a transaction. */
    private final long maxWriteBytes;

    /** Whether the current command is conditional. */
    private boolean conditional;

    private boolean hasChunks;

    private @Nullable Namespace dropped;

    private long bytes;

    /** The total size of the values in the results. */
    private long read;

    /** The bytes that count towards {@link #maxWriteBytes} for the current transaction. */
    private long written;

    /** The position of the first write of the current transaction. */
    private int firstOfTransaction;

    /** The key that the current command updates in part, so that its write is replaceable; otherwise null. */
    private @Nullable NamespacedKey updated;

    private final List<Write> writes = new ArrayList<>();

    /** The newest write of each key. */
    private final Map<NamespacedKey, Write> latest = new HashMap<>();

    ApplyBatch(Stave store, QuotaUsage usage, long now, long readLimit, long writeLimit) {
        this.store = store;
        this.usage = usage;
        this.now = now;
        this.maxReadBytes = readLimit;
        this.maxWriteBytes = writeLimit;
    }

    /** Called for each write. Throws if it exceeds the namespace's quota. */
    abstract void onWrite(Write write);

    /** Called with the writes of a transaction that is rolled back. */
    void onUndo(List<Write> undone) {}

    /** Whether the store holds a key that this batch has not written. */
    abstract boolean isStored(NamespacedKey key);

    /** The distance from a write to the next one to be added, or {@link IdempotencyRecords#SAME_VERSION}. */
    abstract int writesSince(Write write);

    /** Called after the batch has been written to the store. */
    abstract void committed(BatchResult result);

    /** The leader's flags for the current entry, as defined by {@link TransactionCodec}. */
    int notes() {
        return 0;
    }

    /**
     * Whether the limits of a transaction count a repeatedly updated value once. This decides which transactions are
     * refused, so all replicas must agree on it for each entry.
     */
    boolean countsValuesOnce() {
        return true;
    }

    /** Whether the result of a single command is consumed on this thread before the next command is applied. */
    boolean consumesResultsAtOnce() {
        return false;
    }

    /** Whether deletes and expiring puts are recorded for a cluster's change feed. */
    boolean isFollowed() {
        return false;
    }

    /**
     * Applies a transaction. One that is rejected or fails has no effect.
     *
     * @return the outcome, whose versions are known after {@link Replica#commit}
     */
    Outcome apply(ServiceTransaction transaction) {
        int before = writes.size();
        firstOfTransaction = before;
        written = 0;
        boolean applied = false;
        try {
            Outcome outcome = transaction.idempotency() == null
                    ? evaluate(transaction)
                    : IdempotencyRecords.once(transaction.idempotency(), this, () -> evaluate(transaction));
            applied = true;
            return outcome;
        } finally {
            if (!applied) {
                undo(before);
            }
        }
    }

    private Outcome evaluate(ServiceTransaction transaction) {
        int place = 0;
        for (Requirement requirement : transaction.requirements()) {
            if (!requirement.condition().holds(get(requirement.key()))) {
                return new Outcome(false, place, List.of());
            }
            place++;
        }
        List<Command> commands = transaction.commands();
        if (commands.size() == 1) {
            Result result = apply(commands.get(0), transaction);
            boolean applied = result.done() || !transaction.allOrNothing();
            return new Outcome(applied, applied ? -1 : place, List.of(result));
        }
        int before = writes.size();
        List<Result> results = new ArrayList<>(commands.size());
        long readBefore = read;
        for (Command command : commands) {
            Result result = apply(command, transaction);
            results.add(result);
            if (read - readBefore > maxReadBytes) {
                throw new ServiceException(
                        Reason.VALUE_TOO_LONG,
                        "the values total more than " + maxReadBytes + " bytes; request fewer at a time");
            }
            if (transaction.allOrNothing() && !result.done()) {
                undo(before);
                return new Outcome(false, place, results);
            }
            place++;
        }
        return new Outcome(true, -1, results);
    }

    private Result apply(Command command, ServiceTransaction transaction) {
        conditional = command.isConditional() || !transaction.requirements().isEmpty();
        updated = transaction.idempotency() == null && isCoalesced(command) ? command.key() : null;
        if (updated == null && !consumesResultsAtOnce()) {
            keepEarlierUpdate(command.key());
        }
        Result result = command.apply(this);
        if (command instanceof SetExpiry && countsValuesOnce()) {
            return result.withoutValue();
        }
        Value value = result.value();
        if (value != null) {
            boolean staysHere =
                    consumesResultsAtOnce() && transaction.commands().size() == 1;
            read += staysHere ? value.inlineLength() : value.bytes().length;
        }
        return result;
    }

    /** An expiry change joins a series of partial updates, because clients often follow each update with one. */
    private boolean isCoalesced(Command command) {
        if (!(command instanceof SetExpiry)) {
            return command.isPartialUpdate();
        }
        Write previous = latest.get(command.key());
        return previous != null && previous.replaceable && (consumesResultsAtOnce() || isOfTransaction(previous));
    }

    /** Another client may be about to see the value and its version, so the store must receive that very state. */
    private void keepEarlierUpdate(NamespacedKey key) {
        Write earlier = latest.get(key);
        if (earlier != null && earlier.replaceable && earlier.value != null && !isOfTransaction(earlier)) {
            earlier.replaceable = false;
            earlier.value.detach();
        }
    }

    private boolean isOfTransaction(Write write) {
        return write.position >= firstOfTransaction;
    }

    /** Rolls back all writes after a failed commit. */
    void undo() {
        undo(0);
    }

    void undo(int size) {
        if (writes.size() > size) {
            List<Write> undone = writes.subList(size, writes.size());
            onUndo(undone);
            for (int i = undone.size() - 1; i >= 0; i--) {
                Write write = undone.get(i);
                latest.compute(write.key, (key, unused) -> write.previous);
            }
            undone.clear();
        }
    }

    /** An upper bound on the batch's size. It includes transactions that were rolled back. */
    public long bytes() {
        return bytes;
    }

    /** Whether enough has been written or read that the batch should be committed. */
    boolean isFull() {
        return bytes + read >= BATCH_BYTES;
    }

    /** All writes in order. */
    List<Write> writes() {
        return writes;
    }

    boolean isEmpty() {
        return writes.isEmpty();
    }

    /** Drops a namespace with this batch. Reads do not reflect that, so no transaction may follow before the commit. */
    void drop(Namespace namespace) {
        dropped = namespace;
    }

    @Nullable
    Namespace dropped() {
        return dropped;
    }

    /** Whether the batch writes chunks. */
    boolean hasChunks() {
        return hasChunks;
    }

    /** Whether a write is superseded by a later write of its key, and so never reaches the store. */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    boolean isReplaced(Write write) {
        return write.replaceable && newest(write) != write;
    }

    /** The last write of the same key. */
    Write newest(Write write) {
        return latest.getOrDefault(write.key, write);
    }

    /** Encodes the writes as a store batch. */
    Batch batch(BatchEncoder encoder) {
        return encoder.encode(this);
    }

    @Override
    public long now() {
        return now;
    }

    @Override
    @Nullable
    public Value get(NamespacedKey key) {
        Write write = latest.get(key);
        Value value = write != null ? write.value : stored(key);
        return value == null || value.hasExpired(now) ? null : value;
    }

    /** Reads a key that this batch has not written from the store, even if it has expired. */
    @Nullable
    Value stored(NamespacedKey key) {
        return read(store, key);
    }

    static @Nullable Value read(Stave store, NamespacedKey key) {
        return store.read(key.stored(), ValueCodec::decode);
    }

    @Override
    public boolean has(NamespacedKey key) {
        Write write = latest.get(key);
        if (write != null) {
            return write.value != null && !write.value.hasExpired(now);
        }
        return isStored(key);
    }

    @Override
    public Write put(NamespacedKey key, Value value) {
        if (conditional && (notes() & TransactionCodec.NOTES_CONDITIONS) != 0 && !key.isInternal()) {
            value.markConditional();
        }
        Write write = add(new Write(key, value));
        if (value.expiry() != Value.NEVER || value.written() != now) {
            noteNow(key, isFollowed());
        }
        return write;
    }

    @Override
    public Write delete(NamespacedKey key) {
        Write write = add(new Write(key, null));
        noteNow(key, isFollowed());
        return write;
    }

    @Override
    public Result execute(ClearCommand command) {
        return new NamespaceClearing(this).apply(command);
    }

    @Override
    public void onMissedDelete(NamespacedKey key) {
        noteNow(key, false);
    }

    private void noteNow(NamespacedKey key, boolean always) {
        if ((always || (notes() & TransactionCodec.NOTES_TIMES) != 0) && !key.isInternal()) {
            Write unused = noteWrite(key, now);
        }
    }

    @Override
    public Write noteWrite(NamespacedKey key, long time) {
        byte[] says = isFollowed() ? StoredChanges.absentFrom(get(key)) : EMPTY;
        long from = isFollowed() ? Math.max(time, now) : time;
        return add(new Write(key.lastWrite(), Value.of(says, null, time, from + HandOff.DELETE_RETENTION_MILLIS, 0)));
    }

    @Override
    public long lastWrite(NamespacedKey key, long behind) {
        long ofKey = Math.max(written(get(key), behind), written(get(key.lastWrite()), behind));
        return Math.max(ofKey, written(get(ClearCommand.lastDrop(key.namespace())), behind));
    }

    private static long written(@Nullable Value value, long behind) {
        return value == null || value.version() <= behind ? 0 : value.written();
    }

    /** An upper bound on the stored size of a value. */
    private static long stored(@Nullable Value value) {
        if (value == null) {
            return 0;
        }
        String type = value.contentType();
        return (long) ValueCodec.OVERHEAD + (type == null ? 0 : type.length()) + value.inlineLength();
    }

    private Write add(Write write) {
        Write previous = latest.get(write.key);
        write.previous = previous;
        write.position = writes.size();
        write.replaceable = updated != null && updated.equals(write.key);
        long size = RECORD_OVERHEAD + write.key.stored().length + stored(write.value);
        long shared = previous == null ? 0 : sharedBytes(previous, write);
        bytes += size - shared;
        written += countsValuesOnce() && previous != null && isOfTransaction(previous) ? size - shared : size;
        if (written > maxWriteBytes) {
            throw new ServiceException(
                    Reason.VALUE_TOO_LONG,
                    "the transaction would write more than " + maxWriteBytes + " bytes; send less at a time");
        }
        write.time = now;
        onWrite(write);
        hasChunks |= write.key.isPlain();
        if (write.value != null && !write.replaceable) {
            write.value.detach();
        }
        if (previous != null && previous.value != null) {
            previous.value = previous.value.superseded();
        }
        writes.add(write);
        latest.put(write.key, write);
        return write;
    }

    /** {@return the bytes of a write that were counted for the previous one, because both update the same buffer} */
    private static long sharedBytes(Write previous, Write write) {
        return previous.replaceable && write.replaceable ? Math.min(stored(previous.value), stored(write.value)) : 0;
    }

    /** Drops the values after a commit. Results keep their writes for the versions alone. */
    void release() {
        for (Write write : writes) {
            if (write.value != null && !isReplaced(write)) {
                write.value.detach();
            }
            write.value = null;
            write.previous = null;
        }
    }
}
