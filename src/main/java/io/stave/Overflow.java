package io.stave;

/**
 * What an asynchronous write does when {@link Options#asyncBytes()} bytes are already in flight.
 *
 * @since 0.1
 */
public enum Overflow {
    /**
     * The call blocks until there is room. An interrupt does not end the wait, and the interrupt flag is preserved. On
     * the thread that completes futures, which must never block, this behaves like {@link #REFUSE}.
     */
    BLOCK,

    /** The call throws {@link StoreBusyException} immediately and writes nothing. */
    REFUSE
}
