package io.stave.engine.format.manifest;

import io.stave.engine.io.RandomBytes;
import io.stave.engine.keydir.KeyHash;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * The 128-bit random key of a store's fingerprint hash, which prevents clients from crafting colliding keys. It never
 * changes and must not be logged, so {@link #toString} hides it.
 *
 * @param first the first eight bytes on disk, little-endian
 * @param second the last eight bytes on disk, little-endian
 */
public record StoreSecret(long first, long second) {

    public static StoreSecret random() {
        ByteBuffer random = RandomBytes.next(2 * Long.BYTES);
        return new StoreSecret(random.getLong(), random.getLong());
    }

    /** Returns the fingerprint hash with this key. */
    public KeyHash hash() {
        return new KeyHash(first, second);
    }

    /** Written by hand because on Java 17 the generated method leaks the class loader of an undeployed application. */
    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof StoreSecret that && first == that.first && second == that.second;
    }

    @Override
    public int hashCode() {
        return Long.hashCode(first ^ second);
    }

    @Override
    public String toString() {
        return "StoreSecret[hidden]";
    }
}
