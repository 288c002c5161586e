package io.stave.cache;

import io.stave.Codec;
import io.stave.Stave;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * What a cache keeps, for how long, and in which form. Immutable: each setter returns a changed copy.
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

    /** {@return no expiry, no limit, and values of the classes of the JDK alone} */
    public static CacheOptions defaults() {
        return DEFAULTS;
    }

    /** {@return how long after it was put a value expires, or null for never; default null} */
    public @Nullable Duration timeToLive() {
        return timeToLive;
    }

    /**
     * Has values expire. Where JCache has an {@code ExpiryPolicy}, this is for what that lets live for ever.
     *
     * @param timeToLive more than zero
     * @return a copy with this setting
     */
    public CacheOptions timeToLive(Duration timeToLive) {
        if (timeToLive.isZero() || timeToLive.isNegative()) {
            throw new IllegalArgumentException("a time to live must be more than zero: " + timeToLive);
        }
        return new CacheOptions(timeToLive, maxBytes, classes, codec);
    }

    /** {@return how many bytes the keys and values of the cache may have together; default no limit} */
    public long maxBytes() {
        return maxBytes;
    }

    /**
     * Limits the cache: beyond it, what was not read or put for longest goes first. Each entry then takes about 150
     * bytes of the heap beside its key, and the first use reads what the cache held before. The disk space is that of a
     * store with as many bytes, garbage included.
     *
     * @param maxBytes more than zero
     * @return a copy with this setting
     */
    public CacheOptions maxBytes(long maxBytes) {
        if (maxBytes <= 0) {
            throw new IllegalArgumentException("a cache of " + maxBytes + " bytes holds nothing");
        }
        return new CacheOptions(timeToLive, maxBytes, classes, codec);
    }

    /** {@return which classes are read besides those of the JDK; default none} */
    public String classes() {
        return classes;
    }

    /**
     * Allows classes of the application. Values are kept as Java serializes them, and whoever can write the files of
     * the store, or a backup of it, could have any class of the application made when they are read. So only strings,
     * numbers, dates, collections and the like are, and what is named here. To put anything else throws
     * {@link IllegalArgumentException}.
     *
     * @param classes patterns as {@link java.io.ObjectInputFilter.Config#createFilter} has them, separated by
     *     semicolons: {@code com.shop.Price;com.shop.orders.*}
     * @return a copy with this setting
     */
    public CacheOptions classes(String classes) {
        return new CacheOptions(timeToLive, maxBytes, Objects.requireNonNull(classes, "classes"), codec);
    }

    /** {@return what turns values into bytes, or null for Java's serialization; default null} */
    public @Nullable Codec<Object> codec() {
        return codec;
    }

    /**
     * Keeps values in another form than Java's, such as JSON.
     *
     * @param codec is never given null, which the cache keeps by itself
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
