package io.stave.cache;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** An immutable form of an application's key, made by {@link CacheKeys}. Two are equal when the originals were. */
final class CacheKey {
    private final byte[] id;
    private final byte[] serialized;
    private final @Nullable Object copy;
    private final int hash;

    /** The copy is given only for an opaque key, and is not shared with the application. */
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

    /** The bytes to store with the value so that the key can be restored; empty if there is no need. */
    byte[] serialized() {
        return serialized;
    }

    /** Whether only the key's own {@code equals} can compare it. */
    boolean isOpaque() {
        return copy != null;
    }

    /** An equal key without the serialized bytes, to be kept on the heap. */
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
        // Both directions, because a Date claims to equal a Timestamp with other nanoseconds.
        return copy.equals(that.copy) && that.copy.equals(copy);
    }

    @Override
    public int hashCode() {
        return hash;
    }
}
