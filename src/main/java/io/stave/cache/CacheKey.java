package io.stave.cache;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * An immutable representation of an application key, created by {@link CacheKeys}. Two instances are equal if the
 * original keys were.
 */
final class CacheKey {
    private final byte[] id;
    private final byte[] serialized;
    private final @Nullable Object copy;
    private final int hash;

    /** {@code copy} is non-null only for an opaque key, and is never shared with the application. */
    CacheKey(byte[] id, byte[] serialized, @Nullable Object copy) {
        this.id = id;
        this.serialized = serialized;
        this.copy = copy;
        this.hash = copy == null ? Arrays.hashCode(id) : copy.hashCode();
    }

    /** The key in the store. Keys with the same ID are equal, but equal opaque keys may have different IDs. */
    byte[] id() {
        return id;
    }

    /** The bytes to store with the value so that the key can be restored. Empty if not needed. */
    byte[] serialized() {
        return serialized;
    }

    /** Whether only the key's own {@code equals} can compare it. */
    boolean isOpaque() {
        return copy != null;
    }

    /** Returns an equal key without the serialized bytes, for keeping on the heap. */
    CacheKey stripped() {
        return new CacheKey(id, CacheKeys.NOT_SERIALIZED, copy);
    }

    @Override
    public boolean equals(@Nullable Object other) {
        if (!(other instanceof CacheKey that)) {
            return false;
        } else if (copy == null || that.copy == null) {
            return Arrays.equals(id, that.id);
        }
        // Check both directions, because a Date can equal a Timestamp that does not equal it.
        return copy.equals(that.copy) && that.copy.equals(copy);
    }

    @Override
    public int hashCode() {
        return hash;
    }
}
