package io.stave.engine.write;

import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.read.ReadPath;
import io.stave.engine.read.VersionedValue;
import io.stave.internal.Bounds;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What one attempt of a transaction or update has read, as the condition of its commit. Reads see the latest admitted
 * write, even if it is still waiting for its fsync. The condition holds if:
 *
 * <ul>
 *   <li>each key that was read by itself still has the same version;
 *   <li>no key in the ranges has been written, and the clock still gives the same keys: none has expired, and it has
 *       not been set back, which could revive one;
 *   <li>no pending write that was read has failed.
 * </ul>
 *
 * <p>A request with this condition finishes only after those pending writes have, so its caller learns nothing that a
 * crash could undo (I2). Used only by the attempt's thread.
 */
public final class ReadSet implements AutoCloseable {

    /** Bounds the memory of a transaction, and the time for which its commit holds the writers' lock. */
    public static final int MAX_CURSORS = 10_000;

    private final WriteQueue queue;
    private final ReadPath reads;
    private final ExpiryClock clock;
    private final List<Write> conditions = new ArrayList<>();
    private final List<RangeWatch> watches = new ArrayList<>();

    // In epoch milliseconds.
    private long lastRead = Long.MIN_VALUE;
    private long firstExpiry = Long.MAX_VALUE;

    // The sequences of the pending writes that were read.
    private long oldestPending = Long.MAX_VALUE;
    private long newestPending;

    /** A cursor's watch, and the writes that were pending when it started. */
    public record Started(RangeWatch watch, PendingKeys pending) {}

    public ReadSet(WriteQueue queue, ReadPath reads, ExpiryClock clock) {
        this.queue = queue;
        this.reads = reads;
        this.clock = clock;
    }

    /** Reads a key, and requires it to keep its version. The array is retained. */
    public VersionedValue read(byte[] key, boolean withValue) {
        KeyBytes bytes = KeyBytes.of(key);
        VersionedValue value = peek(key, withValue);
        conditions.add(Write.unchanged(bytes, reads.fingerprint(bytes), value));
        return value;
    }

    /** Reads a key that a condition or a watch already covers. */
    public VersionedValue peek(byte[] key, boolean withValue) {
        KeyBytes bytes = KeyBytes.of(key);
        PendingWrites.Found found = queue.pending().find(reads.fingerprint(bytes), bytes, withValue);
        if (found != null && found.isReadable()) {
            dependOn(found.sequence());
            boolean absent = found.tombstone() || clock.expired(found.expiry());
            reads.points().count(!absent);
            return absent
                    ? VersionedValue.ABSENT
                    : new VersionedValue(found.value(), found.sequence(), found.expiry(), null);
        }
        if (found != null) {
            queue.awaitPending();
        }
        return withValue ? reads.points().versioned(bytes) : reads.points().version(bytes);
    }

    /** Records that the attempt has seen the pending write with this sequence. */
    public void dependOn(long sequence) {
        oldestPending = Math.min(oldestPending, sequence);
        newestPending = Math.max(newestPending, sequence);
    }

    /** Whether the attempt has seen a write that may yet fail. */
    public boolean hasReadPending() {
        return newestPending != 0;
    }

    /** Starts to watch a range. Must be called before its cursor reads anything. */
    public Started watch(Bounds bounds) {
        if (watches.size() == MAX_CURSORS) {
            throw new IllegalArgumentException("a transaction may read at most " + MAX_CURSORS
                    + " ranges, and each first() or count() is one: use a cursor, first(n) or deleteRange");
        }
        RangeWatch watch = new RangeWatch(bounds);
        watches.add(watch);
        PendingKeys pending = queue.pending().watch(watch);
        if (pending == null) {
            queue.awaitPending();
        }
        return new Started(watch, pending == null ? PendingKeys.NONE : pending);
    }

    /** Records that a cursor has just moved, and so may have skipped keys that have expired by now. */
    public void moved() {
        lastRead = Math.max(lastRead, clock.now());
    }

    /** Records the expiry of a key that was read, or {@link RecordFormat#NO_EXPIRY}. */
    public void expires(long expiry) {
        if (expiry != RecordFormat.NO_EXPIRY) {
            firstExpiry = Math.min(firstExpiry, expiry);
        }
    }

    public boolean hasRanges() {
        return !watches.isEmpty();
    }

    /** Whether a write of this key would fall into what has been read, or into what an open cursor may yet read. */
    public boolean mayRead(byte[] key) {
        return watches.stream().anyMatch(watch -> watch.mayRead(key));
    }

    /** Returns what each cursor has read, or with {@code whole} what it could have read. */
    public List<Bounds> parts(boolean whole) {
        return watches.stream()
                .map(whole ? RangeWatch::bounds : RangeWatch::read)
                .toList();
    }

    List<RangeWatch> watches() {
        return watches;
    }

    List<Write> conditions() {
        return conditions;
    }

    // ---- under the writers' lock

    /** Whether the ranges have the same keys and values as when they were read. */
    boolean rangesHold(Conditions decisions) {
        for (RangeWatch watch : watches) {
            if (!watch.isValid()) {
                return false;
            }
        }
        return watches.isEmpty() || (lastRead <= decisions.now() && decisions.now() < firstExpiry);
    }

    /** Whether a pending write that was read may have been rolled back. A later failure counts too. */
    boolean lostPending(GroupQueue groups) {
        return groups.lastFailed() >= oldestPending;
    }

    /** Returns the newest unfinished group that the attempt has read from, or null. */
    @Nullable
    WriteGroup dependsOn(GroupQueue groups) {
        return hasReadPending() ? groups.holding(newestPending) : null;
    }

    /** Stops watching. */
    @Override
    public void close() {
        if (!watches.isEmpty()) {
            queue.pending().unwatch(watches);
        }
    }
}
