package io.stave.engine.spi;

/** Implemented by range cursors. On a snapshot's keys, it yields expiries from the hints, without reading values. */
public interface ExpiryCursor {

    /** {@return the expiry of the key just returned, in epoch milliseconds, or 0} Call before advancing the cursor. */
    long expiry();
}
