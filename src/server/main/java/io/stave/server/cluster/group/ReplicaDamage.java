package io.stave.server.cluster.group;

import io.stave.server.cluster.wire.FollowerMode;
import java.util.concurrent.TimeUnit;

/**
 * The corruption that was found in one replica, and the state of its rebuild.
 *
 * <p>Damaged data is replaced with a snapshot from the leader, which must be newer than what the replica has applied.
 * So the replica pauses, has the leader take such a snapshot, and asks for it. The rest is an ordinary install, which
 * verifies the new files before it replaces the old ones. Nothing of this is stored: after a restart, the store reports
 * its damage again.
 */
public final class ReplicaDamage {

    /** A disk that needs more rebuilds than this, with less than a day between them, is failing. */
    static final int MAX_REBUILDS = 3;

    private static final long FORGET_NANOS = TimeUnit.DAYS.toNanos(1);
    private static final String PREFIX = "its disk has returned damaged data: ";

    private volatile String inData = "";
    private volatile String inLog = "";
    private volatile boolean rebuilding;

    /** Set while no healthy majority is known to have the data. */
    private volatile boolean keepsFiles;

    /** The term whose leader has a snapshot that is new enough; 0 if none is known. */
    private volatile long offeredIn;

    // Guarded by this.
    private int rebuilds;
    private long lastRebuiltNanos;

    /** Records damage in the replica's store or its snapshot. */
    public void foundInData(String what) {
        // The store's further sentences are advice for a store that has no peers.
        inData = PREFIX + what.replaceFirst("(?s)\\.( .*)?$", "");
    }

    /** Records damage in the group's entries of the Raft log. */
    public void foundInLog(String what) {
        inLog = PREFIX + what;
    }

    /** Describes the damage in the store or its snapshot; empty if none. */
    public String inData() {
        return inData;
    }

    /** Describes the damage in the log; empty if none. */
    public String inLog() {
        return inLog;
    }

    /** Whether the replica is paused for a rebuild, so that its peers have to serve its requests. */
    public boolean isRebuilding() {
        return rebuilding;
    }

    /**
     * Pauses the replica, unless its data has been replaced meanwhile. Returns whether this call has paused it.
     *
     * @param keep whether to keep the damaged files afterwards
     */
    public synchronized boolean beginRebuild(boolean keep) {
        keepsFiles = keep;
        boolean begins = !rebuilding && !inData.isEmpty();
        rebuilding |= begins;
        return begins;
    }

    /** Lets the replica follow the log again, damaged or not. */
    public synchronized void endRebuild() {
        rebuilding = false;
        offeredIn = 0;
    }

    /** Records whether the leader of this term has a snapshot that is new enough. */
    public synchronized void offered(long term, boolean isNewEnough) {
        offeredIn = rebuilding && isNewEnough ? term : 0;
    }

    /** Whether the files that a snapshot replaces are damaged, and must be kept. */
    boolean keepsFiles() {
        return keepsFiles && !inData.isEmpty();
    }

    FollowerMode followerMode(long term) {
        return !rebuilding
                ? FollowerMode.NORMAL
                : term == offeredIn ? FollowerMode.WANTS_SNAPSHOT : FollowerMode.PAUSED;
    }

    /** Records that a snapshot has replaced the data. Returns whether that was damaged. */
    synchronized boolean replaced(long nanos) {
        boolean wasDamaged = !inData.isEmpty();
        if (wasDamaged) {
            rebuilds = recentRebuilds(nanos) + 1;
            lastRebuiltNanos = nanos;
        }
        inData = "";
        endRebuild();
        return wasDamaged;
    }

    /** Whether the replica has been rebuilt so often that another rebuild would not last. */
    public synchronized boolean keepsRecurring(long nanos) {
        return recentRebuilds(nanos) >= MAX_REBUILDS;
    }

    private int recentRebuilds(long nanos) {
        return nanos - lastRebuiltNanos < FORGET_NANOS ? rebuilds : 0;
    }
}
