package io.stave.server.replica.feed;

import io.stave.server.service.ChangedKeys.ChangedKey;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Value;
import org.jspecify.annotations.Nullable;

/**
 * One change to a key.
 *
 * @param place the change's position in the feed, which orders the changes within a hash slot and is what a
 *     {@link FeedPosition} stores
 * @param version the client-visible version, often equal to {@code place}
 * @param deleted whether the key is absent afterwards
 * @param expiry epoch milliseconds, or {@link Value#NEVER}
 * @param value the new value, if known
 */
public record KeyChange(
        NamespacedKey key,
        long place,
        long version,
        boolean deleted,
        long expiry,
        @Nullable Value value) {

    /** The approximate memory cost of a change, excluding its key. */
    private static final int OVERHEAD = 100;

    /** A change without its value. */
    public KeyChange(NamespacedKey key, long place, long version, boolean deleted, long expiry) {
        this(key, place, version, deleted, expiry, null);
    }

    /** Returns the change with its expiry shifted forward by {@code millis}. */
    public KeyChange expiresLater(long millis) {
        return expiry == Value.NEVER || millis == 0
                ? this
                : new KeyChange(key, place, version, deleted, expiry + millis);
    }

    /** The approximate memory cost in bytes. */
    public long bytes() {
        return (long) OVERHEAD + key.stored().length;
    }

    /** Returns the change without the bytes of its oversized value. */
    public KeyChange withoutBytes() {
        return new KeyChange(key, place, version, deleted, expiry, value == null ? null : value.withoutBytes());
    }

    /** Converts to the client-visible representation. */
    public ChangedKey toClientChange(int prefixLength) {
        return new ChangedKey(
                NamespacedKey.ofStored(key.stored(), prefixLength).bytes(), version, deleted, expiry, value);
    }
}
