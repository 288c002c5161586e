package io.stave.engine.drop;

import io.stave.engine.segments.Drops;

/**
 * The limit on unfinished drops, which every lookup searches and every MANIFEST lists. A batch is atomic, so it may
 * pass the limit. The limit then rises by that batch until it is finished, so that the next drop does not wait for it.
 */
final class DropLimit {

    static final int MAX_COUNT = 1024;
    private static final int MAX_BYTES = 256 << 10;

    // The largest batch since the drops were last below the limit.
    private volatile long batchCount;
    private volatile long batchBytes;

    /** Called by the leader when a group has changed the drops. What an open finds counts as one batch. */
    void changed(Drops before, Drops now) {
        int count = now.list().size() - before.list().size();
        long bytes = now.bytes() - before.bytes();
        if (now.list().size() < MAX_COUNT && now.bytes() < MAX_BYTES) {
            batchCount = 0;
            batchBytes = 0;
        } else if (isCrowded(count, bytes)) {
            batchCount = Math.max(batchCount, count);
            batchBytes = Math.max(batchBytes, bytes);
        }
    }

    /** Whether a new drop has to wait. */
    boolean isReached(Drops drops) {
        return drops.list().size() >= MAX_COUNT + batchCount || drops.bytes() >= MAX_BYTES + batchBytes;
    }

    /** Whether this many drops, with records of this total length, take half of the limit. */
    static boolean isCrowded(long count, long bytes) {
        return count >= MAX_COUNT / 2 || bytes >= MAX_BYTES / 2;
    }
}
