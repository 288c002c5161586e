package io.stave.engine.disk;

import io.stave.engine.io.StoreDirectory;
import io.stave.engine.lock.Platform;
import io.stave.engine.segments.Segment;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Finds the segments that have another hard link, usually in a checkpoint. Deleting them frees no space. Any process
 * can add or remove a link, so only the file system knows. Thread-safe.
 */
public final class HardLinks {

    /** Counting takes a system call per segment, which is too much for every statistic and every rejected put. */
    private static final long MAX_AGE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private record Count(long bytes, long nanos) {}

    private final StoreDirectory directory;
    private final Supplier<List<Segment>> segments;
    private volatile @Nullable Count last;

    public HardLinks(StoreDirectory directory, Supplier<List<Segment>> segments) {
        this.directory = directory;
        this.segments = segments;
    }

    /** Returns the segments that are linked now. */
    public List<Segment> find() {
        List<Segment> linked = segments.get().stream()
                .filter(segment -> segment.state() == Segment.State.SEALED && directory.isLinked(segment.name()))
                .toList();
        last = new Count(length(linked), Platform.nanoTime());
        return linked;
    }

    /** The total length of the linked segments, as of at most a second ago. */
    public long bytes() {
        Count known = last;
        return known != null && Platform.nanoTime() - known.nanos < MAX_AGE_NANOS ? known.bytes : length(find());
    }

    private static long length(List<Segment> linked) {
        return linked.stream().mapToLong(Segment::length).sum();
    }

    /** Returns the remedy for a full disk if links hold space, as sentences that start with a space, or else null. */
    @Nullable
    String advice() {
        long bytes = bytes();
        return bytes == 0
                ? null
                : " Hard links, such as those of a checkpoint, hold at least " + bytes
                        + " bytes of segments, which neither deletes nor merges can free. Remove the checkpoint, move"
                        + " it to another disk, or free other space.";
    }
}
