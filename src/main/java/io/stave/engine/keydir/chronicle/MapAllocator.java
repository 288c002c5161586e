package io.stave.engine.keydir.chronicle;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Set;
import java.util.function.Consumer;

/** Creates and tracks the maps, and frees retired ones once their readers have left. */
final class MapAllocator {

    private final Consumer<Runnable> retire;

    private final Mutex mutex = new Mutex(LockRank.DRAFT);

    @GuardedBy("mutex")
    private final Set<OffHeapMap> open = Collections.newSetFromMap(new IdentityHashMap<>());

    MapAllocator(Consumer<Runnable> retire) {
        this.retire = retire;
    }

    OffHeapMap make(MapCapacity plan) {
        OffHeapMap map = allocate(plan);
        mutex.lock();
        try {
            open.add(map);
        } finally {
            mutex.unlock();
        }
        return map;
    }

    private static OffHeapMap allocate(MapCapacity plan) {
        try {
            return new OffHeapMap(plan);
        } catch (OutOfMemoryError e) {
            OutOfMemoryError named = new OutOfMemoryError("not enough off-heap memory for a map of " + plan.entries()
                    + " keys of " + Math.round(plan.averageKey()) + " bytes (" + e.getMessage() + ")");
            named.initCause(e);
            throw named;
        }
    }

    /** Frees a map once its readers have left. */
    void retire(OffHeapMap map) {
        retire.accept(() -> free(map));
    }

    /** Frees a map that has no readers. */
    void free(OffHeapMap map) {
        mutex.lock();
        try {
            if (!open.remove(map)) {
                return;
            }
        } finally {
            mutex.unlock();
        }
        map.close();
    }

    /** Frees all maps. There must be no readers. */
    void close() {
        Set<OffHeapMap> left = Collections.newSetFromMap(new IdentityHashMap<>());
        mutex.lock();
        try {
            left.addAll(open);
            open.clear();
        } finally {
            mutex.unlock();
        }
        left.forEach(OffHeapMap::close);
    }
}
