package io.stave;

/**
 * Thrown when a store is used after {@link Stave#close()}. The call had no effect.
 *
 * @since 0.1
 */
public final class StoreClosedException extends StaveException {
    private static final long serialVersionUID = 1L;

    /** Creates the exception. */
    public StoreClosedException() {
        super("The store is closed; the call had no effect. Reopen the store to use it.", null);
    }
}
