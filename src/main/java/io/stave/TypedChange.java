package io.stave;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * A {@link Change} of a {@link TypedStave}, with its key and value decoded.
 *
 * @param key the key
 * @param version the version of the write
 * @param deleted whether the key was deleted, or its value has expired and is gone
 * @param value the value; null if the key was deleted, or after {@link TypedChanges#keysOnly()}
 * @param expiry when the value expires, or null if it never does. No further change is reported at that time
 * @param <K> the type of the key
 * @param <V> the type of the value
 * @since 0.4
 */
public record TypedChange<K, V>(
        K key,
        long version,
        boolean deleted,
        @Nullable V value,
        @Nullable Instant expiry) {

    /** {@return the version and expiry; key and value are omitted because they may be secret or large} */
    @Override
    public String toString() {
        return "TypedChange[version=" + version + (deleted ? ", deleted" : "")
                + (expiry == null ? "]" : ", expiry=" + expiry + "]");
    }
}
