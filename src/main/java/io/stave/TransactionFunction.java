package io.stave;

import io.stave.internal.Attempt;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Runs an application's function once for each attempt, and ends the attempt's {@link QueueWrites}. */
final class TransactionFunction<R extends @Nullable Object> implements Function<Attempt<ReadView, WriteOptions>, R> {

    private final Stave store;
    private final Function<Transaction, R> function;
    private @Nullable QueueWrites prepared;

    TransactionFunction(Stave store, Function<Transaction, R> function) {
        this.store = store;
        this.function = function;
    }

    @Override
    public R apply(Attempt<ReadView, WriteOptions> attempt) {
        end(false);
        Transaction tx = new Transaction(store, attempt);
        R result = function.apply(tx);
        prepared = tx.takeQueueWrites();
        if (prepared != null) {
            prepared.prepare(tx);
        }
        return result;
    }

    /** Ends the latest attempt. */
    void end(boolean committed) {
        if (prepared != null) {
            prepared.end(committed);
            prepared = null;
        }
    }
}
