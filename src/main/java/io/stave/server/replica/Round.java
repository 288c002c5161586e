package io.stave.server.replica;

import io.stave.Batch;
import io.stave.BatchResult;
import io.stave.Stave;
import io.stave.server.replica.codec.StoredForm;
import io.stave.server.replica.codec.TransactionForm;
import io.stave.server.service.Command;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.HandOff;
import io.stave.server.service.Key;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.State;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Transaction.Requirement;
import io.stave.server.service.Value;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Transactions that reach the store as one batch. Each sees what those before it have written, though nothing is in the
 * store yet. For the only thread that writes. {@link LocalRound} and {@link LogRound} differ in who numbers the writes,
 * and in who judges how much a namespace may have.
 *
 * <p>Consecutive partial updates of a key are coalesced: the store receives only the last state, and the value counts
 * once towards the limits.
 */
abstract class Round extends State {

    /** So many bytes a transaction may write at most, for they have to fit into a batch. */
    static final long MOST_WRITTEN = 60L << 20;

    /** When a batch has so many bytes it is full: the store takes them and those of the longest transaction. */
    private static final long BATCH_BYTES = 3 << 20;

    private static final byte[] NOTHING = {};

    /** The most that the store counts for a record beside its key and value. */
    private static final int RECORD_OVERHEAD = 28;

    final Stave store;
    final Usage usage;

    /** What time it is for the transaction whose turn it is. */
    long now;

    /** How many bytes of values a transaction may read, for they are all in memory at the end. */
    private final long mostRead;

    /** How many it may write. */
    private final long mostWritten;

    /** Whether the command whose turn it is has a condition. */
    private boolean conditional;

    private boolean hasChunks;

    private long bytes;

    /** Bytes of values that the answers have. */
    private long read;

    /** The bytes that count towards {@link #mostWritten} for the current transaction. */
    private long written;

    /** The position of the first write of the current transaction. */
    private int firstOfTransaction;

    /** The key that the current command updates in part, so that its write is replaceable; otherwise null. */
    private @Nullable Key updated;

    private final List<Write> writes = new ArrayList<>();

    /** The newest write of each key. */
    private final Map<Key, Write> latest = new HashMap<>();

    Round(Stave store, Usage usage, long now, long mostRead, long mostWritten) {
        this.store = store;
        this.usage = usage;
        this.now = now;
        this.mostRead = mostRead;
        this.mostWritten = mostWritten;
    }

    /** Takes a write; throws if the namespace may not have it. */
    abstract void take(Write write);

    /** Takes back writes of a transaction that does not take place. */
    void giveBack(List<Write> undone) {}

    /** Whether the store has a key that no transaction of this round has written. */
    abstract boolean isStored(Key key);

    /** How many writes later the next one comes, or {@link Repetitions#SAME_VERSION}. */
    abstract int writesSince(Write write);

    /** The store has taken the batch. */
    abstract void committed(BatchResult result);

    /** What a log wants to have noted for hand-offs, as {@link TransactionForm} has it. */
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

    /** Whether deletes, and what expires, are noted for those who follow the changes of a log. */
    boolean isFollowed() {
        return false;
    }

    /**
     * Applies a transaction. One that is refused or fails leaves nothing behind.
     *
     * @return what became of it; its versions are known after {@link Replica#commit}
     */
    Outcome apply(Transaction transaction) {
        int before = writes.size();
        firstOfTransaction = before;
        written = 0;
        boolean applied = false;
        try {
            Outcome outcome = transaction.idempotency() == null
                    ? evaluate(transaction)
                    : Repetitions.once(transaction.idempotency(), this, () -> evaluate(transaction));
            applied = true;
            return outcome;
        } finally {
            if (!applied) {
                undo(before);
            }
        }
    }

    private Outcome evaluate(Transaction transaction) {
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
            if (read - readBefore > mostRead) {
                throw new ServiceException(
                        Reason.VALUE_TOO_LONG,
                        "the values together have more than " + mostRead + " bytes; ask for fewer at a time");
            }
            if (transaction.allOrNothing() && !result.done()) {
                undo(before);
                return new Outcome(false, place, results);
            }
            place++;
        }
        return new Outcome(true, -1, results);
    }

    private Result apply(Command command, Transaction transaction) {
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
    private void keepEarlierUpdate(Key key) {
        Write earlier = latest.get(key);
        if (earlier != null && earlier.replaceable && earlier.value != null && !isOfTransaction(earlier)) {
            earlier.replaceable = false;
            earlier.value.detach();
        }
    }

    private boolean isOfTransaction(Write write) {
        return write.position >= firstOfTransaction;
    }

    /** Gives up all writes, where the store did not take them. */
    void undo() {
        undo(0);
    }

    void undo(int size) {
        if (writes.size() > size) {
            List<Write> undone = writes.subList(size, writes.size());
            giveBack(undone);
            for (int i = undone.size() - 1; i >= 0; i--) {
                Write write = undone.get(i);
                latest.compute(write.key, (key, unused) -> write.previous);
            }
            undone.clear();
        }
    }

    /** How many bytes a batch with all writes has at most, and with those of transactions that were undone. */
    public long bytes() {
        return bytes;
    }

    /** Whether so much was written, or read for the answers, that it should be committed before more is applied. */
    boolean isFull() {
        return bytes + read >= BATCH_BYTES;
    }

    /** All writes, in their order. */
    List<Write> writes() {
        return writes;
    }

    boolean isEmpty() {
        return writes.isEmpty();
    }

    /** Whether chunks of long values are among them. */
    boolean hasChunks() {
        return hasChunks;
    }

    /** Whether the store does not get a write, but a later one of the same key. */
    boolean isReplaced(Write write) {
        return write.replaceable && newest(write) != write;
    }

    /** The last write of the same key. */
    Write newest(Write write) {
        return latest.getOrDefault(write.key, write);
    }

    /** All writes, as the store takes them. */
    Batch batch(BatchEncoder encoder) {
        return encoder.encode(this);
    }

    @Override
    public long now() {
        return now;
    }

    @Override
    @Nullable
    public Value get(Key key) {
        Write write = latest.get(key);
        Value value = write != null ? write.value : stored(key);
        return value == null || value.hasExpired(now) ? null : value;
    }

    /** What the store has for a key that no transaction of this round has written, expired or not. */
    @Nullable
    Value stored(Key key) {
        return read(store, key);
    }

    static @Nullable Value read(Stave store, Key key) {
        return store.read(key.stored(), StoredForm::decode);
    }

    @Override
    public boolean has(Key key) {
        Write write = latest.get(key);
        if (write != null) {
            return write.value != null && !write.value.hasExpired(now);
        }
        return isStored(key);
    }

    @Override
    public Write put(Key key, Value value) {
        if (conditional && (notes() & TransactionForm.NOTES_CONDITIONS) != 0 && !key.isOfService()) {
            value.underCondition();
        }
        Write write = add(new Write(key, value));
        if (value.expiry() != Value.NEVER || value.written() != now) {
            noteNow(key, isFollowed());
        }
        return write;
    }

    @Override
    public Write delete(Key key) {
        Write write = add(new Write(key, null));
        noteNow(key, isFollowed());
        return write;
    }

    @Override
    public void missed(Key key) {
        noteNow(key, false);
    }

    private void noteNow(Key key, boolean always) {
        if ((always || (notes() & TransactionForm.NOTES_TIMES) != 0) && !key.isOfService()) {
            Write unused = noteWrite(key, now);
        }
    }

    @Override
    public Write noteWrite(Key key, long time) {
        byte[] says = isFollowed() ? StoredChanges.absentFrom(get(key)) : NOTHING;
        long from = isFollowed() ? Math.max(time, now) : time;
        return add(new Write(key.lastWrite(), Value.of(says, null, time, from + HandOff.REMEMBERED_MILLIS, 0)));
    }

    @Override
    public long lastWrite(Key key, long behind) {
        return Math.max(written(get(key), behind), written(get(key.lastWrite()), behind));
    }

    private static long written(@Nullable Value value, long behind) {
        return value == null || value.version() <= behind ? 0 : value.written();
    }

    /** How many bytes the store gets of a value at most. */
    private static long stored(@Nullable Value value) {
        if (value == null) {
            return 0;
        }
        String type = value.contentType();
        return StoredForm.OVERHEAD + (type == null ? 0 : type.length()) + value.inlineLength();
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
        if (written > mostWritten) {
            throw new ServiceException(
                    Reason.VALUE_TOO_LONG,
                    "together this would write more than " + mostWritten + " bytes; send less at a time");
        }
        write.time = now;
        take(write);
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
