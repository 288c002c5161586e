package io.stave.engine.merge;

import io.stave.engine.common.StoreLog;
import io.stave.engine.io.SyncInterval;
import io.stave.engine.storage.Storage;
import io.stave.engine.write.KeydirUpdater;
import java.util.function.BooleanSupplier;
import java.util.function.DoubleConsumer;
import java.util.function.LongConsumer;

/**
 * The parameters of a merge round.
 *
 * @param now values that expire at or before this time, in epoch milliseconds, are dropped
 * @param retainAfter deletes and expired values with a higher sequence are retained for the change feed
 * @param cancelled whether the round must stop at its next record
 * @param yieldsDisk whether the round should favor durable writers over its own speed
 * @param moved receives the number of bytes read or written, and may sleep
 * @param progress receives the share of the round's work that is done, from 0 to 1, and may sleep
 */
record MergeContext(
        Storage store,
        KeydirUpdater keydirUpdater,
        long now,
        long retainAfter,
        RoundEncoding encoding,
        OutputBudget budget,
        SyncInterval interval,
        BooleanSupplier cancelled,
        BooleanSupplier yieldsDisk,
        LongConsumer moved,
        DoubleConsumer progress,
        StoreLog logger) {}
