package io.stave.server.redis.resp;

import io.stave.server.service.ServiceException;
import io.stave.server.util.AccessException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;

/**
 * ErrorLines as error lines. The first word tells clients what to do: they send a command again after {@code TRYAGAIN}
 * and {@code LOADING}, so those say that nothing was changed.
 */
public final class ErrorLines {

    private static final Logger LOG = System.getLogger("io.stave");

    private ErrorLines() {}

    public static String line(Throwable failure) {
        Throwable cause = ServiceException.cause(failure);
        if (cause instanceof ServiceException known) {
            String word =
                    switch (known.reason()) {
                        case BUSY -> "TRYAGAIN ";
                        case UNAVAILABLE -> "LOADING ";
                        case DISK_FULL -> "MISCONF ";
                        case QUOTA_EXCEEDED -> "OOM ";
                        case CROSS_SLOT -> "CROSSSLOT ";
                        default -> "ERR ";
                    };
            return word + known.getMessage();
        }
        if (cause instanceof ReplyException) {
            return String.valueOf(cause.getMessage());
        }
        if (cause instanceof AccessException) {
            return "NOPERM " + cause.getMessage();
        }
        LOG.log(Level.ERROR, "a command of the Redis protocol has failed", cause);
        return "ERR internal error, see the log of the server";
    }

    /** Whether one command alone may be to blame for it, and those sent with it would be carried out without it. */
    public static boolean isOfOne(Throwable failure) {
        return ServiceException.cause(failure) instanceof ServiceException known
                && switch (known.reason()) {
                    case BUSY, UNAVAILABLE, OUTCOME_UNKNOWN, MOVED -> false;
                    default -> true;
                };
    }
}
