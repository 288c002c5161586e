package io.stave.server.replica;

import io.stave.Batch;
import io.stave.BatchResult;
import io.stave.Stave;
import io.stave.server.jvm.HeapBudget;
import io.stave.server.service.KeyState.Write;
import io.stave.server.service.NamespacedKey;
import java.util.List;
import java.util.function.IntToLongFunction;

/**
 * The {@link ApplyBatch} of a standalone server, in which each write gets its own version and is checked against its
 * namespace's quota. Reads and dry runs also use one, without committing it.
 */
final class LocalApplyBatch extends ApplyBatch {

    private static final long MAX_READ_BYTES = HeapBudget.TRANSACTION_READS.bytes();

    /** All writes are held in memory. */
    private static final long MAX_LOCAL_WRITE_BYTES =
            Math.min(ApplyBatch.MAX_WRITE_BYTES, HeapBudget.TRANSACTION_WRITES.bytes());

    private long first;

    /**
     * Creates a batch.
     *
     * @param first the version of the first write, or 0 to let the store assign versions
     */
    LocalApplyBatch(Stave store, QuotaUsage usage, long now, long first) {
        super(store, usage, now, MAX_READ_BYTES, MAX_LOCAL_WRITE_BYTES);
        this.first = first;
    }

    /** Renumbers the writes for another attempt to commit them. */
    void startAt(long version) {
        first = version;
    }

    @Override
    void onWrite(Write write) {
        if (usage.isLimited()) {
            usage.add(write, this);
        }
    }

    @Override
    void onUndo(List<Write> undone) {
        if (usage.isLimited()) {
            undone.forEach(usage::remove);
        }
    }

    @Override
    boolean isStored(NamespacedKey key) {
        return store.contains(key.stored());
    }

    @Override
    int writesSince(Write write) {
        return writes().size() - write.position;
    }

    @Override
    Batch batch(BatchEncoder encoder) {
        if (first != 0) {
            number(stored -> first + stored);
        }
        return super.batch(encoder);
    }

    @Override
    void committed(BatchResult result) {
        if (first == 0) {
            number(result::version);
        }
        release();
    }

    /** Only writes that reach the store consume a version, because a restart derives the next one from the store. */
    private void number(IntToLongFunction versionOfRecord) {
        int stored = 0;
        for (Write write : writes()) {
            if (!isReplaced(write)) {
                write.setVersion(versionOfRecord.applyAsLong(stored++));
            }
        }
        for (Write write : writes()) {
            if (isReplaced(write)) {
                write.replacedBy(newest(write));
            }
        }
    }
}
