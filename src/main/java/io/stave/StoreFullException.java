package io.stave;

import java.io.IOException;
import java.util.Objects;
import java.util.OptionalLong;

/**
 * Thrown when there is not enough disk space for a write, or {@link Options#maxDiskBytes()} leaves none. The write was
 * rolled back completely, and the store accepts writes again as soon as space is available. Deletes, commits that
 * shrink the live data, and {@link Stave#merge()} have a reserve of their own, so they can be used to free space,
 * unless the hard links of a checkpoint hold it. The message then says so.
 *
 * @since 0.1
 */
public final class StoreFullException extends StaveException {
    private static final long serialVersionUID = 1L;
    private static final String ADVICE =
            " The write was undone. Free disk space, or delete keys and merge. If a delete was refused, merge, then retry it.";
    private static final long UNKNOWN = -1;

    private final long needed;
    private final long usable;

    /**
     * Reports a shortage that was detected before writing.
     *
     * @param file the file that has to grow, or the store
     * @param needed the bytes required
     * @param usable the bytes available, excluding the reserve
     */
    public StoreFullException(String file, long needed, long usable) {
        this(file, needed, usable, ADVICE);
    }

    /**
     * Reports a shortage that was detected before writing, and has a remedy of its own.
     *
     * @param file the file that has to grow, or the store
     * @param needed the bytes required
     * @param usable the bytes available, excluding the reserve
     * @param advice sentences with the outcome and the remedy, starting with a space
     * @since 0.7
     */
    public StoreFullException(String file, long needed, long usable, String advice) {
        super(file + ": no room for " + needed + " bytes, " + usable + " are usable." + advice, null);
        this.needed = needed;
        this.usable = usable;
    }

    /**
     * Reports a shortage that the operating system signaled.
     *
     * @param doing the operation and the file, as a clause such as "appending to …"
     * @param cause the operating system's error
     */
    public StoreFullException(String doing, IOException cause) {
        this(doing, ADVICE + " If the disk has space, check its free inodes ('df -i') and your quota.", cause);
    }

    /**
     * Reports a shortage outside the store that the operating system signaled.
     *
     * @param doing the operation and the file, as a clause
     * @param advice a sentence with the outcome and the remedy, starting with a space
     * @param cause the operating system's error
     */
    public StoreFullException(String doing, String advice, IOException cause) {
        super(doing + ": no room, " + cause.getMessage() + "." + advice, Objects.requireNonNull(cause, "cause"));
        this.needed = UNKNOWN;
        this.usable = UNKNOWN;
    }

    /** {@return the bytes that the write required, including the room to index and merge it, if known} */
    public OptionalLong needed() {
        return needed == UNKNOWN ? OptionalLong.empty() : OptionalLong.of(needed);
    }

    /** {@return the bytes that were available to it, without reserved space, if known} */
    public OptionalLong usable() {
        return usable == UNKNOWN ? OptionalLong.empty() : OptionalLong.of(usable);
    }
}
