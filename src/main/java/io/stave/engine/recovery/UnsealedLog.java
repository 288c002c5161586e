package io.stave.engine.recovery;

import io.stave.CorruptionException;
import io.stave.RecoveryReport;
import io.stave.engine.common.ProgressMeter;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Stamp;
import io.stave.engine.format.segment.DropChanges;
import io.stave.engine.format.segment.RecordSearch;
import io.stave.engine.format.segment.RecordVisitor;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentLink;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.segment.SegmentScanner;
import io.stave.engine.format.segment.SyncMarkerSearch;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.segments.SegmentIdentity;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongFunction;

/**
 * Scans the segments left unsealed by a crash, in log order, and determines where the log ends (I4).
 *
 * <p>The log ends at the first torn write. Everything after it is dropped, including later segments, because the log
 * must have no gaps. But if a sync marker covers the tear, or a later segment has one, the missing data was once
 * durable and this is corruption. Read-only (I10).
 */
public final class UnsealedLog {

    public static final String ADVICE =
            "These bytes were once on stable storage, so a crash cannot explain this. Keep a copy of the store, check the disk, and run 'stave verify' for the remedy.";

    private final StoreDirectory directory;
    private final StoreId storeId;
    private final LongFunction<RecordVisitor> visitors;
    private final ProgressMeter progress;
    private final SegmentScanner scanner = new SegmentScanner();

    /** Each segment's length by id, as recorded in its successor's link. 0 if the log never reached the successor. */
    private final Map<Long, Long> ends = new HashMap<>();

    private final List<ListedSegment> kept = new ArrayList<>();
    private final List<ListedSegment> dropped = new ArrayList<>();
    private final List<String> behindCut = new ArrayList<>();
    private final List<RecoveryReport.Cut> cuts = new ArrayList<>();
    private final DropChanges drops = new DropChanges();
    private int scanned;
    private long bytesScanned;

    /** {@code visitors} maps a segment id to the visitor for its records. */
    public UnsealedLog(
            StoreDirectory directory, StoreId storeId, LongFunction<RecordVisitor> visitors, ProgressMeter progress) {
        this.directory = directory;
        this.storeId = storeId;
        this.visitors = visitors;
        this.progress = progress;
    }

    /** The non-empty segments to seal, with their lengths and digests. */
    public List<ListedSegment> kept() {
        return kept;
    }

    /** The segments to remove from the MANIFEST: those that are empty or follow the truncation point. */
    List<ListedSegment> dropped() {
        return dropped;
    }

    /** The file names of the segments after the truncation point. */
    List<String> behindCut() {
        return behindCut;
    }

    /** The drops that the kept segments begin and end. */
    DropChanges drops() {
        return drops;
    }

    /** Where the log is truncated. */
    List<RecoveryReport.Cut> cuts() {
        return cuts;
    }

    /** The number of non-empty segments scanned. */
    int scanned() {
        return scanned;
    }

    long bytesScanned() {
        return bytesScanned;
    }

    /** Scans the unsealed segments, which must be in id order, and visits their records. */
    public void walk(List<ListedSegment> unsealed) throws IOException {
        List<SegmentHeader> headers = new ArrayList<>();
        for (ListedSegment entry : unsealed) {
            try (ReadableFile file = open(entry.id())) {
                SegmentHeader header = SegmentIdentity.header(file, entry);
                headers.add(header);
                ends.merge(header.predecessorId(), SegmentLink.predecessorLength(file, header), Math::max);
            }
        }
        for (int i = 0; i < unsealed.size(); i++) {
            boolean whole = walk(headers, unsealed, i);
            if (!whole) {
                for (ListedSegment later : unsealed.subList(i + 1, unsealed.size())) {
                    dropAfterCut(later);
                }
                break;
            }
        }
    }

    /** Returns the total file length, for progress reporting. */
    long bytes(List<ListedSegment> unsealed) throws IOException {
        long bytes = 0;
        for (ListedSegment entry : unsealed) {
            try (ReadableFile file = open(entry.id())) {
                bytes += file.length();
            }
        }
        return bytes;
    }

    /** Drops a segment after the truncation point. An unused preallocated segment is not reported. */
    private void dropAfterCut(ListedSegment later) throws IOException {
        dropped.add(later);
        try (ReadableFile file = open(later.id())) {
            if (RecordSearch.dataEnd(file, SegmentHeader.LENGTH) > SegmentHeader.LENGTH) {
                behindCut.add(file.name());
            }
        }
    }

    private ReadableFile open(long id) throws IOException {
        String name = SegmentNames.segment(id);
        try {
            return directory.open(name);
        } catch (NoSuchFileException e) {
            throw new CorruptionException(name, 0, "a segment that the MANIFEST lists", "no file", ADVICE, e);
        }
    }

    /** Scans segment {@code i}. Returns whether it is complete, so that the log continues in the next one. */
    private boolean walk(List<SegmentHeader> headers, List<ListedSegment> unsealed, int i) throws IOException {
        SegmentHeader header = headers.get(i);
        long id = header.segmentId();
        try (ReadableFile file = open(id)) {
            long fileLength = file.length();
            long wanted = ends.getOrDefault(id, 0L);
            ScanResult result = scanner.scan(file, header, wanted == 0 ? fileLength : wanted, true, visitors.apply(id));
            scanned += result.end() > SegmentHeader.LENGTH ? 1 : 0;
            bytesScanned += result.end();
            progress.advance(fileLength);
            boolean whole = wanted == 0 ? result.clean() : result.end() == wanted;
            checkManifestLengths(unsealed, i, file, result, whole);
            if (!whole) {
                checkSyncMarkers(headers, i, file, result, fileLength);
                cuts.add(new RecoveryReport.Cut(
                        file.name(),
                        result.end(),
                        RecordSearch.dataEnd(file, result.end()) - result.end(),
                        result.reason()));
            }
            if (result.records() > 0) {
                drops.addAll(result.drops());
                kept.add(ListedSegment.sealed(
                                storeId, id, result.end(), result.digest(), result.minSequence(), result.maxSequence())
                        .withStamp(Stamp.confirmed(header.nonce())));
            } else {
                dropped.add(ListedSegment.active(storeId, id, header.baseSequence()));
            }
            return whole;
        }
    }

    /**
     * Throws if truncating here would drop bytes that the MANIFEST records as synced, in this segment or a later one.
     */
    private static void checkManifestLengths(
            List<ListedSegment> unsealed, int i, ReadableFile file, ScanResult result, boolean whole) {
        long forced = unsealed.get(i).length();
        if (result.end() < forced) {
            String expected = result.clean() ? forced + " synced bytes" : result.expected();
            throw new CorruptionException(file.name(), result.stoppedAt(), expected, result.actual(), ADVICE);
        }
        boolean later = unsealed.subList(i + 1, unsealed.size()).stream().anyMatch(listed -> listed.length() > 0);
        if (later && !whole) {
            throw new CorruptionException(file.name(), result.stoppedAt(), result.expected(), result.actual(), ADVICE);
        }
    }

    private void checkSyncMarkers(
            List<SegmentHeader> headers, int i, ReadableFile file, ScanResult result, long fileLength)
            throws IOException {
        long tear = result.end();
        long id = headers.get(i).segmentId();
        boolean synced = SyncMarkerSearch.furthest(file, storeId, id, tear, fileLength) > tear;
        for (int later = i + 1; later < headers.size() && !synced; later++) {
            long laterId = headers.get(later).segmentId();
            try (ReadableFile laterFile = open(laterId)) {
                synced =
                        SyncMarkerSearch.furthest(laterFile, storeId, laterId, SegmentHeader.LENGTH, laterFile.length())
                                > 0;
            }
        }
        if (synced) {
            throw new CorruptionException(file.name(), result.stoppedAt(), result.expected(), result.actual(), ADVICE);
        }
    }
}
