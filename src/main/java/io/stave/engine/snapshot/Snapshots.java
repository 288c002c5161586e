package io.stave.engine.snapshot;

import io.stave.CorruptionException;
import io.stave.Snapshot;
import io.stave.Stats;
import io.stave.StoreClosedException;
import io.stave.StoreFailedException;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.KeydirMemory;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.Keydir;
import io.stave.engine.keydir.Location;
import io.stave.engine.range.SegmentFile;
import io.stave.engine.range.SortedKeys;
import io.stave.engine.read.BlobFiles;
import io.stave.engine.read.ReadContext;
import io.stave.engine.read.ReadPath;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.ReaderEpoch;
import io.stave.engine.segments.Reclaimer;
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
 * The open snapshots. Opens them, lets them note what is about to change, and keeps the files of replaced segments as
 * long as a snapshot or a {@link FilePin} needs them.
 *
 * <p><b>The point in time</b> is captured by the leader of the write path while nothing is being published, so no write
 * lies across it. Two other changes take turns with that by the lock of this object: {@link #removing} an expired key,
 * which one cursor would otherwise see and another one not, and {@link #release} of a file. A merge that points keys at
 * its copies needs no lock: the segments listed are either its inputs or its outputs, and readers recognize a copy by
 * its sequence.
 *
 * <p>The list of open snapshots is replaced under the lock and read without it; the rest is guarded by the lock.
 */
public final class Snapshots {

    private final StoreDirectory directory;
    private final LiveSegments segments;
    private final Keydir keydir;
    private final KeyHash hash;
    private final ReaderEpoch epoch;
    private final Reclaimer reclaimer;
    private final ExpiryClock clock;
    private final ReadPath reads;
    private final long limit;
    private final EventDispatcher events;
    private final StoreLog log;
    private final BlobFiles blobs;
    private final BackgroundErrorHandler health;

    private volatile long published;
    private volatile List<OpenSnapshot> open = List.of();

    // The leader only.
    private final Location leaderLocation = new Location();

    // Guarded by this.
    private final Map<Long, Pin> pins = new HashMap<>();
    private final List<BlobPin> blobPins = new ArrayList<>();
    private final List<FilePin> filePins = new ArrayList<>();
    private boolean closed;

    /** A segment that only snapshots still need, and what deletes its files. */
    private record Pin(Segment segment, Runnable delete) {}

    /**
     * What deletes the file of a blob to which nothing refers any more, the length of its value, and the snapshots and
     * pins that were open then and have not ended yet.
     */
    private record BlobPin(Set<Object> keepers, long bytes, Runnable delete) {}

    /**
     * Creates it without a snapshot.
     *
     * @param limit the memory that a snapshot may use, in bytes
     * @param published the largest sequence that recovery found
     */
    public Snapshots(
            ReadContext store,
            ReadPath reads,
            Reclaimer reclaimer,
            BackgroundErrorHandler health,
            long limit,
            long published) {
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
        this.health = health;
        this.limit = limit;
        this.published = published;
        this.log = new StoreLog(directory.path());
    }

    StoreLog log() {
        return log;
    }

    /** Reports damage that a cursor has met; returns its argument, to be thrown. */
    CorruptionException corruption(CorruptionException damage) {
        return events.corruption(damage);
    }

    // ---- opening

    /** Opens a snapshot of the present. That is possible even if the store has stopped writing. */
    public Snapshot open(Barrier barrier, SortedKeys storeKeys) {
        SnapshotUndoLog undoLog = new SnapshotUndoLog(new KeydirMemory(directory, reclaimer::retire), limit);
        AtomicReference<@Nullable OpenSnapshot> taken = new AtomicReference<>();
        Runnable capture = () -> taken.set(capture(undoLog, storeKeys));
        try {
            barrier.atBarrier(capture);
        } catch (StoreFailedException e) {
            health.notReported(e);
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
            // Without a handle, for want of memory perhaps, nobody would ever close the snapshot.
            snapshot.end(StoreClosedException::new);
            throw e;
        }
    }

    private synchronized @Nullable OpenSnapshot capture(SnapshotUndoLog undoLog, SortedKeys storeKeys) {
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
    }

    /** Creates what a cursor of this snapshot decides by which records to show. */
    VisibilityCheck visibility(OpenSnapshot snapshot) {
        return new VisibilityCheck(snapshot, keydir, segments, hash, epoch);
    }

    ReadPath reads() {
        return reads;
    }

    BlobFiles blobs() {
        return blobs;
    }

    /** Returns a segment as a file. If a merge has replaced the segment, {@code replaced} opens it. */
    ReadableFile file(Segment segment, SegmentFile.Replaced replaced) {
        return new SegmentFile(reads, segment, replaced);
    }

    StoreDirectory directory() {
        return directory;
    }

    // ---- changes

    /** Everything up to this sequence was published. */
    public long published() {
        return published;
    }

    /** Everything up to {@code sequence} was published. The leader only. */
    public void published(long sequence) {
        published = sequence;
    }

    /** Called before a key is overwritten or deleted. The leader only. */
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
     * Runs {@code removal}, which removes a key from the keydir if it still has the location {@code at}. Any thread.
     */
    public synchronized boolean removing(long high, int low, Key key, Location at, BooleanSupplier removal) {
        if (!open.isEmpty()) {
            Location present = new Location();
            int slot = epoch.enter();
            try {
                // Even if the removal comes too late, what is noted is true.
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
    }

    // ---- files

    /**
     * Deletes the files of a segment that no reader of the store can reach any more, as soon as no snapshot needs them.
     */
    public void release(Segment segment, Runnable delete) {
        synchronized (this) {
            if (isPinned(segment)) {
                pins.put(segment.id(), new Pin(segment, delete));
                return;
            }
        }
        delete.run();
    }

    /**
     * Deletes the file of a blob to which nothing refers any more, once that is forced. First every reader that may be
     * about to open it must leave, and all present snapshots and pins must end, for they may know of the blob.
     */
    public void releaseBlob(long bytes, Runnable delete) {
        synchronized (this) {
            Set<Object> keepers = Collections.newSetFromMap(new IdentityHashMap<>());
            keepers.addAll(open);
            keepers.addAll(filePins);
            if (!keepers.isEmpty()) {
                blobPins.add(new BlobPin(keepers, bytes, delete));
                return;
            }
        }
        reclaimer.retire(delete);
    }

    private boolean isPinned(Segment segment) {
        return open.stream().anyMatch(snapshot -> snapshot.point().covers(segment))
                || filePins.stream().anyMatch(pin -> pin.covers(segment));
    }

    /** Keeps the files of all segments that make up the store now; null if the store is closed. Called at a barrier. */
    public synchronized @Nullable FilePin pin() {
        if (closed) {
            return null;
        }
        List<Segment> withRecords = segments.list().stream()
                .filter(segment -> segment.length() > SegmentHeader.LENGTH)
                .toList();
        FilePin pin = new FilePin(this, withRecords, published);
        filePins.add(pin);
        return pin;
    }

    /** Called when a snapshot has ended; files that only it needed are deleted in the background. */
    void ended(OpenSnapshot snapshot) {
        synchronized (this) {
            open = open.stream().filter(other -> other != snapshot).toList();
        }
        giveUp(snapshot);
    }

    /** The same for a pin. */
    void ended(FilePin pin) {
        synchronized (this) {
            filePins.remove(pin);
        }
        giveUp(pin);
    }

    private void giveUp(Object keeper) {
        List<Runnable> deletes = new ArrayList<>();
        synchronized (this) {
            List<Pin> freed =
                    pins.values().stream().filter(pin -> !isPinned(pin.segment)).toList();
            freed.forEach(pin -> pins.remove(pin.segment.id()));
            freed.forEach(pin -> deletes.add(pin.delete));
            blobPins.forEach(pin -> pin.keepers.remove(keeper));
            blobPins.removeIf(pin -> pin.keepers.isEmpty() && deletes.add(pin.delete));
        }
        deletes.forEach(reclaimer::retire);
    }

    /** Ends all snapshots and refuses new ones. */
    public void close() {
        List<OpenSnapshot> left;
        synchronized (this) {
            closed = true;
            left = open;
        }
        left.forEach(snapshot -> snapshot.end(StoreClosedException::new));
    }

    // ---- figures

    /** The figures of the open snapshots. */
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

    /** The length of the segments that are kept for snapshots and pins alone. */
    public synchronized long pinnedBytes() {
        return pins.values().stream().mapToLong(pin -> pin.segment.length()).sum();
    }

    /** The length of the blobs that are kept for snapshots and pins alone. */
    public synchronized long pinnedBlobBytes() {
        return blobPins.stream().mapToLong(BlobPin::bytes).sum();
    }

    /** The length of the segments that are kept for this snapshot and perhaps for others. */
    public synchronized long pinnedBytes(OpenSnapshot snapshot) {
        return pins.values().stream()
                .filter(pin -> snapshot.point().covers(pin.segment))
                .mapToLong(pin -> pin.segment.length())
                .sum();
    }
}
