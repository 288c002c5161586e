package io.stave.engine.readonly;

import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.read.ReadPath;
import io.stave.engine.recovery.LogTailer;
import io.stave.engine.recovery.RecordLoader;
import io.stave.engine.segments.UnsealedSegment;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Turns a view into the next one if the writer has only appended since: all its segments still exist, and new ones
 * follow them in the log without a gap. Then only the new part of the log has to be read, in the order of the
 * sequences.
 *
 * <p>{@link #plan} only reads. {@link #carryOut} then shows all changes at once.
 */
final class IncrementalRefresh {

    /** With more changes a full refresh is faster, and the overlay would take more than 13 MB on the heap. */
    private static final int MOST_CHANGES = 1 << 18;

    private final StoreDirectory directory;
    private final KeyHash hash;
    private final LogTailer log;
    private final ReadView view;
    private final Manifest manifest;
    private final Map<Long, ListedSegment> listed;

    private final List<Step> steps = new ArrayList<>();
    private final List<UnsealedSegment> unsealedSegments = new ArrayList<>();
    private final RefreshOverlay overlay = new RefreshOverlay();
    private final Fingerprint fingerprint = new Fingerprint();

    /** Ends the reading when there are too many changes. */
    private static final class TooManyChanges extends IOException {
        private static final long serialVersionUID = 1L;
    }

    /** A segment of which more is to be shown: up to {@code end}, through {@code mapping}. */
    private record Step(
            UnsealedSegment unsealedSegment,
            Mapping mapping,
            long end,
            long firstSequence,
            long lastSequence,
            long tombstoneBytes) {}

    IncrementalRefresh(StoreDirectory directory, KeyHash hash, LogTailer log, ReadView view, Manifest manifest) {
        this.directory = directory;
        this.hash = hash;
        this.log = log;
        this.view = view;
        this.manifest = manifest;
        this.listed = byId(manifest);
    }

    private static Map<Long, ListedSegment> byId(Manifest manifest) {
        Map<Long, ListedSegment> byId = new HashMap<>();
        manifest.segments().forEach(segment -> byId.put(segment.id(), segment));
        return byId;
    }

    private boolean relisted() {
        return manifest != view.manifest();
    }

    /**
     * Reads what is new.
     *
     * @return false if a full refresh is needed instead
     * @throws java.nio.file.NoSuchFileException if a segment does not exist any more
     * @throws io.stave.CorruptionException if something synced does not verify
     */
    boolean plan(MappedSegments mappedSegments) throws IOException {
        unsealedSegments.addAll(view.unsealed());
        if (relisted() && (!allStillListed() || !findNewSegments())) {
            return false;
        }
        List<UnsealedSegment> unsealed = unsealed();
        long[] ends = log.ends(unsealed, manifest, false);
        for (UnsealedSegment unsealedSegment : unsealedSegments) {
            ListedSegment entry = entry(unsealedSegment);
            long end = entry.isSealed() ? entry.length() : ends[unsealed.indexOf(unsealedSegment)];
            if (end > unsealedSegment.shown()
                    && !read(
                            unsealedSegment,
                            entry.isSealed() ? mappedSegments.pin(entry) : mappedSegments.pin(unsealedSegment, end),
                            end)) {
                return false;
            }
        }
        return true;
    }

    private List<UnsealedSegment> unsealed() {
        return unsealedSegments.stream()
                .filter(unsealedSegment -> !entry(unsealedSegment).isSealed())
                .toList();
    }

    private ListedSegment entry(UnsealedSegment unsealedSegment) {
        return Objects.requireNonNull(listed.get(unsealedSegment.id()));
    }

    /**
     * Whether all segments of the view are still listed, and sealed ones unchanged, so that no merge has replaced any.
     */
    private boolean allStillListed() {
        for (ListedSegment known : view.manifest().segments()) {
            ListedSegment now = listed.get(known.id());
            if (now == null || known.isSealed() && (!now.isSealed() || now.digest() != known.digest())) {
                return false;
            }
        }
        return true;
    }

    /** Finds the new segments; returns false if one of them does not continue a known one. */
    private boolean findNewSegments() throws IOException {
        Set<Long> known = byId(view.manifest()).keySet();
        for (ListedSegment entry : manifest.segments()) {
            if (known.contains(entry.id())) {
                continue;
            }
            try (ReadableFile file = directory.open(SegmentNames.segment(entry.id()))) {
                SegmentHeader header = SegmentHeader.read(file, entry.storeId(), entry.id());
                // Outputs of merges and the first segment of a new writer follow no other segment.
                if (!listed.containsKey(header.predecessorId())) {
                    return false;
                }
                unsealedSegments.add(new UnsealedSegment(header));
            }
        }
        return true;
    }

    /** Reads up to {@code end}; returns false if there are too many changes. */
    private boolean read(UnsealedSegment unsealedSegment, Mapping mapping, long end) throws IOException {
        long[] tombstoneBytes = new long[1];
        ScanResult result;
        try {
            result = log.replay(
                    unsealedSegment, mapping, end, record -> tombstoneBytes[0] += take(unsealedSegment, record));
        } catch (TooManyChanges e) {
            return false;
        }
        long last = Math.max(unsealedSegment.lastShown(), result.maxSequence());
        steps.add(new Step(unsealedSegment, mapping, end, result.minSequence(), last, tombstoneBytes[0]));
        return true;
    }

    /** Adds a record to the overlay; returns its length if it is a tombstone, else 0. */
    private int take(UnsealedSegment unsealedSegment, RecordCursor record) throws TooManyChanges {
        if (overlay.count() >= MOST_CHANGES) {
            throw new TooManyChanges();
        }
        hash.hash(record.buffer(), record.keyPosition(), record.keyLength(), fingerprint);
        if (record.tombstone()) {
            overlay.delete(fingerprint.high, fingerprint.low);
            return record.length();
        }
        int flags = RecordLoader.locationFlags(record.kind(), record.hasExpiry());
        int handle = (int) unsealedSegment.id();
        overlay.put(fingerprint.high, fingerprint.low, handle, (int) record.offset(), record.length(), flags);
        return 0;
    }

    /** Whether there are any changes. */
    boolean showsMore() {
        return !steps.isEmpty();
    }

    /**
     * Shows all changes at once and returns the new view.
     *
     * @param retire takes what releases a replaced mapping, and runs it when its readers have left
     */
    ReadView carryOut(ReadPath reads, Consumer<Runnable> retire) {
        long version = view.version();
        for (Step step : steps) {
            showSegment(step, retire);
            step.unsealedSegment.show(step.end, step.lastSequence);
            version = Math.max(version, step.lastSequence);
        }
        if (relisted()) {
            takeOverStates();
        }
        if (overlay.count() > 0) {
            reads.show(new ReadPath.View(overlay, view.keydir(), view.segments()));
            overlay.settle(view.keydir(), view.segments());
            reads.show(new ReadPath.View(null, view.keydir(), view.segments()));
        }
        return new ReadView(manifest, view.memory(), view.load(), view.segments(), unsealed(), version);
    }

    /** Replaces the mapping first, because the new locations need it. */
    private void showSegment(Step step, Consumer<Runnable> retire) {
        Segment segment = view.segments().get((int) step.unsealedSegment.id());
        if (segment == null) {
            segment = Segment.synced(
                    manifest.storeId(),
                    step.unsealedSegment.id(),
                    step.mapping,
                    step.end,
                    step.firstSequence,
                    step.lastSequence);
            view.segments().add(segment);
        } else {
            Mapping replaced = segment.markSynced(step.mapping, step.end, step.lastSequence);
            retire.accept(replaced::release);
        }
        segment.addTombstone(step.tombstoneBytes);
    }

    private void takeOverStates() {
        for (Segment segment : view.segments().all()) {
            ListedSegment entry = Objects.requireNonNull(listed.get(segment.id()));
            if (entry.isSealed() && segment.state() != Segment.State.SEALED) {
                segment.seal(entry.digest());
            }
            if (entry.damaged()) {
                segment.markDamaged();
            }
        }
    }
}
