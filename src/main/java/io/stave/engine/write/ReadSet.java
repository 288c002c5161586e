package io.stave.engine.write;

import io.stave.BlobReader;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.read.ObservedVersion;
import io.stave.engine.read.ReadPath;
import io.stave.engine.read.ValueChannel;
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
 * crash could undo (I2). Used by one thread at a time.
 */
public final class ReadSet implements AutoCloseable {

    /** The memory that the watches may take: enough for 100,000 cursors whose keys have up to 40 bytes. */
    private static final long MAX_WATCH_BYTES = 64 << 20;

    /** This many watches are admitted however long their keys are. */
    private static final int MIN_WATCHES = 10_000;

    private final WriteQueue queue;
    private final ReadPath reads;
    private final ExpiryClock clock;
    private List<Write> conditions = new ArrayList<>();
    private List<RangeWatch> watches = new ArrayList<>();

    /** The estimated memory of the watches. They add their last keys themselves. */
    long watchBytes;

    /** Whether the write queue reports to the watches. */
    private boolean watching;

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
        VersionedValue value = peek(key, withValue);
        require(key, value);
        return value;
    }

    /** Requires a key to have the version of an earlier read. The array is retained. */
    public void require(byte[] key, VersionedValue read) {
        require(key, read, Long.MAX_VALUE);
    }

    /** The same, and that no drop after this sequence covers the key, even if it was absent. */
    public void require(byte[] key, VersionedValue read, long lastDropAllowed) {
        KeyBytes bytes = KeyBytes.of(key);
        Write condition = Write.unchanged(bytes, reads.fingerprint(bytes), read);
        condition.lastDropAllowed = lastDropAllowed;
        conditions.add(condition);
    }

    /**
     * Requires a key whose version cannot be read to keep the record that is published now, which is identified by its
     * location. Returns false if there is none. The array is retained.
     */
    public boolean requireSameRecord(byte[] key, long lastDropAllowed) {
        KeyBytes bytes = KeyBytes.of(key);
        Fingerprint fingerprint = reads.fingerprint(bytes);
        ObservedVersion record = reads.points().observe(fingerprint.high, fingerprint.low, bytes, true);
        if (record == null) {
            return false;
        }
        // A record at any other location is read again, and none has this version.
        ObservedVersion placeholder =
                new ObservedVersion(record.segment(), record.offset(), Long.MAX_VALUE, RecordFormat.NO_EXPIRY);
        require(key, VersionedValue.of(null, placeholder), lastDropAllowed);
        return true;
    }

    /** Reads a key that a condition or a watch already covers. */
    public VersionedValue peek(byte[] key, boolean withValue) {
        KeyBytes bytes = KeyBytes.of(key);
        VersionedValue pending = readPending(bytes, withValue);
        if (pending != null) {
            return pending;
        }
        return withValue ? reads.points().versioned(bytes) : reads.points().version(bytes);
    }

    /** Like {@link #peek}, but a blob is left in its file. */
    public @Nullable BlobReader open(byte[] key) {
        KeyBytes bytes = KeyBytes.of(key);
        VersionedValue pending = readPending(bytes, true);
        if (pending == null) {
            return reads.points().openReader(bytes);
        }
        byte[] value = pending.bytes();
        return value == null ? null : ValueChannel.of(value, pending.version(), ExpiryClock.instant(pending.expiry()));
    }

    /** Returns null if the key has no pending write, or if that is published by now. */
    private @Nullable VersionedValue readPending(KeyBytes bytes, boolean withValue) {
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
        return null;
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
        RangeWatch watch = track(bounds, true).watch();
        return new Started(watch, register(List.of(watch)));
    }

    /**
     * Like {@link #watch}, but no write is reported. If {@code kept}, what the cursor reads is among the
     * {@link #parts}.
     */
    public Started track(Bounds bounds, boolean kept) {
        RangeWatch watch = new RangeWatch(bounds, this);
        if (kept) {
            if (watches.size() >= MIN_WATCHES && watchBytes > MAX_WATCH_BYTES) {
                throw new IllegalArgumentException(
                        "the transaction has read " + watches.size()
                                + " ranges, which exceed"
                                + " the limit of " + MAX_WATCH_BYTES
                                + " bytes. Each call of first(), count() or seek() reads a range:"
                                + " read on with one cursor, use first(n) or deleteRange, or begin the transaction with Isolation.SNAPSHOT");
            }
            watchBytes += watch.bytes();
            watches.add(watch);
        }
        return new Started(watch, PendingKeys.NONE);
    }

    /** Forgets the tracked ranges, which were read at this clock time, so that they can be watched instead. */
    public void restartRanges(long time) {
        assert !watching;
        watches.clear();
        lastRead = time;
    }

    /** Lets the ranges hold even if keys that were read have expired, or the clock has been set back. */
    public void ignoreClock() {
        lastRead = Long.MIN_VALUE;
        firstExpiry = Long.MAX_VALUE;
    }

    /**
     * Requires that no key of some ranges is written from now on. Returns the writes that are pending once all are
     * watched, or waits for them, but only once: under a steady load each wait takes an fsync.
     */
    public PendingKeys watchWhole(List<Bounds> ranges) {
        List<RangeWatch> added = new ArrayList<>(ranges.size());
        for (Bounds bounds : ranges) {
            RangeWatch watch = new RangeWatch(bounds, this);
            watch.reachedEnd();
            added.add(watch);
        }
        watches.addAll(added);
        return register(added);
    }

    private PendingKeys register(List<RangeWatch> added) {
        PendingKeys pending = PendingKeys.NONE;
        boolean mustWait = false;
        for (RangeWatch watch : added) {
            watching = true;
            PendingKeys now = queue.pending().watch(watch);
            mustWait |= now == null;
            pending = now == null ? pending : now;
        }
        if (mustWait) {
            queue.awaitPending();
        }
        return mustWait ? PendingKeys.NONE : pending;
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

    /** Frees the memory of a set that is not watching. It replaces the lists, which another thread may still use. */
    public void discard() {
        conditions = new ArrayList<>();
        watches = new ArrayList<>();
    }

    /** Stops watching. */
    @Override
    public void close() {
        if (watching) {
            watching = false;
            queue.pending().unwatch(watches);
        }
    }
}
