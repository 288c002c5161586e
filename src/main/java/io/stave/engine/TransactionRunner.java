package io.stave.engine;

import io.stave.Batch;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.Transaction;
import io.stave.TransactionConflictException;
import io.stave.WriteOptions;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.lock.Interrupts;
import io.stave.engine.transaction.RangeClaims;
import io.stave.engine.transaction.TransactionAttempt;
import io.stave.engine.write.DirectWriteGuard;
import io.stave.engine.write.RangeReads;
import java.time.InstantSource;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The retry loop of {@link Stave#transaction(Function, WriteOptions)}.
 *
 * <p>After a conflict, a transaction that reads only single keys queues in {@link RetryLocks}, and one that reads
 * ranges in {@link RangeClaims}. Each commit respects both. A thread releases its locks before it waits for a claim, so
 * the two cannot deadlock.
 */
public final class TransactionRunner {

    private static final int ATTEMPTS_PER_PAUSE = 16;
    private static final long MAX_PAUSE_NANOS = 1_000_000;

    /** Set while the thread runs a transaction. */
    private static final ThreadLocal<Boolean> RUNNING = new ThreadLocal<>();

    private final Stave store;

    /** Null for an application's implementation of {@link Stave}. */
    private final @Nullable Engine engine;

    private final WriteOptions options;
    private final RetryLocks locks;
    private final RangeClaims.Claim claim;

    private TransactionRunner(Stave store, WriteOptions options, RetryLocks locks) {
        this.store = store;
        this.engine = store instanceof Engine own ? own : null;
        this.options = options;
        this.locks = locks;
        this.claim = (engine == null ? new RangeClaims() : engine.rangeClaims).newClaim();
    }

    /** Runs the function on new attempts until one commits. */
    public static <R extends @Nullable Object> R run(
            Stave store, WriteOptions options, Function<TransactionAttempt, R> function) {
        if (options.timeToLive() != null || options.expiry() != null || options.keepExpiry()) {
            throw new IllegalArgumentException("expiry applies to a single put: pass it to Transaction.put instead");
        }
        // An inner transaction would commit again on every retry of the outer one, even if that finally fails.
        if (RUNNING.get() != null) {
            throw new IllegalStateException("transactions cannot be nested: pass the outer Transaction on instead");
        }
        RUNNING.set(true);
        try (RetryLocks locks = new RetryLocks(store)) {
            TransactionRunner runner = new TransactionRunner(store, options, locks);
            try (runner.claim) {
                return runner.retry(function);
            }
        } finally {
            RUNNING.remove();
        }
    }

    private <R extends @Nullable Object> R retry(Function<TransactionAttempt, R> function) {
        DirectWriteGuard guard = new DirectWriteGuard(
                engine == null ? null : engine.components.writeQueue,
                "Use Transaction.put or Transaction.delete instead.");
        TransactionAttempt previous = null;
        Throwable failure = null;
        for (int conflicts = 0; conflicts < Transaction.MAX_ATTEMPTS; conflicts++) {
            if (previous != null) {
                queueForRetry(previous, conflicts);
                backOff(conflicts);
            }
            try (TransactionAttempt attempt = newAttempt()) {
                previous = attempt;
                failure = null;
                R result;
                Batch batch;
                try {
                    result = guard.run(() -> attempt.run(function), attempt::versionRead);
                    batch = attempt.toBatch();
                } catch (Exception | AssertionError e) { // other JVM languages throw checked exceptions here too
                    if (!conflicted(attempt, e)) {
                        throw e;
                    }
                    failure = e;
                    continue;
                }
                if (batch.count() == 0 && batch.conditions() == 1 && attempt.rangesRead() == null) {
                    return result; // a single read is consistent by itself
                }
                queueForCommit(attempt, conflicts);
                if (apply(batch, attempt, options)) {
                    return result;
                }
            }
        }
        throw new TransactionConflictException(failure);
    }

    private TransactionAttempt newAttempt() {
        if (engine == null) {
            return new TransactionAttempt(store, ExpiryClock.of(InstantSource.system()), null);
        }
        ExpiryClock clock = engine.components.clock;
        return new TransactionAttempt(store, clock, new RangeReads(engine.components.writeQueue, clock));
    }

    private void queueForRetry(TransactionAttempt failed, int conflicts) {
        if (claim.isHeld() || failed.rangesRead() != null) {
            locks.releaseAll();
            claim.awaitTurn(failed, conflicts);
        } else {
            locks.acquire(failed.keysRead(), failed.keysWritten());
        }
    }

    private void queueForCommit(TransactionAttempt attempt, int conflicts) {
        if (claim.mustWait(attempt)) {
            locks.releaseAll();
            claim.awaitTurn(attempt, conflicts);
        }
        locks.acquireIfContended(attempt.keysRead(), attempt.keysWritten());
    }

    /** Applies the batch if its conditions hold and the ranges that the attempt has read are unchanged. */
    private boolean apply(Batch batch, TransactionAttempt attempt, WriteOptions how) {
        return (engine == null ? store.apply(batch, how) : engine.apply(batch, attempt.rangesRead(), how)).applied();
    }

    /**
     * Pauses now and then, so that a burst of plain writes does not use up all attempts. Most retries are immediate,
     * because the best moment to overtake such a writer is just after its write was acknowledged.
     */
    private static void backOff(int conflicts) {
        if (conflicts % ATTEMPTS_PER_PAUSE == 0) {
            Interrupts.sleepThrough(ThreadLocalRandom.current().nextLong(MAX_PAUSE_NANOS));
        }
    }

    /** Returns whether a read is out of date, in which case the failure may be due to an inconsistent state. */
    private boolean conflicted(TransactionAttempt attempt, Throwable failure) {
        try {
            return (attempt.keysRead().size() > 1 || attempt.rangesRead() != null)
                    && !apply(attempt.validation(), attempt, WriteOptions.defaults());
        } catch (StaveException | IllegalArgumentException e) {
            // The reads cannot be validated, so the failure must not be reported as if it were genuine.
            if (!e.equals(failure)) {
                e.addSuppressed(failure);
            }
            throw e;
        }
    }
}
