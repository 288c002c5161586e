package io.stave.engine.write;

import io.stave.engine.log.GroupRecords;
import io.stave.engine.range.Bounds;
import java.util.List;

/**
 * The {@link RangeWatch}es of all running transactions of a store. Guarded by the {@link WriteQueue} lock.
 *
 * <p>Every write that a cursor can have missed is reported to its watch. Writes that are admitted after the watch was
 * added are reported on admission. Earlier ones are either still in a group when it is added, and reported then, or
 * already published, so that the cursor sees them. A write that fails later causes a needless retry, and nothing worse.
 */
final class RangeWatches {

    /** Comparing this many keys holds the lock for about as long as copying a full group does. */
    static final int MAX_PENDING_RECORDS = 4096;

    private final IntervalTree unchanged = new IntervalTree();

    /**
     * Adds a watch. Returns false if too many writes are pending to check them under the lock. The caller must then
     * wait until they are published before it reads.
     */
    boolean add(RangeWatch watch, GroupQueue groups) {
        List<WriteGroup> pending = groups.unfinished();
        long count = 0;
        for (WriteGroup group : pending) {
            count += group.records.count();
        }
        boolean checked = count <= MAX_PENDING_RECORDS;
        if (checked) {
            pending.forEach(group -> report(group.records, watch));
        }
        unchanged.add(watch);
        return checked;
    }

    private static void report(GroupRecords records, RangeWatch watch) {
        for (int i = 0; i < records.count(); i++) {
            byte[] key = records.copyKey(i);
            if (watch.interval.contains(key)) {
                watch.interval = watch.interval.before(key);
                watch.changedBy = records.sequence(i);
            }
        }
    }

    void removeAll(List<RangeWatch> watches) {
        for (int i = 0; i < watches.size(); i++) { // no iterator, so that it works on a full heap
            unchanged.remove(watches.get(i));
        }
    }

    /**
     * Reports the writes of a request that has been assigned {@code sequence}. A transaction's own watches are left
     * alone, because it may submit the same request again after a full disk.
     */
    void admitted(WriteRequest request, long sequence) {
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
                    report(key, sequence);
                });
            }
        } finally {
            for (int i = 0; i < own.size(); i++) {
                unchanged.add(own.get(i));
            }
        }
    }

    private void report(byte[] key, long sequence) {
        while (unchanged.find(key) instanceof RangeWatch watch) {
            Bounds rest = watch.interval.before(key); // first, because it may run out of memory
            unchanged.remove(watch);
            watch.interval = rest;
            watch.changedBy = sequence;
            unchanged.add(watch);
        }
    }
}
