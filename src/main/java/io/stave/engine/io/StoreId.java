package io.stave.engine.io;

import java.nio.ByteBuffer;
import java.util.HexFormat;

/**
 * The identity of a store: 128 random bits, generated at creation and written into every file header.
 *
 * <p>It also seeds the checksums ({@link ChecksumMask}), so data from one store fails verification in another.
 *
 * @param high the first eight bytes on disk, little-endian
 * @param low the last eight bytes on disk, little-endian
 */
public record StoreId(long high, long low) {

    public static final int LENGTH = 8 + 8;

    public static StoreId random() {
        ByteBuffer random = RandomBytes.next(2 * Long.BYTES);
        return new StoreId(random.getLong(), random.getLong());
    }

    /** Reads an id at absolute position {@code at} of a little-endian buffer. */
    public static StoreId get(ByteBuffer source, int at) {
        return new StoreId(source.getLong(at), source.getLong(at + 8));
    }

    /** Writes this id at absolute position {@code at} of a little-endian buffer. */
    public void put(ByteBuffer target, int at) {
        target.putLong(at, high).putLong(at + 8, low);
    }

    /**
     * Written by hand, like hashCode, because the generated methods are bootstrapped on first use, which would slow
     * down open.
     */
    @Override
    public boolean equals(Object other) {
        return other instanceof StoreId id && id.high == high && id.low == low;
    }

    @Override
    public int hashCode() {
        return Long.hashCode(high ^ low);
    }

    /** Returns the on-disk bytes as 32 hex digits. */
    @Override
    public String toString() {
        HexFormat hex = HexFormat.of();
        return hex.toHexDigits(Long.reverseBytes(high)) + hex.toHexDigits(Long.reverseBytes(low));
    }
}
