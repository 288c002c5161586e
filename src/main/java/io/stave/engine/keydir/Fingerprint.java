package io.stave.engine.keydir;

/**
 * The 96-bit keyed hash that represents a key.
 *
 * <p>Mutable, so that a thread can reuse one instance. Not thread-safe.
 */
public final class Fingerprint {

    /** The bits that select the stripe and slot, and by which slots are ordered. */
    public long high;

    /** The remaining bits, compared for equality only. */
    public int low;

    public Fingerprint() {}

    @Override
    public String toString() {
        return String.format("%016x%08x", high, low);
    }
}
