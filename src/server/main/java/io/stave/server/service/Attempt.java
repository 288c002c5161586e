package io.stave.server.service;

import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The result of one attempt to execute a request in a cluster. The same value travels from the replica that applies a
 * write back to the node that received it.
 *
 * <p>A write may only be sent again after {@link Retryable}. If it might have been applied, the result is
 * {@link Failed} with {@link ServiceException.Reason#OUTCOME_UNKNOWN}.
 */
public sealed interface Attempt<T extends @Nullable Object> {

    /** The request was executed. */
    record Done<T extends @Nullable Object>(T value) implements Attempt<T> {}

    /** The request ended with an error for the client. */
    record Failed<T extends @Nullable Object>(ServiceException error) implements Attempt<T> {}

    /**
     * There is no result yet, and sending the request again is safe: either it was not executed, for example for lack
     * of a leader, or it is idempotent.
     */
    record Retryable<T extends @Nullable Object>() implements Attempt<T> {}

    static <T extends @Nullable Object> Attempt<T> done(T value) {
        return new Done<>(value);
    }

    static <T extends @Nullable Object> Attempt<T> failed(ServiceException error) {
        return new Failed<>(error);
    }

    static <T extends @Nullable Object> Attempt<T> retry() {
        return new Retryable<>();
    }

    /**
     * {@return the value}
     *
     * @throws ServiceException if the attempt failed
     * @throws IllegalStateException if it has to be retried
     */
    default T get() {
        if (this instanceof Done<T> done) {
            return done.value();
        }
        throw this instanceof Failed<T> failed ? failed.error() : new IllegalStateException("no result: " + this);
    }

    /** Whether the attempt failed for this reason. */
    default boolean failedWith(ServiceException.Reason reason) {
        return this instanceof Failed<T> failed && failed.error().reason() == reason;
    }

    /** Transforms the value, if there is one. */
    default <R extends @Nullable Object> Attempt<R> map(Function<T, R> function) {
        if (this instanceof Done<T> done) {
            return done(function.apply(done.value()));
        }
        return this instanceof Failed<T> failed ? failed(failed.error()) : retry();
    }
}
