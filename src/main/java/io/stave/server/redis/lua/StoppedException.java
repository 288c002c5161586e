package io.stave.server.redis.lua;

/** Ends a script that has reached a limit, or was stopped from outside. No script can catch it. */
public final class StoppedException extends RuntimeException {

    private static final long serialVersionUID = 1;

    /** Creates it. */
    public StoppedException(String message) {
        super(message, null, false, false);
    }
}
