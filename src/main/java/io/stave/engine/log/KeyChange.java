package io.stave.engine.log;

/**
 * A put or a delete, without its value.
 *
 * @param expiry in epoch milliseconds, or {@link io.stave.engine.format.segment.RecordFormat#NO_EXPIRY}
 */
@SuppressWarnings("ArrayRecordComponent") // never compared or hashed
public record KeyChange(byte[] key, boolean tombstone, long expiry, long sequence) {}
