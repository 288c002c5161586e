package io.stave.server.redis.lua;

/** Aborts a script that has reached a limit or was killed. Scripts cannot catch it. */
public final class StoppedException extends RuntimeException {

    private static final long serialVersionUID = 1;

    public StoppedException(String message) {
        super(message, null, false, false);
    }
}
