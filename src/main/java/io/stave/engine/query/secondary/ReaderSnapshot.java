package io.stave.engine.query.secondary;

import io.stave.BlobReader;
import io.stave.CorruptionException;
import io.stave.Entry;
import io.stave.Range;
import io.stave.Snapshot;
import io.stave.engine.changes.StoreChanges;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.lock.StackGuard;
import io.stave.engine.query.range.LiveKeys;
import io.stave.engine.query.range.ScanView;
import io.stave.engine.query.range.StoreRange;
import io.stave.engine.query.snapshot.SnapshotCursor;
import io.stave.engine.query.snapshot.SnapshotHandle;
import io.stave.engine.read.BlobFiles;
import io.stave.engine.read.Extent;
import io.stave.engine.read.PointReads;
import io.stave.engine.read.ReadAhead;
import io.stave.engine.read.ReadPath;
import io.stave.engine.read.SegmentFile;
import io.stave.engine.readonly.FrozenView;
import io.stave.engine.readonly.SecondaryStore;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.lang.ref.Cleaner;
import java.lang.ref.Reference;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/** A snapshot of a read-only store: the usual reads, on a {@link FrozenView} and with a clock that stands still. */
public final class ReaderSnapshot implements Snapshot {

    private final SecondaryStore store;
    private final FrozenView view;
    private final Instant time;

    /** Made at once, because a later refresh may replace the history. */
    private final String token;

    private final ReadPath reads;
    private final FrozenKeys keys;
    private final Cleanup cleanup;
    private final Cleaner.Cleanable cleanable;

    /** No refresh may be applied meanwhile. */
    public ReaderSnapshot(SecondaryStore store, LiveKeys storeKeys, FrozenView view) {
        this.store = store;
        this.view = view;
        this.time = Instant.ofEpochMilli(store.clock.now());
        this.token = StoreChanges.tokenAt(store.changes, view.version());
        this.reads = new ReadPath(store.reads, view.reads(), ExpiryClock.of(InstantSource.fixed(time)));
        this.keys = new FrozenKeys(storeKeys, reads, new Segments());
        this.cleanup = new Cleanup(store, view, reads);
        this.cleanable = SnapshotHandle.LeakDetector.CLEANER.register(this, cleanup);
    }

    /** Runs once, on close or when the unclosed snapshot is collected. Must not refer to the snapshot. */
    private static final class Cleanup implements Runnable {
        private final SecondaryStore store;
        private final FrozenView view;
        private final ReadPath reads;
        private volatile boolean closed;

        Cleanup(SecondaryStore store, FrozenView view, ReadPath reads) {
            this.store = store;
            this.view = view;
            this.reads = reads;
        }

        @Override
        public void run() {
            reads.close();
            if (store.snapshots.release(view) && !closed) {
                new StoreLog(reads.directory().path())
                        .warn(
                                "a read-only store's snapshot of version " + view.version()
                                        + " was never closed and held memory and disk space until now.",
                                null);
            }
        }
    }

    @Override
    public long version() {
        return view.version();
    }

    @Override
    public String token() {
        reads.ensureOpen();
        return token;
    }

    @Override
    public Instant time() {
        return time;
    }

    private <T extends @Nullable Object> T read(byte[] key, BiFunction<PointReads, KeyBytes, T> read) {
        try {
            return read.apply(reads.points(), KeyBytes.of(key));
        } finally {
            Reference.reachabilityFence(this);
        }
    }

    @Override
    public byte @Nullable [] get(byte[] key) {
        return read(key, PointReads::get);
    }

    @Override
    public @Nullable Entry getEntry(byte[] key) {
        return read(key, PointReads::getEntry);
    }

    @Override
    public @Nullable BlobReader openReader(byte[] key) {
        return read(key, PointReads::openReader);
    }

    @Override
    public boolean contains(byte[] key) {
        return read(key, PointReads::contains);
    }

    @Override
    public List<byte @Nullable []> getAll(List<byte[]> wanted) {
        StackGuard.ensureRoom();
        reads.ensureOpen();
        List<byte[]> all = List.copyOf(wanted);
        all.forEach(KeyBytes::of);
        List<byte @Nullable []> values = new ArrayList<>(all.size());
        ReadAhead.Window window = reads.ahead().over(all, reads.ahead()::fetch);
        for (int i = 0; i < all.size(); i++) {
            Extent ahead = window.advanceTo(i);
            values.add(read(all.get(i), (points, key) -> points.get(key, ahead)));
        }
        return values;
    }

    @Override
    public Range range(byte @Nullable [] from, byte @Nullable [] to) {
        reads.ensureOpen();
        return StoreRange.between(this::ordered, from, to);
    }

    @Override
    public Range prefix(byte[] prefix) {
        reads.ensureOpen();
        return StoreRange.of(this::ordered, prefix);
    }

    private FrozenKeys ordered() {
        reads.ensureOpen();
        return keys;
    }

    @Override
    @SuppressWarnings("deprecation") // its successor calls it
    public Cursor<byte[]> keys(byte[] prefix, Position from) {
        reads.ensureOpen();
        return new SnapshotCursor<>(new Segments(), KeyEntry::key, prefix, from);
    }

    @Override
    @SuppressWarnings("deprecation") // its successor calls it
    public Cursor<Entry> entries(byte[] prefix, Position from) {
        reads.ensureOpen();
        return new SnapshotCursor<>(new Segments(), record -> entry((RecordCursor) record), prefix, from);
    }

    private Entry entry(RecordCursor record) {
        BlobFiles blobs = reads.context().blobs();
        byte[] value = record.kind() == RecordKind.BLOB ? blobs.readAll(blobs.open(record.value())) : record.value();
        return new Entry(record.key(), value, record.sequence(), ExpiryClock.instant(record.expiry()));
    }

    @Override
    public long pinnedBytes() {
        reads.ensureOpen();
        LiveSegments now = store.reads.liveSegments();
        return view.segments().stream()
                .filter(segment -> now.unreplaced(segment.handle()) == null)
                .mapToLong(Segment::length)
                .sum();
    }

    @Override
    public long undoBytes() {
        reads.ensureOpen();
        return view.undoBytes();
    }

    @Override
    public void close() {
        if (!cleanup.closed) {
            StackGuard.ensureRoom();
            cleanup.closed = true;
            cleanable.clean();
        }
    }

    @Override
    public String toString() {
        return "Snapshot[version=" + version() + ", time=" + time + "]";
    }

    /** What scans read. They use the mappings, since the writer may have deleted the files. */
    private final class Segments implements ScanView, SnapshotCursor.Source {
        private @Nullable SegmentWalk walk;

        @Override
        public long published() {
            return view.version();
        }

        @Override
        public long time() {
            return time.toEpochMilli();
        }

        @Override
        public List<Segment> segments() {
            return view.segments();
        }

        @Override
        public long length(Segment segment) {
            return view.length(segment);
        }

        @Override
        public boolean usesHint(Segment segment) {
            return segment.hint().isReady() && segment.maxSequence() <= view.version();
        }

        @Override
        public Snapshot owner() {
            return ReaderSnapshot.this;
        }

        @Override
        public void ensureOpen() {
            reads.ensureOpen();
        }

        @Override
        public List<SnapshotCursor.Extent> extents() {
            return segments().stream()
                    .filter(segment -> length(segment) > SegmentHeader.LENGTH)
                    .map(segment -> new SnapshotCursor.Extent(segment, length(segment)))
                    .toList();
        }

        @Override
        public SnapshotCursor.Candidates open(SnapshotCursor.Extent extent, long offset) {
            SegmentWalk records = walk == null ? new SegmentWalk() : walk;
            walk = records;
            SegmentFile file = SegmentFile.ofFrozen(reads, extent.segment());
            records.open(file, extent.segment(), offset, extent.length());
            return new SnapshotCursor.Candidates() {
                @Override
                public @Nullable KeyEntry next() throws IOException {
                    return records.next();
                }

                @Override
                public void close() {
                    records.close();
                }
            };
        }

        @Override
        public boolean isLive(Segment segment, KeyEntry record) {
            return reads.isLatest(KeyBytes.of(record.key()), segment, record.offset());
        }

        @Override
        public CorruptionException report(CorruptionException damage) {
            return store.events.corruption(damage);
        }
    }
}
