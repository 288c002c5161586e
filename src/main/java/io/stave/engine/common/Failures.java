package io.stave.engine.common;

import io.stave.CorruptionException;
import io.stave.StaveException;
import io.stave.StoreFullException;
import io.stave.StoreIOException;
import io.stave.engine.io.FileErrors;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.io.LockLostException;
import io.stave.engine.io.NoSpaceException;
import java.io.IOException;

/** Translates low-level failures into the exceptions that a caller of the public API sees. */
public final class Failures {

    private static final String ADVICE =
            " The partial output was deleted. Free disk space there, or choose another directory.";

    private Failures() {}

    /**
     * A failed fsync or a lost lock stops the store (I8). A full disk becomes a {@link StoreFullException}, and
     * anything else an I/O exception that names the operation.
     *
     * @param doing the operation, as a clause such as "appending to …"
     */
    public static StaveException translate(String doing, IOException e, BackgroundErrorHandler errorHandler) {
        if (e instanceof ForceFailedException || e instanceof LockLostException) {
            return errorHandler.stop(e);
        }
        return e instanceof NoSpaceException ? new StoreFullException(doing, e) : other(doing, e);
    }

    /** Translates a failure outside the store, in an operation that cleans up its partial output. */
    public static StaveException translate(String doing, IOException e) {
        return e instanceof NoSpaceException ? new StoreFullException(doing, ADVICE, e) : other(doing, e);
    }

    /** Returns the same damage with a remedy that fits the caller's situation. */
    public static CorruptionException withAdvice(CorruptionException damage, String advice) {
        return new CorruptionException(
                damage.file(), damage.offset(), damage.expected(), damage.actual(), advice, damage);
    }

    private static StoreIOException other(String doing, IOException e) {
        return new StoreIOException(doing + " failed: " + FileErrors.describe(e), e);
    }
}
