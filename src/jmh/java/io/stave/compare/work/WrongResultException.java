package io.stave.compare.work;

/** Thrown when a peer returns data that was never put, or loses data that it must keep. */
public final class WrongResultException extends RuntimeException {
    private static final long serialVersionUID = 1;

    public WrongResultException(String message) {
        super(message);
    }
}
