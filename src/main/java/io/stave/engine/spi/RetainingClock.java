package io.stave.engine.spi;

import java.time.InstantSource;

/**
 * A clock that also tells a store to keep expired values on disk, hidden from readers. A replica needs this when a copy
 * of its store will be opened with an earlier clock reading, at which those values have not expired yet.
 */
public interface RetainingClock extends InstantSource {

    /**
     * Sweeps and merges retain values that expire after this time, in epoch milliseconds. {@link Long#MAX_VALUE}
     * retains none. It must be lowered before the clock passes the new value.
     */
    long retainsAfter();
}
