package io.stave.server.cluster.group;

import io.stave.server.cluster.node.HandOffStore;
import io.stave.server.replica.codec.TransactionCodec;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Tracks whether any node may be accepting hand-offs: writes that a node without a majority stores locally and delivers
 * to the leader later.
 *
 * <p>A late hand-off must not resurrect a key that was deleted in the meantime, so while hand-offs are possible, every
 * delete leaves a timestamped tombstone. To avoid that cost, the leader omits them while all nodes report that they are
 * <i>quiet</i>: they hold no hand-offs and are not about to accept any. A node stops reporting that four seconds before
 * it accepts its first hand-off ({@link GroupReachability}), and a report is valid for only three seconds, so the
 * tombstones resume in time.
 */
public final class HandOffTracker {

    private static final long REPORT_VALIDITY_NANOS = TimeUnit.SECONDS.toNanos(3);

    /** Reported by a node that cannot deliver all the hand-offs it has accepted. */
    public static final long UNSETTLED = -1;

    /**
     * Deletes are recorded for this long after the last doubt: a node that has left may have copied hand-offs to
     * another.
     */
    private static final long COOLDOWN_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final LongSupplier nanos;
    private final HandOffStore store;
    private final ConcurrentMap<Integer, GroupReachability> contacts = new ConcurrentHashMap<>();

    private volatile boolean isSupported;
    private volatile long settled;
    private volatile long quietUntil;

    // Confined to the thread that polls the peers.
    private long lastDoubt;

    HandOffTracker(LongSupplier nanos, HandOffStore store) {
        this.nanos = nanos;
        this.store = store;
        this.quietUntil = nanos.getAsLong();
        this.lastDoubt = quietUntil;
    }

    public HandOffStore store() {
        return store;
    }

    /** This node's view of whether a group is reachable. */
    public GroupReachability contact(int group) {
        return contacts.computeIfAbsent(group, number -> new GroupReachability(nanos, number == GroupContext.HOME));
    }

    /** Makes requests wait for elections again, because the cluster is recovering from a loss of quorum. */
    public void expectLeaders() {
        contacts.values().forEach(GroupReachability::expectLeader);
    }

    /** Sets whether all nodes support hand-offs. */
    public void setSupported(boolean byAll) {
        isSupported = byAll;
    }

    public boolean isSupported() {
        return isSupported;
    }

    /**
     * Records that no hand-off this node accepted up to {@code time} is still pending.
     *
     * @param time a log time, or {@link #UNSETTLED} to make peers deliver their copies
     */
    public void settled(long time) {
        settled = time;
    }

    public long settled() {
        return settled;
    }

    /** Whether this node has no pending hand-offs and will accept none in the next few seconds. */
    public boolean isQuiet() {
        return store.isLoaded()
                && store.waitingCount() == 0
                && contacts.values().stream().noneMatch(GroupReachability::isInDoubt);
    }

    /**
     * Called once per second with the result of polling the peers.
     *
     * @param age the age of the oldest peer report in nanoseconds; {@link Long#MAX_VALUE} if a peer has not reported
     *     that it is quiet
     */
    public void onPeerReports(long age) {
        long now = nanos.getAsLong();
        if (age > REPORT_VALIDITY_NANOS || !isQuiet()) {
            lastDoubt = now;
        }
        quietUntil = now - lastDoubt > COOLDOWN_NANOS ? now + REPORT_VALIDITY_NANOS - age : now;
    }

    /** The flags for an entry appended now, as passed to {@link TransactionCodec#stamp}. */
    int entryFlags() {
        return !isSupported
                ? 0
                : nanos.getAsLong() - quietUntil < 0
                        ? TransactionCodec.NOTES_CONDITIONS
                        : TransactionCodec.NOTES_CONDITIONS | TransactionCodec.NOTES_TIMES;
    }
}
