package io.stave;

import org.jspecify.annotations.Nullable;

/**
 * A {@link Transaction} gave up after {@value Transaction#MAX_ATTEMPTS} attempts, because a key or range that it had
 * read changed during each of them, through a write or because a key expired. None of its writes was applied, so it is
 * safe to run it again. The commit of a {@link TransactionHandle} throws this at its first conflict.
 *
 * @since 0.4
 */
public final class TransactionConflictException extends StaveException {
    private static final long serialVersionUID = 1L;

    /**
     * Reports that all attempts conflicted.
     *
     * @param cause what the function threw in the last attempt, or null if it returned normally
     */
    public TransactionConflictException(@Nullable Throwable cause) {
        super(
                "Transaction not applied: a key or range that it read changed during each of "
                        + Transaction.MAX_ATTEMPTS
                        + " attempts, through a write or because a key expired. Check that the function writes through"
                        + " its Transaction and not to the store, make it shorter, or use transactions for the"
                        + " competing writes too. Read a range whose keys keep changing or expiring from a snapshot.",
                cause);
    }

    /**
     * Reports a conflict.
     *
     * @param message what conflicted, and what the caller can do
     * @param cause the cause, or null
     * @since 0.8
     */
    public TransactionConflictException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
