package io.stave.engine.segments;

import io.stave.CorruptionException;
import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.SegmentNames;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The segments and blobs in which corruption has been found, and is not known to be gone (I23). Thread-safe, and does
 * no I/O.
 *
 * <p>A merge reads only live records, so it removes the damage in dead ones. To spare futile merges, a segment
 * remembers one corrupt record that was live, its {@link Blocker}.
 */
public final class KnownDamage {

    /**
     * A corrupt record that keeps its segment from being merged.
     *
     * @param key null if no hint names the record, which may then be a tombstone
     */
    @SuppressWarnings("ArrayRecordComponent") // compared by identity
    public record Blocker(byte @Nullable [] key, long offset) {}

    private final LiveSegments segments;
    private final Map<Segment, Blocker> blockers = new ConcurrentHashMap<>();
    private final Set<Long> blobs = new ConcurrentSkipListSet<>();

    public KnownDamage(LiveSegments segments, Manifest manifest) {
        this.segments = segments;
        this.blobs.addAll(manifest.damagedBlobs());
    }

    /** Marks the file that an exception names. Returns whether it is a segment or blob that was not marked yet. */
    public boolean add(CorruptionException damage) {
        Segment segment = segments.named(damage.file());
        if (segment == null) {
            return BlobNames.parseBlob(damage.file()).stream().anyMatch(blobs::add);
        }
        byte[] key = damage.key();
        if (key != null) {
            blockers.putIfAbsent(segment, new Blocker(key, damage.offset()));
        }
        boolean known = segment.damaged();
        segment.markDamaged();
        return !known;
    }

    /** Records why a merge of the segment has failed. */
    public void block(Segment segment, Blocker blocker) {
        blockers.put(segment, blocker);
        segment.markDamaged();
    }

    /** Records that a file has passed a complete verification. */
    public void remove(String file) {
        Segment segment = segments.named(file);
        if (segment != null) {
            segment.markIntact();
            blockers.remove(segment);
        }
        BlobNames.parseBlob(file).ifPresent(blobs::remove);
    }

    /** Forgets those blobs whose keys were overwritten or deleted. */
    public void removeBlobs(Collection<Long> ids) {
        blobs.removeAll(ids);
    }

    /** The damaged segments, in id order. */
    public List<Segment> segments() {
        return segments.list().stream().filter(Segment::damaged).toList();
    }

    /** The ids of the damaged blobs, in order. */
    public List<Long> blobs() {
        return List.copyOf(blobs);
    }

    public boolean hasBlob(long id) {
        return blobs.contains(id);
    }

    /** The names of both. */
    public List<String> files() {
        List<String> names = new ArrayList<>();
        segments().forEach(segment -> names.add(SegmentNames.segment(segment.id())));
        blobs.forEach(id -> names.add(BlobNames.blob(id)));
        return names;
    }

    /**
     * Returns the damaged segments that a merge may be able to rewrite.
     *
     * @param isLive whether the keydir still points to a blocker that has a key
     */
    public List<Segment> mendable(BiPredicate<Segment, Blocker> isLive) {
        blockers.forEach((segment, blocker) -> {
            if (!segments.isUnreplaced(segment) || (blocker.key != null && !isLive.test(segment, blocker))) {
                blockers.remove(segment, blocker);
            }
        });
        return segments().stream()
                .filter(segment -> !blockers.containsKey(segment))
                .toList();
    }
}
