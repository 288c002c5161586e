package io.stave.engine.changes;

import io.stave.CorruptionException;
import io.stave.engine.changes.ChangeSource.Part;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.PerThread;
import io.stave.engine.read.ReadPath;
import io.stave.engine.read.SegmentFile;
import io.stave.engine.read.SegmentReplacedException;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.SequenceIndex;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Lists the records of one segment for one cursor, from the hint or from the segment itself. Not thread-safe. */
final class SegmentChanges {

    private static final PerThread<SegmentWalk> WALK = new PerThread<>(SegmentWalk::new);

    private final ReadPath reads;
    private final byte[] prefix;
    private Part part;
    private @Nullable SegmentHeader header;
    private long firstSequence;
    private @Nullable KeyWalk keyWalk;

    /** The sequence of the last record that {@link #skipTo} has skipped, or 0. */
    private long skipped;

    /** Where this cursor last marked the segment's {@link SequenceIndex}. */
    private long marked;

    private long lastDropSequence;

    /** Receives records. */
    @FunctionalInterface
    interface Visitor {
        /**
         * Returns whether to continue. A hint is always read to its end regardless.
         *
         * @param matches whether the key has the cursor's prefix
         * @param endsBatch whether the record is known to be a single write or the last of its batch
         */
        boolean visit(KeyEntry entry, boolean matches, boolean endsBatch);
    }

    SegmentChanges(ReadPath reads, byte[] prefix, Part part) {
        this.reads = reads;
        this.prefix = prefix;
        this.part = part;
    }

    Part part() {
        return part;
    }

    Segment segment() {
        return part.segment();
    }

    /** The highest sequence among the records of drops that walks have passed, which they do not list. */
    long lastDropSequence() {
        return lastDropSequence;
    }

    /** Updates the part, since the segment may have grown or been sealed. */
    void update(Part now) {
        part = now;
    }

    /**
     * Whether this is a log segment, which holds every write in its range, in order and with batch boundaries. A merge
     * output does not.
     */
    boolean isLog() throws IOException {
        SegmentHeader known = header;
        if (known == null) {
            known = SegmentHeader.read(file());
            header = known;
        }
        return known.baseSequence() > 0;
    }

    /** The sequence of the first record, which {@link Segment#minSequence} only bounds; 0 if there is none. */
    long firstSequence() throws IOException {
        if (firstSequence == 0) {
            walk(SegmentHeader.LENGTH, part.end(), (entry, matches, endsBatch) -> {
                firstSequence = entry.sequence();
                return false;
            });
        }
        return firstSequence;
    }

    /** Returns an offset in the part before which no record has a higher sequence than {@code after}. */
    long skipTo(long after) {
        SequenceIndex.Mark mark = segment().sequences().floor(after);
        skipped = mark.sequence();
        return Math.min(mark.offset(), part.end());
    }

    /** Lists the latest record of each key, in key order. Returns false if the segment has no usable hint. */
    boolean listHint(Visitor visitor) {
        return part.sealed() && segment().hint().tryRead(entry -> visitor.visit(entry, entry.hasPrefix(prefix), false));
    }

    /**
     * Lists the records between two offsets. The length of a corrupt record cannot be trusted, so the hint is used from
     * there on.
     *
     * @throws CorruptionException if a record is corrupt and there is no hint
     */
    void walk(long from, long end, Visitor visitor) throws IOException {
        SegmentWalk walk = WALK.get();
        walk.open(file(), segment(), from, end);
        visitAll(walk, walk::next, end, visitor);
    }

    /** Like {@link #walk}, for a log segment whose values are not needed. */
    void walkKeys(long from, long end, Visitor visitor) throws IOException {
        KeyWalk keys = keyWalk == null ? new KeyWalk(reads, segment(), file(), skipped) : keyWalk;
        keyWalk = keys;
        keys.open(from, end);
        SegmentWalk walk = WALK.get();
        visitAll(walk, () -> keys.next(walk), end, visitor);
    }

    private interface Records {
        @Nullable
        KeyEntry next() throws IOException;
    }

    private void visitAll(SegmentWalk walk, Records records, long end, Visitor visitor) throws IOException {
        try {
            KeyEntry record = records.next();
            while (record != null
                    && visitor.visit(
                            record, record.hasPrefix(prefix), (record.flags() & RecordFormat.CONTINUES) == 0)) {
                mark(record);
                record = records.next();
            }
        } catch (CorruptionException e) {
            long damaged = walk.offset();
            if (!listHint((entry, matches, endsBatch) ->
                    entry.offset() < damaged || entry.offset() >= end || visitor.visit(entry, matches, false))) {
                throw e;
            }
        } finally {
            lastDropSequence = Math.max(lastDropSequence, walk.lastDropSequence());
            walk.close();
        }
    }

    private void mark(KeyEntry record) {
        long end = record.offset() + record.length();
        if (!part.sealed() && end - marked >= SequenceIndex.STRIDE) {
            segment().sequences().add(record.sequence(), end);
            marked = end;
        }
    }

    private SegmentFile file() {
        return new SegmentFile(reads, segment(), replaced -> {
            throw new SegmentReplacedException(replaced.name());
        });
    }
}
