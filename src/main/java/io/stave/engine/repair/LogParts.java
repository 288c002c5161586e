package io.stave.engine.repair;

import io.stave.CorruptionException;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentLink;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.segment.SegmentScanner;
import io.stave.engine.format.segment.SyncMarkerSearch;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Finds out how much of each unsealed segment belongs to the log, damaged or not (I4). Reads only.
 *
 * <p>Everything that is synced does, with gaps where it is damaged: all segments before the last one with a sync
 * marker, and that one up to the offset in the marker. Behind that the log goes as far as an open would follow it,
 * batch by batch to the first tear. What lies behind a tear is dropped, later segments included.
 */
final class LogParts {

    static final String GONE = "there is no such file";

    private final StoreDirectory directory;
    private final Manifest manifest;
    private final List<ListedSegment> unsealed;
    private final List<Look> looks = new ArrayList<>();
    private final List<LogPart> parts = new ArrayList<>();
    private final SegmentScanner scanner = new SegmentScanner();

    // State of the walk behind the synced part.
    private boolean torn;
    private long lastSequence;

    private LogParts(StoreDirectory directory, Manifest manifest, List<ListedSegment> unsealed) {
        this.directory = directory;
        this.manifest = manifest;
        this.unsealed = unsealed;
    }

    /**
     * What a segment tells about itself.
     *
     * @param header null if it does not verify
     * @param predecessorLength the length in its link; 0 if there is none
     * @param synced the largest offset that is known to be synced, or 0
     * @param reason what is wrong with file or header; null if nothing is
     */
    private record Look(
            @Nullable SegmentHeader header,
            long predecessorLength,
            long synced,
            @Nullable String reason) {}

    /** Returns the parts of the unsealed segments, which come by id. */
    static List<LogPart> of(StoreDirectory directory, Manifest manifest, List<ListedSegment> unsealed)
            throws IOException {
        LogParts log = new LogParts(directory, manifest, unsealed);
        for (ListedSegment segment : unsealed) {
            log.looks.add(log.look(segment));
        }
        int last = unsealed.size() - 1;
        while (last >= 0 && log.looks.get(last).synced == 0) {
            last--;
        }
        for (int i = 0; i < unsealed.size(); i++) {
            log.parts.add(i < last ? log.synced(i) : log.tail(i, i > last));
        }
        return log.parts;
    }

    /**
     * Looks for sync markers before it reads any record: while somebody writes, everything that they vouch for is there
     * by then.
     */
    private Look look(ListedSegment segment) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(segment.id()))) {
            SegmentHeader header = null;
            String reason = null;
            try {
                header = SegmentHeader.read(file, segment.storeId(), segment.id());
            } catch (CorruptionException e) {
                reason = "at offset " + e.offset() + ": expected " + e.expected() + ", found " + e.actual();
            }
            long synced = SyncMarkerSearch.furthest(
                    file, segment.storeId(), segment.id(), SegmentHeader.LENGTH, file.length());
            long predecessorLength = SegmentLink.predecessorLength(file, orListed(header, segment));
            return new Look(header, predecessorLength, Math.max(segment.length(), synced), reason);
        } catch (NoSuchFileException e) {
            return new Look(null, 0, segment.length(), GONE);
        }
    }

    /** Replaces a damaged header by what the MANIFEST knows of it. */
    private static SegmentHeader orListed(@Nullable SegmentHeader header, ListedSegment segment) {
        return header == null ? new SegmentHeader(segment.storeId(), segment.id(), segment.minSequence(), 0) : header;
    }

    /**
     * Returns the end of segment {@code i} as the next one names it; 0 if none does. A segment without a header may
     * follow the one before it.
     */
    private long namedEnd(int i) {
        long end = 0;
        for (int later = i + 1; later < looks.size(); later++) {
            SegmentHeader next = looks.get(later).header;
            if (next == null
                    ? later == i + 1
                    : next.predecessorId() == unsealed.get(i).id()) {
                end = Math.max(end, looks.get(later).predecessorLength);
            }
        }
        return end;
    }

    /** For a segment before one with a sync marker, which was forced to its end. */
    private LogPart synced(int i) throws IOException {
        ListedSegment segment = unsealed.get(i);
        Look look = looks.get(i);
        long end = namedEnd(i);
        String reason = look.reason;
        if (reason == null) {
            try (ReadableFile file = directory.open(SegmentNames.segment(segment.id()))) {
                ScanResult scan = scan(file, segment, look);
                boolean whole = end == 0 ? scan.clean() : scan.end() >= end;
                reason = whole ? null : damage(scan);
            } catch (NoSuchFileException e) {
                reason = GONE;
            }
        }
        return new LogPart(segment, end == 0 ? Salvage.WHOLE : end, reason);
    }

    private ScanResult scan(ReadableFile file, ListedSegment segment, Look look) throws IOException {
        return scanner.scan(file, orListed(look.header, segment), file.length(), true, record -> {});
    }

    /** For a segment after the last sync marker: the log ends there at the first tear. */
    private LogPart tail(int i, boolean unsynced) throws IOException {
        ListedSegment segment = unsealed.get(i);
        Look look = looks.get(i);
        long from = unsynced ? SegmentHeader.LENGTH : look.synced;
        long wanted = namedEnd(i);
        // With neither header nor link nobody says whether the one before was whole.
        torn |= unsynced && i > 0 && look.header == null && look.predecessorLength == 0;
        if (torn) {
            return new LogPart(segment, from, look.reason);
        }
        try (ReadableFile file = directory.open(SegmentNames.segment(segment.id()))) {
            ScanResult scan = scan(file, segment, look);
            String reason = look.reason == null && scan.end() < from ? damage(scan) : look.reason;
            SegmentHeader header = orListed(look.header, segment);
            lastSequence = Math.max(header.baseSequence() - 1, greatestBelow(from, segment));
            ScanResult rest = scanner.resume(
                    file, header, from, lastSequence, wanted == 0 ? file.length() : wanted, record -> {});
            lastSequence = Math.max(lastSequence, rest.maxSequence());
            torn = wanted == 0 ? !rest.clean() : rest.end() != wanted;
            return new LogPart(segment, rest.end(), reason);
        } catch (NoSuchFileException e) {
            torn = unsynced || from != wanted;
            return new LogPart(segment, from, GONE);
        }
    }

    private long greatestBelow(long end, ListedSegment segment) throws IOException {
        long[] greatest = {0};
        new Salvage(directory, manifest, segment, end)
                .walk(record -> greatest[0] = Math.max(greatest[0], record.sequence()));
        return greatest[0];
    }

    private static String damage(ScanResult result) {
        return "at offset " + result.stoppedAt() + ": expected " + result.expected() + ", found " + result.actual();
    }
}
