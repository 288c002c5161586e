package io.stave.engine.merge;

import io.stave.MergePolicy;
import io.stave.StoreFullException;
import io.stave.engine.write.WriteQueue;
import io.stave.engine.write.WriteRequest;

/**
 * Repeats a write that frees space, but was refused for lack of it, so that a full store can be emptied. Such a write
 * frees space only through a later merge. It therefore waits for a merge, or borrows the space that is reserved for
 * one. Both need automatic merges. Thread-safe.
 */
public final class SpaceRetries {

    private final WriteQueue queue;
    private final BackgroundMerge merges;
    private final Merger merger;
    private final boolean automatic;

    public SpaceRetries(WriteQueue queue, BackgroundMerge merges, Merger merger, MergePolicy policy) {
        this.queue = queue;
        this.merges = merges;
        this.merger = merger;
        this.automatic = policy.isAutomatic();
    }

    /** Like {@link WriteQueue#write(WriteRequest)}. */
    public long submit(WriteRequest request) {
        boolean inVain = false;
        while (true) {
            long rounds = merges.gainfulRounds();
            try {
                return writeOrBorrow(request);
            } catch (StoreFullException e) {
                if (!request.waitsForRoom()) {
                    throw e;
                }
                boolean gained = merges.awaitRoom(rounds);
                // One more attempt follows, since the inputs of an earlier round may have been deleted meanwhile.
                if (!gained && (inVain || !automatic)) {
                    throw e;
                }
                inVain = !gained;
            }
        }
    }

    private long writeOrBorrow(WriteRequest request) {
        try {
            return queue.write(request);
        } catch (StoreFullException e) {
            // Deletes are refused until a merge has returned the loan.
            if (!request.wantsLoan() || !automatic) {
                throw e;
            }
        }
        try {
            return borrow(request);
        } catch (StoreFullException e) {
            // An unsealed segment backs a smaller loan, since it may yet grow.
            if (!request.wantsLoan() || merger.sealLog() != null) {
                throw e;
            }
        }
        return borrow(request);
    }

    private long borrow(WriteRequest request) {
        request.mayBorrow(true);
        try {
            return merger.lendSpace(() -> queue.write(request));
        } finally {
            request.mayBorrow(false);
        }
    }
}
