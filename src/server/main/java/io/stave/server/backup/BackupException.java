package io.stave.server.backup;

/** Thrown when a backup cannot be created, read or restored. The message says what happened and what to do. */
public final class BackupException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    /** The machine-readable cause. */
    public enum Reason {
        /** The target rejects the credentials or denies the operation. */
        REFUSED,
        /** There is no such bucket, directory or backup. */
        ABSENT,
        /** The target does not respond, or fails repeatedly. */
        UNREACHABLE,
        /** The target has no space left. */
        FULL,
        /** The target or directory holds unrelated data. */
        FOREIGN,
        /** The target returns different data than was stored, or records are damaged. */
        DAMAGED,
        /** The server cannot provide a checkpoint. */
        NO_CHECKPOINT
    }

    private final Reason reason;

    public BackupException(Reason reason, String message) {
        super(message);
        this.reason = reason;
    }

    public BackupException(Reason reason, String message, Throwable cause) {
        super(message, cause);
        this.reason = reason;
    }

    public Reason reason() {
        return reason;
    }
}
