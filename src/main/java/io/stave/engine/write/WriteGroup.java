package io.stave.engine.write;

import io.stave.Durability;
import io.stave.engine.log.GroupRecords;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Requests that share one append and at most one fsync, and complete together. Instances are recycled.
 *
 * <p>Guarded by the {@link WriteQueue} lock while gathering. While the leader commits the group, requests whose
 * conditions depend on its records can still join its waiters.
 */
final class WriteGroup {

    /** Above this size, committing a group takes longer than handing off leadership. */
    private static final int MAX_SHORT_BYTES = 64 * 1024;

    GroupRecords records;

    /** Whether the records are one large request's own copy, which it needs again if it retries. */
    final boolean large;

    private boolean force;
    private long intervalNanos = Long.MAX_VALUE;

    /** The number of batches in this group. */
    int batches;

    /** The disk space that its requests need; see {@link SpaceAdmission}. */
    long diskBytes;

    /** The part of that which may come from the share for deletes. */
    long urgentBytes;

    /** The part of that which may come from the share for merges; see {@link FreedSpace#loan}. */
    long loan;

    /** By how much the leader's reading of the free space may fall short of the one that admitted a request. */
    long toleratedBytes;

    // Allocated lazily: an unsynced write is so fast that every allocation counts.
    private List<Runnable> tasks = List.of();

    // Linked list of the asynchronous writes.
    private @Nullable AsyncWrite<?> firstAsync;
    private @Nullable AsyncWrite<?> lastAsync;

    // Linked list of the requests whose threads are blocked.
    private @Nullable WriteRequest firstWaiting;
    private @Nullable WriteRequest lastWaiting;
    private int waiting;

    // Written by the leader.

    /** The latency of this group's fsync, or 0 if there was none. */
    long forceNanos;

    /** Whether this group took only microseconds, so that a short group after it will too. */
    boolean quick;

    WriteGroup(GroupRecords records, boolean large) {
        this.records = records;
        this.large = large;
    }

    /** Raises the group's durability to the strongest that any request needs. */
    void require(Durability durability) {
        if (durability.isSync()) {
            force = true;
        } else if (durability.isInterval()) {
            intervalNanos = Math.min(intervalNanos, durability.interval().toNanos());
        }
    }

    /** Whether the log must be fsynced with this group. */
    boolean force() {
        return force;
    }

    /** The shortest requested sync interval in nanoseconds, or {@code Long.MAX_VALUE} if there is none. */
    long intervalNanos() {
        return intervalNanos;
    }

    /** Tasks that the leader runs after publishing this group and before starting the next. */
    List<Runnable> tasks() {
        return tasks;
    }

    void addTask(Runnable task) {
        List<Runnable> longer = tasks.isEmpty() ? new ArrayList<>() : tasks;
        longer.add(task);
        tasks = longer;
    }

    @Nullable
    AsyncWrite<?> firstAsync() {
        return firstAsync;
    }

    void addAsync(AsyncWrite<?> write) {
        if (firstAsync == null || lastAsync == null) {
            firstAsync = write;
        } else {
            lastAsync.nextInGroup = write;
            firstAsync.bytes += write.bytes;
        }
        lastAsync = write;
    }

    /** Adds a request whose thread blocks until the group finishes. */
    void addWaiting(WriteRequest request) {
        if (lastWaiting == null) {
            firstWaiting = request;
        } else {
            lastWaiting.next = request;
        }
        lastWaiting = request;
        waiting++;
    }

    /** The number of blocked threads. */
    int waiting() {
        return waiting;
    }

    /** The request that has waited longest, or null. */
    @Nullable
    WriteRequest firstWaiting() {
        return firstWaiting;
    }

    /** Marks the request, if any, that has written all records of this failed group. */
    void blameSoleWriter() {
        for (WriteRequest each = firstWaiting; each != null; each = each.next) {
            each.failedAlone = each.outcome.sequences() == records.count();
        }
    }

    /** Returns the list of waiting requests, followed by {@code others}. No request may be added afterwards. */
    @Nullable
    WriteRequest waitingBefore(@Nullable WriteRequest others) {
        if (lastWaiting == null) {
            return others;
        }
        lastWaiting.next = others;
        return firstWaiting;
    }

    /** Resets a finished group for reuse. */
    void clear() {
        records = records.emptied(); // first, because it may run out of memory
        force = false;
        intervalNanos = Long.MAX_VALUE;
        batches = 0;
        diskBytes = 0;
        urgentBytes = 0;
        loan = 0;
        toleratedBytes = 0;
        tasks = List.of();
        firstAsync = null;
        lastAsync = null;
        firstWaiting = null;
        lastWaiting = null;
        waiting = 0;
        forceNanos = 0;
        quick = false;
    }

    boolean isEmpty() {
        return records.count() == 0 && tasks.isEmpty() && waiting == 0 && firstAsync == null;
    }

    /** Whether the commit will take only microseconds: the group is small, with no fsync and no tasks. */
    boolean isShort() {
        return !force && !records.hasBlob() && tasks.isEmpty() && records.bytes() <= MAX_SHORT_BYTES;
    }
}
