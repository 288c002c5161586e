package io.stave.engine.keydir.chronicle;

import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Set;
import java.util.function.Consumer;

/** Creates and tracks the maps, and frees retired ones once their readers have left. */
final class MapAllocator {

    private final Consumer<Runnable> retire;

    // Guarded by this.
    private final Set<OffHeapMap> open = Collections.newSetFromMap(new IdentityHashMap<>());

    MapAllocator(Consumer<Runnable> retire) {
        this.retire = retire;
    }

    OffHeapMap make(MapCapacity plan) {
        OffHeapMap map = allocate(plan);
        synchronized (this) {
            open.add(map);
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
        synchronized (this) {
            if (!open.remove(map)) {
                return;
            }
        }
        map.close();
    }

    /** Frees all maps. There must be no readers. */
    void close() {
        Set<OffHeapMap> left = Collections.newSetFromMap(new IdentityHashMap<>());
        synchronized (this) {
            left.addAll(open);
            open.clear();
        }
        left.forEach(OffHeapMap::close);
    }
}
