package io.stave.engine.query.snapshot;

import io.stave.BlobReader;
import io.stave.CorruptionException;
import io.stave.Entry;
import io.stave.Range;
import io.stave.Snapshot;
import io.stave.SnapshotClosedException;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.lock.StackGuard;
import io.stave.engine.query.range.RangeSource;
import io.stave.engine.query.range.StoreRange;
import io.stave.engine.read.Extent;
import io.stave.engine.read.ReadAhead;
import io.stave.engine.read.VersionedValue;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.Segment;
import io.stave.internal.Bounds;
import java.lang.ref.Cleaner;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The {@link Snapshot} that users hold. If it and its cursors become unreachable without being closed, it is closed
 * automatically and a warning is logged.
 */
public final class SnapshotHandle implements Snapshot {

    private final Snapshots snapshots;
    private final OpenSnapshot snapshot;
    private final Cleanup watch;
    private final Cleaner.Cleanable cleanable;

    /** Set before the application gets the snapshot. */
    private volatile @Nullable LongFunction<String> tokens;

    SnapshotHandle(Snapshots snapshots, OpenSnapshot snapshot, @Nullable Throwable opened) {
        this.snapshots = snapshots;
        this.snapshot = snapshot;
        this.watch = new Cleanup(snapshot, snapshots.traces(), opened);
        this.cleanable = LeakDetector.CLEANER.register(this, watch);
    }

    /**
     * Runs the {@link Cleanup} of leaked handles on a JDK thread that starts with the first snapshot. A thread of our
     * own would keep this class and its class loader alive.
     */
    public static final class LeakDetector {
        public static final Cleaner CLEANER = Cleaner.create();

        private LeakDetector() {}
    }

    /** Runs once, on close or when the unclosed handle is collected. Must not refer to the handle. */
    private static final class Cleanup implements Runnable {
        private final OpenSnapshot snapshot;
        private final OpenTraces traces;
        private final @Nullable Throwable opened;
        private volatile boolean closed;

        Cleanup(OpenSnapshot snapshot, OpenTraces traces, @Nullable Throwable opened) {
            this.snapshot = snapshot;
            this.traces = traces;
            this.opened = opened;
        }

        @Override
        public void run() {
            Supplier<RuntimeException> why = snapshot.ofTransaction()
                    ? () -> new IllegalStateException("the transaction has ended: another thread has rolled it back")
                    : SnapshotClosedException::new;
            if (!snapshot.end(why) || closed) {
                return;
            }
            long version = snapshot.point().sequence();
            String leak = snapshot.ofTransaction()
                    ? "a transaction that began at version " + version + " was neither committed nor closed, and held"
                            + " memory and disk space until now. Its writes are discarded. "
                    : "a snapshot of version " + version
                            + " was never closed and held memory and disk space until now. ";
            if (opened == null) {
                traces.missed();
                snapshot.log().warn(leak + "The warnings about later ones will show where they were opened.", null);
            } else {
                snapshot.log().warn(leak + "The stack trace shows where it was opened.", opened);
            }
        }
    }

    public SnapshotHandle withTokens(LongFunction<String> ofVersions) {
        tokens = ofVersions;
        return this;
    }

    OpenSnapshot snapshot() {
        return snapshot;
    }

    // ---- for transactions

    /** Throws if the snapshot has ended. */
    public void ensureOpen() {
        snapshot.ensureOpen();
    }

    /** Reads a key in order to make its version a condition. */
    public VersionedValue versioned(byte[] key, boolean withValue) {
        return new SnapshotLookup(this, snapshots, key).versioned(withValue);
    }

    /** Whether a key that is present in the snapshot has been overwritten, deleted or swept since. Reads no record. */
    public boolean wasReplaced(byte[] key) {
        return snapshots.visibility(snapshot).wasReplaced(KeyBytes.of(key));
    }

    /** Returns the drops that have begun since this snapshot, which must be a handle's. */
    public Drops laterDrops() {
        return snapshots.dropsSince(snapshot);
    }

    public StoreRange range(Bounds bounds) {
        return new StoreRange(this::ordered, bounds);
    }

    /** Like {@link #close}, for a caller that has checked the stack. */
    public void release() {
        if (!watch.closed) {
            watch.closed = true;
            cleanable.clean();
        }
    }

    // ---- for users

    @Override
    public long version() {
        return snapshot.point().sequence();
    }

    @Override
    public String token() {
        StackGuard.ensureRoom();
        snapshot.ensureOpen();
        return Objects.requireNonNull(tokens).apply(version());
    }

    @Override
    public Instant time() {
        return Instant.ofEpochMilli(snapshot.point().time());
    }

    @Override
    @SuppressWarnings("deprecation") // its successor calls it
    public Cursor<byte[]> keys(byte[] prefix, Position from) {
        return cursor(true, KeyEntry::key, prefix, from);
    }

    @Override
    @SuppressWarnings("deprecation") // its successor calls it
    public Cursor<Entry> entries(byte[] prefix, Position from) {
        return cursor(false, record -> snapshot.entry((RecordCursor) record), prefix, from);
    }

    @Override
    public byte @Nullable [] get(byte[] key) {
        return new SnapshotLookup(this, snapshots, key).value();
    }

    @Override
    public @Nullable Entry getEntry(byte[] key) {
        return new SnapshotLookup(this, snapshots, key).entry();
    }

    @Override
    public @Nullable BlobReader openReader(byte[] key) {
        return new SnapshotLookup(this, snapshots, key).reader();
    }

    @Override
    public boolean contains(byte[] key) {
        return new SnapshotLookup(this, snapshots, key).exists(false);
    }

    /** Cold records are first fetched into the page cache in parallel, which helps unless their keys have changed. */
    @Override
    public List<byte @Nullable []> getAll(List<byte[]> keys) {
        StackGuard.ensureRoom();
        List<byte[]> all = List.copyOf(keys);
        List<byte @Nullable []> values = new ArrayList<>(all.size());
        snapshot.ensureOpen();
        VisibilityCheck visibility = snapshots.visibility(snapshot);
        ReadAhead.Window window = snapshots.reads().ahead().reading(all);
        for (int i = 0; i < all.size(); i++) {
            Extent unused = window.advanceTo(i); // a lookup finds the fetched record in the page cache
            Entry latest = window.entry(i);
            values.add(
                    latest != null && snapshot.point().includes(latest)
                            ? latest.value()
                            : new SnapshotLookup(this, snapshots, visibility, all.get(i)).value());
        }
        return values;
    }

    @Override
    public Range range(byte @Nullable [] from, byte @Nullable [] to) {
        Range range = StoreRange.between(this::ordered, from, to);
        snapshot.ensureOpen();
        return range;
    }

    @Override
    public Range prefix(byte[] prefix) {
        Range range = StoreRange.of(this::ordered, prefix);
        snapshot.ensureOpen();
        return range;
    }

    private RangeSource ordered() {
        snapshot.ensureOpen();
        return SnapshotKeys.of(this, snapshots);
    }

    /** Opens a cursor that converts each record with {@code shape}. */
    <T> Cursor<T> cursor(boolean hintIsEnough, Function<KeyEntry, T> shape, byte[] prefix, Position from) {
        StackGuard.ensureRoom();
        snapshot.ensureOpen();
        return new SnapshotCursor<>(new Records(hintIsEnough), shape, prefix, from);
    }

    /** An inner class, so that the handle is not reported as leaked while only a cursor is in use. */
    private final class Records implements SnapshotCursor.Source {
        private final VisibilityCheck visibility = snapshots.visibility(snapshot);
        private final boolean hintIsEnough;

        Records(boolean hintIsEnough) {
            this.hintIsEnough = hintIsEnough;
        }

        @Override
        public Snapshot owner() {
            return SnapshotHandle.this;
        }

        @Override
        public void ensureOpen() {
            snapshot.ensureOpen();
        }

        @Override
        public List<SnapshotCursor.Extent> extents() {
            return snapshot.point().extents();
        }

        @Override
        public SnapshotCursor.Candidates open(SnapshotCursor.Extent extent, long offset) {
            return new SegmentIterator(snapshot, snapshots.directory(), extent, offset, hintIsEnough);
        }

        @Override
        public boolean isLive(Segment segment, KeyEntry record) {
            return visibility.isLive(
                    segment.handle(),
                    (int) record.offset(),
                    record.sequence(),
                    record.buffer(),
                    record.keyPosition(),
                    record.keyLength());
        }

        @Override
        public CorruptionException report(CorruptionException damage) {
            return snapshots.corruption(damage);
        }
    }

    @Override
    public long pinnedBytes() {
        StackGuard.ensureRoom();
        snapshot.ensureOpen();
        return snapshots.pinnedBytes(snapshot);
    }

    @Override
    public long undoBytes() {
        return snapshots.undoBytes(snapshot);
    }

    @Override
    public void close() {
        if (!watch.closed) {
            StackGuard.ensureRoom();
            release();
        }
    }

    @Override
    public String toString() {
        return "Snapshot[version=" + version() + ", time=" + time() + "]";
    }
}
