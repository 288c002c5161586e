package io.stave.engine.transaction;

import io.stave.ReadView;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.Transaction;
import io.stave.TransactionConflictException;
import io.stave.WriteOptions;
import io.stave.engine.common.NanoClock;
import io.stave.engine.common.TransactionCounters;
import io.stave.engine.events.JfrEvents;
import io.stave.engine.lock.Interrupts;
import io.stave.engine.lock.Platform;
import io.stave.engine.lock.StackGuard;
import io.stave.engine.write.DirectWriteGuard;
import io.stave.internal.Attempt;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Set;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Runs the function of a transaction or update until an attempt commits.
 *
 * <pre>
 *   ┌─▶ run the function ──▶ validate and admit ──▶ release the turn ──▶ wait for the group ──▶ return
 *   │                               │ conflict                                  │ a write that was read failed
 *   └──── wait for the turn ◀───────┴───────────────────────────────────────────┘
 * </pre>
 *
 * <p>Functions read pending writes, and a call releases its turn before it waits, so conflicting calls share an fsync.
 * This is early lock release (Graefe et al., <i>Controlled Lock Violation</i>, SIGMOD 2013). In exchange, every exit
 * from the loop, by a result or an exception, first waits for the pending writes that the attempt has read (I2).
 */
public final class RetryLoop {

    private static final int ATTEMPTS_PER_PAUSE = 16;
    private static final long MAX_PAUSE_NANOS = 1_000_000;

    /** Applications' implementations of {@link Stave} have no place for a queue of their own. */
    private static final TurnQueue FOREIGN_TURNS = new TurnQueue(NanoClock.SYSTEM, new TransactionCounters());

    /** The innermost call that the thread is running. */
    private static final ThreadLocal<@Nullable RetryLoop> CURRENT = new ThreadLocal<>();

    private final @Nullable RetryLoop outer = CURRENT.get();
    private final Stave store;

    /** Null for an application's implementation of {@link Stave}. */
    private final @Nullable TransactionContext context;

    private final boolean isUpdate;
    private final WriteOptions options;
    private final TurnQueue.Turn turn;
    private final Runnable releaseTurn;
    private final TransactionCounters counters;
    private int conflicts;

    private RetryLoop(Stave store, boolean isUpdate, WriteOptions options) {
        this.store = store;
        this.context = store instanceof TransactionContext.Source engine ? engine.transactions() : null;
        this.isUpdate = isUpdate;
        this.options = options;
        TurnQueue turns = context == null ? FOREIGN_TURNS : context.turns();
        this.turn = turns.newTurn(store, outer == null ? null : outer.turn);
        this.counters = turns.counters();
        this.releaseTurn = turn::close;
    }

    /** Implements {@link Stave#transaction(Function, WriteOptions)}. */
    public static <R extends @Nullable Object> R transaction(
            Stave store, WriteOptions options, Function<Attempt<ReadView, WriteOptions>, R> function) {
        if (options.timeToLive() != null || options.expiry() != null || options.keepExpiry()) {
            throw new IllegalArgumentException("expiry applies to a single put: pass it to Transaction.put instead");
        }
        // An inner transaction would commit again on every retry of the outer one, even if that finally fails.
        for (RetryLoop running = CURRENT.get(); running != null; running = running.outer) {
            if (!running.isUpdate) {
                throw new IllegalStateException("transactions cannot be nested: pass the outer Transaction on instead");
            }
        }
        return new RetryLoop(store, false, options).run(attempt -> {
            R result = function.apply(attempt);
            attempt.checkSize();
            return result;
        });
    }

    /** Implements {@link Stave#update(byte[], UnaryOperator, WriteOptions)}. */
    public static byte @Nullable [] update(
            Stave store, byte[] key, UnaryOperator<byte @Nullable []> function, WriteOptions options) {
        return new RetryLoop(store, true, options).<byte @Nullable []>run(new Update(key, function, options));
    }

    /** The turn of the innermost call whose function this thread is running, or null. */
    static TurnQueue.@Nullable Turn currentTurn() {
        RetryLoop running = CURRENT.get();
        return running == null ? null : running.turn;
    }

    private <R extends @Nullable Object> R run(Function<TransactionAttempt, R> function) {
        StackGuard.ensureRoom();
        Object jfrEvent = JfrEvents.beginTransaction();
        boolean committed = false;
        CURRENT.set(this);
        try (turn) {
            R result = retry(function);
            committed = true;
            counters.commits.increment();
            return result;
        } finally {
            CURRENT.set(outer);
            if (context != null) {
                context.events().transactionEnded(jfrEvent, committed, conflicts, turn.queuedNanos());
            }
        }
    }

    private <R extends @Nullable Object> R retry(Function<TransactionAttempt, R> function) {
        DirectWriteGuard guard = new DirectWriteGuard(
                context == null ? null : context.queue(),
                isUpdate
                        ? "Return the new value from the function instead."
                        : "Write through Transaction.on or Transaction.put instead.");
        while (true) {
            TransactionAttempt attempt = new TransactionAttempt(
                    context == null ? new ApiBackend(store) : new EngineBackend(context, isUpdate),
                    Thread.currentThread());
            Throwable failure = null;
            try (attempt) {
                boolean returned = false;
                try {
                    R result = guard.run(() -> attempt.run(function), attempt::versionRead);
                    returned = true;
                    turn.beforeCommit(attempt, conflicts);
                    if (attempt.commit(options, releaseTurn)) {
                        attempt.keepReaders();
                        return result;
                    }
                } catch (Throwable e) { // other JVM languages throw checked exceptions here too
                    if (returned || isGenuine(e, attempt)) {
                        throw e;
                    }
                    failure = e;
                }
            }
            counters.conflicts.increment();
            if (++conflicts == Transaction.MAX_ATTEMPTS && !isUpdate) {
                turn.close();
                throw new TransactionConflictException(failure != null && attempt.awaitPending() ? failure : null);
            }
            turn.afterConflict(attempt, conflicts);
            backOff(conflicts);
        }
    }

    /** Returns false if the function may have failed only because of what it read, so that it must run again. */
    private boolean isGenuine(Throwable failure, TransactionAttempt attempt) {
        if (isInterruption(failure)) {
            awaitBeforeCancelling(failure, attempt);
            return true;
        }
        try {
            if (failure instanceof Exception || failure instanceof AssertionError) {
                return attempt.validate(releaseTurn);
            }
            turn.close();
            return attempt.awaitPending();
        } catch (StaveException | IllegalArgumentException e) {
            // The reads cannot be validated, so the failure must not be reported as if it were genuine.
            if (!e.equals(failure) && !attempt.hasReadPending()) {
                e.addSuppressed(failure);
            }
            throw e;
        }
    }

    /** The exception has cleared the flag, so a retry would lose the interrupt. */
    private static boolean isInterruption(Throwable failure) {
        Set<Throwable> seen = Collections.newSetFromMap(new IdentityHashMap<>());
        for (Throwable cause = failure; cause != null && seen.add(cause); cause = cause.getCause()) {
            if (cause instanceof InterruptedException) {
                return true;
            }
        }
        return false;
    }

    /** The interrupt must reach the caller even if the writes that the attempt has read fail. */
    private void awaitBeforeCancelling(Throwable failure, TransactionAttempt attempt) {
        turn.close();
        try {
            boolean unused = attempt.awaitPending();
        } catch (StaveException e) {
            failure.addSuppressed(e);
        }
    }

    /** Pauses now and then, so that a burst of plain writes does not use up all attempts. */
    private static void backOff(int conflicts) {
        if (conflicts % ATTEMPTS_PER_PAUSE == 0) {
            Interrupts.sleepThrough(Math.floorMod(Platform.randomLong(), MAX_PAUSE_NANOS));
        }
    }

    /** An update as the function of a transaction. */
    private static final class Update implements Function<TransactionAttempt, byte @Nullable []> {

        /** Ends the retries of a function that plain writes always overtake, perhaps because it causes them. */
        private static final int MAX_CONSECUTIVE_CONFLICTS = 1000;

        private final byte[] key;
        private final UnaryOperator<byte @Nullable []> function;
        private final WriteOptions options;
        private boolean retry;
        private int overtaken;

        Update(byte[] key, UnaryOperator<byte @Nullable []> function, WriteOptions options) {
            this.key = key.clone();
            this.function = function;
            this.options = options;
        }

        @Override
        public byte @Nullable [] apply(TransactionAttempt attempt) {
            byte[] value = attempt.take(key);
            byte[] next = function.apply(value);
            // Check only on retries, because nearly all updates succeed the first time.
            overtaken = retry && attempt.hasChanged(key) ? overtaken + 1 : 0;
            retry = true;
            if (overtaken == MAX_CONSECUTIVE_CONFLICTS) {
                throw new IllegalStateException(
                        "Update not applied: another thread wrote the key while the function ran, " + overtaken
                                + " times in a row. Plain writes do not queue, so make the function faster, or use update for"
                                + " the competing writes too. If the function waits for such a write, remove that.");
            }
            if (value != null || next != null) {
                attempt.buffer(key, next, options);
            }
            return next;
        }
    }
}
