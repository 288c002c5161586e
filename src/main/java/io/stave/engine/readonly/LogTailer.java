package io.stave.engine.readonly;

import io.stave.CorruptionException;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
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
import io.stave.engine.lock.Interrupts;
import io.stave.engine.recovery.UnsealedLog;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Tails the unsealed segments of a live writer to find how far they are synced (I4). {@link UnsealedLog} is the
 * counterpart for a log without a writer.
 *
 * <p>A sync marker proves that its segment is synced up to an offset, and that all earlier segments are fully synced. A
 * MANIFEST entry can prove the same. Both are true as soon as they are readable, so that prefix is safe to expose,
 * immutable, and never truncated by recovery. Later bytes can still change: an append is visible while in progress and
 * is rolled back if it fails. Apparent corruption is therefore reread, and counts as real only before a synced offset.
 *
 * <p>Read-only. Not thread-safe.
 */
public final class LogTailer {

    /** How many times invalid bytes are read before falling back to a byte-by-byte search for sync markers. */
    private static final int MAX_READS = 3;

    /** Longer than a group append takes. */
    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    private final StoreDirectory directory;
    private final AbandonedLog abandoned;
    private final SegmentScanner scanner = new SegmentScanner();

    public LogTailer(StoreDirectory directory) {
        this.directory = directory;
        this.abandoned = new AbandonedLog(directory);
    }

    /**
     * Returns the offset up to which each unsealed segment may be exposed: its synced length or, if the writer has
     * died, the end that recovery will find.
     *
     * @param unsealedSegments all unsealed segments, in id order
     * @param thorough whether to search past zeros to the end of each file, as recovery does
     * @throws NoSuchFileException if a segment has been deleted, or the MANIFEST must be read again
     * @throws CorruptionException if a header is corrupt or the chain of segments has a gap
     */
    long[] endsOfCurrent(List<UnsealedSegment> unsealedSegments, Manifest manifest, boolean thorough)
            throws IOException {
        long[] ends = ends(unsealedSegments, manifest, thorough);
        // The log may end a drop because of a merge that this MANIFEST lacks, and whose inputs have hidden keys (I18).
        if (manifest.drops() != null && ManifestFile.generation(directory) != manifest.generation()) {
            throw new NoSuchFileException(ManifestFile.NAME, null, "it has been replaced");
        }
        return ends;
    }

    /** Like {@link #endsOfCurrent}, for a caller that checks the MANIFEST itself. */
    public long[] ends(List<UnsealedSegment> unsealedSegments, Manifest manifest, boolean thorough) throws IOException {
        if (unsealedSegments.isEmpty()) {
            return new long[0];
        }
        if (thorough || (abandoned.isCached(manifest) && hasGrown(unsealedSegments))) {
            abandoned.forget();
        }
        if (thorough || abandoned.isCached(manifest)) {
            Map<Long, Long> ends = abandoned.ends(manifest, true);
            return ends == null
                    ? syncedEnds(unsealedSegments, manifest, thorough)
                    : visibleEnds(unsealedSegments, ends);
        }
        long[] synced = syncedEnds(unsealedSegments, manifest, false);
        if (unsealedSegments.stream().allMatch(unsealed -> unsealed.lastWalked() <= unsealed.lastPublished())) {
            return synced; // everything appended is already exposed, so the writer's liveness is irrelevant
        }
        Map<Long, Long> ends = abandoned.ends(manifest, false);
        return ends == null ? synced : visibleEnds(unsealedSegments, ends);
    }

    /** An abandoned log grows only if the directory is replaced by a later copy with the same MANIFEST. */
    private boolean hasGrown(List<UnsealedSegment> unsealedSegments) throws IOException {
        for (UnsealedSegment unsealed : unsealedSegments) {
            try (ReadableFile file = directory.open(SegmentNames.segment(unsealed.id()))) {
                if (!zerosFollow(file, unsealed.visibleEnd())) {
                    ScanResult rest =
                            scanner.follow(file, unsealed.header(), unsealed.visibleEnd(), unsealed.lastPublished());
                    if (rest.records() > 0 || !rest.clean()) {
                        return rest.records() > 0; // the log ends at a torn write
                    }
                }
            }
        }
        return false;
    }

    private static long[] visibleEnds(List<UnsealedSegment> unsealedSegments, Map<Long, Long> ends) {
        return unsealedSegments.stream()
                .mapToLong(unsealed -> Math.max(unsealed.visibleEnd(), ends.getOrDefault(unsealed.id(), 0L)))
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
            ends[i] = Math.max(unsealed.visibleEnd(), end);
        }
        return ends;
    }

    /**
     * Scans for sync markers. Returns whether the segment has one, which implies that all earlier segments are fully
     * synced.
     */
    private boolean synced(UnsealedSegment unsealed, Manifest manifest, boolean thorough) throws IOException {
        manifest.segment(unsealed.id()).map(ListedSegment::length).ifPresent(unsealed::markSynced);
        poll(unsealed, thorough);
        return unsealed.synced() > 0;
    }

    /**
     * Returns the end of a segment that is known to be synced because {@code last} has a sync marker. The end is
     * recorded in the successor's link. An empty segment has no such link.
     *
     * <p>There is one exception. A segment's first sync marker may cover only the earlier segments, and power loss can
     * keep that marker but lose the link before it. The log then ends where the previous segment ends.
     */
    private long endBefore(UnsealedSegment last, UnsealedSegment unsealed, List<UnsealedSegment> later)
            throws IOException {
        long end = linkedEnd(unsealed, later);
        if (end > 0 || !holdsRecords(unsealed)) {
            return end;
        }
        boolean linkIsSynced =
                last.synced() > SegmentHeader.LENGTH || last.header().predecessorId() != unsealed.id();
        if (linkIsSynced) {
            throw new CorruptionException(
                    SegmentNames.segment(later.get(0).id()),
                    SegmentHeader.LENGTH,
                    "a link to the end of " + SegmentNames.segment(unsealed.id()),
                    "no such link",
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

    private long linkedEnd(UnsealedSegment unsealed, List<UnsealedSegment> later) throws IOException {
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

    private void poll(UnsealedSegment unsealed, boolean thorough) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(unsealed.id()))) {
            for (int look = 1; thorough || !zerosFollow(file, unsealed.walked()); look++) {
                ScanResult result = walk(file, unsealed, thorough);
                unsealed.markSynced(result.synced());
                unsealed.walkedOn(result);
                if (result.clean() || result.stop() == ScanResult.Stop.UNFINISHED_BATCH) {
                    return;
                }
                if (look == MAX_READS) {
                    unsealed.markSynced(searchSyncMarkers(file, unsealed, thorough));
                    return;
                }
                Interrupts.sleepThrough(PAUSE_NANOS);
                if (look > 1) {
                    unsealed.walkAgain();
                }
            }
        }
    }

    /**
     * Visits the not yet exposed records of a segment, up to its synced or sealed length.
     *
     * @param mapping a mapping of at least {@code end} bytes
     * @throws CorruptionException if a record is corrupt
     */
    public ScanResult replay(UnsealedSegment unsealed, Mapping mapping, long end, RecordVisitor visitor)
            throws IOException {
        String name = SegmentNames.segment(unsealed.id());
        ScanResult result = scanner.resume(
                new MappedFile(name, mapping),
                unsealed.header(),
                unsealed.visibleEnd(),
                unsealed.lastPublished(),
                end,
                record -> {
                    unsealed.replayed(record);
                    visitor.record(record);
                });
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

    private static long searchSyncMarkers(ReadableFile file, UnsealedSegment unsealed, boolean thorough)
            throws IOException {
        StoreId storeId = unsealed.header().storeId();
        return thorough
                ? SyncMarkerSearch.furthest(file, storeId, unsealed.id(), unsealed.walked(), file.length())
                : SyncMarkerSearch.furthestBeforeZeros(file, storeId, unsealed.id(), unsealed.walked());
    }

    /** A cheap check that nothing has been appended at {@code offset}. */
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
