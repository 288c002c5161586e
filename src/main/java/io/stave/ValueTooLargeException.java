package io.stave;

import org.jspecify.annotations.Nullable;

/**
 * Thrown when a value is too large to be returned as an array or a buffer.
 *
 * @since 0.1
 */
public final class ValueTooLargeException extends StaveException {
    private static final long serialVersionUID = 1L;

    private final long length;
    private final transient @Nullable Change change;

    /**
     * Creates the exception.
     *
     * @param length the length of the value, in bytes
     */
    public ValueTooLargeException(long length) {
        super("the value has " + length + " bytes, more than an array can hold. Read it with openReader(key).", null);
        this.length = length;
        this.change = null;
    }

    /**
     * Reports a change whose value does not fit into the heap.
     *
     * @param length the length of the value, in bytes
     * @param change the change, without its value
     * @since 0.4
     */
    public ValueTooLargeException(long length, Change change) {
        super(
                "the value of version " + change.version() + " has " + length
                        + " bytes, which do not fit into the heap."
                        + " Read it with openReader(exception.change().key()); the cursor continues with the next change.",
                null);
        this.length = length;
        this.change = change;
    }

    /**
     * {@return the change that a {@link Changes.Cursor} could not return, without its value, or null for other calls}
     *
     * @since 0.4
     */
    public @Nullable Change change() {
        return change;
    }

    /** {@return the length of the value in bytes} */
    public long length() {
        return length;
    }
}
