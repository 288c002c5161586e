package io.stave.engine.snapshot;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.Snapshot;
import io.stave.Snapshot.Position;
import io.stave.SnapshotClosedException;
import io.stave.StoreIOException;
import io.stave.ValueTooLargeException;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.segment.SegmentHeader;
import java.io.IOException;
import java.lang.ref.Reference;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Walks over the segments of a snapshot, each from front to back, and shows the records that were live when the
 * snapshot was opened. Reads through files and not through mappings, so that data which is read once does not push hot
 * data out of memory.
 *
 * <p>Refers to the handle of the snapshot, so that the handle is not taken for forgotten while only the cursor is in
 * use.
 */
final class SnapshotCursor<T> implements Snapshot.Cursor<T> {

    private final SnapshotHandle handle;
    private final OpenSnapshot snapshot;
    private final Snapshots snapshots;
    private final boolean hintIsEnough;
    private final Function<Candidate, T> shape;
    private final byte[] prefix;
    private final List<SnapshotPoint.Extent> extents;
    private final VisibilityCheck visibility;
    private final Candidate candidate = new Candidate();

    /** The extent that is being read; the number of extents when all are done. */
    private int index;

    /** Where to go on in that extent. */
    private long offset = SegmentHeader.LENGTH;

    private @Nullable SegmentIterator candidates;

    /** Whether the hint of this extent has turned out to be unusable. */
    private boolean hintRefused;

    /** The next result, and its offset, if {@link #hasNext} has looked for it. */
    private @Nullable T found;

    private long foundAt;

    /** Whether the last call has met damage, and where the next record begins behind it, or 0 if that is not known. */
    private boolean damaged;

    private long behindDamage;
    private boolean closed;

    /**
     * Begins a walk.
     *
     * @param hintIsEnough whether the result can be made of what the hint knows
     * @param shape makes the result of a record
     */
    SnapshotCursor(
            SnapshotHandle handle,
            Snapshots snapshots,
            boolean hintIsEnough,
            Function<Candidate, T> shape,
            byte[] prefix,
            Position from) {
        this.handle = handle;
        this.snapshot = handle.snapshot();
        this.snapshots = snapshots;
        this.hintIsEnough = hintIsEnough;
        this.shape = shape;
        this.prefix = prefix.clone();
        this.extents = snapshot.point().extents();
        this.visibility = snapshots.visibility(snapshot);
        if (!from.equals(Position.START)) {
            seek(from);
        }
    }

    private void seek(Position from) {
        while (index < extents.size() && extents.get(index).segment().id() != from.segmentId()) {
            index++;
        }
        if (from.version() != snapshot.point().sequence()
                || index == extents.size()
                || from.offset() < SegmentHeader.LENGTH
                || from.offset() > extents.get(index).length()) {
            throw new IllegalArgumentException("the position " + from + " is not one in the snapshot of version "
                    + snapshot.point().sequence());
        }
        offset = from.offset();
    }

    @Override
    public boolean hasNext() {
        ensureOpen();
        try {
            return found != null || advance();
        } finally {
            Reference.reachabilityFence(handle);
        }
    }

    @Override
    public T next() {
        T next = hasNext() ? found : null;
        if (next == null) {
            throw new NoSuchElementException("the snapshot holds no more");
        }
        found = null;
        return next;
    }

    @Override
    public Position position() {
        ensureOpen();
        long version = snapshot.point().sequence();
        if (extents.isEmpty()) {
            return Position.START;
        }
        if (index == extents.size()) {
            SnapshotPoint.Extent last = extents.get(index - 1);
            return new Position(version, last.segment().id(), last.length());
        }
        return new Position(version, extents.get(index).segment().id(), found == null ? offset : foundAt);
    }

    @Override
    public long skipDamage() {
        ensureOpen();
        if (!damaged) {
            throw new IllegalStateException("there is no damage to be skipped: the last call has met none");
        }
        long from = offset;
        offset = behindDamage != 0
                ? behindDamage
                : SegmentIterator.recordBehind(snapshots.directory(), extents.get(index), from);
        damaged = false;
        closeCandidates();
        return offset - from;
    }

    @Override
    public void close() {
        if (!closed) {
            closed = true;
            closeCandidates();
        }
    }

    private void ensureOpen() {
        snapshot.ensureOpen();
        if (closed) {
            throw new SnapshotClosedException();
        }
    }

    /** Looks for the next result; false if there is none. */
    private boolean advance() {
        damaged = false;
        try {
            while (index < extents.size()) {
                SnapshotPoint.Extent extent = extents.get(index);
                if (!advance(extent)) {
                    closeCandidates();
                    index++;
                    offset = SegmentHeader.LENGTH;
                    hintRefused = false;
                } else if (isShown(extent)) {
                    found = shape.apply(candidate);
                    foundAt = candidate.offset;
                    offset = candidate.end();
                    return true;
                } else {
                    offset = candidate.end();
                }
            }
            return false;
        } catch (CorruptionException e) {
            snapshot.ensureOpen();
            offset = behindDamage == 0 ? e.offset() : offset;
            damaged = true;
            throw snapshots.corruption(e);
        } catch (ValueTooLargeException | StoreIOException | FormatVersionException e) {
            // The blob of one value cannot be read.
            snapshot.ensureOpen();
            damaged = true;
            behindDamage = candidate.end();
            throw e;
        } catch (IOException e) {
            // The snapshot may have been closed meanwhile.
            snapshot.ensureOpen();
            throw new StoreIOException(
                    extents.get(index).segment().name() + ": reading at offset " + offset + " failed: "
                            + e.getMessage(),
                    e);
        } finally {
            if (found == null) {
                // The next call reads the same place again.
                closeCandidates();
            }
        }
    }

    /** Goes to the next record; false at the end of the extent. */
    private boolean advance(SnapshotPoint.Extent extent) throws IOException {
        behindDamage = 0;
        try {
            SegmentIterator from = candidates;
            if (from == null) {
                from = open(extent);
                candidates = from;
            }
            if (!from.next(candidate)) {
                return false;
            }
            offset = candidate.offset;
            return true;
        } catch (BadHintException e) {
            // Reads the segment instead.
            snapshots.log().debug("keys are read from a segment", e);
            closeCandidates();
            hintRefused = true;
            return advance(extent);
        }
    }

    private SegmentIterator open(SnapshotPoint.Extent extent) throws IOException, BadHintException {
        if (hintIsEnough && !hintRefused && SegmentIterator.onlyNewestCount(snapshot.point(), extent.segment())) {
            return SegmentIterator.newest(snapshot, snapshots.directory(), extent, offset);
        }
        return SegmentIterator.records(snapshot, snapshots.directory(), extent, offset);
    }

    /** Whether the candidate is shown. */
    private boolean isShown(SnapshotPoint.Extent extent) {
        // If the check finds damage, that is in a copy of this record, so only this record has to be skipped.
        behindDamage = candidate.end();
        return candidate.visible(snapshot.point(), prefix)
                && candidate.isLive(visibility, extent.segment().handle());
    }

    private void closeCandidates() {
        SegmentIterator open = candidates;
        if (open != null) {
            candidates = null;
            open.close();
        }
    }
}
