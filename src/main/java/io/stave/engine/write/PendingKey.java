package io.stave.engine.write;

/**
 * The latest write of a key that has been admitted, but perhaps not published.
 *
 * @param expiry in epoch milliseconds, or {@link io.stave.engine.format.segment.RecordFormat#NO_EXPIRY}
 */
@SuppressWarnings("ArrayRecordComponent") // never compared or hashed
public record PendingKey(byte[] key, long sequence, boolean tombstone, long expiry) {}
