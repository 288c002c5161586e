package io.stave.engine.recovery;

import io.stave.CorruptionException;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordVisitor;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentLink;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.segment.SegmentScanner;
import io.stave.engine.format.segment.SyncMarkerSearch;
import io.stave.engine.io.MappedFile;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.segments.UnsealedSegment;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Finds out how far the unsealed segments are synced while somebody appends to them (I4). {@link UnsealedLog} does this
 * for a log that nobody writes.
 *
 * <p>A sync marker says that everything below an offset was forced, and all earlier segments to their ends; an entry in
 * the MANIFEST may say so too. Both are true as soon as they can be read, so what is found is safe to show, and no
 * recovery ever cuts it off. Synced bytes never change. Bytes behind them may: an append is visible while it is being
 * written, and is undone if it fails. So what looks like damage is read again, and is damage only below a sync marker.
 *
 * <p>Reads only. One thread at a time.
 */
public final class LogTailer {

    /** How often to read bytes that are no record, before searching behind them byte by byte. */
    private static final int LOOKS = 3;

    /** Longer than it takes to write a group. */
    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    private final StoreDirectory directory;
    private final AbandonedLog abandoned;
    private final SegmentScanner scanner = new SegmentScanner();

    public LogTailer(StoreDirectory directory) {
        this.directory = directory;
        this.abandoned = new AbandonedLog(directory);
    }

    /**
     * Returns for each unsealed segment the offset up to which it can be shown: as far as it is synced, or, if its
     * writer is gone, up to the end that recovery will find.
     *
     * @param unsealedSegments all unsealed segments of the store, by id
     * @param thorough whether to search behind zeros too, as recovery does, which reads the files to their ends
     * @throws java.nio.file.NoSuchFileException if a segment does not exist any more
     * @throws CorruptionException if a header does not verify, or a segment is missing between two others
     */
    public long[] ends(List<UnsealedSegment> unsealedSegments, Manifest manifest, boolean thorough) throws IOException {
        if (unsealedSegments.isEmpty()) {
            return new long[0];
        }
        if (thorough || abandoned.knows(manifest)) {
            Map<Long, Long> ends = abandoned.ends(manifest, true);
            return ends == null ? syncedEnds(unsealedSegments, manifest, thorough) : shownUpTo(unsealedSegments, ends);
        }
        long[] synced = syncedEnds(unsealedSegments, manifest, false);
        if (unsealedSegments.stream().allMatch(unsealed -> unsealed.lastWalked() <= unsealed.lastShown())) {
            return synced; // nothing was appended since, so it does not matter whether the writer is gone
        }
        Map<Long, Long> ends = abandoned.ends(manifest, false);
        return ends == null ? synced : shownUpTo(unsealedSegments, ends);
    }

    private static long[] shownUpTo(List<UnsealedSegment> unsealedSegments, Map<Long, Long> ends) {
        return unsealedSegments.stream()
                .mapToLong(unsealed -> Math.max(unsealed.shown(), ends.getOrDefault(unsealed.id(), 0L)))
                .toArray();
    }

    private long[] syncedEnds(List<UnsealedSegment> unsealedSegments, Manifest manifest, boolean thorough)
            throws IOException {
        int last = unsealedSegments.size() - 1;
        while (last >= 0 && !synced(unsealedSegments.get(last), manifest, thorough)) {
            last--;
        }
        long[] ends = new long[unsealedSegments.size()];
        for (int i = 0; i < ends.length; i++) {
            UnsealedSegment unsealed = unsealedSegments.get(i);
            long end = i < last
                    ? endBefore(
                            unsealedSegments.get(last),
                            unsealed,
                            unsealedSegments.subList(i + 1, unsealedSegments.size()))
                    : unsealed.synced();
            ends[i] = Math.max(unsealed.shown(), end);
        }
        return ends;
    }

    /**
     * Looks for sync markers; returns whether the segment has one, so that all earlier segments are synced to their
     * ends.
     */
    private boolean synced(UnsealedSegment unsealed, Manifest manifest, boolean thorough) throws IOException {
        manifest.segment(unsealed.id()).map(ListedSegment::length).ifPresent(unsealed::markSynced);
        look(unsealed, thorough);
        return unsealed.synced() > 0;
    }

    /**
     * Returns the end of a segment that is forced, because {@code last} has a sync marker. The segment that follows it
     * names the end; none does if it has no records.
     *
     * <p>There is one exception. The first sync marker in a segment may only say that the earlier ones are forced, and
     * a power cut may keep that marker and lose the link before it. Then the log ends at the end of the segment before.
     */
    private long endBefore(UnsealedSegment last, UnsealedSegment unsealed, List<UnsealedSegment> later)
            throws IOException {
        long end = namedEnd(unsealed, later);
        if (end > 0 || !holdsRecords(unsealed)) {
            return end;
        }
        boolean linkIsSynced =
                last.synced() > SegmentHeader.LENGTH || last.header().predecessorId() != unsealed.id();
        if (linkIsSynced) {
            throw new CorruptionException(
                    SegmentNames.segment(later.get(0).id()),
                    SegmentHeader.LENGTH,
                    "a segment that goes on where " + SegmentNames.segment(unsealed.id()) + " has ended",
                    "one that does not say so",
                    UnsealedLog.ADVICE);
        }
        return wholeLength(unsealed);
    }

    private long wholeLength(UnsealedSegment unsealed) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(unsealed.id()))) {
            ScanResult result = scanner.scan(file, unsealed.header(), file.length(), true, record -> {});
            if (!result.clean()) {
                throw new CorruptionException(
                        file.name(), result.stoppedAt(), result.expected(), result.actual(), UnsealedLog.ADVICE);
            }
            return result.end();
        }
    }

    private long namedEnd(UnsealedSegment unsealed, List<UnsealedSegment> later) throws IOException {
        long end = 0;
        for (UnsealedSegment next : later) {
            if (next.header().predecessorId() == unsealed.id()) {
                try (ReadableFile file = directory.open(SegmentNames.segment(next.id()))) {
                    end = Math.max(end, SegmentLink.predecessorLength(file, next.header()));
                }
            }
        }
        return end;
    }

    private boolean holdsRecords(UnsealedSegment unsealed) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(unsealed.id()))) {
            long last = unsealed.header().baseSequence() - 1;
            return scanner.follow(file, unsealed.header(), SegmentHeader.LENGTH, last)
                            .records()
                    > 0;
        }
    }

    private void look(UnsealedSegment unsealed, boolean thorough) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(unsealed.id()))) {
            for (int look = 1; thorough || !zerosFollow(file, unsealed.walked()); look++) {
                ScanResult result = walk(file, unsealed, thorough);
                unsealed.markSynced(result.synced());
                unsealed.walkedOn(result);
                if (result.clean() || result.stop() == ScanResult.Stop.UNFINISHED_BATCH) {
                    return;
                }
                if (look == LOOKS) {
                    unsealed.markSynced(searchBehind(file, unsealed, thorough));
                    return;
                }
                LockSupport.parkNanos(PAUSE_NANOS);
                if (look > 1) {
                    unsealed.walkAgain();
                }
            }
        }
    }

    /**
     * Shows the records of a segment that are not shown yet, up to where it is synced or sealed.
     *
     * @param mapping of at least {@code end} bytes
     * @throws CorruptionException if they do not verify
     */
    public ScanResult replay(UnsealedSegment unsealed, Mapping mapping, long end, RecordVisitor visitor)
            throws IOException {
        String name = SegmentNames.segment(unsealed.id());
        ScanResult result = scanner.resume(
                new MappedFile(name, mapping), unsealed.header(), unsealed.shown(), unsealed.lastShown(), end, visitor);
        if (result.end() != end) {
            throw new CorruptionException(
                    name, result.stoppedAt(), result.expected(), result.actual(), UnsealedLog.ADVICE);
        }
        return result;
    }

    private ScanResult walk(ReadableFile file, UnsealedSegment unsealed, boolean thorough) throws IOException {
        return thorough
                ? scanner.resume(
                        file, unsealed.header(), unsealed.walked(), unsealed.lastWalked(), file.length(), record -> {})
                : scanner.follow(file, unsealed.header(), unsealed.walked(), unsealed.lastWalked());
    }

    private static long searchBehind(ReadableFile file, UnsealedSegment unsealed, boolean thorough) throws IOException {
        StoreId storeId = unsealed.header().storeId();
        return thorough
                ? SyncMarkerSearch.furthest(file, storeId, unsealed.id(), unsealed.walked(), file.length())
                : SyncMarkerSearch.furthestBeforeZeros(file, storeId, unsealed.id(), unsealed.walked());
    }

    /** Whether nothing was appended behind {@code offset}, which takes only a look at a few bytes. */
    private static boolean zerosFollow(ReadableFile file, long offset) throws IOException {
        ByteBuffer next = ByteBuffer.allocate(RecordFormat.HEADER_LENGTH);
        int n = file.read(next, offset);
        for (int i = 0; i < n; i++) {
            if (next.get(i) != 0) {
                return false;
            }
        }
        return true;
    }
}
