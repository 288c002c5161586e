package io.stave.engine.query.range;

import java.util.function.LongSupplier;

/**
 * The current sequence number and time of a store, from which a range scan determines whether a record is permanently
 * superseded or expired.
 *
 * @param published returns a sequence up to which all records are visible to reads
 * @param now returns the time that determines expiry, in epoch milliseconds
 */
public record Timeline(LongSupplier published, LongSupplier now) {}
