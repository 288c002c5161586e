package io.stave.server.cluster.machine;

import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * How much space this node and the others have left. Puts are refused before disks are so full that their nodes would
 * have to stop, and nothing could be deleted any more.
 */
public final class Space {

    /**
     * So much of a disk is left free for deletes, for the log of those who write them, and for the merges and snapshots
     * that free space, which all stores on it may begin at once: a tenth, or 1 GiB.
     */
    private static final int PART_RESERVED = 10;

    private static final long MOST_RESERVED = 1L << 30;

    private static final int MEASURED_AFTER = 4 << 20;

    private final Machine machine;

    /** How many bytes were appended since the disk was last looked at. */
    private final AtomicLong appended = new AtomicLong();

    private volatile long free;
    private volatile boolean isShort;
    private volatile boolean mostAreShort;

    public Space(Machine machine) {
        this.machine = machine;
        measure();
    }

    public void measure() {
        appended.set(0);
        try {
            free = machine.usableBytes();
            isShort = free < Math.min(MOST_RESERVED, machine.totalBytes() / PART_RESERVED);
        } catch (IOException e) {
            // What it was is the best guess.
        }
    }

    /** Takes note of bytes that go to the log. */
    public void appending(int bytes) {
        if (appended.addAndGet(bytes) > MEASURED_AFTER) {
            measure();
        }
    }

    public long free() {
        return free;
    }

    /** Whether this node has too little. */
    public boolean isShort() {
        return isShort;
    }

    /** Says whether a majority of the members has too little. */
    public void mostAreShort(boolean they) {
        mostAreShort = they;
    }

    public boolean mostAreShort() {
        return mostAreShort;
    }

    /** Why this node, if it leads, takes no puts; null if it does. */
    public @Nullable ServiceException refusal() {
        if (!isShort && !mostAreShort) {
            return null;
        }
        String whose = isShort ? "the leader's disk is" : "the disks of most nodes are";
        return new ServiceException(
                Reason.DISK_FULL,
                whose + " nearly full; nothing was written. Deletes are taken, and writes again when there is space");
    }
}
