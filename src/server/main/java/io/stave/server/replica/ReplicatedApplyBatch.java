package io.stave.server.replica;

import io.stave.BatchResult;
import io.stave.Stave;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.service.KeyState.Write;
import io.stave.server.service.NamespacedKey;

/**
 * Applies consecutive entries of a replicated log to the store as one batch. Replicas group entries differently but
 * must reach the same state. So whether a command succeeds, and which version and timestamp it writes, must not depend
 * on batch boundaries, the local machine or quotas.
 */
final class ReplicatedApplyBatch extends ApplyBatch {

    private static final long MAX_READ_BYTES = 32L << 20;

    private long version;
    private int notes;
    private boolean followed;

    ReplicatedApplyBatch(Stave store, QuotaUsage usage) {
        super(store, usage, 0, MAX_READ_BYTES, MAX_WRITE_BYTES);
    }

    /**
     * Sets the next transaction's log time, the version of all its writes, the leader's flags, and whether the change
     * feed is active.
     */
    void at(long time, long number, int noted, boolean isFollowed) {
        now = time;
        version = number;
        notes = noted;
        followed = isFollowed;
    }

    @Override
    int notes() {
        return notes;
    }

    @Override
    boolean countsValuesOnce() {
        return (notes & TransactionCodec.COUNTS_VALUES_ONCE) != 0;
    }

    @Override
    boolean isFollowed() {
        return followed;
    }

    /** The quota was checked before the entry was appended. */
    @Override
    void onWrite(Write write) {
        if (usage.isLimited()) {
            usage.measure(write, this);
        }
        write.setVersion(version);
    }

    /** The store's clock lags until the batch is committed. */
    @Override
    boolean isStored(NamespacedKey key) {
        return key.isPlain() ? store.contains(key.stored()) : get(key) != null;
    }

    @Override
    int writesSince(Write write) {
        return IdempotencyRecords.SAME_VERSION;
    }

    @Override
    void committed(BatchResult result) {
        usage.add(writes());
        release();
    }
}
