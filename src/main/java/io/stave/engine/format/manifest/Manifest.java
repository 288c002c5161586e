package io.stave.engine.format.manifest;

import io.stave.engine.io.StoreId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The content of a MANIFEST; immutable. Each manifest that is derived from another one has the next generation.
 *
 * @param storeId the identity of the store
 * @param secret the key of the fingerprints
 * @param generation counts the manifests of a store, from 1
 * @param sequenceCeiling no sequence above it was ever used; the next process starts above it (I3)
 * @param segmentIdCeiling no segment id above it was ever used; a segment with a larger one shows that this is an older
 *     manifest
 * @param origins the stores whose segments this one has, or has had, because a checkpoint has copied them. Files of any
 *     other store do not belong here
 * @param segments the live segments, by ascending id; recovery ignores and deletes all other segment files
 * @param kept which deletes merges have dropped, and which they keep for followers; null if that is unknown
 * @param history which opening of the store wrote which sequences
 */
public record Manifest(
        StoreId storeId,
        StoreSecret secret,
        long generation,
        long sequenceCeiling,
        long segmentIdCeiling,
        List<StoreId> origins,
        List<ListedSegment> segments,
        @Nullable KeptChanges kept,
        History history) {

    /**
     * Sorts the segments and checks that they agree with the ceilings.
     *
     * @throws IllegalArgumentException if a segment is listed twice, an id or sequence lies above its ceiling, or one
     *     comes from an unknown store
     */
    public Manifest {
        if (generation < 1 || sequenceCeiling < 0 || segmentIdCeiling < 0) {
            throw new IllegalArgumentException("generation " + generation + ", sequence ceiling " + sequenceCeiling
                    + " and segment id ceiling " + segmentIdCeiling + " cannot be");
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
        origins = List.copyOf(origins);
        segments = List.copyOf(sorted);
    }

    /** Creates a manifest without retention state or history; throws as the other constructor. */
    public Manifest(
            StoreId storeId,
            StoreSecret secret,
            long generation,
            long sequenceCeiling,
            long segmentIdCeiling,
            List<StoreId> origins,
            List<ListedSegment> segments) {
        this(storeId, secret, generation, sequenceCeiling, segmentIdCeiling, origins, segments, null, History.NONE);
    }

    /** Returns the first manifest of a new store: no segments, nothing reserved. */
    public static Manifest first(StoreId storeId, StoreSecret secret) {
        return new Manifest(storeId, secret, 1, 0, 0, List.of(), List.of());
    }

    /** Returns the next manifest, with a higher ceiling of sequences. */
    public Manifest withSequenceCeiling(long ceiling) {
        return new Manifest(
                storeId, secret, generation + 1, ceiling, segmentIdCeiling, origins, segments, kept, history);
    }

    /** Returns the next manifest, with a higher ceiling of segment ids. */
    public Manifest withSegmentIdCeiling(long ceiling) {
        return new Manifest(
                storeId, secret, generation + 1, sequenceCeiling, ceiling, origins, segments, kept, history);
    }

    /** Returns the next manifest, with exactly these segments. */
    public Manifest withSegments(List<ListedSegment> newSegments) {
        return new Manifest(
                storeId,
                secret,
                generation + 1,
                sequenceCeiling,
                segmentIdCeiling,
                origins,
                newSegments,
                kept,
                history.extendedTo(lastSealedSequence()));
    }

    /** Returns the next manifest, with one more segment, or with another state of one that is listed. */
    public Manifest with(ListedSegment segment) {
        List<ListedSegment> changed = new ArrayList<>(segments);
        changed.removeIf(listed -> listed.id() == segment.id());
        changed.add(segment);
        return withSegments(changed);
    }

    /** Returns the same list, not yet the next manifest, with these forced lengths for active segments. */
    public Manifest withForced(Map<Long, Long> lengths) {
        List<ListedSegment> changed = segments.stream()
                .map(segment -> segment.isSealed() || !lengths.containsKey(segment.id())
                        ? segment
                        : segment.withForced(lengths.get(segment.id())))
                .toList();
        return new Manifest(
                storeId, secret, generation, sequenceCeiling, segmentIdCeiling, origins, changed, kept, history);
    }

    /** Returns the same list, not the next manifest yet, with what is kept for those who follow the store. */
    public Manifest withKept(@Nullable KeptChanges nowKept) {
        return new Manifest(
                storeId, secret, generation, sequenceCeiling, segmentIdCeiling, origins, segments, nowKept, history);
    }

    /** Returns the same list, not the next manifest yet, with another history. */
    public Manifest withHistory(History next) {
        return new Manifest(
                storeId, secret, generation, sequenceCeiling, segmentIdCeiling, origins, segments, kept, next);
    }

    /** The highest sequence in a sealed segment. The history takes it over before a merge can drop that record. */
    public long lastSealedSequence() {
        long last = 0;
        for (ListedSegment segment : segments) {
            last = Math.max(last, segment.maxSequence());
        }
        return last;
    }

    /** Returns the next manifest, with the same content. */
    public Manifest next() {
        return withSegments(segments);
    }

    /** Whether a file with this identity may belong to the store. */
    public boolean knows(StoreId id) {
        return id.equals(storeId) || origins.contains(id);
    }

    /** Returns the segment with that id, if it is listed. */
    public Optional<ListedSegment> segment(long id) {
        return segments.stream().filter(segment -> segment.id() == id).findFirst();
    }
}
