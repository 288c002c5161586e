package io.stave.server.replica;

import io.stave.BatchResult;
import io.stave.Stave;
import io.stave.server.replica.codec.TransactionForm;
import io.stave.server.service.Key;
import io.stave.server.service.State.Write;

/**
 * A round of entries from a log that several replicas apply. Each puts other entries into one batch, and all end equal:
 * nothing that is judged here depends on the batch, on this machine, or on what its namespaces may have.
 */
final class LogRound extends Round {

    private static final long MOST_READ = 32L << 20;

    private long version;
    private int notes;
    private boolean followed;

    LogRound(Stave store, Usage usage) {
        super(store, usage, 0, MOST_READ, MOST_WRITTEN);
    }

    /**
     * Says when the next transaction takes effect, which version all its writes have, what they are to note for
     * hand-offs, and whether somebody follows the changes.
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
        return (notes & TransactionForm.COUNTS_VALUES_ONCE) != 0;
    }

    @Override
    boolean isFollowed() {
        return followed;
    }

    /** Whether there is space for it was judged before it came into the log. */
    @Override
    void take(Write write) {
        if (usage.isLimited()) {
            var unused = usage.measure(write, this);
        }
        write.numbered(version);
    }

    /** The clock of the store is behind until the batch is in it. */
    @Override
    boolean isStored(Key key) {
        return key.isPlain() ? store.contains(key.stored()) : get(key) != null;
    }

    @Override
    int writesSince(Write write) {
        return Repetitions.SAME_VERSION;
    }

    @Override
    void committed(BatchResult result) {
        usage.add(writes());
        release();
    }
}
