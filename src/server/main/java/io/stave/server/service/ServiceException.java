package io.stave.server.service;

import io.stave.CorruptionException;
import io.stave.KeyCollisionException;
import io.stave.StoreClosedException;
import io.stave.StoreFullException;
import java.nio.channels.ClosedChannelException;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Thrown when a request fails, with a message for the user and a reason for the protocol layer. */
public final class ServiceException extends RuntimeException {

    private static final long serialVersionUID = 1;

    /** The cause of a failure. Except for {@link #OUTCOME_UNKNOWN}, nothing was changed. */
    public enum Reason {
        INVALID_NAMESPACE,
        KEY_TOO_LONG,
        VALUE_TOO_LONG,
        /** An idempotency key was reused for a different request. */
        IDEMPOTENCY_KEY_REUSED,
        /** The namespace has exceeded its storage quota. */
        QUOTA_EXCEEDED,
        /** The server is overloaded. The request can be retried soon. */
        BUSY,
        /** The disk is full. Deletes are accepted, and puts resume when there is space. */
        DISK_FULL,
        /** The disk or store has failed, or the store is being opened. This may be transient. */
        UNAVAILABLE,
        /** The key's stored data is corrupt. */
        DAMAGED,
        /**
         * The write may or may not have been applied. Redis clients get no code for this and match the documented words
         * "may have taken effect or not", so messages must keep them.
         */
        OUTCOME_UNKNOWN,
        /** An atomic operation spans several slots of a sharded cluster. */
        CROSS_SLOT,
        /** The key has moved to another shard. The cluster reroutes the request, so clients never see this. */
        MOVED
    }

    private final Reason reason;

    /** Creates the exception. The message says what happened and, if anything helps, what to do. */
    public ServiceException(Reason reason, String message) {
        this(reason, message, null);
    }

    public ServiceException(Reason reason, String message, @Nullable Throwable cause) {
        // No stack trace: this is an ordinary response, and a busy server produces many.
        super(message, cause, false, false);
        this.reason = reason;
    }

    public Reason reason() {
        return reason;
    }

    /** {@return whether clients are told to resend the request, which therefore must have changed nothing} */
    public boolean invitesRetry() {
        return reason == Reason.BUSY || reason == Reason.UNAVAILABLE;
    }

    /** {@return the cause of a future's failure, unwrapped from any {@code CompletionException}} */
    public static Throwable cause(Throwable failure) {
        return failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
    }

    /** {@return a failure's message} Timeouts and exceptions for a closed channel have none of their own. */
    public static String describe(Throwable failure) {
        Throwable cause = cause(failure);
        String message = cause.getMessage();
        if (message != null) {
            return message;
        }
        if (cause instanceof TimeoutException) {
            return "timed out";
        }
        return cause instanceof ClosedChannelException ? "the connection was closed" : cause.toString();
    }

    /** {@return the user-facing exception for a failure that wrote nothing} */
    public static ServiceException refusal(Throwable failure) {
        if (failure instanceof ServiceException known) {
            return known;
        }
        String message = describe(failure);
        if (failure instanceof StoreFullException) {
            String full =
                    "the disk is full; nothing was written. Deletes are accepted, and writes resume when there is space";
            return new ServiceException(Reason.DISK_FULL, full, failure);
        }
        if (failure instanceof CorruptionException || failure instanceof KeyCollisionException) {
            return new ServiceException(Reason.DAMAGED, message, failure);
        }
        if (failure instanceof StoreClosedException) { // its own advice is for an application that embeds a store
            return new ServiceException(
                    Reason.UNAVAILABLE, "the data of this node is being reopened or closed; try again", failure);
        }
        if (failure instanceof OutOfMemoryError) {
            return new ServiceException(Reason.BUSY, "not enough memory for this request now; try again soon", failure);
        }
        return new ServiceException(Reason.UNAVAILABLE, message, failure);
    }
}
