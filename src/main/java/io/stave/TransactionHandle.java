package io.stave;

import io.stave.internal.Attempt;
import java.util.Objects;

/**
 * A {@link Transaction} that its caller commits or rolls back. Obtained from {@link Stave#begin()}.
 *
 * <pre>{@code
 * try (TransactionHandle tx = store.begin()) { // closing without a commit rolls back
 *     tx.on(accounts).put("ada", 70L);
 *     tx.commit();
 * }
 * }</pre>
 *
 * <p>Prefer {@linkplain Stave#transaction(java.util.function.Function) a function} where one fits. It is retried for
 * you, and functions that conflict queue and share fsyncs, whereas handles on one key commit once per fsync.
 *
 * <p><b>Only calls through the handle are part of the transaction.</b> In the example, {@code accounts.put} would take
 * effect at once, and would survive a rollback.
 *
 * <p><b>Reads.</b> A handle sees its own writes over a {@link Snapshot}: every write that was acknowledged before it
 * began, none that is pending or later, and the keys that had not expired by then. The caller may act on any read at
 * once. Values are not kept on the heap.
 *
 * <p><b>Conflicts.</b> {@link #commit()} throws {@link TransactionConflictException} as the {@link Isolation} says. A
 * transaction that begins after that sees the conflicting write. A key that has expired by the commit counts as
 * changed. An absent key that is created and deleted again does not.
 *
 * <p><b>Cost.</b> An open handle blocks no other call. Like a snapshot, it holds memory for each key that is
 * overwritten meanwhile, and keeps merges from freeing disk space. Beyond {@link Options#snapshotBytes()}, its methods
 * throw {@link SnapshotOverflowException}, and it writes nothing. If other writes have happened since it began, the
 * commit of a serializable handle scans the keys of the ranges that it has read again, at the cost of a scan of an old
 * snapshot. A handle that is garbage-collected while open is rolled back, and a warning says where it began.
 *
 * <p><b>Threads.</b> One thread at a time may use a handle, its ranges and its cursors. Pass them on as any other
 * object, for example through an executor or under a lock. Any thread may roll it back at any time. A thread can hold
 * several handles, of any stores, and can run functions meanwhile.
 *
 * <p>Once it has ended, reads, writes and commits throw {@link IllegalStateException}. If the store is closed first,
 * they throw {@link StoreClosedException}. The other limits of a {@link Transaction} apply too.
 *
 * @since 0.8
 */
public final class TransactionHandle extends Transaction implements AutoCloseable {

    private final Attempt.Handle<ReadView, WriteOptions> handle;

    TransactionHandle(Stave store, Attempt.Handle<ReadView, WriteOptions> handle) {
        super(store, handle.attempt());
        this.handle = handle;
    }

    /**
     * Calls {@link #commit(Durability)} with the store's durability.
     *
     * @return the version of the last write, or {@link Stave#NO_VERSION} if there was none
     */
    public long commit() {
        return commit(WriteOptions.defaults());
    }

    /**
     * Applies the writes atomically, and ends the transaction, even if it throws. It first waits for the functions that
     * are being retried and have read a key that it writes, but for at most about six seconds if one of them blocks.
     *
     * @param durability what the writes must survive once this returns
     * @return the version of the last write, or {@link Stave#NO_VERSION} if there was none. Each key that is written
     *     gets one of the consecutive versions up to it
     * @throws TransactionConflictException if another write conflicts; nothing was written
     * @throws SnapshotOverflowException if too much was overwritten while it was open; nothing was written
     * @throws IllegalArgumentException if a read or write has exceeded the size limit; nothing was written
     * @throws LeaseLostException if it completes a lease that has ended; nothing was written
     * @throws IllegalStateException if the transaction has already ended
     */
    public long commit(Durability durability) {
        return commit(WriteOptions.defaults().durability(Objects.requireNonNull(durability, "durability")));
    }

    private long commit(WriteOptions options) {
        QueueWrites queueWrites = takeQueueWrites();
        if (queueWrites == null) {
            return handle.commit(options);
        }
        boolean committed = false;
        try {
            queueWrites.prepare(this);
            long version = handle.commit(options);
            committed = true;
            return version;
        } finally {
            queueWrites.end(committed);
            handle.rollback(); // if the commit was not reached
        }
    }

    /** Discards the writes and ends the transaction. Does nothing once a commit has begun, or if it has ended. */
    public void rollback() {
        handle.rollback();
        // After the rollback, so that a concurrent commit has either all its writes or fails.
        QueueWrites unused = takeQueueWrites();
    }

    /** {@return whether neither a commit nor a rollback has been called} */
    public boolean isOpen() {
        return handle.isOpen();
    }

    /** The same as {@link #rollback}. */
    @Override
    public void close() {
        rollback();
    }
}
