package io.stave.engine.merge;

import io.stave.engine.common.StoreLog;
import io.stave.engine.log.WriteContext;
import io.stave.engine.write.KeydirUpdater;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;

/**
 * What all threads of a round share. Thread-safe.
 *
 * @param now values that expire until then are dropped, in epoch milliseconds
 * @param keepBehind deletes and expired values with a larger sequence are kept for those who follow the store
 * @param cancelled whether the round must end at its next record
 * @param moved takes the number of bytes read or written; now and then 0, while something else is done
 */
record MergeContext(
        WriteContext store,
        KeydirUpdater keydirUpdater,
        long now,
        long keepBehind,
        BooleanSupplier cancelled,
        LongConsumer moved,
        StoreLog log) {}
