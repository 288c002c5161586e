package io.stave.server.replica;

import io.stave.BatchResult;
import io.stave.Stave;
import io.stave.server.jvm.HeapBudget;
import io.stave.server.service.Command;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.Condition;
import io.stave.server.service.ExpiryTimeBase;
import io.stave.server.service.HashCommand;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Procedure;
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
 * An optimistic transaction in which one or more {@link Procedure}s, such as Lua scripts, run in sequence. It buffers
 * their writes and records the keys that they read. At the end, the writes are committed as one transaction on the
 * condition that none of those keys has changed.
 */
public final class TransactionDraft extends ApplyBatch implements Procedure.Data {

    private static final long MAX_READ_BYTES = HeapBudget.SCRIPT_READS.bytes();

    private static final long MAX_DRAFT_WRITE_BYTES =
            Math.min(ApplyBatch.MAX_WRITE_BYTES, HeapBudget.SCRIPT_WRITES.bytes());

    /** The approximate size of the objects that are kept for a key that was read, or for a command that wrote. */
    private static final int ENTRY_OVERHEAD = 128;

    /** The approximate size of the objects that a partial update keeps for each field or range that it changes. */
    private static final int EDIT_OVERHEAD = 192;

    private final ReplicaState state;

    /** The read set, with null for missing keys. Reads are repeatable. */
    private final Map<NamespacedKey, @Nullable Value> found = new HashMap<>();

    private final List<Requirement> requirements = new ArrayList<>();
    private final List<Command> changes = new ArrayList<>();
    private final List<Runnable> afterwards = new ArrayList<>();
    private long bytesAfterwards;
    private long bytesFound;
    private long bytesOfKeys;
    private long bytesOfEdits;
    private int expiries;

    // Where the current procedure's effects start.
    private int firstWrite;
    private int firstChange;
    private int firstAfterwards;
    private boolean contended;

    /**
     * Creates a draft.
     *
     * @param now the current log time
     */
    TransactionDraft(Stave store, QuotaUsage usage, ReplicaState state, long now) {
        super(store, usage, now, MAX_READ_BYTES, MAX_DRAFT_WRITE_BYTES);
        this.state = state;
    }

    @Override
    public long timeOfDay() {
        return state.timeOfDay(now);
    }

    @Override
    public Outcome execute(List<Command> commands) {
        ServiceTransaction transaction = new ServiceTransaction(commands, List.of(), false, null);
        if (!state.slots().has(transaction)) {
            throw new ServiceException(
                    Reason.CROSS_SLOT,
                    "a script uses keys in another shard; declare all its keys, and give them the same hash tag in "
                            + "braces, as in {user7}name and {user7}mail");
        }
        Outcome outcome = apply(transaction.at(new ExpiryTimeBase(now, state.behind())));
        for (int i = 0; i < commands.size(); i++) {
            if (outcome.results().get(i).write() != null) {
                changes.add(decided(commands.get(i)));
                bytesOfEdits += editBytes(commands.get(i));
                expiries += commands.get(i).hasTimes() ? 1 : 0;
            }
        }
        return outcome.ahead(state.behind(), commands);
    }

    /** {@return the memory that a partial update occupies in addition to the value, which counts once} */
    private static long editBytes(Command command) {
        long edits = 1;
        if (command instanceof HashCommand.SetFields set) {
            edits = set.fields().size();
        } else if (command instanceof HashCommand.DeleteFields delete) {
            edits = delete.names().size();
        }
        return command.isPartialUpdate() ? command.bytes() + edits * EDIT_OVERHEAD : 0;
    }

    /** Removes any condition that would depend on when the log applies the command. */
    private static Command decided(Command command) {
        return command instanceof SetExpiry change
                ? new SetExpiry(change.key(), change.expiry(), SetExpiry.When.ALWAYS)
                : command;
    }

    /** Throws if a key has moved to another shard. */
    public void require(List<NamespacedKey> keys) {
        if (!keys.stream().allMatch(state.slots()::has)) {
            throw ReplicaReads.moved();
        }
    }

    /** {@return the number of effects so far: writing commands and deferred actions} */
    public int effects() {
        return changes.size() + afterwards.size();
    }

    /** {@return the number of writing commands so far} */
    public int commands() {
        return changes.size();
    }

    /** {@return the number of commands that set an expiry, including discarded ones} */
    public int expiries() {
        return expiries;
    }

    /** Starts the next procedure, which sees the writes of the previous ones. */
    public void next() {
        firstWrite = writes().size();
        firstChange = changes.size();
        firstAfterwards = afterwards.size();
        contended = true;
    }

    @Override
    public void afterwards(long bytes, Runnable action) {
        bytesAfterwards += bytes;
        afterwards.add(action);
    }

    /** Runs the deferred actions, once the transaction has been committed. */
    public void runAfterwards() {
        afterwards.forEach(Runnable::run);
    }

    @Override
    public void clear() {
        undo(firstWrite);
        changes.subList(firstChange, changes.size()).clear();
        afterwards.subList(firstAfterwards, afterwards.size()).clear();
    }

    @Override
    public long bytesHeld() {
        long entries = (long) found.size() + changes.size();
        return bytesFound + bytesOfKeys + bytesOfEdits + entries * ENTRY_OVERHEAD + bytes() + bytesAfterwards;
    }

    @Override
    public boolean isContended() {
        return contended;
    }

    @Override
    @Nullable
    Value stored(NamespacedKey key) {
        if (found.containsKey(key)) {
            return found.get(key);
        }
        Value value = read(store, key);
        bytesFound += value == null ? 0 : value.bytes().length;
        if (bytesFound > MAX_READ_BYTES) {
            throw new ServiceException(
                    Reason.VALUE_TOO_LONG, "a script may read " + MAX_READ_BYTES + " bytes of values at most");
        }
        found.put(key, value);
        bytesOfKeys += key.stored().length;
        requirements.add(new Requirement(
                key, value == null || value.hasExpired(now) ? Condition.ABSENT : Condition.version(value.version())));
        return value;
    }

    @Override
    boolean isStored(NamespacedKey key) {
        Value value = stored(key);
        return value != null && !value.hasExpired(now);
    }

    @Override
    boolean consumesResultsAtOnce() {
        return true;
    }

    @Override
    void onWrite(Write write) {
        if (usage.isLimited()) {
            usage.add(write, this);
        }
    }

    @Override
    void onUndo(List<Write> undone) {
        if (usage.isLimited()) {
            undone.forEach(usage::remove);
        }
    }

    @Override
    int writesSince(Write write) {
        return IdempotencyRecords.SAME_VERSION;
    }

    @Override
    void committed(BatchResult result) {
        throw new IllegalStateException("a draft must be committed through the log, not directly");
    }

    /** {@return the transaction to commit, which has no commands if nothing was written} */
    public ServiceTransaction transaction() {
        return new ServiceTransaction(List.copyOf(changes), List.copyOf(requirements), false, null);
    }
}
