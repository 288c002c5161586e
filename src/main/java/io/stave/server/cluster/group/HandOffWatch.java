package io.stave.server.cluster.group;

import io.stave.server.cluster.node.HandOffStore;
import io.stave.server.replica.codec.TransactionForm;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * What leaders have entries of the log note, so that hand-offs can be judged that come later.
 *
 * <p>While a node may take hand-offs, each delete leaves a record of its time. That ends when all nodes have said that
 * they take none, for it costs something. A node says otherwise four seconds before it takes the first
 * ({@link Contact}), and what it has said is believed for three.
 */
public final class HandOffWatch {

    private static final long BELIEVED_NANOS = TimeUnit.SECONDS.toNanos(3);

    /** What a node says that cannot send all that it has taken. */
    public static final long UNSETTLED = -1;

    /** The times are noted for so long after the last doubt: who has left may have given hand-offs to another node. */
    private static final long REST_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final LongSupplier nanos;
    private final HandOffStore store;
    private final ConcurrentMap<Integer, Contact> contacts = new ConcurrentHashMap<>();

    private volatile boolean isKnown;
    private volatile long settled;
    private volatile long calmUntil;

    // For the thread that asks the other nodes.
    private long doubted;

    /**
     * Creates it.
     *
     * @param nanos the monotonic clock
     * @param store the hand-offs that this node has
     */
    HandOffWatch(LongSupplier nanos, HandOffStore store) {
        this.nanos = nanos;
        this.store = store;
        this.calmUntil = nanos.getAsLong();
        this.doubted = calmUntil;
    }

    public HandOffStore store() {
        return store;
    }

    /** How this node reaches a group. */
    public Contact contact(int group) {
        return contacts.computeIfAbsent(group, number -> new Contact(nanos, number == GroupContext.HOME));
    }

    /** Has requests wait for elections again, for the cluster goes on without lost nodes. */
    public void expectLeaders() {
        contacts.values().forEach(Contact::expectLeader);
    }

    /** Says whether all nodes know hand-offs. */
    public void known(boolean byAll) {
        isKnown = byAll;
    }

    public boolean isKnown() {
        return isKnown;
    }

    /**
     * Says that all that this node has taken up to this time, in milliseconds since 1970, waits no more.
     *
     * @param time {@link #UNSETTLED} if other nodes are to send what they have a copy of
     */
    public void settled(long time) {
        settled = time;
    }

    public long settled() {
        return settled;
    }

    /** Whether this node takes no hand-offs within the next seconds, and has none that wait. */
    public boolean isCalm() {
        return store.isRead()
                && store.waitingCount() == 0
                && contacts.values().stream().noneMatch(Contact::isInDoubt);
    }

    /**
     * Takes note of what the others say; to be called once a second.
     *
     * @param age how many nanoseconds ago that node was asked that has been silent longest, or has not said that it is
     *     calm: then {@link Long#MAX_VALUE}
     */
    public void othersAreCalm(long age) {
        long now = nanos.getAsLong();
        if (age > BELIEVED_NANOS || !isCalm()) {
            doubted = now;
        }
        calmUntil = now - doubted > REST_NANOS ? now + BELIEVED_NANOS - age : now;
    }

    /** What an entry has to note that is appended now, as {@link TransactionForm#stamp} takes it. */
    int notes() {
        return !isKnown
                ? 0
                : nanos.getAsLong() - calmUntil < 0
                        ? TransactionForm.NOTES_CONDITIONS
                        : TransactionForm.NOTES_CONDITIONS | TransactionForm.NOTES_TIMES;
    }
}
