package io.stave;

/**
 * Some changes behind a version are not known any more: a merge has dropped deletes, or the version is of another
 * store. To go on, read what there is, in a {@link Snapshot} for example, and follow the changes behind its version.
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
                "Changes behind version " + version + " may be missing: " + why
                        + ". Read the store again, in a snapshot, and go on behind the version of that.",
                null);
        this.version = version;
    }

    /** {@return the version behind which changes were asked for} */
    public long version() {
        return version;
    }
}
