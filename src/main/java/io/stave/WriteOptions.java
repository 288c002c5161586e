package io.stave;

import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Per-write settings that override the store's {@link Options}. Immutable and thread-safe: each setter returns a
 * modified copy, and one instance can be used for any number of writes.
 *
 * <pre>{@code
 * static final WriteOptions CACHED = WriteOptions.defaults().durability(Durability.OS).timeToLive(Duration.ofHours(1));
 * }</pre>
 *
 * @since 0.1
 */
public final class WriteOptions {
    private static final WriteOptions DEFAULTS = new WriteOptions(null, Overflow.BLOCK, null, null, false);

    private final @Nullable Durability durability;
    private final Overflow overflow;
    private final @Nullable Duration timeToLive;
    private final @Nullable Instant expiry;
    private final boolean keepExpiry;

    private WriteOptions(
            @Nullable Durability durability,
            Overflow overflow,
            @Nullable Duration timeToLive,
            @Nullable Instant expiry,
            boolean keepExpiry) {
        this.durability = durability;
        this.overflow = overflow;
        this.timeToLive = timeToLive;
        this.expiry = expiry;
        this.keepExpiry = keepExpiry;
    }

    /** {@return the default options: the store's durability, {@link Overflow#BLOCK} and no expiry} */
    public static WriteOptions defaults() {
        return DEFAULTS;
    }

    /** {@return the requested durability, or null, the default, to use the store's {@link Options#durability()}} */
    public @Nullable Durability durability() {
        return durability;
    }

    /**
     * Overrides the store's durability. A weaker write does not delay stronger ones, and a stronger write also makes
     * all earlier writes durable.
     *
     * @param durability the durability of this write
     * @return a copy with this setting
     */
    public WriteOptions durability(Durability durability) {
        return new WriteOptions(
                Objects.requireNonNull(durability, "durability"), overflow, timeToLive, expiry, keepExpiry);
    }

    /** {@return what an asynchronous write does when too many bytes are in flight; default {@link Overflow#BLOCK}} */
    public Overflow overflow() {
        return overflow;
    }

    /**
     * Sets what an asynchronous write does when {@link Options#asyncBytes()} bytes are already in flight. Synchronous
     * writes ignore this setting, since they block their own thread.
     *
     * @param overflow whether to block or to fail
     * @return a copy with this setting
     */
    public WriteOptions overflow(Overflow overflow) {
        return new WriteOptions(
                durability, Objects.requireNonNull(overflow, "overflow"), timeToLive, expiry, keepExpiry);
    }

    /** {@return the time to live of a put, or null, the default, if none is set} */
    public @Nullable Duration timeToLive() {
        return timeToLive;
    }

    /**
     * Makes a put expire the given time after the call, by {@link Options#clock()}. An expired key behaves as if it had
     * been deleted. Replaces any {@link #expiry(Instant)} set earlier. Deletes ignore this setting.
     *
     * @param timeToLive a positive duration, rounded up to milliseconds. If the expiry would overflow, the value never
     *     expires
     * @return a copy with this setting
     * @throws IllegalArgumentException if the duration is zero or negative
     */
    public WriteOptions timeToLive(Duration timeToLive) {
        if (timeToLive.isZero() || timeToLive.isNegative()) {
            throw new IllegalArgumentException("time to live must be positive: " + timeToLive);
        }
        return new WriteOptions(durability, overflow, timeToLive, null, keepExpiry);
    }

    /** {@return the instant at which a put expires, or null, the default, if none is set} */
    public @Nullable Instant expiry() {
        return expiry;
    }

    /**
     * Makes a put expire at the given instant, by {@link Options#clock()}. An expired key behaves as if it had been
     * deleted. Replaces any {@link #timeToLive(Duration)} set earlier. Deletes ignore this setting.
     *
     * @param expiry the instant, rounded down to milliseconds, or null to never expire, as in {@link Entry#expiry()}.
     *     With an instant in the past, the put is never visible but still overwrites the previous value
     * @return a copy with this setting
     */
    public WriteOptions expiry(@Nullable Instant expiry) {
        return new WriteOptions(durability, overflow, null, expiry, keepExpiry);
    }

    /** {@return whether a put preserves the key's current expiry; default false} */
    public boolean keepExpiry() {
        return keepExpiry;
    }

    /**
     * Makes a put preserve the key's current expiry, or its lack of one. The {@link #timeToLive(Duration)} or
     * {@link #expiry(Instant)} of these options then applies only if the key is absent. For example,
     * {@code timeToLive(Duration.ofHours(1)).keepExpiry(true)} gives a counter that expires one hour after its first
     * increment.
     *
     * <p>This requires reading the key's record, also in a batch and in {@code putAsync}.
     *
     * @param keepExpiry whether to preserve the expiry
     * @return a copy with this setting
     * @since 0.2
     */
    public WriteOptions keepExpiry(boolean keepExpiry) {
        return new WriteOptions(durability, overflow, timeToLive, expiry, keepExpiry);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof WriteOptions that
                && Objects.equals(durability, that.durability)
                && overflow == that.overflow
                && Objects.equals(timeToLive, that.timeToLive)
                && Objects.equals(expiry, that.expiry)
                && keepExpiry == that.keepExpiry;
    }

    @Override
    public int hashCode() {
        return Objects.hash(durability, overflow, timeToLive, expiry, keepExpiry);
    }

    @Override
    public String toString() {
        return "WriteOptions[durability=" + (durability == null ? "the store's" : durability) + ", overflow=" + overflow
                + (timeToLive == null ? "" : ", timeToLive=" + timeToLive)
                + (expiry == null ? "" : ", expiry=" + expiry)
                + (keepExpiry ? ", keepExpiry]" : "]");
    }
}
