package io.stave.engine.snapshot;

import io.stave.SnapshotOverflowException;
import io.stave.StaveException;
import io.stave.StoreIOException;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.segment.RecordReader;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.PerThread;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.keydir.Location;
import io.stave.engine.range.SortedKeys;
import io.stave.engine.segments.LiveSegments;
import java.io.Closeable;
import java.io.IOException;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The state of an open snapshot. It refers neither to the {@link SnapshotHandle} of its user nor to the user's cursors,
 * so that the garbage collector can tell when those are forgotten.
 *
 * <p>Which record of a key was live when the snapshot was opened follows from the present keydir, and from what writers
 * note in the {@link SnapshotUndoLog} before they change it:
 *
 * <pre>
 *   writer                                          reader, for the record r at place p
 *   present = keydir(key)                           k = keydir(key); k = p: live
 *   undo(key) = present, if it was live then        u = undo(key); there is one: live if and only if it names r
 *   keydir(key) = new place                         k in a segment made by a merge since: live if and only if k is a copy of r
 *                                                   else garbage
 * </pre>
 *
 * The reader looks into the keydir first: if it finds a change there, the undo log already has what was there before.
 */
final class OpenSnapshot {

    private static final PerThread<RecordReader> READER = new PerThread<>(RecordReader::new);

    private final Snapshots snapshots;
    private final SnapshotPoint point;
    private final SnapshotUndoLog undoLog;
    private final long openedNanos = System.nanoTime();
    private final AtomicReference<@Nullable SegmentWalk> spareWalk = new AtomicReference<>();

    private final Map<Segment, ReadableFile> segmentFiles = new ConcurrentHashMap<>();
    private final SortedKeys keys;

    /** Creates the exception that says why the snapshot has ended; null while it is open. Written under this. */
    private volatile @Nullable Supplier<StaveException> ended;

    // Guarded by this.
    private final Set<Closeable> files = new HashSet<>();

    OpenSnapshot(Snapshots snapshots, SnapshotPoint point, SnapshotUndoLog undoLog, SortedKeys storeKeys) {
        this.snapshots = snapshots;
        this.point = point;
        this.undoLog = undoLog;
        this.keys = storeKeys.forSnapshot(this::file);
    }

    StoreLog log() {
        return snapshots.log();
    }

    SnapshotPoint point() {
        return point;
    }

    SnapshotUndoLog undoLog() {
        return undoLog;
    }

    /** {@link System#nanoTime} when it was opened. */
    long openedNanos() {
        return openedNanos;
    }

    /** Throws if it has ended. */
    void ensureOpen() {
        Supplier<StaveException> why = ended;
        if (why != null) {
            throw why.get();
        }
    }

    // ---- writers

    /**
     * Notes the location of a key that is about to change, if its record was live when the snapshot was opened. Called
     * inside the reader epoch. A failure ends this snapshot and does not reach the writer.
     */
    void remember(long high, int low, Location present, LiveSegments segments) {
        try {
            SnapshotPoint.Extent extent = point.extent(present.segment);
            if (extent == null) {
                rememberCopy(high, low, present, segments);
            } else if (present.offset < extent.length()) {
                undoLog.notePlace(high, low, present.segment, present.offset);
            }
        } catch (SnapshotUndoLog.LimitException e) {
            long count = undoLog.count();
            end(() -> new SnapshotOverflowException(point.sequence(), count, undoLog.limit()));
        } catch (StaveException e) {
            end(() -> e);
        } catch (RuntimeException | OutOfMemoryError e) {
            end(() -> new StoreIOException(
                    "The snapshot of version " + point.sequence()
                            + " has ended: there is no memory to note an overwritten key",
                    new IOException(e)));
        }
    }

    /**
     * Notes the record by its sequence, for it lies in a segment that is newer than the snapshot. If the record is
     * older than the snapshot, a merge has copied it there.
     */
    private void rememberCopy(long high, int low, Location present, LiveSegments segments) {
        Segment segment = segments.get(present.segment);
        if (segment == null || segment.minSequence() > point.sequence()) {
            return;
        }
        loadIfCold(segment, present.offset, present.length);
        long sequence = READER.get().sequence(segment, present.offset, present.length);
        if (sequence <= point.sequence()) {
            undoLog.noteSequence(high, low, sequence);
        }
    }

    /** Called inside the reader epoch, before a record is read through its mapping. */
    void loadIfCold(Segment segment, int offset, int length) {
        snapshots.reads().loadIfCold(segment, offset, length);
    }

    // ---- cursors

    /** Takes charge of a file that a cursor has opened, to close it when the snapshot ends. */
    void opened(Closeable file) {
        synchronized (this) {
            if (ended == null) {
                files.add(file);
                return;
            }
        }
        close(file);
        ensureOpen();
    }

    /** Closes a file that was {@link #opened}. */
    void close(Closeable file) {
        synchronized (this) {
            files.remove(file);
        }
        try {
            file.close();
        } catch (IOException e) {
            // It was only read.
            snapshots.log().debug("closing a file of a snapshot", e);
        }
    }

    /** The keys of the snapshot in order; they are sorted when needed. */
    SortedKeys keys() {
        return keys;
    }

    /** Returns a segment of this snapshot. */
    Segment segment(int handle) {
        return Objects.requireNonNull(point.extent(handle), "no part of this snapshot")
                .segment();
    }

    /** Returns the file of such a segment, which stays open as long as the snapshot. */
    ReadableFile file(Segment segment) {
        return segmentFiles.computeIfAbsent(
                segment,
                covered -> snapshots.file(covered, replaced -> {
                    ReadableFile file = snapshots.directory().open(replaced.name());
                    opened(file);
                    return file;
                }));
    }

    /** Returns a walk that a closed cursor has left, or a new one. */
    SegmentWalk takeWalk() {
        SegmentWalk spare = spareWalk.getAndSet(null);
        return spare == null ? new SegmentWalk() : spare;
    }

    /** Keeps a walk and its memory for the next cursor. */
    void giveWalk(SegmentWalk walk) {
        walk.close();
        spareWalk.set(walk);
    }

    // ---- its end

    /** Ends the snapshot and frees what it has; returns false if it had ended before. Any thread. */
    boolean end(Supplier<StaveException> why) {
        Set<Closeable> open;
        synchronized (this) {
            if (ended != null) {
                return false;
            }
            ended = why;
            open = new HashSet<>(files);
        }
        snapshots.ended(this);
        undoLog.close();
        keys.close();
        open.forEach(this::close);
        spareWalk.set(null);
        return true;
    }
}
