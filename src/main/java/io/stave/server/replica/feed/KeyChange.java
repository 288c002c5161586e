package io.stave.server.replica.feed;

import io.stave.server.service.ChangedKeys.ChangedKey;
import io.stave.server.service.Key;
import io.stave.server.service.Value;
import org.jspecify.annotations.Nullable;

/**
 * What was done to a key.
 *
 * @param place orders the changes of a slot, and is what a {@link Position} has
 * @param version by which clients know it; often the same
 * @param deleted whether the key is absent from then on
 * @param expiry in milliseconds since 1970, or {@link Value#NEVER}
 * @param value what the key has got, if that is known here
 */
public record KeyChange(
        Key key,
        long place,
        long version,
        boolean deleted,
        long expiry,
        @Nullable Value value) {

    /** What a change takes in memory beside its key, about. */
    private static final int OVERHEAD = 100;

    /** A change without its value. */
    public KeyChange(Key key, long place, long version, boolean deleted, long expiry) {
        this(key, place, version, deleted, expiry, null);
    }

    /** The same with its expiry by another clock, which is ahead by so many milliseconds. */
    public KeyChange expiresLater(long millis) {
        return expiry == Value.NEVER || millis == 0
                ? this
                : new KeyChange(key, place, version, deleted, expiry + millis);
    }

    /** How many bytes it takes in memory, about. */
    public long bytes() {
        return OVERHEAD + key.stored().length;
    }

    /** The same without the bytes of its value, which is too long. */
    public KeyChange withoutBytes() {
        return new KeyChange(key, place, version, deleted, expiry, value == null ? null : value.withoutBytes());
    }

    /** As clients see it. */
    public ChangedKey shown(int prefixLength) {
        return new ChangedKey(Key.ofStored(key.stored(), prefixLength).bytes(), version, deleted, expiry, value);
    }
}
