package io.stave.engine.snapshot;

/**
 * Runs a task between two group commits, while no write is becoming visible. This is how a snapshot captures a
 * consistent point in time.
 */
public interface Barrier {
    /**
     * Runs {@code task} on the write leader between two groups, when every acknowledged write is published and none is
     * in progress. Writers are blocked meanwhile, so it must be brief. Returns after it has run.
     */
    void atBarrier(Runnable task);

    /**
     * Runs {@code task} while there is no leader and none can start. Used once the store has stopped and groups fail.
     */
    void atRest(Runnable task);
}
