package io.stave.server.access;

/** Thrown when a request is not authenticated or not authorized. */
public final class AccessException extends RuntimeException {

    private static final long serialVersionUID = 1;

    private final boolean known;

    AccessException(boolean known, String message) {
        super(message, null, false, false);
        this.known = known;
    }

    /** {@return whether the token is valid but lacks permission, as opposed to missing or unknown} */
    public boolean known() {
        return known;
    }
}
