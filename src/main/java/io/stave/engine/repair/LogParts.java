package io.stave.engine.repair;

import io.stave.CorruptionException;
import io.stave.engine.format.manifest.ListedSegment;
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
 * Determines how much of each unsealed segment belongs to the log, tolerating corruption (I4). Read-only.
 *
 * <p>All synced data belongs to the log, with gaps where it is corrupt. That covers every segment before the last one
 * with a sync marker, and that one up to the marker's offset. From there, the log extends as far as recovery would
 * follow it: batch by batch, up to the first torn write. Everything after that is dropped, including later segments.
 */
final class LogParts {

    static final String MISSING_FILE = "there is no such file";

    private final StoreDirectory directory;
    private final long sequenceCeiling;
    private final List<ListedSegment> unsealed;
    private final List<SegmentInfo> infos = new ArrayList<>();
    private final List<LogPart> parts = new ArrayList<>();
    private final SegmentScanner scanner = new SegmentScanner();

    // State of the scan past the synced part.
    private boolean torn;
    private long lastSequence;

    private LogParts(StoreDirectory directory, long sequenceCeiling, List<ListedSegment> unsealed) {
        this.directory = directory;
        this.sequenceCeiling = sequenceCeiling;
        this.unsealed = unsealed;
    }

    /**
     * The metadata read from one segment.
     *
     * @param header null if it is corrupt
     * @param predecessorLength the length in its link record, or 0
     * @param synced the highest offset known to be synced, or 0
     * @param reason what is wrong with the file or header, or null
     */
    private record SegmentInfo(
            @Nullable SegmentHeader header,
            long predecessorLength,
            long synced,
            @Nullable String reason) {}

    /** Returns the log extent of each unsealed segment. The segments must be in id order. */
    static List<LogPart> of(StoreDirectory directory, long sequenceCeiling, List<ListedSegment> unsealed)
            throws IOException {
        LogParts log = new LogParts(directory, sequenceCeiling, unsealed);
        for (ListedSegment segment : unsealed) {
            log.infos.add(log.inspect(segment));
        }
        int last = unsealed.size() - 1;
        while (last >= 0 && log.infos.get(last).synced == 0) {
            last--;
        }
        for (int i = 0; i < unsealed.size(); i++) {
            log.parts.add(i < last ? log.synced(i) : log.tail(i, i > last));
        }
        return log.parts;
    }

    /**
     * Searches for sync markers before reading any record, so that with a concurrent writer, everything they cover has
     * already been written.
     */
    private SegmentInfo inspect(ListedSegment segment) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(segment.id()))) {
            SegmentHeader header = null;
            String reason = null;
            try {
                header = SegmentHeader.read(file, segment.storeId(), segment.id());
            } catch (CorruptionException e) {
                reason = RepairInspection.describe(e);
            }
            long synced = SyncMarkerSearch.furthest(
                    file, segment.storeId(), segment.id(), SegmentHeader.LENGTH, file.length());
            long predecessorLength = SegmentLink.predecessorLength(file, orListed(header, segment));
            return new SegmentInfo(header, predecessorLength, Math.max(segment.length(), synced), reason);
        } catch (NoSuchFileException e) {
            return new SegmentInfo(null, 0, segment.length(), MISSING_FILE);
        }
    }

    /** Substitutes the MANIFEST's information for a corrupt header. */
    private static SegmentHeader orListed(@Nullable SegmentHeader header, ListedSegment segment) {
        return header == null ? new SegmentHeader(segment.storeId(), segment.id(), segment.minSequence(), 0) : header;
    }

    /**
     * Returns the end of segment {@code i} according to its successor's link, or 0. A segment with a corrupt header is
     * assumed to follow the one before it.
     */
    private long linkedEnd(int i) {
        long end = 0;
        for (int later = i + 1; later < infos.size(); later++) {
            SegmentHeader next = infos.get(later).header;
            if (next == null
                    ? later == i + 1
                    : next.predecessorId() == unsealed.get(i).id()) {
                end = Math.max(end, infos.get(later).predecessorLength);
            }
        }
        return end;
    }

    /** Handles a segment that is fully synced because a later one has a sync marker. */
    private LogPart synced(int i) throws IOException {
        ListedSegment segment = unsealed.get(i);
        SegmentInfo look = infos.get(i);
        long end = linkedEnd(i);
        String reason = look.reason;
        if (reason == null) {
            try (ReadableFile file = directory.open(SegmentNames.segment(segment.id()))) {
                ScanResult scan = scan(file, segment, look);
                boolean whole = end == 0 ? scan.clean() : scan.end() >= end;
                reason = whole ? null : damage(scan);
            } catch (NoSuchFileException e) {
                reason = MISSING_FILE;
            }
        }
        return new LogPart(segment, end == 0 ? Salvage.WHOLE_FILE : end, reason);
    }

    private ScanResult scan(ReadableFile file, ListedSegment segment, SegmentInfo look) throws IOException {
        return scanner.scan(file, orListed(look.header, segment), file.length(), true, record -> {});
    }

    /** Handles a segment at or after the last sync marker, where the log ends at the first torn write. */
    private LogPart tail(int i, boolean unsynced) throws IOException {
        ListedSegment segment = unsealed.get(i);
        SegmentInfo look = infos.get(i);
        long from = unsynced ? SegmentHeader.LENGTH : look.synced;
        long wanted = linkedEnd(i);
        // With neither a header nor a link, nothing shows that the previous segment was complete.
        torn |= unsynced && i > 0 && look.header == null && look.predecessorLength == 0;
        if (torn) {
            return new LogPart(segment, from, look.reason);
        }
        try (ReadableFile file = directory.open(SegmentNames.segment(segment.id()))) {
            ScanResult scan = scan(file, segment, look);
            String reason = look.reason == null && scan.end() < from ? damage(scan) : look.reason;
            SegmentHeader header = orListed(look.header, segment);
            lastSequence = Math.max(header.baseSequence() - 1, maxSequenceBefore(from, segment));
            ScanResult rest = scanner.resume(
                    file, header, from, lastSequence, wanted == 0 ? file.length() : wanted, record -> {});
            lastSequence = Math.max(lastSequence, rest.maxSequence());
            torn = wanted == 0 ? !rest.clean() : rest.end() != wanted;
            return new LogPart(segment, rest.end(), reason);
        } catch (NoSuchFileException e) {
            torn = unsynced || from != wanted;
            return new LogPart(segment, from, MISSING_FILE);
        }
    }

    private long maxSequenceBefore(long end, ListedSegment segment) throws IOException {
        long[] greatest = {0};
        new Salvage(directory, sequenceCeiling, segment, end)
                .walk(record -> greatest[0] = Math.max(greatest[0], record.sequence()));
        return greatest[0];
    }

    static String damage(ScanResult result) {
        return "at offset " + result.stoppedAt() + ": expected " + result.expected() + ", found " + result.actual();
    }
}
