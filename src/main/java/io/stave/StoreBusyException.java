package io.stave;

/**
 * Thrown when an asynchronous write is rejected because {@link Options#asyncBytes()} bytes are already in flight.
 * Nothing was written, and the call can be retried shortly.
 *
 * <p>This happens if the write specified {@link Overflow#REFUSE}, or was made on the thread that completes futures.
 * That thread is the one that frees capacity, so it can never wait for it.
 *
 * @since 0.1
 */
public final class StoreBusyException extends StaveException {
    private static final long serialVersionUID = 1L;

    private final long underWay;
    private final long limit;

    /**
     * Creates the exception.
     *
     * @param underWay bytes of asynchronous writes in flight
     * @param limit the value of {@link Options#asyncBytes()}
     */
    public StoreBusyException(long underWay, long limit) {
        super(
                "Asynchronous write refused: " + underWay + " bytes are already in flight and the limit is " + limit
                        + ". Try again later, use Overflow.BLOCK, or raise Options.asyncBytes.",
                null);
        this.underWay = underWay;
        this.limit = limit;
    }

    /** {@return the bytes of asynchronous writes that were in flight} */
    public long underWay() {
        return underWay;
    }

    /** {@return the maximum bytes allowed in flight} */
    public long limit() {
        return limit;
    }
}
