package io.stave.engine.io;

/**
 * Binds a checksum to its position. The 32-bit mask is derived from the file type, store id, file id and offset, and is
 * XORed into the stored checksum.
 *
 * <p>Bytes copied anywhere else, within a store or between stores, fail verification. A stale record, or a record
 * embedded in a value, is therefore never accepted. For messages of equal length, the XOR is equivalent to a different
 * initial CRC value, but can be applied after the CRC is computed.
 */
public final class ChecksumMask {

    private static final long GOLDEN = 0x9E3779B97F4A7C15L;

    private ChecksumMask() {}

    /** Returns the per-file seed for {@link #at}. */
    public static long seed(long magic, StoreId storeId, long fileId) {
        return mix(mix(mix(mix(magic) ^ storeId.high()) ^ storeId.low()) ^ fileId);
    }

    /** Returns the mask for data that starts at {@code offset}. */
    public static int at(long seed, long offset) {
        return (int) mix(seed + offset * GOLDEN);
    }

    /**
     * Stafford's variant 13 of the MurmurHash3 64-bit finalizer, as in SplitMix64. It is a bijection with full
     * avalanche.
     */
    private static long mix(long bits) {
        long z = bits;
        z = (z ^ (z >>> 30)) * 0xBF58476D1CE4E5B9L;
        z = (z ^ (z >>> 27)) * 0x94D049BB133111EBL;
        return z ^ (z >>> 31);
    }
}
