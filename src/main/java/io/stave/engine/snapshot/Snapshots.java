package io.stave.engine.snapshot;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.CorruptionException;
import io.stave.Snapshot;
import io.stave.Stats;
import io.stave.StoreClosedException;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.KeydirMemory;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.KeyDirectory;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.Location;
import io.stave.engine.lock.Mutex;
import io.stave.engine.range.LiveKeys;
import io.stave.engine.range.SegmentFile;
import io.stave.engine.read.BlobFiles;
import io.stave.engine.read.ReadContext;
import io.stave.engine.read.ReadPath;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.ReaderEpoch;
import io.stave.engine.segments.Reclaimer;
import io.stave.engine.segments.Segment;
import io.stave.engine.snapshot.SnapshotPoint.LogEnd;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The registry of open snapshots. Opens them, feeds their {@link UndoChain}, and keeps the files of replaced segments
 * for as long as a snapshot or {@link FilePin} needs them.
 *
 * <p><b>Consistency.</b> The write leader holds the <em>publication lock</em> while it makes a group visible, after the
 * group's fsync. A snapshot is captured under that lock, so no write straddles it, and it waits for no I/O of a writer.
 * The lock also covers {@link #removing} an expired key, which cursors could otherwise disagree about. Repointing by a
 * merge needs no lock: the listed segments are either its inputs or its outputs, and readers recognize a copy by its
 * sequence.
 */
public final class Snapshots {

    private final StoreDirectory directory;
    private final LiveSegments segments;
    private final KeyDirectory keydir;
    private final KeyHash hash;
    private final ReaderEpoch epoch;
    private final Reclaimer reclaimer;
    private final ExpiryClock clock;
    private final ReadPath reads;
    private final long limit;
    private final EventDispatcher events;
    private final StoreLog logger;
    private final BlobFiles blobs;

    private final UndoChain undo;
    private final OpenTraces traces = new OpenTraces();

    /** Written under the lock. */
    private volatile long published;

    // Written under the lock, so that statistics need not wait for it.
    private volatile int openCount;
    private volatile long oldestOpenedNanos;

    private final Mutex lock;

    /** Taken after {@link #lock}. Merges and statistics need only this one. */
    private final Mutex filesLock = new Mutex();

    @GuardedBy("filesLock")
    private final PinnedFiles files = new PinnedFiles();

    @GuardedBy("lock")
    private final Location present = new Location();

    @GuardedBy("lock")
    private SegmentSet listed = new SegmentSet(List.of());

    // The end of the last group whose publication has begun.
    @GuardedBy("lock")
    private long endSequence;

    @GuardedBy("lock")
    private long endSegmentId = -1;

    @GuardedBy("lock")
    private long endLength;

    @GuardedBy("lock")
    private boolean closed;

    /**
     * Creates an empty registry.
     *
     * @param lock the publication lock
     * @param limit the memory limit per snapshot, in bytes
     * @param published the highest sequence found by recovery
     */
    public Snapshots(ReadContext store, ReadPath reads, Reclaimer reclaimer, Mutex lock, long limit, long published) {
        this.lock = lock;
        this.undo = new UndoChain(lock, store.segments(), reads);
        this.endSequence = published;
        this.directory = store.directory();
        this.segments = store.segments();
        this.keydir = store.keydir();
        this.hash = store.hash();
        this.epoch = store.epoch();
        this.clock = store.clock();
        this.events = store.events();
        this.blobs = store.blobs();
        this.reads = reads;
        this.reclaimer = reclaimer;
        this.limit = limit;
        this.published = published;
        this.logger = new StoreLog(directory.path());
    }

    StoreLog log() {
        return logger;
    }

    /** Reports corruption found by a cursor. Returns its argument for the caller to throw. */
    CorruptionException corruption(CorruptionException damage) {
        return events.corruption(damage);
    }

    // ---- opening

    /** Opens a snapshot of the current state, even if the store has stopped accepting writes. */
    public Snapshot open(LiveKeys storeKeys) {
        Throwable trace = traces.capture();
        OpenSnapshot snapshot =
                capture(new SnapshotUndoLog(new KeydirMemory(directory, reclaimer::retire), limit), storeKeys);
        try {
            return new SnapshotHandle(this, snapshot, trace);
        } catch (Throwable e) {
            // Without a handle, for example after running out of memory, the snapshot would never be closed.
            snapshot.end(StoreClosedException::new);
            throw e;
        }
    }

    private OpenSnapshot capture(SnapshotUndoLog undoLog, LiveKeys storeKeys) {
        lock.lock();
        try {
            if (closed) {
                throw new StoreClosedException();
            }
            OpenSnapshot snapshot = pinPoint(undoLog, storeKeys);
            try {
                undo.add(snapshot);
            } catch (OutOfMemoryError e) {
                ended(snapshot);
                throw e;
            }
            recount();
            return snapshot;
        } finally {
            lock.unlock();
        }
    }

    /** Lists the segments and pins them in one step, so that none is released in between. */
    @GuardedBy("lock")
    private OpenSnapshot pinPoint(SnapshotUndoLog undoLog, LiveKeys storeKeys) {
        filesLock.lock();
        try {
            List<Segment> current = segments.list();
            if (!listed.isOf(current)) {
                listed = new SegmentSet(current);
            }
            LogEnd end = new LogEnd(endSequence, endSegmentId, endLength);
            SnapshotPoint point = new SnapshotPoint(end, clock.now(), listed, endSequence > published, reads.overlay());
            OpenSnapshot snapshot = new OpenSnapshot(this, files.nextSerial(), point, undoLog, storeKeys);
            files.add(snapshot);
            return snapshot;
        } finally {
            filesLock.unlock();
        }
    }

    private void recount() {
        List<OpenSnapshot> open = undo.open();
        if (!open.isEmpty()) {
            oldestOpenedNanos = open.get(0).openedNanos();
        }
        openCount = open.size();
    }

    /** The publication lock. */
    public Mutex lock() {
        return lock;
    }

    UndoChain undo() {
        return undo;
    }

    OpenTraces traces() {
        return traces;
    }

    /** Creates the visibility check for one cursor of this snapshot. */
    VisibilityCheck visibility(OpenSnapshot snapshot) {
        return new VisibilityCheck(snapshot, undo, keydir, segments, hash, epoch);
    }

    ReadPath reads() {
        return reads;
    }

    EventDispatcher events() {
        return events;
    }

    BlobFiles blobs() {
        return blobs;
    }

    /** Returns a file view of a segment, which falls back to {@code replaced} once a merge has replaced the segment. */
    ReadableFile file(Segment segment, SegmentFile.Replaced replaced) {
        return new SegmentFile(reads, segment, replaced);
    }

    StoreDirectory directory() {
        return directory;
    }

    // ---- changes

    /** The sequence up to which all writes are published. */
    public long published() {
        return published;
    }

    /** Called under the lock before a group becomes visible. It is the last in {@code segment}. */
    @SuppressWarnings("GuardedBy") // the caller holds the same lock through its own field
    public void publishing(long lastSequence, Segment segment) {
        assert lock.isHeldByCurrentThread();
        endSequence = lastSequence;
        endSegmentId = segment.id();
        endLength = segment.length();
    }

    /** Called under the lock once the whole group is visible. */
    public void published(long lastSequence) {
        assert lock.isHeldByCurrentThread();
        published = lastSequence;
    }

    /** Called under the lock before a key is overwritten or deleted. */
    @SuppressWarnings("GuardedBy") // as above
    public void changing(long high, int low, Key key) {
        assert lock.isHeldByCurrentThread();
        if (anyOpen()) {
            remember(high, low, key, null);
        }
    }

    /**
     * Updates the undo logs and runs {@code removal}, which removes a key from the keydir if it is still at {@code at}.
     * Thread-safe.
     */
    public boolean removing(long high, int low, Key key, Location at, BooleanSupplier removal) {
        lock.lock();
        try {
            if (anyOpen()) {
                remember(high, low, key, at); // the entry is correct even if the removal loses a race with a merge
            }
            return removal.getAsBoolean();
        } finally {
            lock.unlock();
        }
    }

    @GuardedBy("lock")
    private void remember(long high, int low, Key key, @Nullable Location onlyAt) {
        int slot = epoch.enter();
        try {
            if (keydir.find(high, low, key, present)
                    && (onlyAt == null || (present.segment == onlyAt.segment && present.offset == onlyAt.offset))) {
                undo.remember(high, low, present);
            }
        } finally {
            epoch.exit(slot);
        }
    }

    // ---- files

    /** Deletes the files of a segment that is unreachable for store reads, as soon as no snapshot needs them. */
    public void release(Segment segment, Runnable delete) {
        if (!withFiles(pinned -> pinned.retain(segment, delete))) {
            delete.run();
        }
    }

    /**
     * Deletes a blob whose last reference has been durably replaced. Deletion waits for readers that may be about to
     * open it, and for all current snapshots and pins, which may refer to it.
     */
    public void releaseBlob(long bytes, Runnable delete) {
        if (!withFiles(pinned -> pinned.retainBlob(bytes, delete))) {
            reclaimer.retire(delete);
        }
    }

    private <T> T withFiles(Function<PinnedFiles, T> action) {
        filesLock.lock();
        try {
            return action.apply(files);
        } finally {
            filesLock.unlock();
        }
    }

    /** Pins the files of the current segments, or returns null if the store is closed. Must be called at a barrier. */
    public @Nullable FilePin pin() {
        lock.lock();
        try {
            return closed ? null : withFiles(this::pinSegments);
        } finally {
            lock.unlock();
        }
    }

    private FilePin pinSegments(PinnedFiles pinned) {
        List<Segment> withRecords = segments.list().stream()
                .filter(segment -> segment.length() > SegmentHeader.LENGTH)
                .toList();
        FilePin pin = new FilePin(this, withRecords, published, pinned.nextSerial());
        pinned.add(pin);
        return pin;
    }

    /** Called under the lock when a snapshot ends. */
    void remove(OpenSnapshot snapshot) {
        undo.remove(snapshot);
        recount();
    }

    /** Called when a snapshot has ended or a pin is closed. Files that only it needed are deleted in the background. */
    void ended(PinnedFiles.Holder holder) {
        withFiles(pinned -> pinned.remove(holder)).forEach(reclaimer::retire);
    }

    /** Ends all snapshots and rejects new ones. */
    public void close() {
        List<OpenSnapshot> left;
        lock.lock();
        try {
            closed = true;
            left = List.copyOf(undo.open());
        } finally {
            lock.unlock();
        }
        left.forEach(snapshot -> snapshot.end(StoreClosedException::new));
    }

    // ---- statistics

    public Stats.Snapshots stats() {
        int count = openCount;
        long oldest = oldestOpenedNanos;
        return count == 0
                ? new Stats.Snapshots(0, 0, 0)
                : new Stats.Snapshots(count, System.nanoTime() - oldest, undo.bytes(null));
    }

    public boolean anyOpen() {
        return openCount > 0;
    }

    /** The total length of the segments kept only for snapshots and pins. */
    public long pinnedBytes() {
        return withFiles(pinned -> pinned.segmentBytes(segment -> true));
    }

    /** The total length of the blobs kept only for snapshots and pins. */
    public long pinnedBlobBytes() {
        return withFiles(PinnedFiles::blobBytes);
    }

    /** The total length of the replaced segments that this snapshot holds, possibly along with others. */
    long pinnedBytes(OpenSnapshot snapshot) {
        return withFiles(pinned -> pinned.segmentBytes(snapshot::covers));
    }
}
