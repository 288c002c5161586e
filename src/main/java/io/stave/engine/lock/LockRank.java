package io.stave.engine.lock;

/**
 * The order of the engine's locks. A thread that holds a lock may wait only for locks of later ranks, and may do file
 * I/O only if each of its locks allows that. ARCHITECTURE.md says which locks have each rank, and {@link LockOrder}
 * checks both rules in the tests.
 */
public enum LockRank {
    CLOSE,
    JOB,
    JOB_STEP,
    SNAPSHOT_SORT,
    SORT,
    DELETION,
    MANIFEST,
    DISK_SPACE,
    RESERVE,
    SEGMENT,
    FILE,
    PROCESS,
    // Writers or readers wait for the rest, so they allow no I/O.
    WRITE_QUEUE,
    PUBLICATION,
    STRIPE,
    DRAFT,
    MEMORY,
    WORKER,
    LEAF;

    public boolean allowsIo() {
        return compareTo(WRITE_QUEUE) < 0;
    }
}
