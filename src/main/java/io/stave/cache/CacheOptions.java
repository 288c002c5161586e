package io.stave.cache;

import io.stave.Codec;
import io.stave.Stave;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The expiry, size limit and serialization settings of a cache. Immutable: each setter returns a modified copy.
 *
 * <pre>{@code
 * CacheOptions.defaults().timeToLive(Duration.ofMinutes(10)).maxBytes(100 << 20).classes("com.shop.*")
 * }</pre>
 *
 * @since 0.3
 */
public final class CacheOptions {
    private static final CacheOptions DEFAULTS = new CacheOptions(null, Long.MAX_VALUE, "", null);

    private final @Nullable Duration timeToLive;
    private final long maxBytes;
    private final String classes;
    private final @Nullable Codec<Object> codec;

    private CacheOptions(@Nullable Duration timeToLive, long maxBytes, String classes, @Nullable Codec<Object> codec) {
        this.timeToLive = timeToLive;
        this.maxBytes = maxBytes;
        this.classes = classes;
        this.codec = codec;
    }

    /** {@return the default options: no expiry, no size limit, and only JDK classes allowed} */
    public static CacheOptions defaults() {
        return DEFAULTS;
    }

    /** {@return the time after a put at which a value expires, or null (the default) for no expiry} */
    public @Nullable Duration timeToLive() {
        return timeToLive;
    }

    /**
     * Sets the time to live of values. In JCache, it applies only to entries that the {@code ExpiryPolicy} makes
     * eternal.
     *
     * @param timeToLive a positive duration
     * @return a copy with this setting
     */
    public CacheOptions timeToLive(Duration timeToLive) {
        if (timeToLive.isZero() || timeToLive.isNegative()) {
            throw new IllegalArgumentException("timeToLive must be positive: " + timeToLive);
        }
        return new CacheOptions(timeToLive, maxBytes, classes, codec);
    }

    /** {@return the maximum total size of keys and values in bytes; unlimited by default} */
    public long maxBytes() {
        return maxBytes;
    }

    /**
     * Limits the total size of keys and values. Above the limit, the least recently used entries are evicted. After a
     * restart, recency is initialized from write order. An entry that exceeds the limit by itself is not cached.
     *
     * <p>With a limit, each entry takes about 200 bytes of heap plus its key, and opening the cache scans its entries.
     * Garbage on disk does not count toward the limit.
     *
     * @param maxBytes a positive number of bytes
     * @return a copy with this setting
     */
    public CacheOptions maxBytes(long maxBytes) {
        if (maxBytes <= 0) {
            throw new IllegalArgumentException("maxBytes must be positive: " + maxBytes);
        }
        return new CacheOptions(timeToLive, maxBytes, classes, codec);
    }

    /** {@return the patterns for classes that may be deserialized in addition to the JDK's; empty by default} */
    public String classes() {
        return classes;
    }

    /**
     * Allows application classes in the cache. Values use Java serialization, which can run code planted in the store's
     * files or in a backup. By default, only the JDK's data classes are therefore allowed: strings, numbers, dates,
     * collections and the like. Putting anything else throws {@link IllegalArgumentException}.
     *
     * @param classes {@link java.io.ObjectInputFilter.Config#createFilter} patterns, separated by semicolons or commas:
     *     {@code com.shop.Price} for a class, {@code com.shop.*} for a package, {@code com.shop.**} to include its
     *     subpackages, and a leading {@code !} to reject. The first match wins
     * @return a copy with this setting
     */
    public CacheOptions classes(String classes) {
        return new CacheOptions(timeToLive, maxBytes, Objects.requireNonNull(classes, "classes"), codec);
    }

    /** {@return the codec for values, or null (the default) for Java serialization} */
    public @Nullable Codec<Object> codec() {
        return codec;
    }

    /**
     * Sets a codec to use for values instead of Java serialization, for example JSON.
     *
     * @param codec the codec; it is never passed null, which the cache encodes itself
     * @return a copy with this setting
     * @see Stave#typed
     */
    public CacheOptions codec(Codec<Object> codec) {
        return new CacheOptions(timeToLive, maxBytes, classes, Objects.requireNonNull(codec, "codec"));
    }

    @Override
    public String toString() {
        return "CacheOptions[timeToLive=" + timeToLive + ", maxBytes=" + maxBytes + ", classes=" + classes + ", codec="
                + codec + "]";
    }
}
