package io.stave.engine.format.hint;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * A Bloom filter over the 64-bit key fingerprints of one segment.
 *
 * <p>This is the split block Bloom filter of Apache Parquet ("Parquet Bloom Filter" in its format documentation). A key
 * sets one bit in each of the eight 32-bit words of a 256-bit block, so a probe touches one cache line. At 12 bits per
 * key, the false positive rate is about 1 in 160. Fingerprints are keyed with the store's secret, so a filter is
 * meaningless to another store.
 *
 * <p>Built by a single thread, and immutable once loaded.
 */
public final class KeyFilter {

    private static final int WORDS = 8;
    static final int BLOCK_LENGTH = WORDS * 4;
    private static final int BITS_PER_KEY = 12;

    /** The maximum size, enough for 22 million keys. Beyond that the false positive rate rises. */
    static final int MAX_LENGTH = 32 * 1024 * 1024;

    /** The odd multipliers from the Parquet specification. */
    private static final int[] SALT = {
        0x47B6137B, 0x44974D91, 0x8824AD5B, 0xA2B7289D, 0x705495C7, 0x2DF1424B, 0x9EFC4947, 0x5C6BFB31
    };

    private final ByteBuffer words;
    private final long blocks;

    /** Wraps {@code words}, which must hold whole blocks from 0 to its limit. */
    KeyFilter(ByteBuffer words) {
        this.words = words.order(ByteOrder.LITTLE_ENDIAN);
        this.blocks = words.limit() / BLOCK_LENGTH;
    }

    /** Returns an empty filter sized for {@code keys}. */
    static KeyFilter forKeys(long keys) {
        return new KeyFilter(ByteBuffer.allocate(length(keys)));
    }

    static boolean isValidLength(long length) {
        return length >= BLOCK_LENGTH && length <= MAX_LENGTH && length % BLOCK_LENGTH == 0;
    }

    private static int length(long keys) {
        long bits = Math.max(1, Math.min(keys, MAX_LENGTH)) * BITS_PER_KEY;
        long length = (bits + BLOCK_LENGTH * 8 - 1) / (BLOCK_LENGTH * 8) * BLOCK_LENGTH;
        return (int) Math.min(length, MAX_LENGTH);
    }

    public void add(long fingerprint) {
        int block = block(fingerprint, blocks);
        for (int i = 0; i < WORDS; i += 2) {
            int at = block + 4 * i;
            long bits = Integer.toUnsignedLong(bit(fingerprint, i)) | (long) bit(fingerprint, i + 1) << Integer.SIZE;
            words.putLong(at, words.getLong(at) | bits);
        }
    }

    /** Returns false if the segment definitely has no key with this fingerprint. */
    public boolean mayContain(long fingerprint) {
        int block = block(fingerprint, blocks);
        for (int i = 0; i < WORDS; i++) {
            if ((words.getInt(block + 4 * i) & bit(fingerprint, i)) == 0) {
                return false;
            }
        }
        return true;
    }

    /** The size in bytes. */
    public int length() {
        return words.limit();
    }

    ByteBuffer words() {
        return words.duplicate().order(ByteOrder.LITTLE_ENDIAN);
    }

    /** The upper 32 bits select the block, and the lower 32 the bits within it. */
    static int block(long fingerprint, long blocks) {
        return (int) (((fingerprint >>> 32) * blocks) >>> 32) * BLOCK_LENGTH;
    }

    private static int bit(long fingerprint, int word) {
        return 1 << (((int) fingerprint * SALT[word]) >>> 27);
    }
}
