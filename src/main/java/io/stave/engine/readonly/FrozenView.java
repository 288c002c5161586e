package io.stave.engine.readonly;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.KeyDirectory;
import io.stave.engine.keydir.KeySlice;
import io.stave.engine.keydir.Location;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.read.ReadPath;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Overlay;
import io.stave.engine.segments.Segment;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The state of a read-only store between two refreshes, which all snapshots from that time share. It uses the store's
 * keydir, and keeps the previous location of each key that a later refresh changes there.
 *
 * <p>A refresh records those locations before it changes the keydir, and a lookup reads the keydir first. So if the
 * lookup sees a change, it also finds the previous location. Thread-safe.
 */
public final class FrozenView implements Overlay {

    /** Readers use the compact keydir, which needs only the fingerprint. */
    private static final Key NO_KEY = new KeySlice();

    private final SecondaryView view;
    private final KeyDirectory keydir;
    private final ReadPath.View reads;

    /** By segment id. */
    private final Map<Long, Long> lengths = new HashMap<>();

    private final Mutex mutex = new Mutex(LockRank.SEGMENT);

    @GuardedBy("mutex")
    private @Nullable RefreshOverlay undo;

    /** The keys in {@link #undo}. Written under the mutex. */
    private volatile int changed;

    /** The number of open snapshots. Guarded by the lock of {@link FrozenViews}. */
    int users;

    FrozenView(SecondaryView view, Drops drops) {
        this.view = view;
        this.keydir = view.keydir();
        this.reads = new ReadPath.View(this, keydir, new LiveSegments(view.listed()), drops);
        view.listed().forEach(segment -> lengths.put(segment.id(), segment.length()));
    }

    public long version() {
        return view.version();
    }

    public ReadPath.View reads() {
        return reads;
    }

    /** Ordered by id. */
    public List<Segment> segments() {
        return view.listed();
    }

    /** The length that a segment had, or 0 if the view does not have it. */
    public long length(Segment segment) {
        return lengths.getOrDefault(segment.id(), 0L);
    }

    public long undoBytes() {
        return (long) changed * RefreshOverlay.MAX_BYTES_PER_KEY;
    }

    @SuppressWarnings("ReferenceEquality") // identity is meant
    boolean uses(KeyDirectory other) {
        return keydir == other;
    }

    @Override
    public Result find(long high, int low, Location into) {
        Result now = keydir.find(high, low, NO_KEY, into) ? Result.PRESENT : Result.ABSENT;
        if (changed == 0) {
            return now;
        }
        mutex.lock();
        try {
            Result before = undo == null ? Result.UNKNOWN : undo.find(high, low, into);
            return before == Result.UNKNOWN ? now : before;
        } finally {
            mutex.unlock();
        }
    }

    /** Records the present locations of the keys that a refresh is about to change. */
    void beforeChange(RefreshOverlay changes) {
        Location now = new Location();
        changes.forEach((high, low, next) -> keep(high, low, keydir.find(high, low, NO_KEY, now) ? now : null));
    }

    private void keep(long high, int low, @Nullable Location at) {
        mutex.lock();
        try {
            RefreshOverlay table = undo == null ? new RefreshOverlay(view.memory()) : undo;
            undo = table;
            // With equal sequences, the first location of a key stays.
            boolean unused = at == null
                    ? table.offer(high, low, 0, 0, RefreshOverlay.DELETED)
                    : table.offer(high, low, 0, at.segment, Location.pack(at.offset, at.length, at.flags));
            changed = table.count();
        } finally {
            mutex.unlock();
        }
    }

    /** Frees the memory once its readers have left. Call it once. */
    void release() {
        mutex.lock();
        try {
            if (undo != null) {
                undo.release();
            }
        } finally {
            mutex.unlock();
        }
    }
}
