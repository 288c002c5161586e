package io.stave.engine.write;

import io.stave.internal.Bounds;
import java.util.ArrayList;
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

    void remove(RangeWatch watch) {
        unchanged.remove(watch);
    }

    /**
     * Reports the writes of an admitted request. A transaction's own watches are left alone, because it may submit the
     * same request again after a full disk.
     */
    void admitted(WriteRequest request) {
        if (unchanged.isEmpty()) {
            return;
        }
        List<RangeWatch> own = new ArrayList<>();
        try {
            request.content.dropped().forEach(range -> report(range, request));
            request.content.forEachKey((buffer, put) -> {
                if (!unchanged.isEmpty()) {
                    byte[] key = new byte[buffer.remaining()];
                    buffer.get(buffer.position(), key);
                    report(key, request, own);
                }
            });
        } finally {
            for (int i = 0; i < own.size(); i++) { // no iterator, so that it works on a full heap
                unchanged.add(own.get(i));
            }
        }
    }

    /** Moves the request's own watches of the key to a list, so that the search finds those of other requests. */
    private void report(byte[] key, WriteRequest request, List<RangeWatch> own) {
        while (unchanged.find(key) instanceof RangeWatch watch) {
            if (request.outcome.isOf(watch.owner)) {
                own.add(watch);
                unchanged.remove(watch);
                continue;
            }
            cut(watch, watch.interval.before(key));
        }
    }

    private void report(Bounds dropped, WriteRequest request) {
        List<RangeWatch> overlapping = new ArrayList<>();
        unchanged.forEachOverlapping(dropped, node -> overlapping.add((RangeWatch) node));
        for (RangeWatch watch : overlapping) {
            if (!request.outcome.isOf(watch.owner)) {
                cut(watch, watch.interval.before(dropped));
            }
        }
    }

    private void cut(RangeWatch watch, Bounds rest) {
        unchanged.remove(watch);
        watch.interval = rest;
        watch.changed = true;
        unchanged.add(watch);
    }
}
