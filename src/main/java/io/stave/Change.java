package io.stave;

import java.time.Instant;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A put or delete reported by {@link Changes}. The caller owns the arrays.
 *
 * @since 0.2
 */
public final class Change {
    private final byte[] key;
    private final long version;
    private final boolean deleted;
    private final byte @Nullable [] value;
    private final @Nullable Instant expiry;

    /**
     * Creates a change without copying the arrays.
     *
     * @param key the key
     * @param version the version of the write
     * @param deleted whether the write removed the key
     * @param value the value, or null if the key was deleted or values were not requested
     * @param expiry the instant at which the value expires, or null if it never does
     */
    public Change(byte[] key, long version, boolean deleted, byte @Nullable [] value, @Nullable Instant expiry) {
        this.key = Objects.requireNonNull(key, "key");
        this.version = version;
        this.deleted = deleted;
        this.value = value;
        this.expiry = expiry;
    }

    /** {@return the key} */
    public byte[] key() {
        return key;
    }

    /** {@return the version of the write} */
    public long version() {
        return version;
    }

    /** {@return whether the key was deleted, or its value has expired and been discarded} */
    public boolean deleted() {
        return deleted;
    }

    /** {@return the value, or null for a delete or with {@link Changes#keysOnly()}} */
    public byte @Nullable [] value() {
        return value;
    }

    /**
     * {@return the instant at which the value expires, possibly in the past, or null if it never does} No further
     * change is reported when it expires, except for a delete once the file of a blob is removed.
     */
    public @Nullable Instant expiry() {
        return expiry;
    }

    /** {@return the lengths and version, omitting the contents, which may be sensitive or large} */
    @Override
    public String toString() {
        return "Change[key=" + key.length + " bytes, version=" + version
                + (deleted ? ", deleted" : "")
                + (value == null ? "" : ", value=" + value.length + " bytes")
                + (expiry == null ? "]" : ", expiry=" + expiry + "]");
    }
}
