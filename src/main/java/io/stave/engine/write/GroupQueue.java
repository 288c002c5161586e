package io.stave.engine.write;

import io.stave.engine.common.KeyBytes;
import io.stave.engine.log.GroupRecords;
import io.stave.internal.Bounds;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.LinkedList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The groups of the {@link WriteQueue}, oldest first: the one being committed, closed groups (full, or holding one
 * large request), and the one still gathering writes. Guarded by the queue's lock.
 *
 * <p>Adding a group changes nothing if it throws. Taking and ending one work on a full heap (I22).
 */
final class GroupQueue {

    /**
     * The maximum total buffer capacity of the free list, in bytes: enough for the longest value and two alternating
     * groups. Most of it is only weakly reachable; see {@link GroupRecords}.
     */
    private static final int MAX_FREE_BYTES = 18 << 20;

    private final int limit;

    @SuppressWarnings("JdkObsolete") // an ArrayDeque loses its elements if it fails to grow
    private final Deque<WriteGroup> full = new LinkedList<>();

    /** Null if the free list was empty. The next writer then allocates one. */
    private @Nullable WriteGroup gathering = new WriteGroup(new GroupRecords(), false);

    private @Nullable WriteGroup committing;

    /** The free list, smallest last. */
    private final List<WriteGroup> free = new ArrayList<>();

    private long freeBytes;

    private long lastFailed;

    /** Whether an unfinished group begins a drop. */
    private boolean anyDrop;

    /** The last sequence of the newest request with a drop. */
    private long dropsUntil;

    /** A drop that is admitted, but may not be published yet. */
    record PendingDrop(WriteGroup group, long sequence) {}

    /** Creates an empty queue. {@code limit} is the maximum size in bytes of a group with more than one request. */
    GroupQueue(int limit) {
        this.limit = limit;
        recycle(new WriteGroup(new GroupRecords(), false));
    }

    /** Returns the gathering group, first starting a new one if {@code bytes} do not fit. */
    WriteGroup groupFor(long bytes) {
        if (gathering != null && !gathering.records.hasRoom(bytes, limit)) {
            closeGathering();
        }
        if (gathering == null) {
            gathering = new WriteGroup(new GroupRecords(), false);
        }
        return gathering;
    }

    private void closeGathering() {
        if (gathering != null && !gathering.isEmpty()) {
            full.add(gathering);
            gathering = smallestFree();
        }
    }

    private @Nullable WriteGroup smallestFree() {
        return free.isEmpty() ? null : takeFree(free.size() - 1);
    }

    private WriteGroup takeFree(int index) {
        WriteGroup unused = free.remove(index);
        freeBytes -= unused.records.capacity();
        return unused;
    }

    /** Returns a spare buffer into which a large request can be copied before it joins, or null if there is none. */
    @Nullable
    GroupRecords spare() {
        return free.size() > 1 ? takeFree(0).records : null;
    }

    /** Queues the records of a large request as a group of their own. */
    WriteGroup addLarge(GroupRecords records) {
        closeGathering();
        WriteGroup group = new WriteGroup(records, true);
        full.add(group);
        return group;
    }

    /** Returns the group to be committed next. The queue must not be empty. */
    WriteGroup next() {
        WriteGroup oldest = full.peek();
        return oldest == null ? Objects.requireNonNull(gathering) : oldest;
    }

    /** Removes the next group and marks it as being committed. */
    WriteGroup take() {
        WriteGroup taken = next();
        if (full.poll() == null) {
            gathering = smallestFree();
        }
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
        committing = null;
        anyDrop &= group.records.count() == 0 || group.records.lastSequence() < dropsUntil;
        try {
            release(group, failed);
        } catch (Error e) {
            // The garbage collector takes the memory instead.
        }
    }

    private void release(WriteGroup group, boolean failed) {
        if (!group.large) {
            recycle(group);
        } else if (group.records.isOffHeap()) {
            group.records.free();
        } else if (!failed) { // a failed request may retry with the same records
            recycle(new WriteGroup(group.records, false));
        }
    }

    /** Records that a drop has joined the newest group. */
    void noteDrop(WriteGroup group) {
        anyDrop = true;
        dropsUntil = group.records.lastSequence();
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
        if (free.isEmpty() || bytes <= free.get(free.size() - 1).records.capacity()) {
            free.add(unused);
        } else {
            free.add(0, unused);
        }
        freeBytes += bytes;
    }

    /** The highest sequence that a failed group has contained, or 0. */
    long lastFailed() {
        return lastFailed;
    }

    /** Whether no group is waiting to be committed. */
    boolean isEmpty() {
        return full.isEmpty() && (gathering == null || gathering.isEmpty());
    }

    /** Returns all groups, oldest first. */
    List<WriteGroup> unfinished() {
        List<WriteGroup> all = new ArrayList<>(full.size() + 2);
        if (committing != null) {
            all.add(committing);
        }
        all.addAll(full);
        if (gathering != null) {
            all.add(gathering);
        }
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
        if (gathering != null && gathering.records.find(high, low) >= 0) {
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
