package io.stave;

import io.stave.internal.Advice;

/**
 * Thrown when the store has stopped accepting writes because an fsync failed or a failed write could not be rolled
 * back. {@link #getCause()} is the original failure, or an {@link OutOfMemoryError} if the heap was too full to report
 * that.
 *
 * <p>After a failed fsync the operating system may drop the dirty pages and report success for the next one, so
 * retrying could hide data loss. Durable data remains readable. A write that throws this exception was not
 * acknowledged: after reopening, it is either fully present or absent. To recover, close the store, fix the disk
 * problem, and reopen it.
 *
 * @since 0.1
 */
public final class StoreFailedException extends StaveException {
    private static final long serialVersionUID = 1L;

    /**
     * Creates the exception.
     *
     * @param cause the failure that stopped the store, with the file in its message
     */
    public StoreFailedException(Throwable cause) {
        super(
                "The store has stopped writing after a fatal error: " + reason(cause) + ". Reads still work. "
                        + Advice.of(cause, "Close the store, " + remedy(cause) + ", and open it again."),
                cause);
    }

    /** Uses no lambda or pattern: a class that fails to initialize on a full heap stays unusable. */
    private static String reason(Throwable cause) {
        String message = cause.getMessage();
        String reason = message == null ? cause.toString() : message;
        return reason.endsWith(".") ? reason.substring(0, reason.length() - 1) : reason;
    }

    private static String remedy(Throwable cause) {
        if (cause instanceof OutOfMemoryError) {
            return "give the process more memory";
        }
        if (cause instanceof LinkageError) {
            return "restart the JVM"; // it does not retry a class that has failed to load
        }
        return cause instanceof CorruptionException ? "run 'stave repair --dry-run' on it" : "check the disk";
    }
}
