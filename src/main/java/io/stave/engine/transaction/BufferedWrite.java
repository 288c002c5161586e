package io.stave.engine.transaction;

import io.stave.WriteOptions;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.internal.Constants;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** A write that an attempt has not committed yet. Writes of one key are equal, so a map needs no separate keys. */
final class BufferedWrite implements Comparable<BufferedWrite> {

    private final byte[] key;
    private byte @Nullable [] value;
    private WriteOptions expiry;

    /** The arrays are retained. */
    BufferedWrite(byte[] key, byte @Nullable [] value, WriteOptions expiry) {
        this.key = key;
        this.value = value;
        this.expiry = expiry;
    }

    static BufferedWrite delete(byte[] key) {
        return new BufferedWrite(key, null, WriteOptions.defaults());
    }

    byte[] key() {
        return key;
    }

    /** Null for a delete. */
    byte @Nullable [] value() {
        return value;
    }

    /** A time to live in these options starts at the commit. */
    WriteOptions expiry() {
        return expiry;
    }

    void replaceWith(BufferedWrite later) {
        value = later.value;
        expiry = later.expiry;
    }

    /** The size of its record, as a batch counts it. */
    int bytes() {
        int length = value == null ? 0 : value.length;
        boolean expires = expiry.timeToLive() != null || expiry.expiry() != null;
        return RecordFormat.length(
                key.length, length > Constants.MAX_VALUE_LENGTH ? BlobReference.LENGTH : length, expires);
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof BufferedWrite that && Arrays.equals(key, that.key);
    }

    /** {@code Arrays.hashCode} gives consecutive numbers only a few values. */
    @Override
    public int hashCode() {
        int hash = 0;
        for (byte each : key) {
            hash = (hash + each) * 0x9E3779B1;
        }
        return hash;
    }

    /** Keeps a map fast if hashes collide. */
    @Override
    public int compareTo(BufferedWrite other) {
        return Arrays.compare(key, other.key);
    }
}
