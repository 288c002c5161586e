package io.stave;

/**
 * Some changes after a version are no longer known: a merge has dropped deletes, or the version is from another store
 * or another history of this one. To recover, read the store in a {@link Snapshot}, and follow the changes after its
 * version.
 *
 * @since 0.2
 */
public final class ChangesLostException extends StaveException {
    private static final long serialVersionUID = 1L;

    private final long version;

    /**
     * Says which.
     *
     * @param version the version behind which changes were asked for
     * @param why what became of them
     */
    public ChangesLostException(long version, String why) {
        super(
                "Changes after version " + version + " may be missing: " + why
                        + ". Read the store again in a snapshot, and continue after its version.",
                null);
        this.version = version;
    }

    /** {@return the version behind which changes were asked for} */
    public long version() {
        return version;
    }
}
