package io.stave.engine.segments;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.lock.Mutex;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.LongFunction;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Delays the deletion of the files that the store no longer needs, but a snapshot or {@link FilePin} does. Thread-safe.
 */
public final class PinnedFiles {

    /** A snapshot or a pin. It holds the segments that it covers, and every blob that was referenced when it began. */
    public interface Holder {

        /** Increases with each new holder. */
        long serial();

        boolean covers(Segment segment);
    }

    /** A segment, and any one of its holders. The others matter only when that one ends. */
    private static final class PinnedSegment {
        final Segment segment;
        final Runnable delete;
        Holder holder;

        PinnedSegment(Segment segment, Runnable delete, Holder holder) {
            this.segment = segment;
            this.delete = delete;
            this.holder = holder;
        }
    }

    /** {@code lastHolder} is the serial of the newest holder when the blob lost its last reference. */
    private record PinnedBlob(long lastHolder, long bytes, Runnable delete) {}

    private final LiveSegments live;
    private final Reclaimer reclaimer;
    private final Mutex lock = new Mutex();

    /** By serial. */
    @GuardedBy("lock")
    private final NavigableMap<Long, Holder> holders = new TreeMap<>();

    @GuardedBy("lock")
    private final List<PinnedSegment> segments = new ArrayList<>();

    @GuardedBy("lock")
    private final ArrayDeque<PinnedBlob> blobs = new ArrayDeque<>();

    @GuardedBy("lock")
    private long blobBytes;

    @GuardedBy("lock")
    private long lastSerial;

    /** The number of threads that are passing files on to the reclaimer. */
    @GuardedBy("lock")
    private int releasing;

    public PinnedFiles(LiveSegments live, Reclaimer reclaimer) {
        this.live = live;
        this.reclaimer = reclaimer;
    }

    /** Adds the holder that the function creates for a serial. No segment that it lists is deleted in between. */
    public <H extends Holder> H hold(LongFunction<H> create) {
        lock.lock();
        try {
            H holder = create.apply(++lastSerial);
            holders.put(holder.serial(), holder);
            return holder;
        } finally {
            lock.unlock();
        }
    }

    /** Pins the files of the current segments. Must be called at a barrier, at which this is the published version. */
    public FilePin pin(long version) {
        return hold(serial -> new FilePin(
                this,
                live.list().stream()
                        .filter(segment -> segment.length() > SegmentHeader.LENGTH)
                        .toList(),
                version,
                serial));
    }

    /** Removes a holder. The files that only it needed are deleted in the background. Idempotent. */
    public void release(Holder holder) {
        List<Runnable> deletes;
        lock.lock();
        try {
            if (holders.remove(holder.serial()) == null || (segments.isEmpty() && blobs.isEmpty())) {
                return;
            }
            deletes = takeUnheld(holder);
            releasing++;
        } finally {
            lock.unlock();
        }
        try {
            deletes.forEach(reclaimer::retire);
        } finally {
            released();
        }
    }

    private void released() {
        lock.lock();
        try {
            releasing--;
            lock.signalAll();
        } finally {
            lock.unlock();
        }
    }

    /**
     * Passes all files on to the reclaimer, which is about to close. Every holder has ended by now, but its own thread
     * may not have released it yet.
     */
    public void close() {
        for (Holder holder = awaitNextHolder(); holder != null; holder = awaitNextHolder()) {
            release(holder);
        }
    }

    private @Nullable Holder awaitNextHolder() {
        lock.lock();
        try {
            while (releasing > 0) {
                lock.await();
            }
            return holders.isEmpty() ? null : holders.values().iterator().next();
        } finally {
            lock.unlock();
        }
    }

    @GuardedBy("lock")
    private List<Runnable> takeUnheld(Holder released) {
        List<Runnable> deletes = new ArrayList<>();
        for (Iterator<PinnedSegment> each = segments.iterator(); each.hasNext(); ) {
            PinnedSegment pinned = each.next();
            Holder heir = pinned.holder.equals(released) ? holderOf(pinned.segment, released.serial()) : pinned.holder;
            if (heir == null) {
                deletes.add(pinned.delete);
                each.remove();
            } else {
                pinned.holder = heir;
            }
        }
        long oldest = holders.isEmpty() ? Long.MAX_VALUE : holders.firstKey();
        while (!blobs.isEmpty() && blobs.getFirst().lastHolder < oldest) {
            deletes.add(blobs.getFirst().delete);
            blobBytes -= blobs.removeFirst().bytes;
        }
        return deletes;
    }

    /** Searches in both directions from a serial, because the holders of a segment are usually neighbors. */
    @GuardedBy("lock")
    private @Nullable Holder holderOf(Segment segment, long near) {
        Iterator<Holder> older =
                holders.headMap(near, true).descendingMap().values().iterator();
        Iterator<Holder> newer = holders.tailMap(near, false).values().iterator();
        for (boolean back = true; older.hasNext() || newer.hasNext(); back = !back) {
            Holder holder = (back && older.hasNext()) || !newer.hasNext() ? older.next() : newer.next();
            if (holder.covers(segment)) {
                return holder;
            }
        }
        return null;
    }

    /** Deletes the files of a segment that is unreachable for store reads, as soon as no holder needs them. */
    public void deleteSegment(Segment segment, Runnable delete) {
        if (!retain(segment, delete)) {
            delete.run();
        }
    }

    private boolean retain(Segment segment, Runnable delete) {
        lock.lock();
        try {
            Holder holder = holderOf(segment, lastSerial);
            return holder != null && segments.add(new PinnedSegment(segment, delete, holder));
        } finally {
            lock.unlock();
        }
    }

    /**
     * Deletes a blob whose last reference has been durably replaced. Deletion waits for readers that may be about to
     * open it, and for all current holders, which may refer to it.
     */
    public void deleteBlob(long bytes, Runnable delete) {
        lock.lock();
        try {
            if (!holders.isEmpty()) {
                blobs.add(new PinnedBlob(lastSerial, bytes, delete));
                blobBytes += bytes;
                return;
            }
        } finally {
            lock.unlock();
        }
        reclaimer.retire(delete);
    }

    /** The total length of these segments, among those that are kept only for holders. */
    public long segmentBytes(Predicate<Segment> counted) {
        lock.lock();
        try {
            return segments.stream()
                    .map(pinned -> pinned.segment)
                    .filter(counted)
                    .mapToLong(Segment::length)
                    .sum();
        } finally {
            lock.unlock();
        }
    }

    /** The total length of the blobs that are kept only for holders. */
    public long blobBytes() {
        lock.lock();
        try {
            return blobBytes;
        } finally {
            lock.unlock();
        }
    }
}
