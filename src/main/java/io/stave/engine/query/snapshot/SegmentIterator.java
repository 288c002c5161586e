package io.stave.engine.query.snapshot;

import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintWalk;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.Segment;
import java.io.Closeable;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Iterates in file order over the records of one segment that a snapshot may see. If only keys are needed, it reads the
 * hint for as long as that is usable. It uses file channels, so that a one-off scan does not evict hot data.
 */
final class SegmentIterator implements SnapshotCursor.Candidates {

    private final OpenSnapshot snapshot;
    private final StoreDirectory directory;
    private final SnapshotCursor.Extent extent;
    private boolean useHint;

    /** Where to start reading the hint, or to continue in the segment. */
    private long offset;

    private @Nullable Closeable file;
    private @Nullable HintWalk hint;
    private @Nullable SegmentWalk records;

    SegmentIterator(
            OpenSnapshot snapshot,
            StoreDirectory directory,
            SnapshotCursor.Extent extent,
            long from,
            boolean keysOnly) {
        this.snapshot = snapshot;
        this.directory = directory;
        this.extent = extent;
        this.offset = from;
        this.useHint = keysOnly && onlyNewestCount(snapshot.point(), extent.segment());
    }

    /**
     * Whether the snapshot can see only the latest record of each key in the segment, and the hint lists all of them.
     */
    static boolean onlyNewestCount(SnapshotPoint point, Segment segment) {
        return segment.hint().isReady() && segment.maxSequence() <= point.sequence();
    }

    /**
     * Returns the next record, which is a {@link RecordCursor} unless only keys are needed, or null at the end.
     *
     * @throws io.stave.CorruptionException if a record fails verification; repeated calls throw again
     */
    @Override
    public @Nullable KeyEntry next() throws IOException {
        if (useHint) {
            try {
                if (hint == null) {
                    hint = own(extent.segment().hint().walk(offset));
                }
                if (hint.cost() <= 2 * extent.length()) { // very long keys make the segment cheaper to read
                    KeyEntry entry = hint.next();
                    offset = entry == null ? extent.length() : entry.offset() + entry.length();
                    return entry;
                }
            } catch (BadHintException e) {
                snapshot.log().debug("unusable hint; reading keys from the segment", e);
            }
            useHint = false;
            close();
        }
        if (records == null) {
            ReadableFile segment = own(directory.open(extent.segment().name()));
            records = snapshot.takeWalk();
            records.open(segment, extent.segment(), offset, extent.length());
        }
        return records.next();
    }

    private <T extends Closeable> T own(T opened) {
        snapshot.opened(opened);
        file = opened;
        return opened;
    }

    @Override
    public void close() {
        if (records != null) {
            snapshot.giveWalk(records);
        }
        if (file != null) {
            snapshot.close(file);
        }
        records = null;
        hint = null;
        file = null;
    }
}
