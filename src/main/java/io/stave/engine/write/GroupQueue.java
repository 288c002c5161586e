package io.stave.engine.write;

import io.stave.engine.common.KeyBytes;
import io.stave.engine.log.GroupRecords;
import io.stave.internal.Bounds;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The groups of the {@link WriteQueue}, oldest first: the one being committed, closed groups (full, or holding one
 * large request), and the one still gathering writes. Guarded by the queue's lock.
 */
final class GroupQueue {

    /**
     * The maximum total buffer capacity of the free list, in bytes: enough for the longest value and two alternating
     * groups. Most of it is only weakly reachable; see {@link GroupRecords}.
     */
    private static final int MAX_FREE_BYTES = 18 << 20;

    private final int limit;
    private final ArrayDeque<WriteGroup> full = new ArrayDeque<>();
    private WriteGroup gathering = new WriteGroup(new GroupRecords(), false);
    private @Nullable WriteGroup committing;

    // Free list, smallest first. It is never empty while no group is full, so the leader can always take the gathering
    // group without allocating.
    private final ArrayDeque<WriteGroup> free = new ArrayDeque<>();
    private long freeBytes;

    private long lastFailed;

    /** Whether an unfinished group begins a drop. */
    private boolean anyDrop;

    /** A drop that is admitted, but may not be published yet. */
    record PendingDrop(WriteGroup group, long sequence) {}

    /** Creates an empty queue. {@code limit} is the maximum size in bytes of a group with more than one request. */
    GroupQueue(int limit) {
        this.limit = limit;
        recycle(new WriteGroup(new GroupRecords(), false));
    }

    /** Returns the gathering group, first starting a new one if {@code bytes} do not fit. */
    WriteGroup groupFor(long bytes) {
        if (!gathering.records.hasRoom(bytes, limit)) {
            startNextGroup();
        }
        return gathering;
    }

    /** Closes the gathering group and starts a new one. Changes nothing if allocation fails. */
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

    /** Returns a spare buffer into which a large request can be copied before it joins, or null if there is none. */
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

    /** Returns the group to be committed next. */
    WriteGroup next() {
        WriteGroup oldest = full.peek();
        return oldest == null ? gathering : oldest;
    }

    /** Removes the next group and marks it as being committed. */
    WriteGroup take() {
        if (full.isEmpty()) {
            startNextGroup();
        }
        WriteGroup taken = full.remove();
        committing = taken;
        return taken;
    }

    /** Returns the group being committed, or null. */
    @Nullable
    WriteGroup committing() {
        return committing;
    }

    /** Finishes the group being committed and recycles its memory. */
    void ended(WriteGroup group, boolean failed) {
        if (failed && group.records.count() > 0) {
            lastFailed = group.records.lastSequence();
        }
        if (!group.large) {
            recycle(group);
        } else if (group.records.isOffHeap()) {
            group.records.free();
        } else if (!failed) { // a failed request may retry with the same records
            recycle(new WriteGroup(group.records, false));
        }
        committing = null;
        anyDrop = anyDrop
                && unfinished().stream()
                        .anyMatch(left -> !left.records.dropped().isEmpty());
    }

    /** Records that a drop has joined a group. */
    void noteDrop() {
        anyDrop = true;
    }

    /** Returns the newest drop that covers a key, unless a pending record of the key is newer. Otherwise null. */
    @Nullable
    PendingDrop findDrop(long high, int low, KeyBytes key) {
        PendingDrop drop = anyDrop ? findDrop(Bounds.only(KeyBytes.copyOf(key).array())) : null;
        WriteGroup group = drop == null ? null : find(high, low);
        return drop != null && group != null && group.records.sequence(group.records.find(high, low)) > drop.sequence
                ? null
                : drop;
    }

    /** Returns the newest drop that overlaps a range, or null. */
    @Nullable
    PendingDrop findDrop(Bounds range) {
        PendingDrop newest = null;
        for (WriteGroup group : anyDrop ? unfinished() : List.<WriteGroup>of()) {
            for (GroupRecords.Dropped drop : group.records.dropped()) {
                if (drop.range().overlaps(range)) {
                    newest = new PendingDrop(group, group.records.sequence(drop.index()));
                }
            }
        }
        return newest;
    }

    private void recycle(WriteGroup unused) {
        int bytes = unused.records.capacity();
        if (freeBytes + bytes > MAX_FREE_BYTES) {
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

    /** The highest sequence that a failed group has contained, or 0. */
    long lastFailed() {
        return lastFailed;
    }

    /** Whether no group is waiting to be committed. */
    boolean isEmpty() {
        return full.isEmpty() && gathering.isEmpty();
    }

    /** Returns all groups, oldest first. */
    List<WriteGroup> unfinished() {
        List<WriteGroup> all = new ArrayList<>(full.size() + 2);
        if (committing != null) {
            all.add(committing);
        }
        all.addAll(full);
        all.add(gathering);
        return all;
    }

    /** Returns the group with the record of this sequence, or null if that has finished. */
    @Nullable
    WriteGroup holding(long sequence) {
        for (WriteGroup group : unfinished()) {
            GroupRecords records = group.records;
            if (records.count() > 0 && records.sequence(0) <= sequence && sequence <= records.lastSequence()) {
                return group;
            }
        }
        return null;
    }

    /** Returns the newest group with a record for the key, or null. */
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
