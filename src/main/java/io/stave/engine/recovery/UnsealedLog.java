package io.stave.engine.recovery;

import io.stave.CorruptionException;
import io.stave.RecoveryReport;
import io.stave.engine.common.ProgressMeter;
import io.stave.engine.format.manifest.ListedSegment;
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
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongFunction;

/**
 * Reads the segments that a crash has left unsealed, in the order of the log, and decides where the log ends (I4).
 *
 * <p>It ends at the first tear. Everything behind that is dropped, later segments included, because the log must have
 * no gap. But if a sync marker lies behind the tear, or in a later segment, the missing part was once durable, and this
 * is corruption. Reads only (I10).
 */
public final class UnsealedLog {

    public static final String ADVICE =
            "These bytes were once on stable storage, so this is not the trace of a crash. Keep a copy of the store, check the disk, and restore a"
                    + " backup.";

    private final StoreDirectory directory;
    private final StoreId storeId;
    private final LongFunction<RecordVisitor> visitors;
    private final ProgressMeter progress;
    private final SegmentScanner scanner = new SegmentScanner();

    /** The length of each segment by its id, as the next one names it; 0 if the log did not reach that one. */
    private final Map<Long, Long> ends = new HashMap<>();

    private final List<ListedSegment> kept = new ArrayList<>();
    private final List<ListedSegment> dropped = new ArrayList<>();
    private final List<String> behindCut = new ArrayList<>();
    private final List<RecoveryReport.Cut> cuts = new ArrayList<>();
    private int scanned;
    private long bytesScanned;

    /** {@code visitors} returns a visitor for the records of a segment, by its id. */
    UnsealedLog(
            StoreDirectory directory, StoreId storeId, LongFunction<RecordVisitor> visitors, ProgressMeter progress) {
        this.directory = directory;
        this.storeId = storeId;
        this.visitors = visitors;
        this.progress = progress;
    }

    /** The segments to be sealed, with length and digest. Those without records are not among them. */
    List<ListedSegment> kept() {
        return kept;
    }

    /** The segments that the MANIFEST must not list any more: those behind a cut, and those without records. */
    List<ListedSegment> dropped() {
        return dropped;
    }

    /** The file names of the segments behind a cut. */
    List<String> behindCut() {
        return behindCut;
    }

    /** Where the log was cut. */
    List<RecoveryReport.Cut> cuts() {
        return cuts;
    }

    /** How many segments had records. */
    int scanned() {
        return scanned;
    }

    long bytesScanned() {
        return bytesScanned;
    }

    /** Reads the unsealed segments, which must be sorted by id, and shows their records. */
    void walk(List<ListedSegment> unsealed) throws IOException {
        List<SegmentHeader> headers = new ArrayList<>();
        for (ListedSegment entry : unsealed) {
            try (ReadableFile file = open(entry.id())) {
                SegmentHeader header = SegmentHeader.read(file, storeId, entry.id());
                headers.add(header);
                ends.merge(header.predecessorId(), SegmentLink.predecessorLength(file, header), Math::max);
            }
        }
        for (int i = 0; i < unsealed.size(); i++) {
            boolean whole = walk(headers, unsealed, i);
            if (!whole) {
                for (ListedSegment later : unsealed.subList(i + 1, unsealed.size())) {
                    dropOneBehindCut(later);
                }
                break;
            }
        }
    }

    /** The length of the files, for the progress. */
    long bytes(List<ListedSegment> unsealed) throws IOException {
        long bytes = 0;
        for (ListedSegment entry : unsealed) {
            try (ReadableFile file = open(entry.id())) {
                bytes += file.length();
            }
        }
        return bytes;
    }

    /** Drops a segment behind a cut. One that was created ahead and never used is not reported. */
    private void dropOneBehindCut(ListedSegment later) throws IOException {
        dropped.add(later);
        try (ReadableFile file = open(later.id())) {
            if (lastByte(file, SegmentHeader.LENGTH, file.length()) > SegmentHeader.LENGTH) {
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

    /** Reads segment {@code i}; returns whether it is complete, so that the log goes on in the next one. */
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
            refuseIfForced(unsealed, i, file, result, whole);
            if (!whole) {
                refuseIfSynced(headers, i, file, result, fileLength);
                cuts.add(new RecoveryReport.Cut(
                        file.name(),
                        result.end(),
                        lastByte(file, result.end(), fileLength) - result.end(),
                        result.reason()));
            }
            if (result.records() > 0) {
                kept.add(ListedSegment.sealed(
                        storeId, id, result.end(), result.digest(), result.minSequence(), result.maxSequence()));
            } else {
                dropped.add(ListedSegment.active(storeId, id, header.baseSequence()));
            }
            return whole;
        }
    }

    /**
     * Checks the lengths that the MANIFEST records as forced, in this segment and in later ones, which a cut would
     * drop.
     */
    private static void refuseIfForced(
            List<ListedSegment> unsealed, int i, ReadableFile file, ScanResult result, boolean whole) {
        long forced = unsealed.get(i).length();
        if (result.end() < forced) {
            String expected = result.clean() ? forced + " bytes that were forced" : result.expected();
            throw new CorruptionException(file.name(), result.stoppedAt(), expected, result.actual(), ADVICE);
        }
        boolean later = unsealed.subList(i + 1, unsealed.size()).stream().anyMatch(listed -> listed.length() > 0);
        if (later && !whole) {
            throw new CorruptionException(file.name(), result.stoppedAt(), result.expected(), result.actual(), ADVICE);
        }
    }

    private void refuseIfSynced(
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

    /** Returns the offset behind the last byte that is not zero. */
    private static long lastByte(ReadableFile file, long from, long fileLength) throws IOException {
        ByteBuffer chunk = ByteBuffer.allocate(64 * 1024);
        long last = from;
        for (long at = from; at < fileLength; at += chunk.capacity()) {
            int n = file.read(chunk.clear(), at);
            for (int i = n - 1; i >= 0; i--) {
                if (chunk.get(i) != 0) {
                    last = at + i + 1;
                    break;
                }
            }
        }
        return last;
    }
}
