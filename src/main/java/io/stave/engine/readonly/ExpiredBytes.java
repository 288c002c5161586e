package io.stave.engine.readonly;

import io.stave.CorruptionException;
import io.stave.SegmentStats;
import io.stave.StoredRecord;
import java.util.HashMap;
import java.util.Map;

/**
 * Computes the bytes of expired records in each segment, for a read-only store, which does not run the writer's
 * {@code Sweeper}. Ignores corruption.
 */
final class ExpiredBytes implements StoredRecord.Visitor {

    private final Map<Long, Long> bytes = new HashMap<>();

    @Override
    public void record(StoredRecord record) {
        if (record.fate() == StoredRecord.Fate.EXPIRED) {
            bytes.merge(record.segmentId(), (long) record.length(), Long::sum);
        }
    }

    @Override
    public void damaged(CorruptionException damage, long bytesLeftOut) {}

    /** Returns the segment's statistics with its expired bytes counted as dead. */
    SegmentStats applyTo(SegmentStats stats) {
        long expired = bytes.getOrDefault(stats.id(), 0L);
        return new SegmentStats(
                stats.id(),
                stats.fileName(),
                stats.state(),
                stats.length(),
                stats.liveBytes() - expired,
                stats.deadBytes() + expired,
                stats.expiredBytes() + expired,
                stats.tombstoneBytes(),
                stats.damaged(),
                stats.minVersion(),
                stats.maxVersion());
    }
}
