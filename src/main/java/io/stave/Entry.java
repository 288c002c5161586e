package io.stave;

import io.stave.internal.Constants;
import java.time.Instant;
import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A key and its value, with the value's version and optional expiry. Entries are equal if their contents are.
 *
 * <p>The arrays are never copied: the holder of the entry owns them, and must not modify them while the entry is in a
 * set or is the key of a map. {@link Stave#getEntry(byte[])} returns fresh arrays.
 *
 * @since 0.1
 */
public final class Entry {
    private final byte[] key;
    private final byte[] value;
    private final long version;
    private final @Nullable Instant expiry;

    /**
     * Creates an entry that never expires, without copying the arrays.
     *
     * @param key the key
     * @param value the value
     * @param version the version of the write, at least 1
     * @throws IllegalArgumentException if the version is less than 1
     */
    public Entry(byte[] key, byte[] value, long version) {
        this(key, value, version, null);
    }

    /**
     * Creates an entry without copying the arrays.
     *
     * @param key the key
     * @param value the value
     * @param version the version of the write, at least 1
     * @param expiry the instant at which the value expires, or null if it never does
     * @throws IllegalArgumentException if the version is less than 1
     */
    public Entry(byte[] key, byte[] value, long version, @Nullable Instant expiry) {
        this.key = Objects.requireNonNull(key, "key");
        this.value = Objects.requireNonNull(value, "value");
        if (version <= Constants.NO_VERSION) {
            throw new IllegalArgumentException("version must be at least 1: " + version);
        }
        this.version = version;
        this.expiry = expiry;
    }

    /** {@return the key; the same array on each call} */
    public byte[] key() {
        return key;
    }

    /** {@return the value; the same array on each call} */
    public byte[] value() {
        return value;
    }

    /** {@return the version of the write, for use with {@link Stave#compareAndSet(byte[], long, byte[])}} */
    public long version() {
        return version;
    }

    /**
     * {@return the instant at which the value expires, with millisecond precision, or null if it never does} Use
     * {@link Stave#setExpiry(byte[], Instant)} to change it.
     */
    public @Nullable Instant expiry() {
        return expiry;
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Entry that
                && version == that.version
                && Objects.equals(expiry, that.expiry)
                && Arrays.equals(key, that.key)
                && Arrays.equals(value, that.value);
    }

    @Override
    public int hashCode() {
        return 31 * (31 * Objects.hash(version, expiry) + Arrays.hashCode(key)) + Arrays.hashCode(value);
    }

    /** {@return the lengths, version and expiry, omitting the contents, which may be sensitive or large} */
    @Override
    public String toString() {
        return "Entry[key=" + key.length + " bytes, value=" + value.length + " bytes, version=" + version
                + (expiry == null ? "]" : ", expiry=" + expiry + "]");
    }
}
