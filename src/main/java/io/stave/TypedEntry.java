package io.stave;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * An {@link Entry} of a {@link TypedStave}, with its key and value decoded.
 *
 * @param key the key
 * @param value the value
 * @param version the version of the write, for {@link TypedStave#compareAndSet(Object, long, Object)}
 * @param expiry when the value expires, or null if it never does
 * @param <K> the type of the key
 * @param <V> the type of the value
 * @since 0.4
 */
public record TypedEntry<K, V>(
        K key, V value, long version, @Nullable Instant expiry) {

    /** {@return the version and expiry; key and value are omitted because they may be secret or large} */
    @Override
    public String toString() {
        return "TypedEntry[version=" + version + (expiry == null ? "]" : ", expiry=" + expiry + "]");
    }
}
