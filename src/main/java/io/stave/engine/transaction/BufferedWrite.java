package io.stave.engine.transaction;

import io.stave.WriteOptions;
import io.stave.engine.format.segment.RecordFormat;
import org.jspecify.annotations.Nullable;

/**
 * A write that an attempt has not committed yet.
 *
 * @param value null for a delete
 * @param expiry a time to live in these options starts at the commit
 */
@SuppressWarnings("ArrayRecordComponent") // never compared or hashed
record BufferedWrite(byte @Nullable [] value, WriteOptions expiry) {

    static final BufferedWrite DELETE = new BufferedWrite(null, WriteOptions.defaults());

    /** The size of its record, as a batch counts it. */
    long bytes(int keyLength) {
        boolean expires = expiry.timeToLive() != null || expiry.expiry() != null;
        return (long) RecordFormat.length(keyLength, 0, expires) + (value == null ? 0 : value.length);
    }
}
