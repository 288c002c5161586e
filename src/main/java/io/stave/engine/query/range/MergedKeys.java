package io.stave.engine.query.range;

import io.stave.engine.query.range.DeadRanges.Span;
import io.stave.internal.Bounds;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A k-way merge of sorted runs. Returns each key once, with its latest record, unless a {@link DeadKeyFilter} finds it
 * dead. The runs are kept in a binary heap ordered by their current keys, which {@link DeferredRuns} join as the scan
 * reaches them. Not thread-safe.
 */
public final class MergedKeys extends CandidateKeys {

    @SuppressWarnings("ArrayRecordComponent") // never compared or hashed
    private record Position(
            byte[] key, int segment, int offset, int length, long sequence, boolean tombstone, long expiry) {}

    private static final Position START = new Position(new byte[0], 0, 0, 0, 0, false, 0);

    private final SortedKeys owner;
    private final Bounds bounds;

    /** The length of the prefix that all keys within the bounds have. */
    private final int shared;

    private final DeadKeyFilter filter;
    private final ScanWorkspace workspace;
    private final KeyRun[] heap;
    private int size;
    private int avoidableSeeks;

    private Position current = START;
    private long stepsLeft = Long.MAX_VALUE;
    private byte @Nullable [] stoppedAt;

    /** The positions after the current one that {@link #peek} has found, and the failure that follows them, if any. */
    private final ArrayDeque<Position> peeked = new ArrayDeque<>(0);

    private @Nullable Exception deferred;

    // The latest record of the key that is being merged.
    private int segment;
    private int offset;
    private int length;
    private long sequence;
    private boolean tombstone;
    private long expiry;

    @SuppressWarnings("ReferenceEquality")
    MergedKeys(SortedKeys owner, Bounds bounds, ScanWorkspace workspace, DeadKeyFilter filter) throws IOException {
        this.owner = owner;
        this.bounds = bounds;
        this.shared = bounds.to() == null ? 0 : Math.max(0, Arrays.mismatch(bounds.from(), bounds.to()));
        this.filter = filter;
        this.workspace = workspace;
        this.heap = workspace.runs();

        for (int i = 0; i < workspace.count(); i++) {
            KeyRun run = heap[i];
            Bounds rest = filter.start(run.maxSequence);
            if (rest != null && run.seek(rest)) {
                avoidableSeeks += rest == bounds && run instanceof HintRun ? 1 : 0;
                if (admit(run)) {
                    heap[size++] = run;
                }
            }
        }
        for (int i = size / 2 - 1; i >= 0; i--) {
            sink(i);
        }
    }

    /** Prepares a run that has moved for the heap. Returns false if it has left the bounds. */
    private boolean admit(KeyRun run) throws IOException {
        if (run.isPastEnd(bounds)) {
            return false;
        }
        run.abbreviate(shared);
        return true;
    }

    @Override
    ScanLengths lengths() {
        return workspace.lengths();
    }

    /** Makes the scan end early, once it has looked at this many keys, dead or alive. */
    void limit(int steps) {
        stepsLeft = steps;
    }

    /** The first key that the scan has not looked at because of its limit, or null. */
    byte @Nullable [] stoppedAt() {
        return stoppedAt;
    }

    DeadKeyFilter filter() {
        return filter;
    }

    /** The number of initial seeks that an up-to-date {@link SortedView} would have deferred. */
    int avoidableSeeks() {
        return avoidableSeeks;
    }

    /** Advances to the next possibly live key, or returns false at the end of the bounds. */
    @Override
    boolean next() throws IOException {
        Position next = peeked.poll();
        if (next == null) {
            throwDeferred();
            next = merge();
        }
        if (next == null) {
            return false;
        }
        current = next;
        return true;
    }

    /**
     * Returns the current key and those that follow, about {@code count} in all. A failure ends the list early, and is
     * thrown when {@link #next} reaches it.
     */
    @Override
    List<byte[]> peek(int count) {
        try {
            while (deferred == null && peeked.size() < count - 1) {
                Position next = merge();
                if (next == null) {
                    break;
                }
                peeked.add(next);
            }
        } catch (IOException | RuntimeException e) {
            deferred = e;
        }
        List<byte[]> keys = new ArrayList<>(count);
        keys.add(current.key);
        peeked.forEach(position -> keys.add(position.key));
        return keys;
    }

    private void throwDeferred() throws IOException {
        Exception failure = deferred;
        deferred = null;
        if (failure instanceof IOException e) {
            throw e;
        }
        if (failure instanceof RuntimeException e) {
            throw e;
        }
    }

    private @Nullable Position merge() throws IOException {
        for (seekDueRuns(); size > 0; seekDueRuns()) {
            KeyRun top = heap[0];
            byte[] reached = Arrays.copyOfRange(top.bytes(), top.keyAt, top.keyAt + top.keyLength);
            if (stepsLeft-- == 0) {
                stoppedAt = reached;
                return null;
            }
            Span dead = filter.covering(reached, top.maxSequence);
            if (dead != null) {
                Bounds rest = filter.beyond(dead);
                moved(rest != null && top.seek(rest));
                filter.wasted(1);
                continue;
            }
            int entries = takeNewest(reached);
            if (filter.isDead(reached, sequence, tombstone, expiry)) {
                filter.wasted(entries);
                continue;
            }
            filter.wasted(entries - 1);
            if (filter.startedSlowly() && filter.isPublished(sequence)) {
                filter.onlyNewerFrom(
                        reached,
                        oldestRemaining(),
                        workspace.count() + workspace.deferred().count());
            }
            filter.endStretch(reached);
            return new Position(reached, segment, offset, length, sequence, tombstone, expiry);
        }
        filter.endStretch(null);
        return null;
    }

    /** Adds deferred runs to the heap until none can have a key at or before the top. */
    private void seekDueRuns() throws IOException {
        DeferredRuns runs = workspace.deferred();
        for (int due; (due = runs.nextDue(size == 0 ? null : heap[0], bounds)) >= 0; runs.sought(due)) {
            KeyRun run = runs.open(due, owner, workspace);
            if (run.seek(bounds) && admit(run)) {
                insert(run);
            }
        }
    }

    /** Compares before it moves anything, since comparing long keys can fail. */
    private void insert(KeyRun run) throws IOException {
        int place = size;
        while (place > 0 && isBefore(run, heap[(place - 1) / 2])) {
            place = (place - 1) / 2;
        }
        for (int at = size++; at > place; at = (at - 1) / 2) {
            heap[at] = heap[(at - 1) / 2];
        }
        heap[place] = run;
    }

    /** Advances all runs past a key and keeps its latest record. Returns the number of records consumed. */
    private int takeNewest(byte[] reached) throws IOException {
        int entries = 0;
        long firstWord = heap[0].firstWord;
        long secondWord = heap[0].secondWord;
        sequence = 0;
        do {
            KeyRun top = heap[0];
            if (top.sequence > sequence) {
                take(top);
            }
            entries++;
            moved(top.next());
        } while (size > 0
                && heap[0].firstWord == firstWord
                && heap[0].secondWord == secondWord
                && heap[0].compareKey(reached) == 0);
        return entries;
    }

    /** Restores the heap after the top run has moved. */
    private void moved(boolean hasKey) throws IOException {
        if (!hasKey || !admit(heap[0])) {
            heap[0] = heap[--size];
        }
        sink(0);
    }

    /** A lower bound on the sequences that the scan can still return, including the current key's. */
    private long oldestRemaining() throws IOException {
        workspace.deferred().makeAllDue();
        seekDueRuns();
        long oldest = sequence;
        for (int i = 0; i < size; i++) {
            oldest = Math.min(oldest, heap[i].minSequence);
        }
        return oldest;
    }

    private void take(KeyRun newer) {
        segment = newer.segment;
        offset = newer.offset;
        length = newer.length;
        sequence = newer.sequence;
        tombstone = newer.tombstone;
        expiry = newer.expiry;
    }

    private void sink(int from) throws IOException {
        KeyRun run = heap[from];
        int at = from;
        for (int child = 2 * at + 1; child < size; child = 2 * at + 1) {
            if (child + 1 < size && isBefore(heap[child + 1], heap[child])) {
                child++;
            }
            if (!isBefore(heap[child], run)) {
                break;
            }
            heap[at] = heap[child];
            at = child;
        }
        heap[at] = run;
    }

    private boolean isBefore(KeyRun one, KeyRun other) throws IOException {
        int order = one.compareAbbreviated(other);
        return bounds.descending() ? order > 0 : order < 0;
    }

    @Override
    public MergedKeys located() {
        return this;
    }

    @Override
    public boolean isExact() {
        return false;
    }

    @Override
    public byte[] key() {
        return current.key;
    }

    /** The handle of the segment that holds the key's latest record. */
    public int segment() {
        return current.segment;
    }

    /** The offset of that record in the segment. */
    public int offset() {
        return current.offset;
    }

    public int length() {
        return current.length;
    }

    public long sequence() {
        return current.sequence;
    }

    public boolean tombstone() {
        return current.tombstone;
    }

    @Override
    public long expiry() {
        return current.expiry;
    }

    @Override
    void close() {
        size = 0;
        workspace.recycle();
    }
}
