package io.stave.engine.io;

import java.time.InstantSource;

/**
 * A store's clock that keeps expired values in its files, for a copy that is opened with an earlier time. Readers of
 * the store do not see these values. Lies in this package because both the engine and replicas may use it.
 */
public interface RetainingClock extends InstantSource {

    /**
     * Sweeps and merges keep the values that expire after this time, in epoch milliseconds; {@link Long#MAX_VALUE} for
     * none. Has to be lowered before the clock passes the new time.
     */
    long retainsAfter();
}
