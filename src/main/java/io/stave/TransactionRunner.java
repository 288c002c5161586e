package io.stave;

import java.util.Objects;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** The retry loop of {@link Stave#transaction(Function, WriteOptions)}. */
final class TransactionRunner {

    private static final int ATTEMPTS_PER_PAUSE = 16;
    private static final long MAX_PAUSE_NANOS = 1_000_000;

    /** Set while the thread runs a transaction. */
    private static final ThreadLocal<Boolean> RUNNING = new ThreadLocal<>();

    private TransactionRunner() {}

    static <R extends @Nullable Object> R run(Stave store, Function<Transaction, R> function, WriteOptions options) {
        Objects.requireNonNull(function, "function");
        if (options.timeToLive() != null || options.expiry() != null || options.keepExpiry()) {
            throw new IllegalArgumentException("expiry applies to a single put: pass it to Transaction.put instead");
        }
        // An inner transaction would commit again on every retry of the outer one, even if that finally fails.
        if (RUNNING.get() != null) {
            throw new IllegalStateException("transactions cannot be nested: pass the outer Transaction on instead");
        }
        RUNNING.set(true);
        try (TransactionLocks locks = new TransactionLocks(store)) {
            return retry(store, function, options, locks);
        } finally {
            RUNNING.remove();
        }
    }

    private static <R extends @Nullable Object> R retry(
            Stave store, Function<Transaction, R> function, WriteOptions options, TransactionLocks locks) {
        Transaction previous = null;
        Throwable failure = null;
        for (int attempt = 0; attempt < Transaction.MAX_ATTEMPTS; attempt++) {
            if (previous != null) {
                locks.acquire(previous);
                backOff(attempt);
            }
            Transaction transaction = new Transaction(store);
            previous = transaction;
            failure = null;
            R result;
            Batch batch;
            try {
                result = function.apply(transaction);
                batch = transaction.toBatch();
            } catch (Exception | AssertionError e) { // other JVM languages throw checked exceptions here too
                if (!conflicted(store, transaction, e)) {
                    throw e;
                }
                failure = e;
                continue;
            } finally {
                transaction.end();
            }
            if (batch.count() == 0 && batch.conditions() == 1) {
                return result; // a single read is consistent by itself
            }
            locks.acquireIfContended(transaction);
            if (store.apply(batch, options).applied()) {
                return result;
            }
        }
        throw new TransactionConflictException(failure);
    }

    /**
     * Pauses now and then, so that a burst of plain writes does not use up all attempts. Most retries are immediate,
     * because the best moment to overtake such a writer is just after its write was acknowledged.
     */
    private static void backOff(int attempt) {
        if (attempt % ATTEMPTS_PER_PAUSE == 0) {
            LockSupport.parkNanos(ThreadLocalRandom.current().nextLong(MAX_PAUSE_NANOS));
        }
    }

    /** Returns whether a read is out of date, in which case the failure may be due to an inconsistent state. */
    private static boolean conflicted(Stave store, Transaction transaction, Throwable failure) {
        try {
            return transaction.keysRead().size() > 1
                    && !store.apply(transaction.validation()).applied();
        } catch (StaveException | IllegalArgumentException e) {
            // The reads cannot be validated, so the failure must not be reported as if it were genuine.
            if (!e.equals(failure)) {
                e.addSuppressed(failure);
            }
            throw e;
        }
    }
}
