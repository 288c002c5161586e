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

    /** There is no result yet, and sending the request again is safe. */
    record Retryable<T extends @Nullable Object>(Cause cause) implements Attempt<T> {}

    /** Why an attempt is {@link Retryable}. */
    enum Cause {
        /** This node knows of no leader. */
        NO_LEADER,
        /** This node is not the leader, or is not yet or no longer accepting writes. */
        NOT_LEADER,
        /** The sender's deadline passed before the write reached the log. */
        EXPIRED,
        /** The leader needs the cluster's wall-clock time and does not know it yet. */
        CLOCK_UNKNOWN,
        /** The peer was not reached or declined the request. The wire format does not say why. */
        PEER_UNAVAILABLE,
        /** The replica could not confirm that it has every acknowledged write. */
        NOT_UP_TO_DATE,
        /** The keys have moved to another shard. */
        MOVED,
        /** The request may have been executed, but repeating it is harmless. */
        IDEMPOTENT
    }

    static <T extends @Nullable Object> Attempt<T> done(T value) {
        return new Done<>(value);
    }

    static <T extends @Nullable Object> Attempt<T> failed(ServiceException error) {
        return new Failed<>(error);
    }

    static <T extends @Nullable Object> Attempt<T> retry(Cause cause) {
        return new Retryable<>(cause);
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
        return this instanceof Failed<T> failed ? failed(failed.error()) : retry(((Retryable<T>) this).cause());
    }
}
