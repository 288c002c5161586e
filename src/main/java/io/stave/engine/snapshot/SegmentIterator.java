package io.stave.engine.snapshot;

import io.stave.engine.common.StoreLog;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintCursor;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.hint.HintWalk;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.Segment;
import java.io.Closeable;
import java.io.IOException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Iterates in file order over the records of one segment that a snapshot may see, reading the hint instead of the
 * segment where possible.
 */
abstract class SegmentIterator {

    private final OpenSnapshot snapshot;
    private final Closeable file;

    private SegmentIterator(OpenSnapshot snapshot, Closeable file) {
        this.snapshot = snapshot;
        this.file = file;
        snapshot.opened(file);
    }

    /**
     * Advances to the next record, or returns false at the end.
     *
     * @throws io.stave.CorruptionException if a record fails verification; repeated calls throw again
     * @throws BadHintException if the rest of the hint is unusable
     * @throws IOException if the file cannot be read
     */
    abstract boolean next(Candidate into) throws IOException, BadHintException;

    void close() {
        snapshot.close(file);
    }

    /** Iterates over the records from {@code from} to the end of the extent. */
    static SegmentIterator records(
            OpenSnapshot snapshot, StoreDirectory directory, SnapshotPoint.Extent extent, long from)
            throws IOException {
        return new Records(snapshot, directory.open(extent.segment().name()), extent, from);
    }

    /**
     * Iterates from {@code from} over the latest record of each key, as listed in the hint. Reads the records instead
     * if keys are so long that this is cheaper.
     *
     * @throws BadHintException if there is no hint, or an older record of a key may be the visible one
     */
    static SegmentIterator newest(
            OpenSnapshot snapshot, StoreDirectory directory, SnapshotPoint.Extent extent, long from)
            throws IOException, BadHintException {
        HintReader hint = hint(directory, extent.segment());
        if (hint.walkedBytes() > 2 * extent.length()) {
            hint.close();
            return records(snapshot, directory, extent, from);
        }
        return new Newest(snapshot, hint, from);
    }

    /**
     * Whether the snapshot can see only the latest record of each key in the segment, and the hint lists all of them.
     * While a hint is pending, an older hint file may be incomplete.
     */
    static boolean onlyNewestCount(SnapshotPoint point, Segment segment) {
        return segment.state() == Segment.State.SEALED
                && segment.maxSequence() <= point.sequence()
                && segment.hintBytes() == 0;
    }

    /** Returns the offset of the first hinted record after {@code offset}, or the end of the extent. */
    static long recordAfter(StoreDirectory directory, SnapshotPoint.Extent extent, long offset) {
        if (extent.segment().state() == Segment.State.SEALED) {
            try (HintReader hint = hint(directory, extent.segment())) {
                HintCursor entry = hint.walk(offset + 1).next();
                if (entry != null && entry.offset() < extent.length()) {
                    return entry.offset();
                }
            } catch (BadHintException e) {
                new StoreLog(directory.path()).debug("no hint to locate the record after the damage", e);
            }
        }
        return extent.length();
    }

    private static HintReader hint(StoreDirectory directory, Segment segment) throws BadHintException {
        return HintReader.open(directory, segment.storeId(), segment.id(), segment.length(), segment.digest());
    }

    private static final class Records extends SegmentIterator {
        private final OpenSnapshot snapshot;
        private @Nullable SegmentWalk walk;

        Records(OpenSnapshot snapshot, ReadableFile file, SnapshotPoint.Extent extent, long from) {
            super(snapshot, file);
            this.snapshot = snapshot;
            SegmentWalk opened = snapshot.takeWalk();
            Segment segment = extent.segment();
            opened.open(file, segment, from, extent.length());
            this.walk = opened;
        }

        @Override
        boolean next(Candidate into) throws IOException {
            RecordCursor record = Objects.requireNonNull(walk).next();
            if (record != null) {
                into.set(record);
            }
            return record != null;
        }

        @Override
        void close() {
            SegmentWalk ended = walk;
            if (ended != null) {
                walk = null;
                snapshot.giveWalk(ended);
                super.close();
            }
        }
    }

    private static final class Newest extends SegmentIterator {
        private final HintWalk walk;

        Newest(OpenSnapshot snapshot, HintReader hint, long from) {
            super(snapshot, hint::close);
            this.walk = hint.walk(from);
        }

        @Override
        boolean next(Candidate into) throws BadHintException {
            HintCursor entry = walk.next();
            if (entry != null) {
                into.set(entry);
            }
            return entry != null;
        }
    }
}
