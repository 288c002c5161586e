package io.stave.cache;

import static io.stave.cache.StoredEntry.NEVER;

import io.stave.WriteOptions;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The expiry settings for an entry that is about to be written.
 *
 * @param options the write options
 * @param expiry the record's expiry, by the system clock
 * @param deadline when the entry expires unless a read extends its life; see {@link StoredEntry}
 */
record Lifetime(WriteOptions options, long expiry, long deadline) {
    private static final Lifetime ETERNAL = new Lifetime(CacheSpace.UNSYNCED, NEVER, NEVER);

    /** Expires by the store's clock; never if the duration is null. */
    static Lifetime fixed(@Nullable Duration duration) {
        long expiry = after(System.currentTimeMillis(), duration);
        return duration == null || expiry == NEVER
                ? ETERNAL
                : new Lifetime(CacheSpace.UNSYNCED.timeToLive(duration), expiry, NEVER);
    }

    /** Leaves a margin of one more duration, so that reads rewrite the value at most once per duration. */
    static Lifetime extensible(@Nullable Duration duration) {
        long deadline = after(System.currentTimeMillis(), duration);
        return until(after(deadline, duration), deadline);
    }

    static Lifetime remainderOf(StoredEntry entry) {
        return until(entry.expiry(), entry.deadline());
    }

    private static Lifetime until(long expiry, long deadline) {
        return new Lifetime(
                CacheSpace.UNSYNCED.expiry(expiry == NEVER ? null : Instant.ofEpochMilli(expiry)), expiry, deadline);
    }

    private static long after(long start, @Nullable Duration duration) {
        long millis = duration == null ? NEVER : TimeUnit.MILLISECONDS.convert(duration);
        return millis >= NEVER - start ? NEVER : start + millis;
    }
}
