package io.stave.server.redis.resp;

import io.stave.server.access.AccessException;
import io.stave.server.service.HashCommand;
import io.stave.server.service.ServiceException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;

/**
 * Maps exceptions to Redis error replies. Clients act on the error code and retry after {@code TRYAGAIN} and
 * {@code LOADING}, so those codes are used only when nothing was changed.
 */
public final class RedisErrors {

    private static final Logger LOG = System.getLogger("io.stave");

    private RedisErrors() {}

    public static String line(Throwable failure) {
        Throwable cause = ServiceException.cause(failure);
        if (cause instanceof ServiceException known) {
            String word = switch (known.reason()) {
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
        LOG.log(Level.ERROR, "Redis command failed", cause);
        return "ERR internal error, see the server log";
    }

    /** Returns whether the reply for a failure tells the client to retry. */
    public static boolean invitesRetry(Throwable failure) {
        Throwable cause = ServiceException.cause(failure);
        return cause instanceof ServiceException known
                ? known.invitesRetry()
                : cause instanceof ReplyException
                        && String.valueOf(cause.getMessage()).startsWith("TRYAGAIN ");
    }

    /**
     * Returns whether a batch may have failed because of a single command, so that the others would succeed without it.
     */
    public static boolean mayBeCausedByOneCommand(Throwable failure) {
        return ServiceException.cause(failure) instanceof ServiceException known
                && switch (known.reason()) {
                    case UNAVAILABLE -> HashCommand.isUnsupported(known); // otherwise each would wait for a leader
                    case OUTCOME_UNKNOWN, MOVED -> false;
                    default -> true;
                };
    }
}
