package io.stave.engine.write;

import io.stave.engine.log.GroupRecords;
import java.util.ArrayDeque;
import java.util.Iterator;
import org.jspecify.annotations.Nullable;

/**
 * The groups of the {@link WriteQueue}, oldest first: the one being committed, full ones and those of one large
 * request, and the one that gathers. Guarded by the queue's lock.
 */
final class GroupQueue {

    /**
     * The maximum buffer capacity that is remembered for later groups, in bytes: enough for the longest value and for
     * two alternating groups. Most of it is only weakly reachable, see {@link GroupRecords}.
     */
    private static final int MAX_KEPT = 18 << 20;

    private final int limit;
    private final ArrayDeque<WriteGroup> full = new ArrayDeque<>();
    private WriteGroup gathering = new WriteGroup(new GroupRecords(), false);
    private @Nullable WriteGroup committing;

    // Smallest first. At least one is left while no group is full, so that a leader can take the gathering group even
    // if
    // there is no memory for another.
    private final ArrayDeque<WriteGroup> free = new ArrayDeque<>();
    private long freeBytes;

    /** Creates an empty queue; {@code limit} is the most bytes of a group that holds more than one request. */
    GroupQueue(int limit) {
        this.limit = limit;
        keep(new WriteGroup(new GroupRecords(), false));
    }

    /** Returns the gathering group, or starts another one if {@code bytes} do not fit in. */
    WriteGroup groupFor(long bytes) {
        if (!gathering.records.hasRoom(bytes, limit)) {
            startNextGroup();
        }
        return gathering;
    }

    /** Queues the gathering group and starts another one. If there is no memory for that, nothing has changed. */
    private void startNextGroup() {
        WriteGroup next = free.isEmpty() ? new WriteGroup(new GroupRecords(), false) : take(free.getFirst());
        full.add(gathering);
        gathering = next;
    }

    private WriteGroup take(WriteGroup unused) {
        free.remove(unused);
        freeBytes -= unused.records.capacity();
        return unused;
    }

    /** Memory for a large request, which is copied before it joins; null if there is none to spare. */
    @Nullable
    GroupRecords spare() {
        return free.size() > 1 ? take(free.getLast()).records : null;
    }

    /** Queues the records of a large request as a group of their own. */
    WriteGroup addLarge(GroupRecords records) {
        if (!gathering.isEmpty()) {
            startNextGroup();
        }
        WriteGroup group = new WriteGroup(records, true);
        full.add(group);
        return group;
    }

    /** The group to be committed next. */
    WriteGroup next() {
        WriteGroup oldest = full.peek();
        return oldest == null ? gathering : oldest;
    }

    /** Makes the next group the one that is being committed. */
    WriteGroup take() {
        if (full.isEmpty()) {
            startNextGroup();
        }
        WriteGroup taken = full.remove();
        committing = taken;
        return taken;
    }

    /** The group that is being committed, or null. */
    @Nullable
    WriteGroup committing() {
        return committing;
    }

    /** Ends the group that was being committed, and keeps its memory for another one. */
    void ended(WriteGroup group, boolean failed) {
        if (!group.large) {
            keep(group);
        } else if (!failed) { // else the request may try again with its records
            keep(new WriteGroup(group.records, false));
        }
        committing = null;
    }

    private void keep(WriteGroup unused) {
        int bytes = unused.records.capacity();
        if (freeBytes + bytes > MAX_KEPT) {
            return;
        }
        unused.clear();
        if (free.isEmpty() || bytes <= free.getFirst().records.capacity()) {
            free.addFirst(unused);
        } else {
            free.addLast(unused);
        }
        freeBytes += bytes;
    }

    /** Whether nothing waits to be committed. */
    boolean isEmpty() {
        return full.isEmpty() && gathering.isEmpty();
    }

    /** The newest group that holds a record of the key, or null. */
    @Nullable
    WriteGroup find(long high, int low) {
        if (gathering.records.find(high, low) >= 0) {
            return gathering;
        }
        for (Iterator<WriteGroup> newestFirst = full.descendingIterator(); newestFirst.hasNext(); ) {
            WriteGroup group = newestFirst.next();
            if (group.records.find(high, low) >= 0) {
                return group;
            }
        }
        return committing != null && committing.records.find(high, low) >= 0 ? committing : null;
    }
}
