package io.stave.engine.merge;

import io.stave.engine.common.SharedHeap;
import io.stave.engine.disk.MergeSpace;
import io.stave.engine.lock.Platform;
import io.stave.engine.segments.Segment;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * A merge round's part of {@link SharedHeap#MERGES}. A long round takes turns with those of other stores, between its
 * batches. Confined to the round's thread.
 */
final class RoundHeap implements AutoCloseable {

    /** The peak heap per byte of entries: their fingerprints, the arrays that order them, and a buffer that grows. */
    private static final int HEAP_PER_ENTRY_BYTE = 3;

    /** The read windows and write buffers. */
    private static final int BUFFER_BYTES = 1 << 20;

    /** The samples and dictionaries of a round that compresses. */
    private static final int COMPRESSION_BYTES = 4 << 20;

    /** A round that waits for its next turn keeps its buffers, so short ones finish in one. */
    private static final long TURN_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final long bytes;
    private final BooleanSupplier urgent;
    private SharedHeap.Lease lease;
    private long turnBegan;

    private RoundHeap(long bytes, BooleanSupplier urgent) {
        this.bytes = bytes;
        this.urgent = urgent;
        this.lease = SharedHeap.MERGES.acquire(bytes, urgent);
        this.turnBegan = Platform.nanoTime();
    }

    /**
     * Waits until there is heap to merge these inputs.
     *
     * @param urgent whether a caller or a writer is waiting for the round. It throws if the round is cancelled
     */
    static RoundHeap acquire(List<Segment> inputs, boolean compress, BooleanSupplier urgent) {
        long entries = 0;
        for (int i = 0; i < inputs.size() && entries < MergeJob.MAX_BATCH_BYTES; i++) {
            entries += maxEntryBytes(inputs.get(i));
        }
        long batch = HEAP_PER_ENTRY_BYTE * Math.min(entries, MergeJob.MAX_BATCH_BYTES);
        return new RoundHeap(batch + BUFFER_BYTES + (compress ? COMPRESSION_BYTES : 0), urgent);
    }

    /** An entry is about as long as its record without the value. A few are not worth a system call. */
    private static long maxEntryBytes(Segment input) {
        long records = MergeSpace.maxBytesToCopy(input);
        return records < BUFFER_BYTES ? records : Math.min(records, input.hint().fileLength(records));
    }

    /** Records that the round is not stalled. */
    void progressed() {
        lease.progressed();
    }

    /** Whether the round should not pause, because another store urgently needs the heap. A pause is not a stall. */
    boolean isAwaited() {
        lease.progressed();
        return lease.isAwaited();
    }

    /** Whether the round should free its batch and call {@link #awaitNextTurn}. */
    boolean isTurnOver() {
        return lease.isContended() && Platform.nanoTime() - turnBegan >= TURN_NANOS;
    }

    void awaitNextTurn() {
        lease.close();
        lease = SharedHeap.MERGES.acquire(bytes, urgent);
        turnBegan = Platform.nanoTime();
    }

    @Override
    public void close() {
        lease.close();
    }
}
