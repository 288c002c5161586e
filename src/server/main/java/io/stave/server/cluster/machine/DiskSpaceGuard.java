package io.stave.server.cluster.machine;

import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Tracks free disk space on this node and its peers. Puts are rejected before disks fill up, because a node with a full
 * disk stops and can no longer even delete.
 */
public final class DiskSpaceGuard {

    /**
     * A tenth of the disk, at most 1 GiB, is reserved for deletes, their log entries, and the merges and snapshots that
     * free space, which all stores on the disk may start at once.
     */
    private static final int RESERVE_DIVISOR = 10;

    private static final long MAX_RESERVED_BYTES = 1L << 30;

    private static final int MEASURE_INTERVAL_BYTES = 4 << 20;

    private final NodeHost machine;

    /** Bytes appended since the last measurement. */
    private final AtomicLong appended = new AtomicLong();

    private volatile long free;
    private volatile boolean isLow;
    private volatile boolean majorityIsLow;

    public DiskSpaceGuard(NodeHost machine) {
        this.machine = machine;
        measure();
    }

    public void measure() {
        appended.set(0);
        try {
            free = machine.usableBytes();
            isLow = free < Math.min(MAX_RESERVED_BYTES, machine.totalBytes() / RESERVE_DIVISOR);
        } catch (IOException e) {
            // Keep the last measurement.
        }
    }

    /** Counts bytes appended to the log, and measures again when due. */
    public void appending(int bytes) {
        if (appended.addAndGet(bytes) > MEASURE_INTERVAL_BYTES) {
            measure();
        }
    }

    public long free() {
        return free;
    }

    /** Whether this node is low on space. */
    public boolean isLow() {
        return isLow;
    }

    /** Sets whether a majority of the members is low on space. */
    public void majorityIsLow(boolean they) {
        majorityIsLow = they;
    }

    public boolean majorityIsLow() {
        return majorityIsLow;
    }

    /** The error with which this node, as leader, rejects puts; null if there is enough space. */
    public @Nullable ServiceException refusal() {
        if (!isLow && !majorityIsLow) {
            return null;
        }
        String whose = isLow ? "the leader's disk is" : "the disks of most nodes are";
        return new ServiceException(
                Reason.DISK_FULL,
                whose
                        + " nearly full; nothing was written. Deletes are accepted; other writes resume when there is space");
    }
}
