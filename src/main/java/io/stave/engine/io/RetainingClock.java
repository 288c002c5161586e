package io.stave.engine.io;

import java.time.InstantSource;

/**
 * A clock that makes a store keep expired values on disk, for a copy that will be opened at an earlier time. Readers do
 * not see those values. It is in this package so that both the engine and replicas can depend on it.
 */
public interface RetainingClock extends InstantSource {

    /**
     * Sweeps and merges retain values that expire after this time, in epoch milliseconds. {@link Long#MAX_VALUE}
     * retains none. It must be lowered before the clock passes the new value.
     */
    long retainsAfter();
}
