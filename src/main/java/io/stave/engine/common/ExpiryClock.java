package io.stave.engine.common;

import io.stave.WriteOptions;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.io.RetainingClock;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The time by which values expire, in epoch milliseconds. A value is visible while the time is before its expiry.
 *
 * <p>There are two times. {@link #now()} is what the clock says, and decides what readers see; if it is wrong it can be
 * corrected, and nothing is lost. {@link #forDropping()} decides what is dropped for good. It does not follow a system
 * clock that is set ahead: it is never later than the time at the open plus the time that has passed since. A clock of
 * the user is always believed, and a {@link RetainingClock} may hold the dropping back.
 */
public final class ExpiryClock {

    private final InstantSource clock;
    private final boolean guarded;
    private final LongSupplier nanos;
    private final long openedMillis;
    private final long openedNanos;

    /**
     * Creates a clock that starts now.
     *
     * @param guarded whether a jump ahead of {@code clock} is noticed by {@code nanos}, which nobody can set
     */
    ExpiryClock(InstantSource clock, boolean guarded, LongSupplier nanos) {
        this.clock = clock;
        this.guarded = guarded;
        this.nanos = nanos;
        this.openedMillis = clock.millis();
        this.openedNanos = nanos.getAsLong();
    }

    /** The clock of a store that is being opened. */
    public static ExpiryClock of(InstantSource clock) {
        return new ExpiryClock(clock, isSystem(clock), System::nanoTime);
    }

    /** Whether this is the clock of the system, in any zone. */
    static boolean isSystem(InstantSource clock) {
        return clock.equals(InstantSource.system())
                || clock.getClass().equals(Clock.systemUTC().getClass());
    }

    /** Whether {@link #forDropping} is guarded against jumps of the clock. */
    public boolean guarded() {
        return guarded;
    }

    /** The time that decides whether values are visible. */
    public long now() {
        return clock.millis();
    }

    /** Whether a value with this expiry, or {@link RecordFormat#NO_EXPIRY}, has expired. */
    public boolean expired(long expiry) {
        return expiry != RecordFormat.NO_EXPIRY && now() >= expiry;
    }

    /** The time that decides whether values may be dropped; never later than {@link #now()}. */
    public long forDropping() {
        long now = now();
        if (clock instanceof RetainingClock retaining) {
            return Math.min(now, retaining.retainsAfter()); // read second, for it is lowered before the time goes on
        }
        return guarded
                ? Math.min(now, openedMillis + TimeUnit.NANOSECONDS.toMillis(nanos.getAsLong() - openedNanos))
                : now;
    }

    /** The expiry of a put with these options, or {@link RecordFormat#NO_EXPIRY}. */
    public long expiry(WriteOptions how) {
        return how.timeToLive() == null ? millis(how.expiry()) : expiry(how, now());
    }

    /** The same, if the time to live begins at {@code from}. */
    public long expiry(WriteOptions how, long from) {
        Duration timeToLive = how.timeToLive();
        return timeToLive == null ? millis(how.expiry()) : storable(sum(from, ceil(timeToLive)));
    }

    /** An instant as records store it, rounded down. Instants outside of that range are moved to its limits. */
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

    /** The reverse of {@link #millis}. */
    public static @Nullable Instant instant(long expiry) {
        return expiry == RecordFormat.NO_EXPIRY ? null : Instant.ofEpochMilli(expiry);
    }

    /** 0 is taken, because it means that there is no expiry; the millisecond before it is used instead. */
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

    /** Adds a positive number; returns the largest number on overflow. */
    private static long sum(long any, long positive) {
        long sum = any + positive;
        return sum < any ? Long.MAX_VALUE : sum;
    }
}
