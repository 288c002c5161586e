package io.stave.engine.write;

import io.stave.internal.Bounds;
import java.util.List;

/**
 * The {@link RangeWatch}es of all running transactions of a store. Writes are reported on admission, so one that fails
 * later causes a needless retry, and nothing worse. Not thread-safe.
 */
final class RangeWatches {

    private final IntervalTree unchanged = new IntervalTree();

    void add(RangeWatch watch) {
        unchanged.add(watch);
    }

    void removeAll(List<RangeWatch> watches) {
        for (int i = 0; i < watches.size(); i++) { // no iterator, so that it works on a full heap
            unchanged.remove(watches.get(i));
        }
    }

    /**
     * Reports the writes of an admitted request. A transaction's own watches are left alone, because it may submit the
     * same request again after a full disk.
     */
    void admitted(WriteRequest request) {
        if (unchanged.isEmpty()) {
            return;
        }
        List<RangeWatch> own = request.watches();
        removeAll(own);
        try {
            if (!unchanged.isEmpty()) {
                request.forEachKey((buffer, put) -> {
                    byte[] key = new byte[buffer.remaining()];
                    buffer.get(buffer.position(), key);
                    report(key);
                });
            }
        } finally {
            for (int i = 0; i < own.size(); i++) {
                unchanged.add(own.get(i));
            }
        }
    }

    private void report(byte[] key) {
        while (unchanged.find(key) instanceof RangeWatch watch) {
            Bounds rest = watch.interval.before(key); // first, because it may run out of memory
            unchanged.remove(watch);
            watch.interval = rest;
            watch.changed = true;
            unchanged.add(watch);
        }
    }
}
