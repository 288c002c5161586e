package io.stave.compare.work;

/** Thrown when a peer returns data that was never put, or loses data that it must keep. */
final class WrongResultException extends RuntimeException {
    private static final long serialVersionUID = 1;

    WrongResultException(String message) {
        super(message);
    }
}
