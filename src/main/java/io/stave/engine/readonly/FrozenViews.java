package io.stave.engine.readonly;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.engine.keydir.KeyDirectory;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.Segment;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The views that the snapshots of a read-only store hold, and what cannot be freed until they are closed. */
@SuppressWarnings("GuardedBy") // the store holds the lock while it calls the package-private methods
public final class FrozenViews {

    /** Held while a refresh is applied, so that no snapshot begins in the middle of it. */
    final Mutex lock = new Mutex(LockRank.JOB_STEP);

    private record Retained(Set<FrozenView> holders, Runnable free) {}

    private final long maxUndoBytes;

    @GuardedBy("lock")
    private final Set<FrozenView> inUse = new LinkedHashSet<>();

    @GuardedBy("lock")
    private final List<Retained> retained = new ArrayList<>();

    /** Kept while it has no user, since making one takes time for each segment. */
    @GuardedBy("lock")
    private @Nullable FrozenView current;

    FrozenViews(long maxUndoBytes) {
        this.maxUndoBytes =
                Math.min(maxUndoBytes, (long) RefreshOverlay.MAX_KEYS / 2 * RefreshOverlay.MAX_BYTES_PER_KEY);
    }

    FrozenView acquire(SecondaryView view, Drops drops) {
        FrozenView frozen = current == null ? new FrozenView(view, drops) : current;
        current = frozen;
        inUse.add(frozen);
        frozen.users++;
        return frozen;
    }

    /** Ends one use of a view. Returns false if closing the store has ended it already. Thread-safe. */
    public boolean release(FrozenView frozen) {
        lock.lock();
        try {
            boolean held = inUse.contains(frozen);
            if (--frozen.users == 0 && inUse.remove(frozen)) {
                frozen.release();
                freeUnneeded();
            }
            return held;
        } finally {
            lock.unlock();
        }
    }

    /** Whether the snapshots have the memory for a refresh that changes this many keys. Thread-safe. */
    boolean canFollow(KeyDirectory keydir, int keys) {
        lock.lock();
        try {
            long bytes = inUse.stream()
                    .filter(frozen -> frozen.uses(keydir))
                    .mapToLong(frozen -> frozen.undoBytes() + (long) keys * RefreshOverlay.MAX_BYTES_PER_KEY)
                    .sum();
            return keys == 0 || bytes <= maxUndoBytes;
        } finally {
            lock.unlock();
        }
    }

    /** Called before an incremental refresh changes anything. */
    void beforeChange(KeyDirectory keydir, RefreshOverlay changes) {
        outdate();
        for (FrozenView frozen : inUse) {
            if (frozen.uses(keydir)) {
                frozen.beforeChange(changes);
            }
        }
    }

    /** Makes later snapshots use a new view. */
    void outdate() {
        current = null;
    }

    /** Runs {@code free} as soon as no snapshot has the segment, or its mapping through an earlier keydir. */
    void afterUse(Segment segment, Runnable free) {
        afterUse(frozen -> frozen.length(segment) > 0, free);
    }

    void afterUse(KeyDirectory keydir, Runnable free) {
        afterUse(frozen -> frozen.uses(keydir), free);
    }

    private void afterUse(Predicate<FrozenView> neededBy, Runnable free) {
        Set<FrozenView> holders = new LinkedHashSet<>(inUse);
        holders.removeIf(neededBy.negate());
        if (holders.isEmpty()) {
            free.run();
        } else {
            retained.add(new Retained(holders, free));
        }
    }

    private void freeUnneeded() {
        List<Retained> unneeded = retained.stream()
                .filter(each -> Collections.disjoint(inUse, each.holders))
                .toList();
        retained.removeAll(new HashSet<>(unneeded));
        unneeded.forEach(each -> each.free.run());
    }

    /** Frees everything. Reads must have been closed. Thread-safe. */
    void close() {
        lock.lock();
        try {
            inUse.forEach(FrozenView::release);
            inUse.clear();
            freeUnneeded();
        } finally {
            lock.unlock();
        }
    }
}
