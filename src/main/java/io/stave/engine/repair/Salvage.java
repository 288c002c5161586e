package io.stave.engine.repair;

import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.CompressedRecords;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordSearch;
import io.stave.engine.format.segment.RecordVisitor;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads every valid record of a damaged segment, skipping over corrupt ranges. Read-only. */
final class Salvage {

    /** The end offset to use when the real one is unknown, meaning the whole file. */
    static final long WHOLE_FILE = Long.MAX_VALUE;

    private final StoreDirectory directory;
    private final long sequenceCeiling;
    private final ListedSegment segment;
    private final long end;
    private final List<Damage.Range> lost = new ArrayList<>();
    private Damage.@Nullable Range tail;
    private long kept;
    private final List<Drop> drops = new ArrayList<>();
    private long lastDropSequence;

    /** {@code end} must be a batch boundary. */
    Salvage(StoreDirectory directory, long sequenceCeiling, ListedSegment segment, long end) {
        this.directory = directory;
        this.sequenceCeiling = sequenceCeiling;
        this.segment = segment;
        this.end = end;
    }

    /** The number of valid records visited. */
    long kept() {
        return kept;
    }

    /** The drops that begin among them, whether or not they have ended. */
    List<Drop> drops() {
        return List.copyOf(drops);
    }

    /** The sequence of the last record that begins or ends a drop, or 0. */
    long lastDropSequence() {
        return lastDropSequence;
    }

    /** The corrupt ranges between them. */
    List<Damage.Range> lost() {
        return List.copyOf(lost);
    }

    /** The range from the end offset to the last nonzero byte, or null if it is empty. */
    Damage.@Nullable Range tail() {
        return tail;
    }

    /** Visits each valid record in file order. */
    void walk(RecordVisitor visitor) throws IOException {
        kept = 0;
        lost.clear();
        drops.clear();
        try (ReadableFile file = directory.open(SegmentNames.segment(segment.id()))) {
            long length = file.length();
            long limit = Math.min(end, length);
            // The last record may itself end in zeros, so trailing zeros are read but not counted as lost.
            long used = end == WHOLE_FILE ? RecordSearch.dataEnd(file, 0) : limit;
            SegmentWalk walk = new SegmentWalk();
            walk.reportDrops(drops::add);
            walk.open(file, segment.storeId(), segment.id(), SegmentHeader.LENGTH, limit);
            visit(walk, visitor, damage -> {
                long at = walk.offset();
                if (at >= used) {
                    return limit;
                }
                long next = RecordSearch.next(
                        file, segment.storeId(), segment.id(), at + 1, limit, maxSequenceField(length));
                lose(at, Math.min(next, used));
                return next;
            });
            lastDropSequence = walk.lastDropSequence();
            if (end != WHOLE_FILE && length < end) {
                lose(Math.max(length, SegmentHeader.LENGTH), end);
            }
            if (!segment.isSealed() && limit < length) {
                long last = RecordSearch.dataEnd(file, 0);
                tail = last > limit ? new Damage.Range(limit, last) : null;
            }
        }
    }

    private void visit(SegmentWalk walk, RecordVisitor visitor, SegmentWalk.DamageHandler skip) throws IOException {
        for (RecordCursor record = walk.nextIntact(skip); record != null; record = walk.nextIntact(skip)) {
            if (record.compressed() && record.dictionary() == null) {
                lose(record.offset(), record.offset() + record.length()); // intact, but its dictionary is lost
            } else {
                kept++;
                visitor.record(record);
            }
        }
    }

    /** Joins adjacent ranges, since one lost record may span both. */
    private void lose(long from, long to) {
        boolean adjacent = !lost.isEmpty() && lost.get(lost.size() - 1).to() == from;
        lost.add(new Damage.Range(adjacent ? lost.remove(lost.size() - 1).from() : from, to));
    }

    /** Returns the segment's dictionary, or null if it is uncompressed or the dictionary is lost. */
    @Nullable
    Dictionary dictionary() throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(segment.id()))) {
            return CompressedRecords.readDictionary(file, segment.storeId(), segment.id());
        }
    }

    /** Verifies the copies of the dictionary. Returns null if the segment is uncompressed. */
    @Nullable
    DictionaryCopies dictionaryCopies() throws IOException {
        if (!segment.compression().isCompressed()) {
            return null;
        }
        try (ReadableFile file = directory.open(SegmentNames.segment(segment.id()))) {
            return DictionaryCopies.verify(file, segment.storeId(), segment.id(), end);
        }
    }

    /** Bounds the sequence field: no sequence exceeds the ceiling, and a sync marker stores an offset there. */
    private long maxSequenceField(long length) {
        return Math.max(sequenceCeiling, length);
    }
}
