package io.stave;

import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Thrown when a backup cannot be created, read or restored. Earlier backups are unharmed. The message says what has
 * happened and what to do.
 *
 * @since 0.10
 */
public final class BackupException extends StaveException {

    private static final long serialVersionUID = 1L;

    /** The machine-readable cause. The <i>target</i> is where the backups are stored. */
    public enum Reason {
        /** The target rejects the credentials or denies the operation. */
        REFUSED,
        /** There is no such directory or backup, or the name does not identify a single one. */
        ABSENT,
        /** The target does not respond, or fails repeatedly. */
        UNREACHABLE,
        /** The target has no space left. */
        FULL,
        /** The target holds unrelated data, or the backups of another store. */
        FOREIGN,
        /** The target returns different data than was stored, or records are damaged. */
        DAMAGED,
        /** The store's files cannot be read as of one point in time. */
        NO_CHECKPOINT
    }

    private final Reason reason;

    /** Creates the exception. */
    public BackupException(Reason reason, String message) {
        this(reason, message, null);
    }

    /** Creates the exception with a cause. */
    public BackupException(Reason reason, String message, @Nullable Throwable cause) {
        super(message, cause);
        this.reason = Objects.requireNonNull(reason, "reason");
    }

    /** {@return the cause, for a program to act on} */
    public Reason reason() {
        return reason;
    }
}
