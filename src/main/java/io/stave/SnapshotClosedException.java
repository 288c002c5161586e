package io.stave;

/**
 * Thrown when a snapshot or one of its cursors is used after {@link Snapshot#close()}, or a cursor is used after it was
 * closed itself. The call had no effect.
 *
 * @since 0.1
 */
public final class SnapshotClosedException extends StaveException {
    private static final long serialVersionUID = 1L;

    /** Creates the exception. */
    public SnapshotClosedException() {
        super("The snapshot or its cursor is closed; the call had no effect. Open a new one to continue.", null);
    }
}
