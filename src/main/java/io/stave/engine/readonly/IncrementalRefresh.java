package io.stave.engine.readonly;

import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.read.ReadPath;
import io.stave.engine.recovery.RecordLoader;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Advances a {@link ReadView} by replaying only the new part of the log. This applies when the writer has only
 * appended: all of the view's segments still exist, and new ones continue the log without a gap.
 *
 * <p>{@link #plan} only reads. {@link #apply} then publishes all changes atomically.
 */
final class IncrementalRefresh {

    /** Beyond this many changes, a full refresh is faster and the overlay would exceed 13 MB of heap. */
    private static final int MAX_CHANGES = 1 << 18;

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

    /** Aborts the replay when there are too many changes. */
    private static final class TooManyChanges extends IOException {
        private static final long serialVersionUID = 1L;
    }

    /** A segment whose visible part grows to {@code end}, read through {@code mapping}. */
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

    @SuppressWarnings("ReferenceEquality") // identity is meant
    private boolean manifestChanged() {
        return manifest != view.manifest();
    }

    /**
     * Reads the new records.
     *
     * @return false if a full refresh is needed instead
     * @throws java.nio.file.NoSuchFileException if a segment has been deleted
     * @throws io.stave.CorruptionException if synced data is corrupt
     */
    boolean plan(MappedSegments mappedSegments) throws IOException {
        unsealedSegments.addAll(view.unsealed());
        if (manifestChanged() && (!allStillListed() || !findNewSegments())) {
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
     * Whether no merge has replaced any of the view's segments: all are still listed, and the sealed ones are
     * unchanged.
     */
    private boolean allStillListed() {
        for (ListedSegment known : view.manifest().segments()) {
            ListedSegment now = listed.get(known.id());
            if (now == null || (known.isSealed() && (!now.isSealed() || now.digest() != known.digest()))) {
                return false;
            }
        }
        return true;
    }

    /** Finds the new segments. Returns false if one of them does not continue a listed segment. */
    private boolean findNewSegments() throws IOException {
        Set<Long> known = byId(view.manifest()).keySet();
        for (ListedSegment entry : manifest.segments()) {
            if (known.contains(entry.id())) {
                continue;
            }
            try (ReadableFile file = directory.open(SegmentNames.segment(entry.id()))) {
                SegmentHeader header = SegmentHeader.read(file, entry.storeId(), entry.id());
                // Merge outputs and a new writer's first segment have no predecessor.
                if (!listed.containsKey(header.predecessorId())) {
                    return false;
                }
                unsealedSegments.add(new UnsealedSegment(header));
            }
        }
        return true;
    }

    /** Reads up to {@code end}. Returns false if there are too many changes. */
    private boolean read(UnsealedSegment unsealedSegment, Mapping mapping, long end) throws IOException {
        long[] tombstoneBytes = new long[1];
        ScanResult result;
        try {
            result = log.replay(
                    unsealedSegment,
                    mapping,
                    end,
                    record -> tombstoneBytes[0] += addToOverlay(unsealedSegment, record));
        } catch (TooManyChanges e) {
            return false;
        }
        long last = Math.max(unsealedSegment.lastPublished(), result.maxSequence());
        steps.add(new Step(unsealedSegment, mapping, end, result.minSequence(), last, tombstoneBytes[0]));
        return true;
    }

    /** Adds a record to the overlay. Returns its length if it is a tombstone, and otherwise 0. */
    private int addToOverlay(UnsealedSegment unsealedSegment, RecordCursor record) throws TooManyChanges {
        if (overlay.count() >= MAX_CHANGES) {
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

    boolean hasChanges() {
        return !steps.isEmpty();
    }

    /**
     * Publishes all changes atomically and returns the new view.
     *
     * @param retire runs a task once all current readers have left; used to release replaced mappings
     */
    ReadView apply(ReadPath reads, Consumer<Runnable> retire) {
        long version = view.version();
        for (Step step : steps) {
            extendSegment(step, retire);
            step.unsealedSegment.publish(step.end, step.lastSequence);
            version = Math.max(version, step.lastSequence);
        }
        if (manifestChanged()) {
            updateSegmentStates();
        }
        if (overlay.count() > 0) {
            reads.publish(new ReadPath.View(overlay, view.keydir(), view.segments()));
            overlay.applyTo(view.keydir(), view.segments());
            reads.publish(new ReadPath.View(null, view.keydir(), view.segments()));
        }
        return new ReadView(manifest, view.memory(), view.load(), view.segments(), unsealed(), version);
    }

    /** Installs the longer mapping before any location that needs it is published. */
    private void extendSegment(Step step, Consumer<Runnable> retire) {
        Segment segment = view.segments().get((int) step.unsealedSegment.id());
        if (segment == null) {
            segment = Segment.synced(
                    directory,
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

    private void updateSegmentStates() {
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
