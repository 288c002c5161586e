package io.stave.engine.snapshot;

import io.stave.CorruptionException;
import io.stave.Snapshot;
import io.stave.Stats;
import io.stave.StoreClosedException;
import io.stave.StoreFailedException;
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
import io.stave.engine.range.SegmentFile;
import io.stave.engine.range.SortedKeys;
import io.stave.engine.read.BlobFiles;
import io.stave.engine.read.ReadContext;
import io.stave.engine.read.ReadPath;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.ReaderEpoch;
import io.stave.engine.segments.Reclaimer;
import io.stave.engine.segments.Segment;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The registry of open snapshots. Opens them, feeds their undo logs, and keeps the files of replaced segments for as
 * long as a snapshot or {@link FilePin} needs them.
 *
 * <p><b>Consistency.</b> The write leader captures a snapshot's point in time between groups, so no write straddles it.
 * Two other operations are serialized with the capture by the mutex: {@link #removing} an expired key, which cursors
 * could otherwise disagree about, and the {@link #release} of a file. Repointing by a merge needs no lock: the listed
 * segments are either its inputs or its outputs, and readers recognize a copy by its sequence.
 *
 * <p><b>Locking.</b> The list of open snapshots is copy-on-write and is read without the mutex, which guards the rest.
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

    private volatile long published;
    private volatile List<OpenSnapshot> open = List.of();

    // Leader only.
    private final Location leaderLocation = new Location();

    private final Mutex mutex = new Mutex();

    // Guarded by the mutex.
    private final Map<Long, Pin> pins = new HashMap<>();
    private final List<BlobPin> blobPins = new ArrayList<>();
    private final List<FilePin> filePins = new ArrayList<>();
    private boolean closed;

    /** A segment that only snapshots still need, and the action that deletes its files. */
    private record Pin(Segment segment, Runnable delete) {}

    /** An unreferenced blob: the snapshots and pins that still hold it, its length, and the action that deletes it. */
    private record BlobPin(Set<Object> keepers, long bytes, Runnable delete) {}

    /**
     * Creates an empty registry.
     *
     * @param limit the memory limit per snapshot, in bytes
     * @param published the highest sequence found by recovery
     */
    public Snapshots(ReadContext store, ReadPath reads, Reclaimer reclaimer, long limit, long published) {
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
    public Snapshot open(Barrier barrier, SortedKeys storeKeys) {
        SnapshotUndoLog undoLog = new SnapshotUndoLog(new KeydirMemory(directory, reclaimer::retire), limit);
        AtomicReference<@Nullable OpenSnapshot> taken = new AtomicReference<>();
        Runnable capture = () -> taken.set(capture(undoLog, storeKeys));
        try {
            barrier.atBarrier(capture);
        } catch (StoreFailedException e) {
            if (taken.get() == null) {
                barrier.atRest(capture);
            }
        }
        OpenSnapshot snapshot = taken.get();
        if (snapshot == null) {
            throw new StoreClosedException();
        }
        try {
            return new SnapshotHandle(this, snapshot);
        } catch (Throwable e) {
            // Without a handle, for example after running out of memory, the snapshot would never be closed.
            snapshot.end(StoreClosedException::new);
            throw e;
        }
    }

    private @Nullable OpenSnapshot capture(SnapshotUndoLog undoLog, SortedKeys storeKeys) {
        mutex.lock();
        try {
            if (closed) {
                return null;
            }
            List<Segment> listed = segments.list();
            SnapshotPoint point = SnapshotPoint.now(published, clock.now(), listed, reads.overlay());
            OpenSnapshot snapshot = new OpenSnapshot(this, point, undoLog, storeKeys);
            List<OpenSnapshot> more = new ArrayList<>(open);
            more.add(snapshot);
            open = List.copyOf(more);
            return snapshot;
        } finally {
            mutex.unlock();
        }
    }

    /** Creates the visibility check for one cursor of this snapshot. */
    VisibilityCheck visibility(OpenSnapshot snapshot) {
        return new VisibilityCheck(snapshot, keydir, segments, hash, epoch);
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

    /** Records that all writes up to {@code sequence} are published. Leader only. */
    public void published(long sequence) {
        published = sequence;
    }

    /** Called before a key is overwritten or deleted. Leader only. */
    public void changing(long high, int low, Key key) {
        List<OpenSnapshot> concerned = open;
        if (concerned.isEmpty()) {
            return;
        }
        Location present = leaderLocation;
        int slot = epoch.enter();
        try {
            if (keydir.find(high, low, key, present)) {
                for (OpenSnapshot snapshot : concerned) {
                    snapshot.remember(high, low, present, segments);
                }
            }
        } finally {
            epoch.exit(slot);
        }
    }

    /**
     * Updates the undo logs and runs {@code removal}, which removes a key from the keydir if it is still at {@code at}.
     * Thread-safe.
     */
    public boolean removing(long high, int low, Key key, Location at, BooleanSupplier removal) {
        mutex.lock();
        try {
            if (!open.isEmpty()) {
                Location present = new Location();
                int slot = epoch.enter();
                try {
                    // The undo entry is correct even if the removal loses a race.
                    if (keydir.find(high, low, key, present)
                            && present.segment == at.segment
                            && present.offset == at.offset) {
                        for (OpenSnapshot snapshot : open) {
                            snapshot.remember(high, low, present, segments);
                        }
                    }
                } finally {
                    epoch.exit(slot);
                }
            }
            return removal.getAsBoolean();
        } finally {
            mutex.unlock();
        }
    }

    // ---- files

    /** Deletes the files of a segment that is unreachable for store reads, as soon as no snapshot needs them. */
    public void release(Segment segment, Runnable delete) {
        mutex.lock();
        try {
            if (isPinned(segment)) {
                pins.put(segment.id(), new Pin(segment, delete));
                return;
            }
        } finally {
            mutex.unlock();
        }
        delete.run();
    }

    /**
     * Deletes a blob whose last reference has been durably replaced. Deletion waits for readers that may be about to
     * open it, and for all current snapshots and pins, which may refer to it.
     */
    public void releaseBlob(long bytes, Runnable delete) {
        mutex.lock();
        try {
            Set<Object> keepers = Collections.newSetFromMap(new IdentityHashMap<>());
            keepers.addAll(open);
            keepers.addAll(filePins);
            if (!keepers.isEmpty()) {
                blobPins.add(new BlobPin(keepers, bytes, delete));
                return;
            }
        } finally {
            mutex.unlock();
        }
        reclaimer.retire(delete);
    }

    private boolean isPinned(Segment segment) {
        return open.stream().anyMatch(snapshot -> snapshot.point().covers(segment))
                || filePins.stream().anyMatch(pin -> pin.covers(segment));
    }

    /** Pins the files of the current segments, or returns null if the store is closed. Must be called at a barrier. */
    public @Nullable FilePin pin() {
        mutex.lock();
        try {
            if (closed) {
                return null;
            }
            List<Segment> withRecords = segments.list().stream()
                    .filter(segment -> segment.length() > SegmentHeader.LENGTH)
                    .toList();
            FilePin pin = new FilePin(this, withRecords, published);
            filePins.add(pin);
            return pin;
        } finally {
            mutex.unlock();
        }
    }

    /** Called when a snapshot has ended. Files that only it needed are deleted in the background. */
    void ended(OpenSnapshot snapshot) {
        mutex.lock();
        try {
            List<OpenSnapshot> fewer = new ArrayList<>(open);
            fewer.remove(snapshot);
            open = List.copyOf(fewer);
        } finally {
            mutex.unlock();
        }
        unpin(snapshot);
    }

    /** Called when a pin is closed, with the same effect. */
    void ended(FilePin pin) {
        mutex.lock();
        try {
            filePins.remove(pin);
        } finally {
            mutex.unlock();
        }
        unpin(pin);
    }

    private void unpin(Object keeper) {
        List<Runnable> deletes = new ArrayList<>();
        mutex.lock();
        try {
            pins.values().removeIf(pin -> !isPinned(pin.segment) && deletes.add(pin.delete));
            blobPins.forEach(pin -> pin.keepers.remove(keeper));
            blobPins.removeIf(pin -> pin.keepers.isEmpty() && deletes.add(pin.delete));
        } finally {
            mutex.unlock();
        }
        deletes.forEach(reclaimer::retire);
    }

    /** Ends all snapshots and rejects new ones. */
    public void close() {
        List<OpenSnapshot> left;
        mutex.lock();
        try {
            closed = true;
            left = open;
        } finally {
            mutex.unlock();
        }
        left.forEach(snapshot -> snapshot.end(StoreClosedException::new));
    }

    // ---- statistics

    public Stats.Snapshots stats() {
        List<OpenSnapshot> now = open;
        long nanos = System.nanoTime();
        return new Stats.Snapshots(
                now.size(),
                now.stream()
                        .mapToLong(snapshot -> nanos - snapshot.openedNanos())
                        .max()
                        .orElse(0),
                now.stream().mapToLong(snapshot -> snapshot.undoLog().bytes()).sum());
    }

    public boolean anyOpen() {
        return !open.isEmpty();
    }

    /** The total length of the segments kept only for snapshots and pins. */
    public long pinnedBytes() {
        mutex.lock();
        try {
            return pins.values().stream().mapToLong(pin -> pin.segment.length()).sum();
        } finally {
            mutex.unlock();
        }
    }

    /** The total length of the blobs kept only for snapshots and pins. */
    public long pinnedBlobBytes() {
        mutex.lock();
        try {
            return blobPins.stream().mapToLong(BlobPin::bytes).sum();
        } finally {
            mutex.unlock();
        }
    }

    /** The total length of the replaced segments that this snapshot holds, possibly along with others. */
    public long pinnedBytes(OpenSnapshot snapshot) {
        mutex.lock();
        try {
            return pins.values().stream()
                    .filter(pin -> snapshot.point().covers(pin.segment))
                    .mapToLong(pin -> pin.segment.length())
                    .sum();
        } finally {
            mutex.unlock();
        }
    }
}
