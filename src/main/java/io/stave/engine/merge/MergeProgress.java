package io.stave.engine.merge;

import io.stave.StoreClosedException;

/**
 * Reports the progress and the I/O of a round to its {@link MergeContext}. Work is measured in estimated nanoseconds,
 * so that the share done rises evenly through all phases. A corrected plan changes its slope, but never its value. Not
 * thread-safe.
 */
final class MergeProgress {

    // The cost of each step per record. Only the ratios matter.
    static final int LOOKUP = 200;
    static final int COMPARISON = 30;
    static final int ORDER = 50;
    static final int HINT = 100;
    static final int REPOINT = 250;
    private static final int COPY = 250;
    private static final int COPY_PER_BYTE = 3;

    /** Entries from four runs are compared three times, and putting them in file order takes two passes. */
    private static final int SURVIVOR = 3 * COMPARISON + 2 * ORDER + HINT + REPOINT;

    private static final int WORK_PER_REPORT = 50_000;
    private static final int BYTES_PER_REPORT = 16 << 10;

    private final MergeContext context;
    private double share;
    private long remaining;
    private long unreportedWork;
    private long unreportedBytes;

    MergeProgress(MergeContext context) {
        this.context = context;
    }

    /** The cost of copying one record. */
    static long copying(int length) {
        return COPY + (long) COPY_PER_BYTE * length;
    }

    /** The cost of all steps after their selection, for surviving records of this total length. */
    static long surviving(long records, long bytes) {
        return (SURVIVOR + COPY) * records + COPY_PER_BYTE * bytes;
    }

    /** Adds to the work ahead, or subtracts from it. */
    void plan(long work) {
        remaining += work;
    }

    /** Records work of a round that can still be cancelled, and throws {@link StoreClosedException} if it is. */
    void advance(long work) {
        if (context.cancelled().getAsBoolean()) {
            throw new StoreClosedException();
        }
        advanceCommitted(work);
    }

    /** Records work of a round that must finish. */
    void advanceCommitted(long work) {
        unreportedWork += work;
        if (unreportedWork >= WORK_PER_REPORT) {
            // If the plan was too small, the rest shrinks geometrically.
            share += (1 - share) * unreportedWork / Math.max(remaining, 16 * unreportedWork);
            remaining = Math.max(0, remaining - unreportedWork);
            unreportedWork = 0;
            context.progress().accept(share);
        }
    }

    /** Records bytes that were read or written. */
    void moved(long bytes) {
        unreportedBytes += bytes;
        if (unreportedBytes >= BYTES_PER_REPORT) {
            reportBytes();
        }
    }

    void reportBytes() {
        context.moved().accept(unreportedBytes);
        unreportedBytes = 0;
    }

    void finish() {
        context.progress().accept(1);
    }
}
