package io.stave.server.replica;

import io.stave.BatchResult;
import io.stave.Stave;
import io.stave.server.runtime.HeapBudget;
import io.stave.server.service.Command;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.Condition;
import io.stave.server.service.HashCommand;
import io.stave.server.service.Key;
import io.stave.server.service.Procedure;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Times;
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
 * A round that nobody else sees, for a {@link Procedure}, or for several that run one after the other. It notes what
 * was read from the store, and the commands that have written something: both together are the transaction that the log
 * gets.
 */
public final class Draft extends Round implements Procedure.Data {

    private static final long MOST_READ = HeapBudget.SCRIPT_READS.bytes();

    private static final long MOST_WRITTEN = Math.min(Round.MOST_WRITTEN, HeapBudget.SCRIPT_WRITES.bytes());

    /** The approximate size of the objects that are kept for a key that was read, or for a command that wrote. */
    private static final int ENTRY_OVERHEAD = 128;

    /** The approximate size of the objects that a partial update keeps for each field or range that it changes. */
    private static final int EDIT_OVERHEAD = 192;

    private final ReplicaState state;

    /** What the store had; null in it for a key that it did not have. What was read once stays so. */
    private final Map<Key, @Nullable Value> found = new HashMap<>();

    private final List<Requirement> requirements = new ArrayList<>();
    private final List<Command> changes = new ArrayList<>();
    private final List<Runnable> afterwards = new ArrayList<>();
    private long bytesAfterwards;
    private long bytesFound;
    private long bytesOfKeys;
    private long bytesOfEdits;
    private int expiries;

    // Where the procedure began that runs now.
    private int firstWrite;
    private int firstChange;
    private int firstAfterwards;
    private boolean hurried;

    /**
     * Creates it.
     *
     * @param now by the clock of the log
     */
    Draft(Stave store, Usage usage, ReplicaState state, long now) {
        super(store, usage, now, MOST_READ, MOST_WRITTEN);
        this.state = state;
    }

    @Override
    public long timeOfDay() {
        return state.timeOfDay(now);
    }

    @Override
    public Outcome execute(List<Command> commands) {
        Transaction transaction = new Transaction(commands, List.of(), false, null);
        if (!state.slots().has(transaction)) {
            throw new ServiceException(
                    Reason.CROSS_SLOT,
                    "a script uses keys that lie in another shard; name all its keys, and give them the same part in "
                            + "braces, as in {user7}name and {user7}mail");
        }
        Outcome outcome = apply(transaction.at(new Times(now, state.behind())));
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

    /** The command without what depends on the time at which the log applies it. */
    private static Command decided(Command command) {
        return command instanceof SetExpiry change
                ? new SetExpiry(change.key(), change.expiry(), SetExpiry.When.ALWAYS)
                : command;
    }

    /** Checks that keys are here, for another shard may have got them. */
    public void require(List<Key> keys) {
        if (!keys.stream().allMatch(state.slots()::has)) {
            throw ReplicaReads.moved();
        }
    }

    /** {@return how many things are to be done so far: commands that write, and what follows them} */
    public int effects() {
        return changes.size() + afterwards.size();
    }

    /** {@return how many commands have given a key an expiry, also of those that were given up} */
    public int expiries() {
        return expiries;
    }

    /** Has another procedure go on with what those before it have written. */
    public void next() {
        firstWrite = writes().size();
        firstChange = changes.size();
        firstAfterwards = afterwards.size();
        hurried = true;
    }

    @Override
    public void afterwards(long bytes, Runnable action) {
        bytesAfterwards += bytes;
        afterwards.add(action);
    }

    /** Does what was to be done when the log has all changes. */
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
    public boolean isHurried() {
        return hurried;
    }

    @Override
    @Nullable
    Value stored(Key key) {
        if (found.containsKey(key)) {
            return found.get(key);
        }
        Value value = read(store, key);
        bytesFound += value == null ? 0 : value.bytes().length;
        if (bytesFound > MOST_READ) {
            throw new ServiceException(
                    Reason.VALUE_TOO_LONG, "a script may read " + MOST_READ + " bytes of values, and this is more");
        }
        found.put(key, value);
        bytesOfKeys += key.stored().length;
        requirements.add(new Requirement(
                key, value == null || value.hasExpired(now) ? Condition.ABSENT : Condition.version(value.version())));
        return value;
    }

    @Override
    boolean isStored(Key key) {
        Value value = stored(key);
        return value != null && !value.hasExpired(now);
    }

    @Override
    boolean consumesResultsAtOnce() {
        return true;
    }

    @Override
    void take(Write write) {
        if (usage.isLimited()) {
            usage.add(write, this);
        }
    }

    @Override
    void giveBack(List<Write> undone) {
        if (usage.isLimited()) {
            undone.forEach(usage::remove);
        }
    }

    @Override
    int writesSince(Write write) {
        return Repetitions.SAME_VERSION;
    }

    @Override
    void committed(BatchResult result) {
        throw new IllegalStateException("a draft is not committed");
    }

    /** {@return what the log is to apply; without commands if nothing was written} */
    public Transaction transaction() {
        return new Transaction(List.copyOf(changes), List.copyOf(requirements), false, null);
    }
}
