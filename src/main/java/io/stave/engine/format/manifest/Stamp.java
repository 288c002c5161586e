package io.stave.engine.format.manifest;

/**
 * What the MANIFEST records of a segment's nonce, so that the header alone exposes a file of the same name from another
 * copy of the store (I21). A stamp is an {@code int}: the low 30 bits of the nonce, followed by two bits for its kind.
 *
 * <p>A <i>confirmed</i> stamp comes from the process that wrote the segment. An <i>adopted</i> one was read from a
 * segment of an older release, which may have been the wrong file already.
 */
public final class Stamp {
    /** The stamp of a segment whose nonce is not recorded. */
    public static final int NONE = 0;

    private static final int KIND_BITS = 2;
    private static final int ADOPTED = 1;
    private static final int CONFIRMED = 2;

    private Stamp() {}

    public static int confirmed(long nonce) {
        return (int) nonce << KIND_BITS | CONFIRMED;
    }

    public static int adopted(long nonce) {
        return (int) nonce << KIND_BITS | ADOPTED;
    }

    public static boolean isConfirmed(int stamp) {
        return (stamp & CONFIRMED) != 0;
    }

    /** Whether the stamp was made from another nonce. */
    public static boolean differs(int stamp, long nonce) {
        return stamp != NONE && stamp != confirmed(nonce) && stamp != adopted(nonce);
    }
}
