package io.stave.engine.readonly;

import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.RetentionState;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.read.ReadPath;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.SegmentIdentity;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;

/**
 * Advances a {@link SecondaryView} by reading only what is new: the rest of the log, and the outputs of merges. This
 * requires that the store {@linkplain Lineage descends} from the view.
 *
 * <p>{@link #plan} only reads. {@link #apply} then publishes all changes atomically.
 */
final class IncrementalRefresh {

    private final StoreDirectory directory;
    private final KeyHash hash;
    private final LogTailer log;
    private final ReadPath reads;
    private final SecondaryView view;
    private final FrozenViews snapshots;
    private final Manifest manifest;
    private final Map<Long, ListedSegment> listed;

    private final List<Step> steps = new ArrayList<>();
    private final List<UnsealedSegment> unsealedSegments = new ArrayList<>();
    private final RefreshOverlay overlay;

    /** The sealed segments that the view has no part of. */
    private final List<Segment> added = new ArrayList<>();

    /** The view's segments that are no longer listed. */
    private final List<Segment> gone;

    /** A segment whose visible part grows to {@code end}, read through {@code mapping}. */
    private record Tail(UnsealedSegment segment, Mapping mapping, long end) {}

    /** A tail that has been read. */
    private record Step(Tail tail, ScanResult replayed, long lastSequence, long tombstoneBytes) {}

    IncrementalRefresh(
            StoreDirectory directory,
            KeyHash hash,
            LogTailer log,
            ReadPath reads,
            SecondaryView view,
            FrozenViews snapshots,
            Manifest manifest) {
        this.directory = directory;
        this.hash = hash;
        this.log = log;
        this.reads = reads;
        this.view = view;
        this.snapshots = snapshots;
        this.manifest = manifest;
        this.listed = byId(manifest);
        this.overlay = new RefreshOverlay(view.memory());
        this.gone = view.listed().stream()
                .filter(segment -> !listed.containsKey(segment.id()))
                .toList();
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
        if (manifestChanged() && mayHaveBeenRepaired()) {
            return false;
        }
        List<Tail> tails = pin(mappedSegments);
        if (!gone.isEmpty()) {
            view.load().await(); // it counts their live bytes, and may read their mappings
        }
        boolean planned = false;
        try {
            ChangeCollector changes = new ChangeCollector(hash, reads, view, gone, overlay);
            for (Segment segment : added) {
                segment.addTombstone(changes.addAll(segment));
            }
            for (Tail tail : tails) {
                steps.add(replay(tail, changes));
            }
            planned = changes.deleteDropped() && snapshots.canFollow(view.keydir(), overlay.count());
            return planned;
        } catch (ChangeCollector.TooManyChanges e) {
            return false;
        } finally {
            if (!planned) {
                overlay.release();
            }
        }
    }

    /** Maps all new data before any is read, so that later merges cannot interfere. */
    private List<Tail> pin(MappedSegments mappedSegments) throws IOException {
        if (manifestChanged()) {
            findSegments(mappedSegments);
        } else {
            unsealedSegments.addAll(view.unsealed());
        }
        List<UnsealedSegment> unsealed = unsealed();
        long[] ends = log.endsOfCurrent(unsealed, manifest, false);
        List<Tail> tails = new ArrayList<>();
        for (UnsealedSegment segment : unsealedSegments) {
            ListedSegment entry = entry(segment);
            long end = entry.isSealed() ? entry.length() : ends[unsealed.indexOf(segment)];
            if (end > segment.visibleEnd()) {
                tails.add(new Tail(
                        segment, entry.isSealed() ? mappedSegments.pin(entry) : mappedSegments.pin(segment, end), end));
            }
        }
        return tails;
    }

    private List<UnsealedSegment> unsealed() {
        return unsealedSegments.stream()
                .filter(unsealedSegment -> !entry(unsealedSegment).isSealed())
                .toList();
    }

    private ListedSegment entry(UnsealedSegment unsealedSegment) {
        return Objects.requireNonNull(listed.get(unsealedSegment.id()));
    }

    /** A repair may expose older values, which the new records do not show. */
    private boolean mayHaveBeenRepaired() throws IOException {
        if (gone.stream()
                .anyMatch(segment -> segment.maxSequence() > manifest.history().last())) {
            return true;
        }
        RetentionState retention = manifest.retention();
        if (retention == null) {
            // Written by a repair, or by a release that does not record what its merges drop.
            return !gone.isEmpty() || manifest.segments().stream().anyMatch(this::isNewAndSealed);
        }
        // The first open after a repair restarts retention at the current sequence.
        boolean restarted = manifest.history().idAt(Long.MAX_VALUE)
                != view.manifest().history().idAt(Long.MAX_VALUE);
        return restarted && retention.from() >= view.version() && directory.exists(StoreFiles.QUARANTINE);
    }

    private boolean isNewAndSealed(ListedSegment entry) {
        return entry.isSealed() && view.segments().unreplaced((int) entry.id()) == null;
    }

    private void findSegments(MappedSegments mappedSegments) throws IOException {
        if (manifest.hasCompressedSegments()) {
            Dictionary.requireLibrary(directory.path() + " has compressed segments");
        }
        Map<Long, UnsealedSegment> followed = new HashMap<>();
        view.unsealed().forEach(segment -> followed.put(segment.id(), segment));
        for (ListedSegment entry : manifest.segments()) {
            UnsealedSegment known = followed.get(entry.id());
            if (isNewAndSealed(entry)) {
                added.add(Segment.sealed(directory, entry, mappedSegments.pin(entry)));
            } else if (known != null) {
                unsealedSegments.add(known);
            } else if (!entry.isSealed()) {
                try (ReadableFile file = directory.open(SegmentNames.segment(entry.id()))) {
                    unsealedSegments.add(new UnsealedSegment(SegmentIdentity.header(file, entry)));
                }
            }
        }
    }

    private Step replay(Tail tail, ChangeCollector changes) throws IOException {
        long[] tombstoneBytes = new long[1];
        int handle = (int) tail.segment.id();
        ScanResult result = log.replay(
                tail.segment, tail.mapping, tail.end, record -> tombstoneBytes[0] += changes.add(handle, record));
        long last = Math.max(tail.segment.lastPublished(), result.maxSequence());
        return new Step(tail, result, last, tombstoneBytes[0]);
    }

    boolean hasChanges() {
        return !steps.isEmpty() || !added.isEmpty() || !gone.isEmpty();
    }

    /** Must precede {@link #apply}. If it fails, nothing has changed. */
    void preserveSnapshots() {
        try {
            snapshots.beforeChange(view.keydir(), overlay);
        } catch (RuntimeException | Error e) {
            overlay.release();
            throw e;
        }
    }

    /**
     * Publishes all changes atomically and returns the new view.
     *
     * @param beforeVisible receives the new drops before any reader does
     * @param retire runs a task once all current readers have left; used to release replaced mappings
     */
    SecondaryView apply(Consumer<Drops> beforeVisible, Consumer<Runnable> retire) {
        long version = view.version();
        // Until the keydir is updated, ordered reads need the keys of both inputs and outputs.
        for (Segment segment : added) {
            view.segments().add(segment);
            version = Math.max(version, segment.maxSequence());
        }
        for (Step step : steps) {
            extendSegment(step, retire);
            step.tail.segment.publish(step.replayed);
            version = Math.max(version, step.lastSequence);
        }

        boolean sameDrops = !manifestChanged()
                && steps.stream().allMatch(step -> step.replayed.drops().records() == 0);
        Drops drops = sameDrops ? reads.drops() : SecondaryView.drops(manifest, unsealed(), version);
        beforeVisible.accept(drops);
        if (overlay.count() > 0) {
            reads.publish(overlay, drops);
            overlay.applyTo(view.keydir(), view.segments());
        }
        reads.publish(null, drops);
        overlay.release();
        if (manifestChanged()) {
            removeGone(retire);
            updateSegmentStates();
        }
        return new SecondaryView(manifest, view.memory(), view.load(), view.segments(), unsealed(), version);
    }

    private void removeGone(Consumer<Runnable> retire) {
        LiveSegments segments = view.segments();
        segments.swap(gone, List.of());
        for (Segment segment : gone) {
            retire.accept(() -> segments.remove(segment));
            snapshots.afterUse(segment, () -> {
                segment.hint().close();
                retire.accept(segment.mapping()::release);
            });
        }
    }

    /** Installs the longer mapping before any location that needs it is published. */
    private void extendSegment(Step step, Consumer<Runnable> retire) {
        Segment segment = view.segments().get((int) step.tail.segment.id());
        if (segment == null) {
            segment = Segment.synced(
                    directory,
                    manifest.storeId(),
                    step.tail.segment.id(),
                    step.tail.mapping,
                    step.tail.end,
                    step.replayed.minSequence(),
                    step.lastSequence);
            view.segments().add(segment);
        } else {
            Mapping replaced = segment.markSynced(step.tail.mapping, step.tail.end, step.lastSequence);
            retire.accept(replaced::release);
        }
        segment.addTombstone(step.tombstoneBytes);
    }

    private void updateSegmentStates() {
        for (Segment segment : view.segments().list()) {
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
