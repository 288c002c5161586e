package io.stave.engine.range;

import java.util.function.LongSupplier;

/**
 * What ordered reads need to know about a store to tell that a record is dead.
 *
 * @param published returns a sequence up to which all records are visible to reads
 * @param now returns the time that decides what has expired, in epoch milliseconds
 * @param readOnly whether another process writes the store
 */
public record Timeline(LongSupplier published, LongSupplier now, boolean readOnly) {}
