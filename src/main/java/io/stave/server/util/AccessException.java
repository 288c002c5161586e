package io.stave.server.util;

/** A request that its sender may not make. */
public final class AccessException extends RuntimeException {

    private static final long serialVersionUID = 1;

    private final boolean known;

    AccessException(boolean known, String message) {
        super(message, null, false, false);
        this.known = known;
    }

    /** {@return whether a token was given and is right, so that another one is needed and not just one} */
    public boolean known() {
        return known;
    }
}
