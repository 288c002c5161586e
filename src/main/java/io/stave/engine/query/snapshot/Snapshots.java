package io.stave.engine.query.snapshot;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.CorruptionException;
import io.stave.Stats;
import io.stave.StoreClosedException;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.StoreLog;
import io.stave.engine.common.TransactionCounters;
import io.stave.engine.common.Worker;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.FingerprintTable;
import io.stave.engine.keydir.TableMemory;
import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.Platform;
import io.stave.engine.lock.StackGuard;
import io.stave.engine.query.range.LiveKeys;
import io.stave.engine.read.BlobFiles;
import io.stave.engine.read.ReadContext;
import io.stave.engine.read.ReadPath;
import io.stave.engine.read.SegmentFile;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.PinnedFiles;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Publication;
import io.stave.engine.storage.Publication.LogEnd;
import io.stave.engine.storage.Storage;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The registry of open snapshots. Opens and ends them, and owns their {@link UndoLog}.
 *
 * <p><b>Consistency.</b> A snapshot is captured under the {@link Publication} lock, so no write or sweep straddles it,
 * and it waits for no I/O of a writer. Repointing by a merge needs no lock: the listed segments are either its inputs
 * or its outputs, and readers recognize a copy by its sequence.
 */
public final class Snapshots {

    private final ReadContext store;
    private final ReadPath reads;
    private final Publication publication;
    private final Mutex lock;
    private final PinnedFiles files;
    private final StoreLog logger;
    private final UndoLog undo;
    private final long spareBytes;
    private final UndoRecorder recorder;
    private final OpenTraces traces = new OpenTraces();

    /** Purges and frees the undo log, and frees the snapshots that a writer has ended. */
    private final Worker cleaner;

    // Written under the lock, so that statistics need not wait for it.
    private volatile int openCount;
    private volatile long oldestOpenedNanos;
    private volatile long oldestSequence = Long.MAX_VALUE;
    private volatile int transactionCount;
    private volatile long oldestTransactionNanos;

    private volatile SegmentSet listed = new SegmentSet(List.of());
    private volatile List<DelayedDrop> delayedDrops = List.of();

    @GuardedBy("lock")
    private boolean closed;

    /** The open snapshots that belong to transactions, oldest first. */
    @GuardedBy("lock")
    private final Set<OpenSnapshot> transactions = new LinkedHashSet<>();

    @GuardedBy("lock")
    private final LaterDrops laterDrops;

    /** The sequence of the newest drop that was added to them. Written under the lock. */
    private volatile long lastDrop;

    /** {@code limit} is the memory limit per snapshot, in bytes. */
    public Snapshots(Storage engine, TableMemory memory) {
        long limit = engine.options.snapshotBytes();
        this.store = engine.reading;
        this.reads = engine.reads;
        this.publication = engine.publication;
        this.lock = publication.lock();
        this.files = engine.pinnedFiles;
        this.logger = engine.logger;
        this.undo = new UndoLog(lock, memory, limit);
        this.spareBytes = limit / 8;
        this.laterDrops = new LaterDrops(limit);
        this.recorder = new UndoRecorder(undo, store, reads);
        this.cleaner = engine.worker("stave-undo", this::purge);
    }

    // ---- opening

    /** Opens a snapshot of the current state, even if the store has stopped accepting writes. */
    public SnapshotHandle open(LiveKeys storeKeys, boolean ofTransaction) {
        StackGuard.ensureRoom();
        Throwable trace = traces.capture();
        SegmentSet unused = currentSegments(); // so that it is rarely built under the lock
        OpenSnapshot snapshot = capture(storeKeys, ofTransaction);
        try {
            return new SnapshotHandle(this, snapshot, trace);
        } catch (Throwable e) {
            // Without a handle, for example after running out of memory, the snapshot would never be closed.
            end(snapshot, StoreClosedException::new);
            throw e;
        }
    }

    private OpenSnapshot capture(LiveKeys storeKeys, boolean ofTransaction) {
        lock.lock();
        try {
            if (closed) {
                throw new StoreClosedException();
            }
            LogEnd end = publication.end();
            long time = store.clock().now();
            boolean partlyPublished = end.sequence() > publication.published();
            OpenSnapshot snapshot = files.hold(serial -> {
                SnapshotPoint point = new SnapshotPoint(
                        end, time, currentSegments(), partlyPublished, reads.overlay(), reads.drops());
                return new OpenSnapshot(this, serial, point, storeKeys, ofTransaction);
            });
            try {
                if (ofTransaction) {
                    transactions.add(snapshot);
                }
                undo.add(snapshot);
            } catch (OutOfMemoryError e) {
                transactions.remove(snapshot);
                files.release(snapshot);
                throw e;
            }
            recount();
            return snapshot;
        } finally {
            lock.unlock();
        }
    }

    private SegmentSet currentSegments() {
        List<Segment> current = store.segments().list();
        SegmentSet set = listed;
        if (!set.isOf(current)) {
            set = new SegmentSet(current);
            listed = set; // a race only costs another set
        }
        return set;
    }

    @GuardedBy("lock")
    private void recount() {
        if (transactionCount != transactions.size()) {
            if (!transactions.isEmpty()) {
                oldestTransactionNanos = transactions.iterator().next().openedNanos();
            }
            laterDrops.removeUpTo(
                    transactions.isEmpty()
                            ? Long.MAX_VALUE
                            : transactions.iterator().next().point().sequence());
            transactionCount = transactions.size();
        }
        if (undo.openCount() > 0) {
            oldestOpenedNanos = undo.snapshot(0).openedNanos();
        }
        oldestSequence = undo.openCount() > 0 ? undo.snapshot(0).point().sequence() : Long.MAX_VALUE;
        openCount = undo.openCount();
    }

    // ---- ending

    /** Ends a snapshot and frees its resources. Returns false if it had already ended. */
    boolean end(OpenSnapshot snapshot, Supplier<RuntimeException> why) {
        boolean purge;
        lock.lock();
        try {
            if (!snapshot.markEnded(why)) {
                return false;
            }
            FingerprintTable unused = undo.remove(snapshot);
            if (unused != null && !unused.isOnHeap()) {
                cleaner.execute(unused::close); // under the lock, so that a close of the store waits for it
            }
            if (snapshot.ofTransaction()) {
                transactions.remove(snapshot);
            }
            recount();
            purge = undo.needsPurge();
        } finally {
            lock.unlock();
        }
        if (lock.isHeldByCurrentThread()) { // a writer has ended it, and must not close files under the lock
            cleaner.execute(() -> free(snapshot));
        } else {
            free(snapshot);
        }
        if (purge) {
            cleaner.wake();
        }
        return true;
    }

    private void free(OpenSnapshot snapshot) {
        snapshot.free();
        files.release(snapshot);
    }

    private long purge() {
        lock.lock();
        try {
            if (!undo.purgeNext()) {
                return Worker.UNTIL_WOKEN;
            }
        } finally {
            lock.unlock();
        }
        lock.yieldToWaiters();
        return 0;
    }

    /** Ends all snapshots and rejects new ones. */
    public void close() {
        for (OpenSnapshot newest = closeAndTakeNewest(); newest != null; newest = closeAndTakeNewest()) {
            end(newest, StoreClosedException::new);
        }
        cleaner.close();
    }

    private @Nullable OpenSnapshot closeAndTakeNewest() {
        lock.lock();
        try {
            closed = true;
            return undo.openCount() == 0 ? null : undo.snapshot(undo.openCount() - 1);
        } finally {
            lock.unlock();
        }
    }

    // ---- for writers and for the snapshots

    public UndoRecorder recorder() {
        return recorder;
    }

    /** Called under the publication lock with the drops that a group has begun. */
    @SuppressWarnings("GuardedBy") // the caller holds the same lock through its own field
    public void dropped(List<Drop> begun) {
        if (!transactions.isEmpty() && !begun.isEmpty()) {
            laterDrops.addAll(begun);
            lastDrop = begun.get(begun.size() - 1).sequence();
        }
    }

    /** Returns the drops that have begun since the snapshot of a handle, finished or not. */
    Drops dropsSince(OpenSnapshot snapshot) {
        if (lastDrop <= snapshot.point().sequence()) {
            return Drops.NONE;
        }
        List<Drop> later;
        StackGuard.ensureRoom();
        lock.lock();
        try {
            snapshot.ensureOpen();
            later = laterDrops.after(snapshot.point().sequence());
        } finally {
            lock.unlock();
        }
        return Drops.of(later, 0);
    }

    /** Creates the visibility check for one cursor of this snapshot. */
    VisibilityCheck visibility(OpenSnapshot snapshot) {
        return new VisibilityCheck(snapshot, undo, store.keydir(), store.segments(), store.hash(), store.epoch());
    }

    /** Reports corruption found by a cursor. Returns its argument for the caller to throw. */
    CorruptionException corruption(CorruptionException damage) {
        return store.events().corruption(damage);
    }

    /** Returns a file view of a segment, which falls back to {@code replaced} once a merge has replaced the segment. */
    ReadableFile file(Segment segment, SegmentFile.Replaced replaced) {
        return new SegmentFile(reads, segment, replaced);
    }

    StoreLog log() {
        return logger;
    }

    OpenTraces traces() {
        return traces;
    }

    ReadPath reads() {
        return reads;
    }

    EventDispatcher events() {
        return store.events();
    }

    BlobFiles blobs() {
        return store.blobs();
    }

    StoreDirectory directory() {
        return store.directory();
    }

    // ---- statistics

    public Stats.Snapshots stats() {
        int count = openCount;
        long oldest = oldestOpenedNanos;
        return count == 0
                ? new Stats.Snapshots(0, 0, 0)
                : new Stats.Snapshots(count, Platform.nanoTime() - oldest, undo.bytes());
    }

    /** Adds the open transactions to their counters. */
    public Stats.Transactions transactionStats(TransactionCounters counters) {
        int count = transactionCount;
        long oldest = oldestTransactionNanos;
        return counters.stats(count, count == 0 ? 0 : Platform.nanoTime() - oldest);
    }

    /** Returns what the open snapshots with a lower sequence than this may see. */
    public SeenRecords seenBefore(long sequence) {
        if (oldestSequence >= sequence) {
            return SeenRecords.NONE;
        }
        lock.lock();
        try {
            OpenSnapshot newest = undo.newestBefore(sequence);
            return newest == null
                    ? SeenRecords.NONE
                    : new SeenRecords(
                            newest.point().sequence(), undo.snapshot(0).point().drops());
        } finally {
            lock.unlock();
        }
    }

    /** Whether this many more keys can change while all snapshots stay far from their limit. */
    public boolean canSpare(int keys) {
        return undo.bytes() + (long) keys * FingerprintTable.MAX_ENTRY_BYTES <= spareBytes;
    }

    public boolean anyOpen() {
        return openCount > 0;
    }

    /** The replaced segments that this snapshot holds, and the drops that it delays, possibly along with others. */
    long pinnedBytes(OpenSnapshot snapshot) {
        return files.segmentBytes(snapshot::covers)
                + delayedBytes(snapshot.point().sequence());
    }

    /** Replaces the list of the drops that snapshots hold up. */
    public void setDelayedDrops(List<DelayedDrop> drops) {
        delayedDrops = drops;
    }

    /** The disk space that merges could free if no snapshot held up a drop. */
    public long delayedBytes() {
        return delayedBytes(oldestSequence);
    }

    /** The total length of the dropped blobs that snapshots still see. */
    public long delayedBlobBytes() {
        long bytes = 0;
        for (DelayedDrop drop : delayedBy(oldestSequence)) {
            bytes += drop.blobBytes();
        }
        return bytes;
    }

    private List<DelayedDrop> delayedBy(long snapshotSequence) {
        List<DelayedDrop> later = new ArrayList<>(delayedDrops);
        later.removeIf(drop -> drop.sequence() <= snapshotSequence);
        return later;
    }

    private long delayedBytes(long snapshotSequence) {
        List<DelayedDrop> later = delayedBy(snapshotSequence);
        long bytes = DelayedDrop.garbageInHomes(later, store.segments());
        for (DelayedDrop drop : later) {
            bytes += drop.recordBytes();
        }
        return bytes;
    }

    /** The memory of the undo entries that this snapshot sees, possibly along with others. */
    long undoBytes(OpenSnapshot snapshot) {
        StackGuard.ensureRoom();
        lock.lock();
        try {
            snapshot.ensureOpen();
            return undo.bytes(snapshot);
        } finally {
            lock.unlock();
        }
    }
}
