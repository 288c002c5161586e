package io.stave.engine.common;

import io.stave.WriteOptions;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.lock.Platform;
import io.stave.engine.spi.RetainingClock;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The clock for expiry, in epoch milliseconds. A value is visible while the time is before its expiry.
 *
 * <p>It provides two times. {@link #now()} is the clock's reading and determines what readers see; if it is wrong,
 * correcting it loses nothing. {@link #forDropping()} determines what is discarded permanently. To be safe against a
 * system clock that jumps forward, it never exceeds the time at open plus the monotonic time elapsed since. A
 * user-supplied clock is always trusted, and a {@link RetainingClock} can delay discarding.
 */
public final class ExpiryClock {

    private final InstantSource clock;
    private final boolean guarded;
    private final LongSupplier nanos;
    private final long openedMillis;
    private final long openedNanos;
    private final AtomicLong latestDropping = new AtomicLong(Long.MIN_VALUE);

    /**
     * Creates a clock that starts now.
     *
     * @param guarded whether to detect forward jumps of {@code clock} with the monotonic {@code nanos}
     */
    ExpiryClock(InstantSource clock, boolean guarded, LongSupplier nanos) {
        this.clock = clock;
        this.guarded = guarded;
        this.nanos = nanos;
        this.openedMillis = clock.millis();
        this.openedNanos = nanos.getAsLong();
    }

    /** Creates the clock for a store that is being opened. */
    public static ExpiryClock of(InstantSource clock) {
        return new ExpiryClock(clock, isSystem(clock), Platform::nanoTime);
    }

    /** Whether this is the system clock, in any time zone. */
    static boolean isSystem(InstantSource clock) {
        return clock.equals(InstantSource.system())
                || clock.getClass().equals(Clock.systemUTC().getClass());
    }

    /** Whether {@link #forDropping} is protected against clock jumps. */
    public boolean guarded() {
        return guarded;
    }

    /** The time that determines whether values are visible. */
    public long now() {
        return clock.millis();
    }

    /** Whether a value with this expiry, or {@link RecordFormat#NO_EXPIRY}, has expired. */
    public boolean expired(long expiry) {
        return expiry != RecordFormat.NO_EXPIRY && now() >= expiry;
    }

    /** The time that determines whether values may be discarded; never later than {@link #now()}. */
    public long forDropping() {
        long time = mayDropAt(now());
        for (long seen = latestDropping.get(); seen < time && !latestDropping.compareAndSet(seen, time); ) {
            seen = latestDropping.get();
        }
        return time;
    }

    /** The highest time that {@link #forDropping} has returned. */
    public long latestDropping() {
        return latestDropping.get();
    }

    private long mayDropAt(long now) {
        if (clock instanceof RetainingClock retaining) {
            return Math.min(
                    now, retaining.retainsAfter()); // read second, because it is lowered before the time advances
        }
        return guarded
                ? Math.min(now, openedMillis + TimeUnit.NANOSECONDS.toMillis(nanos.getAsLong() - openedNanos))
                : now;
    }

    /** Returns the expiry of a put with these options, or {@link RecordFormat#NO_EXPIRY}. */
    public long expiry(WriteOptions writeOptions) {
        return writeOptions.timeToLive() == null ? millis(writeOptions.expiry()) : expiry(writeOptions, now());
    }

    /** Returns the expiry of a put whose time to live starts at {@code from}. */
    public long expiry(WriteOptions writeOptions, long from) {
        Duration timeToLive = writeOptions.timeToLive();
        return timeToLive == null ? millis(writeOptions.expiry()) : storable(sum(from, ceil(timeToLive)));
    }

    /** Converts an instant to the stored expiry, rounding down and clamping to the representable range. */
    public static long millis(@Nullable Instant expiry) {
        if (expiry == null) {
            return RecordFormat.NO_EXPIRY;
        }
        try {
            return storable(expiry.toEpochMilli());
        } catch (ArithmeticException e) {
            return expiry.isBefore(Instant.EPOCH) ? Long.MIN_VALUE : Long.MAX_VALUE;
        }
    }

    /** The inverse of {@link #millis}. */
    public static @Nullable Instant instant(long expiry) {
        return expiry == RecordFormat.NO_EXPIRY ? null : Instant.ofEpochMilli(expiry);
    }

    /** Maps 0, which is reserved for "no expiry", to the millisecond before. */
    private static long storable(long millis) {
        return millis == RecordFormat.NO_EXPIRY ? -1 : millis;
    }

    /** Rounds up, so that no duration becomes 0. */
    private static long ceil(Duration duration) {
        try {
            long whole = duration.toMillis();
            return duration.minusMillis(whole).isZero() ? whole : sum(whole, 1);
        } catch (ArithmeticException e) {
            return Long.MAX_VALUE;
        }
    }

    /** Adds a positive number, saturating on overflow. */
    private static long sum(long any, long positive) {
        long sum = any + positive;
        return sum < any ? Long.MAX_VALUE : sum;
    }
}
