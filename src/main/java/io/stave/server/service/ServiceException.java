package io.stave.server.service;

import io.stave.CorruptionException;
import io.stave.KeyCollisionException;
import io.stave.StoreFullException;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/** Why a request was not carried out, in a sentence for the user and a reason for the protocol. */
public final class ServiceException extends RuntimeException {

    private static final long serialVersionUID = 1;

    /** The reasons there are. But for {@link #OUTCOME_UNKNOWN}, nothing was changed. */
    public enum Reason {
        INVALID_NAMESPACE,
        KEY_TOO_LONG,
        VALUE_TOO_LONG,
        /** An idempotency key came again with another request. */
        IDEMPOTENCY_KEY_REUSED,
        /** The namespace has no space left. */
        QUOTA_EXCEEDED,
        /** Too much is under way; the same request may be sent again soon. */
        BUSY,
        /** The disk is full; deletes are taken, and puts again when there is space. */
        DISK_FULL,
        /** The disk or the store is in trouble, or the store is being opened; may pass by itself. */
        UNAVAILABLE,
        /** What is stored under the key does not verify. */
        DAMAGED,
        /** The write may have taken effect or not. */
        OUTCOME_UNKNOWN,
        /** What is to happen at one point in time is about keys of several slots, in a cluster of several shards. */
        CROSS_SLOT,
        /** Another shard has the key by now. The cluster then asks that one by itself, and no client hears of it. */
        MOVED
    }

    private final Reason reason;

    /** Creates it with a sentence that says what happened and, if anything helps, what to do. */
    public ServiceException(Reason reason, String message) {
        this(reason, message, null);
    }

    /** Likewise, with what it came from. */
    public ServiceException(Reason reason, String message, @Nullable Throwable cause) {
        // No stack trace: it is an answer, and a busy server gives many.
        super(message, cause, false, false);
        this.reason = reason;
    }

    /** {@return the reason} */
    public Reason reason() {
        return reason;
    }

    /** {@return why a future has failed, without what futures wrap it into} */
    public static Throwable cause(Throwable failure) {
        return failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
    }

    /** {@return what a failure means to the user where nothing was written} */
    public static ServiceException refusal(Throwable failure) {
        if (failure instanceof ServiceException known) {
            return known;
        }
        String message = String.valueOf(failure.getMessage());
        if (failure instanceof StoreFullException) {
            String full =
                    "the disk is full; nothing was written. Deletes are taken, and writes again when there is space";
            return new ServiceException(Reason.DISK_FULL, full, failure);
        }
        if (failure instanceof CorruptionException || failure instanceof KeyCollisionException) {
            return new ServiceException(Reason.DAMAGED, message, failure);
        }
        if (failure instanceof OutOfMemoryError) {
            return new ServiceException(Reason.BUSY, "not enough memory for this request now; try again soon", failure);
        }
        return new ServiceException(Reason.UNAVAILABLE, message, failure);
    }
}
