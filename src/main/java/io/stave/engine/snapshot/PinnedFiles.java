package io.stave.engine.snapshot;

import io.stave.engine.segments.Segment;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/** The files that the store no longer needs, but a snapshot or {@link FilePin} does. Not thread-safe. */
final class PinnedFiles {

    /** A snapshot or a pin. It holds the segments that it covers, and every blob that was referenced when it began. */
    interface Holder {

        /** Increases with each new holder. */
        long serial();

        boolean covers(Segment segment);
    }

    private record PinnedSegment(Segment segment, Runnable delete) {}

    /** {@code lastHolder} is the serial of the newest holder when the blob lost its last reference. */
    private record PinnedBlob(long lastHolder, long bytes, Runnable delete) {}

    /** Oldest first. */
    private final Set<Holder> holders = new LinkedHashSet<>();

    private final List<PinnedSegment> segments = new ArrayList<>();
    private final ArrayDeque<PinnedBlob> blobs = new ArrayDeque<>();
    private long lastSerial;

    long nextSerial() {
        return ++lastSerial;
    }

    void add(Holder holder) {
        holders.add(holder);
    }

    /** Returns the actions that delete the files which only this holder needed. Idempotent. */
    List<Runnable> remove(Holder holder) {
        if (!holders.remove(holder) || (segments.isEmpty() && blobs.isEmpty())) {
            return List.of();
        }
        List<Runnable> deletes = new ArrayList<>();
        segments.removeIf(
                pinned -> holder.covers(pinned.segment) && !isHeld(pinned.segment) && deletes.add(pinned.delete));
        long oldest =
                holders.isEmpty() ? Long.MAX_VALUE : holders.iterator().next().serial();
        while (!blobs.isEmpty() && blobs.getFirst().lastHolder < oldest) {
            deletes.add(blobs.removeFirst().delete);
        }
        return deletes;
    }

    /** Returns false if no holder needs the segment, so that the caller can delete it. */
    boolean retain(Segment segment, Runnable delete) {
        return isHeld(segment) && segments.add(new PinnedSegment(segment, delete));
    }

    /** Returns false if there is no holder, so that the caller can delete the blob. */
    boolean retainBlob(long bytes, Runnable delete) {
        return !holders.isEmpty() && blobs.add(new PinnedBlob(lastSerial, bytes, delete));
    }

    private boolean isHeld(Segment segment) {
        for (Holder holder : holders) {
            if (holder.covers(segment)) {
                return true;
            }
        }
        return false;
    }

    long segmentBytes(Predicate<Segment> counted) {
        return segments.stream()
                .map(PinnedSegment::segment)
                .filter(counted)
                .mapToLong(Segment::length)
                .sum();
    }

    long blobBytes() {
        return blobs.stream().mapToLong(PinnedBlob::bytes).sum();
    }
}
