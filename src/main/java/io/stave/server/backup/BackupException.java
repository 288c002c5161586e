package io.stave.server.backup;

/** A backup could not be made, read or restored. The message says what happened and what to do. */
public final class BackupException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    /** What is wrong, for programs. */
    public enum Reason {
        /** The target does not know the credentials, or does not allow what is needed. */
        REFUSED,
        /** There is no such bucket, directory or backup. */
        ABSENT,
        /** The target does not answer, or fails again and again. */
        UNREACHABLE,
        /** The target has no space left. */
        FULL,
        /** The target or the directory holds something else. */
        FOREIGN,
        /** What the target returns is not what was stored there. */
        DAMAGED,
        /** The server has no checkpoint to give. */
        NO_CHECKPOINT
    }

    private final Reason reason;

    /** With what to tell the user. */
    public BackupException(Reason reason, String message) {
        super(message);
        this.reason = reason;
    }

    /** With what to tell the user, and what it comes from. */
    public BackupException(Reason reason, String message, Throwable cause) {
        super(message, cause);
        this.reason = reason;
    }

    /** {@return what is wrong} */
    public Reason reason() {
        return reason;
    }
}
