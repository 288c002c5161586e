package io.stave.engine.format.segment;

/**
 * A 64-bit digest of a segment, folded over the stored checksums of its records and sync markers in file order.
 *
 * <p>Each step is a bijection of the state and injective in the checksum, so any changed, lost, added or moved record
 * changes the digest, unless two changes cancel out (probability 2<sup>-64</sup>). It costs two instructions per
 * record, since the checksums are computed anyway. The appender and the scanner each compute it, and agree if they saw
 * the same records.
 */
public final class Digest {

    private static final long MULTIPLIER = 0x9E3779B97F4A7C15L;

    private long state;

    /** Creates the digest of an empty segment. */
    public Digest(long segmentId) {
        this.state = step(segmentId, (int) (segmentId >>> 32));
    }

    /** Continues a digest from an earlier {@link #value}. */
    static Digest resume(long value) {
        Digest digest = new Digest(0);
        digest.state = value;
        return digest;
    }

    /** Adds the stored (masked) checksum of the next record or sync marker. */
    public void add(int storedChecksum) {
        state = step(state, storedChecksum);
    }

    public long value() {
        return state;
    }

    void set(Digest other) {
        state = other.state;
    }

    private static long step(long state, int checksum) {
        long z = (state ^ (checksum & 0xFFFFFFFFL)) * MULTIPLIER;
        return z ^ (z >>> 32);
    }
}
