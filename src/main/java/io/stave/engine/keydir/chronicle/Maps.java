package io.stave.engine.keydir.chronicle;

import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Set;
import java.util.function.Consumer;

/** Creates maps, and frees them when {@code retire} tells that no reader is left. */
final class Maps {

    private final Consumer<Runnable> retire;

    // Guarded by this.
    private final Set<OffHeapMap> open = Collections.newSetFromMap(new IdentityHashMap<>());

    Maps(Consumer<Runnable> retire) {
        this.retire = retire;
    }

    OffHeapMap make(Plan plan) {
        OffHeapMap map = allocate(plan);
        synchronized (this) {
            open.add(map);
        }
        return map;
    }

    private static OffHeapMap allocate(Plan plan) {
        try {
            return new OffHeapMap(plan);
        } catch (OutOfMemoryError e) {
            OutOfMemoryError named = new OutOfMemoryError("no memory outside the heap for a map of " + plan.entries()
                    + " keys of " + Math.round(plan.averageKey()) + " bytes (" + e.getMessage() + ")");
            named.initCause(e);
            throw named;
        }
    }

    /** Frees a map when its readers have left. */
    void retire(OffHeapMap map) {
        retire.accept(() -> free(map));
    }

    /** Frees a map without readers. */
    void free(OffHeapMap map) {
        synchronized (this) {
            if (!open.remove(map)) {
                return;
            }
        }
        map.close();
    }

    /** Frees all maps; no reader may be left. */
    void close() {
        Set<OffHeapMap> left = Collections.newSetFromMap(new IdentityHashMap<>());
        synchronized (this) {
            left.addAll(open);
            open.clear();
        }
        left.forEach(OffHeapMap::close);
    }
}
