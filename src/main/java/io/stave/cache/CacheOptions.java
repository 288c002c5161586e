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
     * Limits the size of the cache. Beyond it, the least recently used entries are evicted; after a restart, the least
     * recently written. An entry that alone exceeds the limit is not cached. Each entry takes about 200 bytes of heap
     * in addition to its key, and opening the cache scans its entries. The limit does not include garbage on disk.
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
     * Allows classes of the application. Values use Java serialization, which can run code planted in the store's files
     * or in a backup. By default, only the JDK's data classes are therefore allowed: strings, numbers, dates,
     * collections and the like. Putting anything else throws {@link IllegalArgumentException}.
     *
     * @param classes patterns of {@link java.io.ObjectInputFilter.Config#createFilter}, separated by semicolons or
     *     commas: {@code com.shop.Price} for a class, {@code com.shop.*} for a package, {@code com.shop.**} to include
     *     its subpackages, and a leading {@code !} to reject. The first match decides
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
