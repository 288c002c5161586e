package io.stave;

/**
 * Thrown when a transaction cannot complete a {@link DurableQueue.Lease}: another consumer has taken the element after
 * the timeout, or the lease has already been completed or released. If a commit throws it, nothing was written.
 *
 * @since 0.10
 */
public final class LeaseLostException extends StaveException {
    private static final long serialVersionUID = 1L;

    LeaseLostException(String queue, long id) {
        super(
                "The lease of element " + id + " of the queue '" + queue + "' has ended: it was completed or released,"
                        + " or another consumer took the element after its timeout. If the work takes longer, choose a"
                        + " longer timeout.",
                null);
    }
}
