package io.stave.engine.common;

import io.stave.StaveException;
import io.stave.StoreFullException;
import io.stave.StoreIOException;
import io.stave.engine.io.FileErrors;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.io.LockLostException;
import io.stave.engine.io.NoSpaceException;
import java.io.IOException;

/**
 * Translates an {@link IOException} of the package {@code io.stave.engine.io} into the exception for the caller of the
 * store.
 */
public final class Failures {

    private static final String ADVICE =
            " What was written is deleted again. Free disk space there, or choose another directory.";

    private Failures() {}

    /**
     * A failed force stops the store (I8), and so does a lock that another process may have. A full disk is a
     * {@link StoreFullException}. Anything else names what was being done.
     *
     * @param doing what was being done, as a clause: "appending to …"
     */
    public static StaveException translate(String doing, IOException e, BackgroundErrorHandler health) {
        if (e instanceof ForceFailedException || e instanceof LockLostException) {
            return health.stop(e);
        }
        return e instanceof NoSpaceException ? new StoreFullException(doing, e) : other(doing, e);
    }

    /** The same for work beside the store, whose failure leaves nothing behind. */
    public static StaveException translate(String doing, IOException e) {
        return e instanceof NoSpaceException ? new StoreFullException(doing, ADVICE, e) : other(doing, e);
    }

    private static StoreIOException other(String doing, IOException e) {
        return new StoreIOException(doing + " failed: " + FileErrors.describe(e), e);
    }
}
