package io.stave.engine.transaction;

import io.stave.Isolation;
import io.stave.ReadView;
import io.stave.Stave;
import io.stave.TransactionConflictException;
import io.stave.WriteOptions;
import io.stave.engine.common.TransactionCounters;
import io.stave.engine.events.JfrEvents;
import io.stave.engine.lock.StackGuard;
import io.stave.internal.Attempt;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * The life cycle of a {@link io.stave.TransactionHandle}: a single {@link TransactionAttempt} on a
 * {@link SnapshotBackend}. Until its commit it holds only a snapshot, and no claim, watch or thread-local. So an idle
 * one delays no other call, and the snapshot's leak detection frees a forgotten one.
 */
public final class OpenTransaction implements Attempt.Handle<ReadView, WriteOptions> {

    private final TransactionContext context;
    private final SnapshotBackend backend;
    private final TransactionAttempt attempt;

    /** Decides between a commit and a rollback on another thread. */
    private final AtomicBoolean open = new AtomicBoolean(true);

    private OpenTransaction(TransactionContext context, Isolation isolation) {
        this.context = context;
        this.backend = new SnapshotBackend(context, isolation);
        this.attempt = new TransactionAttempt(backend, null);
    }

    /** Implements {@link Stave#begin(Isolation)}. */
    public static OpenTransaction begin(Stave store, Isolation isolation) {
        StackGuard.ensureRoom();
        if (!(store instanceof TransactionContext.Source engine)) {
            throw new UnsupportedOperationException("this implementation of Stave cannot begin a transaction: it must"
                    + " delegate begin, space and typed to the store that Stave.open returned");
        }
        return new OpenTransaction(engine.transactions(), isolation);
    }

    @Override
    public TransactionAttempt attempt() {
        return attempt;
    }

    @Override
    public boolean isOpen() {
        return open.get();
    }

    @Override
    public long commit(WriteOptions options) {
        StackGuard.ensureRoom();
        if (!open.compareAndSet(true, false)) {
            throw new IllegalStateException(TransactionAttempt.HANDLE_ENDED);
        }
        attempt.end();
        TransactionCounters counters = context.turns().counters();
        try (attempt) {
            backend.ensureOpen();
            attempt.checkSize();
            if (!attempt.writes().isEmpty() && !write(options)) {
                counters.conflicts.increment();
                throw conflict();
            }
            counters.commits.increment();
            return backend.committedVersion();
        } finally {
            discard();
        }
    }

    private boolean write(WriteOptions options) {
        Object jfrEvent = JfrEvents.beginTransaction();
        // A function on this thread cannot go on before this commit ends, so the commit shares its ticket.
        TurnQueue.Turn turn = context.turns().newTurn(context.store(), RetryLoop.currentTurn());
        boolean committed = false;
        int conflicts = 0;
        try (turn) {
            turn.beforeCommit(attempt, 0);
            committed = attempt.commit(options, turn::close);
            conflicts = committed ? 0 : 1;
            return committed;
        } finally {
            context.events().transactionEnded(jfrEvent, committed, conflicts, turn.queuedNanos());
        }
    }

    /** The conflicting write may be pending, and a retry that did not see it would fail again. */
    private TransactionConflictException conflict() {
        attempt.close();
        if (context.queue().lastSequence() > context.published().getAsLong()) {
            context.queue().awaitPending();
        }
        return new TransactionConflictException(
                "Transaction not applied: " + backend.describeConflict() + " Nothing was written. Begin again and"
                        + " repeat it, or use Stave.transaction, which retries a function.",
                null);
    }

    @Override
    public void rollback() {
        if (isOpen()) {
            StackGuard.ensureRoom();
        }
        if (open.compareAndSet(true, false)) {
            attempt.end();
            backend.closeSnapshot(); // first, so that a read in progress fails and does not miss an own write
            discard();
        }
    }

    /** Frameworks keep transactions that have ended. */
    private void discard() {
        attempt.discard();
        backend.reads().discard();
    }
}
