package io.stave;

/**
 * Thrown when a snapshot has been invalidated because tracking the keys changed since it was opened exceeded its memory
 * limit. The store, its writers and other snapshots are unaffected. Open a new snapshot, and either close it sooner or
 * raise {@link Options#snapshotBytes(long)}.
 *
 * @since 0.1
 */
public final class SnapshotOverflowException extends StaveException {
    private static final long serialVersionUID = 1L;

    private final long version;
    private final long overwritten;
    private final long limit;

    /**
     * Creates the exception.
     *
     * @param version the version of the snapshot
     * @param overwritten the number of changed keys it was tracking
     * @param limit its memory limit in bytes
     */
    public SnapshotOverflowException(long version, long overwritten, long limit) {
        super(
                "The snapshot of version " + version + " is no longer valid: " + overwritten
                        + " keys were overwritten since it was opened, and tracking more would exceed its limit of "
                        + limit + " bytes. Writers are unaffected. Open a new snapshot, and close it sooner or raise"
                        + " Options.snapshotBytes. If it belongs to a transaction, that writes nothing.",
                null);
        this.version = version;
        this.overwritten = overwritten;
        this.limit = limit;
    }

    /** {@return the version of the snapshot} */
    public long version() {
        return version;
    }

    /** {@return the number of changed keys the snapshot was tracking} */
    public long overwritten() {
        return overwritten;
    }

    /** {@return the snapshot's memory limit in bytes} */
    public long limit() {
        return limit;
    }
}
