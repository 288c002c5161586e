package io.stave;

import java.time.Instant;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * What was done last to a key, as {@link Changes} show it: a put or a delete. The arrays are the caller's own.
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
     * Wraps what was done, without copying.
     *
     * @param key the key
     * @param version the version of the write
     * @param deleted whether the key is absent from then on
     * @param value the value; null if the key was deleted, or values are not asked for
     * @param expiry from when on the key is absent without another change, or null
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

    /** {@return whether the key was deleted, or had a value that has expired and is gone} */
    public boolean deleted() {
        return deleted;
    }

    /** {@return the value; null if the key was deleted, or after {@link Changes#keysOnly()}} */
    public byte @Nullable [] value() {
        return value;
    }

    /**
     * {@return from when on the key is absent, which may be past; null if the value never expires} No other change says
     * so when that time comes.
     */
    public @Nullable Instant expiry() {
        return expiry;
    }

    /** {@return lengths and version; the contents are left out, for they may be secret or large} */
    @Override
    public String toString() {
        return "Change[key=" + key.length + " bytes, version=" + version
                + (deleted ? ", deleted" : "")
                + (value == null ? "" : ", value=" + value.length + " bytes")
                + (expiry == null ? "]" : ", expiry=" + expiry + "]");
    }
}
