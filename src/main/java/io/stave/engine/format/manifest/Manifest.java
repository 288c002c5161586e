package io.stave.engine.format.manifest;

import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.DropChanges;
import io.stave.engine.io.StoreId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The immutable content of a MANIFEST. Deriving a new manifest increments the generation.
 *
 * @param storeId the store's identity
 * @param secret the key for the fingerprint hash
 * @param generation the manifest's version number, starting at 1
 * @param sequenceCeiling an upper bound on all sequences ever used. The next open starts above it (I3)
 * @param segmentIdCeiling an upper bound on all segment ids ever used. A segment above it proves that this manifest is
 *     stale
 * @param origins the stores whose segments this store inherited through checkpoints. Files from any other store are
 *     foreign
 * @param segments the live segments in id order. Recovery ignores all other segment files
 * @param retention the tombstone retention state of the change feed, or null if unknown
 * @param history which open of the store wrote which sequences
 * @param drops the drops that the sealed segments begin and do not end, oldest first. Null if the store has never
 *     dropped a range, and therefore keeps its older format
 * @param losses what repairs have lost, and which unlisted files are not garbage
 * @param damagedBlobs the ids of up to {@value #MAX_DAMAGED_BLOBS} blobs in which corruption was found (I23)
 */
public record Manifest(
        StoreId storeId,
        StoreSecret secret,
        long generation,
        long sequenceCeiling,
        long segmentIdCeiling,
        List<StoreId> origins,
        List<ListedSegment> segments,
        @Nullable RetentionState retention,
        History history,
        @Nullable List<Drop> drops,
        LossRecord losses,
        List<Long> damagedBlobs) {

    static final int MAX_DAMAGED_BLOBS = 128;

    /**
     * Sorts the segments and validates them against the ceilings.
     *
     * @throws IllegalArgumentException if a segment is listed twice, exceeds a ceiling, or comes from an unknown store
     */
    public Manifest {
        if (generation < 1 || sequenceCeiling < 0 || segmentIdCeiling < 0) {
            throw new IllegalArgumentException("invalid generation " + generation + ", sequence ceiling "
                    + sequenceCeiling + " or segment id ceiling " + segmentIdCeiling);
        }
        List<ListedSegment> sorted = new ArrayList<>(segments);
        sorted.sort(Comparator.comparingLong(ListedSegment::id));
        long previous = 0;
        for (ListedSegment segment : sorted) {
            String name = "segment " + segment.id();
            if (segment.id() == previous) {
                throw new IllegalArgumentException(name + " is listed twice");
            }
            if (segment.id() > segmentIdCeiling) {
                throw new IllegalArgumentException(name + " is above the ceiling " + segmentIdCeiling);
            }
            if (segment.maxSequence() > sequenceCeiling) {
                throw new IllegalArgumentException(
                        name + " holds sequence " + segment.maxSequence() + " above the ceiling " + sequenceCeiling);
            }
            if (!segment.storeId().equals(storeId) && !(segment.isSealed() && origins.contains(segment.storeId()))) {
                throw new IllegalArgumentException(
                        name + " is " + segment.state() + " and belongs to store " + segment.storeId());
            }
            previous = segment.id();
        }
        ManifestNotes.limitStamps(sorted, origins.size());
        origins = List.copyOf(origins);
        segments = List.copyOf(sorted);
        drops = drops == null ? null : List.copyOf(drops);
        losses = losses.at(generation);
        damagedBlobs = limit(damagedBlobs);
    }

    /** Creates a manifest without retention state or history. */
    public Manifest(
            StoreId storeId,
            StoreSecret secret,
            long generation,
            long sequenceCeiling,
            long segmentIdCeiling,
            List<StoreId> origins,
            List<ListedSegment> segments) {
        this(
                storeId,
                secret,
                generation,
                sequenceCeiling,
                segmentIdCeiling,
                origins,
                segments,
                null,
                History.NONE,
                null,
                LossRecord.NONE,
                List.of());
    }

    private static List<Long> limit(List<Long> blobs) {
        return List.copyOf(blobs.subList(0, Math.min(blobs.size(), MAX_DAMAGED_BLOBS)));
    }

    /** Returns the first manifest of a new store: no segments, nothing reserved. */
    public static Manifest first(StoreId storeId, StoreSecret secret) {
        return new Manifest(storeId, secret, 1, 0, 0, List.of(), List.of());
    }

    /** Returns the next generation, with a new sequence ceiling. */
    public Manifest withSequenceCeiling(long ceiling) {
        return copy(generation + 1, ceiling, segmentIdCeiling, segments, history);
    }

    /** Returns the next generation, with a new segment id ceiling. */
    public Manifest withSegmentIdCeiling(long ceiling) {
        return copy(generation + 1, sequenceCeiling, ceiling, segments, history);
    }

    /** Returns the next generation, with exactly these segments. */
    public Manifest withSegments(List<ListedSegment> newSegments) {
        return copy(
                generation + 1,
                sequenceCeiling,
                segmentIdCeiling,
                newSegments,
                history.extendedTo(lastSealedSequence()));
    }

    /** Returns the next generation, with a segment added or its entry replaced. */
    public Manifest with(ListedSegment segment) {
        List<ListedSegment> changed = new ArrayList<>(segments);
        changed.removeIf(listed -> listed.id() == segment.id());
        changed.add(segment);
        return withSegments(changed);
    }

    /** Returns a copy of the same generation, with at least these synced lengths for active segments. */
    public Manifest withForced(Map<Long, Long> lengths) {
        List<ListedSegment> changed = segments.stream()
                .map(segment -> segment.isSealed() || !lengths.containsKey(segment.id())
                        ? segment
                        : segment.withForced(Math.max(segment.length(), lengths.get(segment.id()))))
                .toList();
        return copy(generation, sequenceCeiling, segmentIdCeiling, changed, history);
    }

    /** Returns a copy of the same generation, with a new segment id ceiling. */
    public Manifest copyWithIdCeiling(long ceiling) {
        return copy(generation, sequenceCeiling, ceiling, segments, history);
    }

    /** Returns a copy of the same generation, with a new retention state. */
    public Manifest withRetention(@Nullable RetentionState nowKept) {
        return copy(nowKept, history, drops, losses, damagedBlobs);
    }

    /** Returns that of a new store, whose first origin is this one. All segments must be sealed. */
    public Manifest withNewStoreId() {
        return new Manifest(
                StoreId.random(),
                secret,
                generation,
                sequenceCeiling,
                segmentIdCeiling,
                Stream.concat(Stream.of(storeId), origins.stream()).toList(),
                segments,
                retention,
                history,
                drops,
                losses,
                damagedBlobs);
    }

    /** Returns a copy of the same generation, with a new history. */
    public Manifest withHistory(History next) {
        return copy(retention, next, drops, losses, damagedBlobs);
    }

    /** Returns a copy of the same generation, with other drops. */
    public Manifest withDrops(@Nullable List<Drop> unfinished) {
        return copy(retention, history, unfinished, losses, damagedBlobs);
    }

    /** Returns a copy of the same generation, with another record of losses. */
    public Manifest withLosses(LossRecord record) {
        return copy(retention, history, drops, record, damagedBlobs);
    }

    /** Returns the next generation with exactly these files marked as damaged, or this one if they already are. */
    public Manifest withDamage(Set<Long> segmentIds, List<Long> blobIds) {
        boolean changes = !limit(blobIds).equals(damagedBlobs);
        List<ListedSegment> marked = new ArrayList<>();
        for (ListedSegment segment : segments) {
            boolean damaged = segment.isSealed() && segmentIds.contains(segment.id());
            changes |= damaged != segment.damaged();
            marked.add(segment.withDamage(damaged));
        }
        return changes ? copy(retention, history, drops, losses, blobIds).withSegments(marked) : this;
    }

    /** 0, or a number that rises with each repair that may have lost records. A checkpoint has that of its source. */
    public long lastLoss() {
        return losses.mark();
    }

    /** Whether a close has installed this very manifest, and left no unlisted segment of its own behind. */
    public boolean isTidy() {
        return losses.tidyGeneration() != 0;
    }

    private Manifest copy(
            long newGeneration, long maxSequence, long maxSegmentId, List<ListedSegment> listed, History epochs) {
        return new Manifest(
                storeId,
                secret,
                newGeneration,
                maxSequence,
                maxSegmentId,
                origins,
                listed,
                retention,
                epochs,
                drops,
                losses,
                damagedBlobs);
    }

    private Manifest copy(
            @Nullable RetentionState newRetention,
            History newHistory,
            @Nullable List<Drop> newDrops,
            LossRecord newLosses,
            List<Long> newDamagedBlobs) {
        return new Manifest(
                storeId,
                secret,
                generation,
                sequenceCeiling,
                segmentIdCeiling,
                origins,
                segments,
                newRetention,
                newHistory,
                newDrops,
                newLosses,
                newDamagedBlobs);
    }

    /** Returns a copy of the same generation, with the drops of newly sealed segments. */
    public Manifest withDropsOf(DropChanges sealed) {
        return sealed.records() == 0 ? this : withDrops(sealed.applyTo(unfinishedDrops()));
    }

    /** Like {@link #drops}, but never null. */
    public List<Drop> unfinishedDrops() {
        return drops == null ? List.of() : drops;
    }

    /**
     * The highest sequence in any sealed segment. It is copied into the history before a merge can drop that record.
     */
    public long lastSealedSequence() {
        long last = 0;
        for (ListedSegment segment : segments) {
            last = Math.max(last, segment.maxSequence());
        }
        return last;
    }

    /** Returns the next generation, with the same content. */
    public Manifest next() {
        return withSegments(segments);
    }

    /** Whether any segment is compressed, which requires format version 2 and zstd-jni. */
    public boolean hasCompressedSegments() {
        return segments.stream().anyMatch(segment -> segment.compression().isCompressed());
    }

    /** Whether {@code id} is this store or one of its origins. */
    public boolean knows(StoreId id) {
        return id.equals(storeId) || origins.contains(id);
    }

    /**
     * Whether a repair may have dropped records since this sequence was written, and left the keydir image behind, as
     * releases up to 0.4 do. A repair clears the retention state, and the next open restarts it at the ceiling. Merges
     * raise it too, so that counts only if an earlier release has opened the store since.
     */
    public boolean mayHaveBeenRepairedAfter(long sequence) {
        boolean checkpoint = history.endsWithForkOf(storeId)
                && segments.stream().noneMatch(segment -> segment.storeId().equals(storeId));
        if (retention == null && !checkpoint) {
            return true;
        }
        List<History.Epoch> epochs = history.epochs();
        return (retention == null || retention.from() >= sequence)
                && epochs.subList(epochs.size() - history.epochsAfter(sequence), epochs.size()).stream()
                        .anyMatch(epoch -> !epoch.isTagged() && !isFork(epoch));
    }

    /** The last write that a checkpoint or a restored store has from its origins, or 0 if the history lacks that. */
    public long lastInheritedSequence() {
        List<History.Epoch> epochs = history.epochs();
        int index = epochs.stream().map(History.Epoch::id).toList().indexOf(storeId.high());
        while (index >= 0 && isFork(epochs.get(index))) {
            index--;
        }
        return index < 0 ? 0 : epochs.get(index).last();
    }

    private boolean isFork(History.Epoch epoch) {
        return epoch.id() == storeId.high() || origins.stream().anyMatch(origin -> epoch.id() == origin.high());
    }

    /** Returns the segment with that id, if it is listed. */
    public Optional<ListedSegment> segment(long id) {
        return segments.stream().filter(segment -> segment.id() == id).findFirst();
    }
}
