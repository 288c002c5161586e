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
 * Scans a snapshot's segments sequentially and returns the records that were live when it was opened. It reads through
 * file channels instead of mappings, so that a one-off scan does not evict hot data.
 *
 * <p>Holds a reference to the snapshot's handle, so that the handle is not reported as leaked while only the cursor is
 * in use.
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

    /** The index of the current extent, or the number of extents at the end. */
    private int index;

    /** The offset at which to continue in that extent. */
    private long offset = SegmentHeader.LENGTH;

    private @Nullable SegmentIterator candidates;

    /** Whether this extent's hint has proved unusable. */
    private boolean hintUnusable;

    /** The next result and its offset, once {@link #hasNext} has found it. */
    private @Nullable T found;

    private long foundAt;

    /** Whether the last call encountered damage, and the offset of the next record after it, or 0 if unknown. */
    private boolean damaged;

    private long afterDamage;
    private boolean closed;

    /**
     * Starts a scan.
     *
     * @param hintIsEnough whether results can be built from hint entries alone
     * @param shape converts a record to a result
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
            throw new IllegalArgumentException("the position " + from + " does not belong to the snapshot of version "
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
            throw new NoSuchElementException("no more elements in the snapshot");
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
            throw new IllegalStateException("no damage to skip: the previous call did not encounter any");
        }
        long from = offset;
        offset = afterDamage != 0
                ? afterDamage
                : SegmentIterator.recordAfter(snapshots.directory(), extents.get(index), from);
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

    /** Finds the next result, or returns false at the end. */
    private boolean advance() {
        damaged = false;
        try {
            while (index < extents.size()) {
                SnapshotPoint.Extent extent = extents.get(index);
                if (!advance(extent)) {
                    closeCandidates();
                    index++;
                    offset = SegmentHeader.LENGTH;
                    hintUnusable = false;
                } else if (isIncluded(extent)) {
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
            offset = afterDamage == 0 ? e.offset() : offset;
            damaged = true;
            throw snapshots.corruption(e);
        } catch (ValueTooLargeException | StoreIOException | FormatVersionException e) {
            // The blob of one value cannot be read.
            snapshot.ensureOpen();
            damaged = true;
            afterDamage = candidate.end();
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
                // The next call retries at the same position.
                closeCandidates();
            }
        }
    }

    /** Advances to the next record, or returns false at the end of the extent. */
    private boolean advance(SnapshotPoint.Extent extent) throws IOException {
        afterDamage = 0;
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
            // Fall back to reading the segment.
            snapshots.log().debug("unusable hint; reading keys from the segment", e);
            closeCandidates();
            hintUnusable = true;
            return advance(extent);
        }
    }

    private SegmentIterator open(SnapshotPoint.Extent extent) throws IOException, BadHintException {
        if (hintIsEnough && !hintUnusable && SegmentIterator.onlyNewestCount(snapshot.point(), extent.segment())) {
            return SegmentIterator.newest(snapshot, snapshots.directory(), extent, offset);
        }
        return SegmentIterator.records(snapshot, snapshots.directory(), extent, offset);
    }

    /** Whether the candidate is part of the result. */
    private boolean isIncluded(SnapshotPoint.Extent extent) {
        // Any damage that the check finds is in a copy of this record, so only this record has to be skipped.
        afterDamage = candidate.end();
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
