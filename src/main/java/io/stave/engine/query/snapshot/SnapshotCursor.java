package io.stave.engine.query.snapshot;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.Snapshot;
import io.stave.Snapshot.Position;
import io.stave.SnapshotClosedException;
import io.stave.StoreIOException;
import io.stave.ValueTooLargeException;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.lock.StackGuard;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.lang.ref.Reference;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Scans a snapshot's segments sequentially and returns the records that were live when it was opened. */
public final class SnapshotCursor<T> implements Snapshot.Cursor<T> {

    /** A segment and its length in the snapshot. */
    public record Extent(Segment segment, long length) {}

    /** The records of a snapshot, for one cursor. */
    public interface Source {
        Snapshot owner();

        void ensureOpen();

        List<Extent> extents();

        Candidates open(Extent extent, long offset);

        boolean isLive(Segment segment, KeyEntry record);

        CorruptionException report(CorruptionException damage);
    }

    /** The records of one segment, in file order. */
    public interface Candidates {
        /** Returns null at the end. */
        @Nullable
        KeyEntry next() throws IOException;

        void close();
    }

    private final Source snapshot;
    private final long version;
    private final long time;
    private final Function<KeyEntry, T> shape;
    private final byte[] prefix;
    private final List<Extent> extents;

    /** The index of the current extent, or the number of extents at the end. */
    private int index;

    /** The offset at which to continue in that extent. */
    private long offset = SegmentHeader.LENGTH;

    private @Nullable Candidates candidates;

    /** The next result and its offset, once {@link #hasNext} has found it. */
    private @Nullable T found;

    private long foundAt;

    /** Whether the last call encountered damage, and the offset of the next record after it, or 0 if unknown. */
    private boolean damaged;

    private long afterDamage;
    private boolean closed;

    /** {@code shape} converts a record to a result. */
    public SnapshotCursor(Source snapshot, Function<KeyEntry, T> shape, byte[] prefix, Position from) {
        this.snapshot = snapshot;
        this.version = snapshot.owner().version();
        this.time = snapshot.owner().time().toEpochMilli();
        this.shape = shape;
        this.prefix = prefix.clone();
        this.extents = snapshot.extents();
        if (!from.equals(Position.START)) {
            seek(from);
        }
    }

    private void seek(Position from) {
        while (index < extents.size() && extents.get(index).segment().id() != from.segmentId()) {
            index++;
        }
        if (from.version() != version
                || index == extents.size()
                || from.offset() < SegmentHeader.LENGTH
                || from.offset() > extents.get(index).length()) {
            throw new IllegalArgumentException(
                    "the position " + from + " does not belong to the snapshot of version " + version);
        }
        offset = from.offset();
    }

    @Override
    public boolean hasNext() {
        ensureOpen();
        try {
            return found != null || advance();
        } finally {
            Reference.reachabilityFence(snapshot);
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
        if (extents.isEmpty()) {
            return Position.START;
        }
        if (index == extents.size()) {
            Extent last = extents.get(index - 1);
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
        Extent extent = extents.get(index);
        offset = afterDamage != 0 ? afterDamage : extent.segment().hint().recordAfter(from, extent.length());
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
        StackGuard.ensureRoom();
        damaged = false;
        try {
            while (index < extents.size()) {
                Extent extent = extents.get(index);
                if (candidates == null) {
                    candidates = snapshot.open(extent, offset);
                }
                afterDamage = 0;
                KeyEntry candidate = candidates.next();
                if (candidate == null) {
                    closeCandidates();
                    index++;
                    offset = SegmentHeader.LENGTH;
                } else if (consume(candidate, extent.segment())) {
                    return true;
                }
            }
            return false;
        } catch (CorruptionException e) {
            snapshot.ensureOpen();
            offset = afterDamage == 0 ? e.offset() : offset;
            damaged = true;
            throw snapshot.report(e);
        } catch (ValueTooLargeException | StoreIOException | FormatVersionException e) {
            // The blob of one value cannot be read.
            snapshot.ensureOpen();
            damaged = true;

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

    /**
     * Moves past a record, and returns whether it is part of the result. Records newer than the snapshot never get
     * here.
     */
    private boolean consume(KeyEntry record, Segment segment) {
        offset = record.offset();
        long end = offset + record.length();
        // Any damage found from here on is in a copy of this record or in its blob, so only it has to be skipped.
        afterDamage = end;
        boolean included = record.isPut()
                && (record.expiry() == RecordFormat.NO_EXPIRY || record.expiry() > time)
                && record.hasPrefix(prefix)
                && snapshot.isLive(segment, record);
        if (included) {
            found = shape.apply(record);
            foundAt = offset;
        }
        offset = end;
        return included;
    }

    private void closeCandidates() {
        Candidates open = candidates;
        if (open != null) {
            candidates = null;
            open.close();
        }
    }
}
