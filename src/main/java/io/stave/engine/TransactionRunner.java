package io.stave.engine;

import io.stave.Batch;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.Transaction;
import io.stave.TransactionConflictException;
import io.stave.WriteOptions;
import io.stave.engine.common.Pause;
import io.stave.engine.write.DirectWriteGuard;
import java.nio.ByteBuffer;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The retry loop of {@link Stave#transaction(Function, WriteOptions)}. */
public final class TransactionRunner {

    private static final int ATTEMPTS_PER_PAUSE = 16;
    private static final long MAX_PAUSE_NANOS = 1_000_000;

    /** Set while the thread runs a transaction. */
    private static final ThreadLocal<Boolean> RUNNING = new ThreadLocal<>();

    private TransactionRunner() {}

    /**
     * The parts of a {@link Transaction} that are not public API.
     *
     * @param function runs the caller's function and ends the transaction
     * @param keysRead a live view, like {@code keysWritten}
     */
    public record Attempt<R extends @Nullable Object>(
            Supplier<R> function,
            Set<ByteBuffer> keysRead,
            Set<ByteBuffer> keysWritten,
            Function<ByteBuffer, @Nullable Long> versionRead,
            Supplier<Batch> validation,
            Supplier<Batch> commit) {}

    /** Runs new attempts until one commits. */
    public static <R extends @Nullable Object> R run(Stave store, WriteOptions options, Supplier<Attempt<R>> attempts) {
        if (options.timeToLive() != null || options.expiry() != null || options.keepExpiry()) {
            throw new IllegalArgumentException("expiry applies to a single put: pass it to Transaction.put instead");
        }
        // An inner transaction would commit again on every retry of the outer one, even if that finally fails.
        if (RUNNING.get() != null) {
            throw new IllegalStateException("transactions cannot be nested: pass the outer Transaction on instead");
        }
        RUNNING.set(true);
        try (RetryLocks locks = new RetryLocks(store)) {
            return retry(store, attempts, options, locks);
        } finally {
            RUNNING.remove();
        }
    }

    private static <R extends @Nullable Object> R retry(
            Stave store, Supplier<Attempt<R>> attempts, WriteOptions options, RetryLocks locks) {
        DirectWriteGuard guard = new DirectWriteGuard(
                store instanceof Engine engine ? engine.components.writeQueue : null,
                "Use Transaction.put or Transaction.delete instead.");
        Attempt<R> previous = null;
        Throwable failure = null;
        for (int attempt = 0; attempt < Transaction.MAX_ATTEMPTS; attempt++) {
            if (previous != null) {
                locks.acquire(previous.keysRead(), previous.keysWritten());
                backOff(attempt);
            }
            Attempt<R> transaction = attempts.get();
            previous = transaction;
            failure = null;
            R result;
            Batch batch;
            try {
                result = guard.run(transaction.function(), transaction.versionRead());
                batch = transaction.commit().get();
            } catch (Exception | AssertionError e) { // other JVM languages throw checked exceptions here too
                if (!conflicted(store, transaction, e)) {
                    throw e;
                }
                failure = e;
                continue;
            }
            if (batch.count() == 0 && batch.conditions() == 1) {
                return result; // a single read is consistent by itself
            }
            locks.acquireIfContended(transaction.keysRead(), transaction.keysWritten());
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
            Pause.uninterruptibly(ThreadLocalRandom.current().nextLong(MAX_PAUSE_NANOS));
        }
    }

    /** Returns whether a read is out of date, in which case the failure may be due to an inconsistent state. */
    private static boolean conflicted(Stave store, Attempt<?> transaction, Throwable failure) {
        try {
            return transaction.keysRead().size() > 1
                    && !store.apply(transaction.validation().get()).applied();
        } catch (StaveException | IllegalArgumentException e) {
            // The reads cannot be validated, so the failure must not be reported as if it were genuine.
            if (!e.equals(failure)) {
                e.addSuppressed(failure);
            }
            throw e;
        }
    }
}
