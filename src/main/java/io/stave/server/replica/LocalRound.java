package io.stave.server.replica;

import io.stave.Batch;
import io.stave.BatchResult;
import io.stave.Stave;
import io.stave.server.runtime.HeapBudget;
import io.stave.server.service.Key;
import io.stave.server.service.State.Write;
import java.util.List;
import java.util.function.IntToLongFunction;

/**
 * A round of a server on its own: each write has a version of its own, and is judged by what its namespace may have.
 * Whoever only reads, or tries what would become of a transaction, uses one too, and does not commit it.
 */
final class LocalRound extends Round {

    private static final long MOST_READ = HeapBudget.TRANSACTION_READS.bytes();

    /** All that is written is in memory. */
    private static final long MOST_WRITTEN = Math.min(Round.MOST_WRITTEN, HeapBudget.TRANSACTION_WRITES.bytes());

    private final long first;

    /**
     * Creates it.
     *
     * @param first the version of the first write; 0 to leave them to the store
     */
    LocalRound(Stave store, Usage usage, long now, long first) {
        super(store, usage, now, MOST_READ, MOST_WRITTEN);
        this.first = first;
    }

    @Override
    void take(Write write) {
        if (usage.isLimited()) {
            usage.add(write, this);
        }
    }

    @Override
    void giveBack(List<Write> undone) {
        if (usage.isLimited()) {
            undone.forEach(usage::remove);
        }
    }

    @Override
    boolean isStored(Key key) {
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
                write.numbered(versionOfRecord.applyAsLong(stored++));
            }
        }
        for (Write write : writes()) {
            if (isReplaced(write)) {
                write.replacedBy(newest(write));
            }
        }
    }
}
