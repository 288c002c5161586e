package io.stave.engine.merge;

import io.stave.StoreFullException;
import io.stave.engine.disk.DiskSpace;
import io.stave.engine.disk.DiskSpace.MergeRoom;
import io.stave.engine.disk.HardLinks;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Limits the merging of segments that have {@link HardLinks}. Their copies take space, and none is freed until the
 * checkpoint is removed.
 *
 * <p>They cannot simply be left alone: with regular checkpoints nearly every segment is always linked, and garbage
 * would grow without bound. So background merges copy them until the store has used half of the space that was free at
 * the last checkpoint. The unlinked segments are what it has used since. The other half is left to puts.
 *
 * <p>A manual merge copies them only if all of them fit. A segment with nothing to copy can always be merged.
 */
final class LinkedInputs {

    /** Why a plan excludes a segment. */
    static final String REASON = "a hard link holds its space, and the disk has too little room for a copy";

    /** Copies leave room for this many segments, which is one more than when space counts as low. */
    private static final int SPARE_SEGMENTS = 3;

    private final Storage store;
    private final DiskSpace space;
    private final CompressionPolicy compression;

    LinkedInputs(Storage store, CompressionPolicy compression) {
        this.store = store;
        this.space = store.space;
        this.compression = compression;
    }

    /** Returns the ids of the segments that a background round must not copy now. */
    Set<Long> deferred(MergeRoom room) {
        boolean compress = compression.compresses();
        List<Segment> all = store.segments.list();
        long total = length(all);
        if (copyBytes(all, compress) <= backgroundBudget(room, total)) {
            return Set.of(); // there is room whatever is linked, so spare the system calls
        }
        List<Segment> linked = space.linkedSegments();
        long budget = backgroundBudget(room, total - length(linked));
        // A round takes one input, or several that fill one output.
        long round = Math.min(store.sizing.now(), copyBytes(linked, compress));
        return linked.stream()
                .filter(segment -> {
                    long bytes = CompressionPolicy.bytesToCopy(segment, compress);
                    return bytes > 0 && Math.max(bytes, round) > budget;
                })
                .map(Segment::id)
                .collect(Collectors.toSet());
    }

    /** A copy both lowers the spare space and raises the unlinked bytes, so it counts twice. */
    private long backgroundBudget(MergeRoom room, long unlinkedBytes) {
        return (room.spare() - Math.max(unlinkedBytes, minSpare())) / 2;
    }

    /** Returns the inputs of a manual merge that it must not copy now. */
    List<Segment> unaffordable(List<Segment> inputs) throws IOException {
        boolean compress = compression.compresses();
        long budget = manualBudget();
        if (copyBytes(inputs, compress) <= budget) {
            return List.of();
        }
        List<Segment> linked = space.linkedSegments().stream()
                .filter(segment -> inputs.contains(segment) && CompressionPolicy.bytesToCopy(segment, compress) > 0)
                .toList();
        return copyBytes(linked, compress) <= budget ? List.of() : linked;
    }

    /** Returns the exception that ends a manual merge of which only these inputs are left. */
    StoreFullException refusal(List<Segment> unaffordable) throws IOException {
        return new StoreFullException(
                "merging " + store.directory.path(),
                copyBytes(unaffordable, compression.compresses()),
                manualBudget(),
                " Completed rounds are kept, and no data is lost."
                        + space.advice().remedy(" Merge again."));
    }

    private long manualBudget() throws IOException {
        return Math.max(0, space.mergeRoom().spare() - minSpare());
    }

    private long minSpare() {
        return SPARE_SEGMENTS * store.sizing.now();
    }

    private static long copyBytes(List<Segment> segments, boolean compress) {
        return segments.stream()
                .mapToLong(segment -> CompressionPolicy.bytesToCopy(segment, compress))
                .sum();
    }

    private static long length(List<Segment> segments) {
        return segments.stream().mapToLong(Segment::length).sum();
    }
}
