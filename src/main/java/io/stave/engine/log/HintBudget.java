package io.stave.engine.log;

import io.stave.engine.format.hint.HintSorter;
import io.stave.engine.io.PageCache;
import io.stave.engine.lock.Platform;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;

/**
 * Bounds the records in unsealed segments, and with them the work of a close and of a recovery, whatever the size of
 * the store.
 *
 * <p>The log switches to a new segment when the entries of its hint (its index file) could no longer be sorted in
 * memory at once: about 300,000 records with 16-byte keys. Such a hint is written without reading the segment again,
 * and a lookup in it reads one block. The writer stalls while more than two such segments wait to be sealed.
 *
 * <p>Used by the leader of the write path only.
 */
final class HintBudget {

    private static final long MAX_COST = HintSorter.MAX_RUN;
    private static final long MAX_BACKLOG = 2 * MAX_COST;

    /**
     * Segments are planned a little shorter than the limit, so that they usually end by length, with the next ready.
     */
    private static final double PLANNED_SHARE = 0.95;

    private record Sealing(CompletableFuture<?> ended, long cost) {}

    private final Queue<Sealing> backlog = new ArrayDeque<>();
    private long backlogCost;

    // The state of the newest segment with records.
    private long cost;
    private long bytes;
    private boolean rolled;

    /** The memory that it takes to sort the hint entries of a group. */
    private static long cost(int records, long hintBytes) {
        return hintBytes + (long) records * HintSorter.PER_ENTRY;
    }

    /** Whether the group may join the active segment. An empty segment takes any group. */
    boolean admits(int records, long hintBytes) {
        return rolled || cost == 0 || cost + cost(records, hintBytes) <= MAX_COST;
    }

    void appended(int records, long hintBytes, long recordBytes) {
        if (rolled) {
            rolled = false;
            cost = 0;
            bytes = 0;
        }
        cost += cost(records, hintBytes);
        bytes += recordBytes;
    }

    /** The length at which the next segment will reach the limit, if its records resemble the latest ones. */
    long segmentLength() {
        long length = cost == 0 ? Long.MAX_VALUE : (long) (PLANNED_SHARE * MAX_COST * bytes / cost);
        return Math.max(PageCache.BLOCK, length / PageCache.BLOCK * PageCache.BLOCK);
    }

    /** The active segment has gone to the sealer, which completes {@code sealed}. */
    void rolled(CompletableFuture<?> sealed) {
        if (!rolled) {
            backlog.add(new Sealing(sealed, cost));
            backlogCost += cost;
            rolled = true;
        }
    }

    /** Waits until the sealer has caught up far enough for another segment to begin. */
    void awaitSealer() {
        while (!backlog.isEmpty()
                && (backlogCost > MAX_BACKLOG || backlog.element().ended.isDone())) {
            Sealing oldest = backlog.remove();
            Object unused = Platform.join(oldest.ended);
            backlogCost -= oldest.cost;
        }
    }
}
