package io.stave;

/**
 * Thrown when an element of a {@link DurableQueue} is corrupt, or its codec cannot decode it. The cause says which. The
 * element stays in the store, and the queue continues with the next one.
 *
 * @since 0.10
 */
public final class UnreadableElementException extends StaveException {
    private static final long serialVersionUID = 1L;

    private final long id;

    UnreadableElementException(String queue, long id, Throwable cause) {
        super(
                "Element " + id + " of the queue '" + queue + "' cannot be read, so the queue continues with the next"
                        + " one. To remove it, complete its lease, or delete this exception's key() from the key space."
                        + " Cause: " + cause,
                cause);
        this.id = id;
    }

    /** {@return the element's key in the queue's {@link KeySpace}} */
    public byte[] key() {
        return Codec.LONG.encode(id);
    }
}
