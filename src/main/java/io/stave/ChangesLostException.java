package io.stave;

/**
 * Thrown when changes after a version are no longer available: a merge has dropped tombstones, or the version belongs
 * to another store or to a diverged history of this one. To recover, read the store through a {@link Snapshot} and
 * follow the changes after its version.
 *
 * @since 0.2
 */
public final class ChangesLostException extends StaveException {
    private static final long serialVersionUID = 1L;

    private final long version;

    /**
     * Creates the exception.
     *
     * @param version the version after which changes were requested
     * @param why the reason they are unavailable
     */
    public ChangesLostException(long version, String why) {
        super(
                "Changes after version " + version + " may be missing: " + why
                        + ". Read the store again from a snapshot. Take its token first, and resume from that.",
                null);
        this.version = version;
    }

    /** {@return the version after which changes were requested} */
    public long version() {
        return version;
    }
}
