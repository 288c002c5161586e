package io.stave.engine.backup;

import io.stave.CorruptionException;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Stamp;
import io.stave.engine.format.segment.DropChanges;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordVisitor;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentLink;
import io.stave.engine.format.segment.SegmentScanner;
import io.stave.engine.format.segment.SyncMarkerSearch;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.recovery.UnsealedLog;
import io.stave.engine.segments.SegmentIdentity;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * Follows the unsealed segments of a writer in another process to their last complete batch, where recovery would end
 * the log if that process were killed now. Sync markers would not do, since they lag behind acknowledged writes.
 *
 * <p>Each fact about a later byte is read before the earlier bytes that it vouches for, so a concurrent append cannot
 * look like a gap or like corruption (I4). Read-only. Not thread-safe.
 */
final class LogEnd {

    private static final class Part {
        final ReadableFile file;
        final SegmentHeader header;

        /** The length that is known to be fsynced. If it is not 0, so are all earlier segments. */
        final long synced;

        long end = SegmentHeader.LENGTH;
        long lastSequence;

        /** Whether the log has reached it, and the length that its link gives its predecessor, or 0. */
        boolean reached;

        long predecessorLength;

        Part(ReadableFile file, ListedSegment listed) throws IOException {
            this.file = file;
            this.header = SegmentIdentity.header(file, listed);
            long marked = SyncMarkerSearch.furthest(file, listed.storeId(), listed.id(), end, file.length());
            this.synced = Math.max(listed.length(), marked);
            this.lastSequence = header.baseSequence() - 1;
        }

        void readLink() throws IOException {
            ByteBuffer first = ByteBuffer.allocate(RecordFormat.HEADER_LENGTH);
            file.read(first, SegmentHeader.LENGTH);
            reached = synced > 0 || !first.clear().equals(ByteBuffer.allocate(RecordFormat.HEADER_LENGTH));
            predecessorLength = SegmentLink.predecessorLength(file, header);
        }
    }

    private final List<Part> parts = new ArrayList<>();
    private final SegmentScanner scanner = new SegmentScanner();
    private boolean hasDrops;

    /** Adds the next segment, in id order. The caller closes the file. */
    void add(ReadableFile file, ListedSegment unsealed) throws IOException {
        parts.add(new Part(file, unsealed));
    }

    /**
     * Visits the records that have been appended since the last call.
     *
     * @throws CorruptionException if fsynced data is corrupt
     */
    void advance(RecordVisitor visitor) throws IOException {
        for (int i = parts.size() - 1; i >= 0; i--) {
            parts.get(i).readLink();
        }
        for (int i = 0; i < parts.size(); i++) {
            Part part = parts.get(i);
            List<Part> later = parts.subList(i + 1, parts.size());
            ScanResult result = scanner.follow(part.file, part.header, part.end, part.lastSequence, visitor);
            part.end = result.end();
            part.lastSequence = Math.max(part.lastSequence, result.maxSequence());
            hasDrops |= result.drops().records() > 0;
            long linked = later.stream()
                    .filter(next -> next.header.predecessorId() == part.header.segmentId())
                    .mapToLong(next -> next.predecessorLength)
                    .max()
                    .orElse(0);
            boolean whole = linked == 0 ? result.clean() : part.end >= linked;
            if (part.end < part.synced || (!whole && later.stream().anyMatch(next -> next.synced > 0))) {
                throw new CorruptionException(
                        part.file.name(), result.stoppedAt(), result.expected(), result.actual(), UnsealedLog.ADVICE);
            }
            if (!whole || later.stream().noneMatch(next -> next.reached)) {
                return;
            }
        }
    }

    /** Whether any drop has begun or ended in the log. */
    boolean hasDrops() {
        return hasDrops;
    }

    /**
     * Describes the non-empty segments as if they were sealed at their present ends, and adds their drops.
     *
     * @return false if the writer has meanwhile undone an append that had failed
     */
    boolean seal(List<ListedSegment> sealed, DropChanges drops) throws IOException {
        for (Part part : parts) {
            ScanResult scan = scanner.scan(part.file, part.header, part.end, true, record -> {});
            if (scan.end() != part.end) {
                return false;
            }
            if (scan.records() > 0) {
                drops.addAll(scan.drops());
                sealed.add(ListedSegment.sealed(
                                part.header.storeId(),
                                part.header.segmentId(),
                                part.end,
                                scan.digest(),
                                scan.minSequence(),
                                scan.maxSequence())
                        .withStamp(Stamp.confirmed(part.header.nonce())));
            }
        }
        return true;
    }
}
