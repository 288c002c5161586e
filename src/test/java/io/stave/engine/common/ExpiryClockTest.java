package io.stave.engine.common;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.WriteOptions;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.support.TestClock;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** Tests the clock used for expiry, including clock jumps and extreme timestamps. */
class ExpiryClockTest {

    private static final WriteOptions DEFAULTS = WriteOptions.defaults();

    private final TestClock wall = new TestClock(1_000_000);
    private final AtomicLong nanos = new AtomicLong(Long.MAX_VALUE - 5_000_000);
    private final ExpiryClock guarded = new ExpiryClock(wall, true, nanos::get);
    private final ExpiryClock userClock = new ExpiryClock(wall, false, nanos::get);

    private void pass(long millis) {
        wall.advance(millis);
        nanos.addAndGet(millis * 1_000_000);
    }

    @Test
    void expiryClockFollowsWallClockThatDoesNotJump() {
        pass(7000);
        assertEquals(1_007_000, guarded.now());
        assertEquals(1_007_000, guarded.forDropping());
    }

    @Test
    void forwardClockJumpHidesExpiredValuesButDeletesNone() {
        wall.advance(365L * 24 * 3600 * 1000);
        assertTrue(guarded.expired(1_000_001));
        assertEquals(1_000_000, guarded.forDropping());
        pass(500);
        assertEquals(1_000_500, guarded.forDropping());
        wall.set(1_000_500);
        assertFalse(guarded.expired(1_000_501));
        assertEquals(1_000_500, guarded.forDropping());
    }

    @Test
    void backwardClockJumpDeletesNoValueEarly() {
        pass(1000);
        wall.set(400_000);
        assertEquals(400_000, guarded.now());
        assertEquals(400_000, guarded.forDropping());
        pass(1000);
        assertEquals(401_000, guarded.forDropping());
    }

    @Test
    void userSuppliedClockIsNotCheckedForJumps() {
        wall.set(Long.MAX_VALUE);
        assertEquals(Long.MAX_VALUE, userClock.forDropping());
        wall.set(5);
        assertEquals(5, userClock.forDropping());
    }

    @Test
    void onlyTheSystemClockIsCheckedForJumps() {
        assertTrue(ExpiryClock.isSystem(InstantSource.system()));
        assertTrue(ExpiryClock.isSystem(Clock.systemUTC()));
        assertTrue(ExpiryClock.isSystem(Clock.systemDefaultZone()));
        assertTrue(ExpiryClock.isSystem(Clock.system(ZoneId.of("Asia/Tokyo"))));
        assertFalse(ExpiryClock.isSystem(Clock.fixed(Instant.EPOCH, ZoneOffset.UTC)));
        assertFalse(ExpiryClock.isSystem(Clock.offset(Clock.systemUTC(), Duration.ofDays(1))));
        assertFalse(ExpiryClock.isSystem(wall));
        assertFalse(ExpiryClock.isSystem(Instant::now));
    }

    @Test
    void valueExpiresAtItsExpiryMillisecond() {
        assertFalse(userClock.expired(1_000_001));
        assertTrue(userClock.expired(1_000_000));
        assertTrue(userClock.expired(Long.MIN_VALUE));
        assertFalse(userClock.expired(Long.MAX_VALUE));
        assertFalse(userClock.expired(RecordFormat.NO_EXPIRY));
    }

    @Test
    void timeToLiveCountsFromNowAndRoundsUp() {
        assertEquals(RecordFormat.NO_EXPIRY, userClock.expiry(DEFAULTS));
        assertEquals(1_000_001, userClock.expiry(DEFAULTS.timeToLive(Duration.ofNanos(1))));
        assertEquals(1_000_001, userClock.expiry(DEFAULTS.timeToLive(Duration.ofMillis(1))));
        assertEquals(1_000_002, userClock.expiry(DEFAULTS.timeToLive(Duration.ofNanos(1_000_001))));
        assertEquals(1_060_000, userClock.expiry(DEFAULTS.timeToLive(Duration.ofMinutes(1))));
    }

    @Test
    void overflowingTimeToLiveLastsForever() {
        for (Duration duration : new Duration[] {
            Duration.ofSeconds(Long.MAX_VALUE, 999_999_999),
            Duration.ofMillis(Long.MAX_VALUE),
            Duration.ofMillis(Long.MAX_VALUE).plusNanos(1),
            Duration.ofMillis(Long.MAX_VALUE - 1_000_000 + 1)
        }) {
            assertEquals(Long.MAX_VALUE, userClock.expiry(DEFAULTS.timeToLive(duration)));
        }
        assertEquals(
                Long.MAX_VALUE - 1,
                userClock.expiry(DEFAULTS.timeToLive(Duration.ofMillis(Long.MAX_VALUE - 1_000_000 - 1))));
    }

    @Test
    void expiryTimesAreRoundedDownAndClamped() {
        assertEquals(5, ExpiryClock.millis(Instant.ofEpochMilli(5).plusNanos(999_999)));
        assertEquals(-5, ExpiryClock.millis(Instant.ofEpochMilli(-5)));
        assertEquals(Long.MAX_VALUE, ExpiryClock.millis(Instant.MAX));
        assertEquals(Long.MIN_VALUE, ExpiryClock.millis(Instant.MIN));
        assertEquals(RecordFormat.NO_EXPIRY, ExpiryClock.millis(null));
    }

    /** In a record, zero means no expiry, so no instant or sum may map to it. */
    @Test
    void unixEpochIsAValidExpiry() {
        assertEquals(-1, ExpiryClock.millis(Instant.EPOCH));
        wall.set(-1000);
        assertEquals(-1, userClock.expiry(DEFAULTS.timeToLive(Duration.ofSeconds(1))));
    }

    @Test
    void storedExpiryConvertsBackToInstant() {
        assertEquals(Instant.ofEpochMilli(77), ExpiryClock.instant(77));
        assertNull(ExpiryClock.instant(RecordFormat.NO_EXPIRY));
        assertEquals(Long.MAX_VALUE, ExpiryClock.millis(ExpiryClock.instant(Long.MAX_VALUE)));
    }

    @Test
    void laterOfExpiryAndTimeToLiveCallsOverridesTheOther() {
        WriteOptions instant = DEFAULTS.timeToLive(Duration.ofDays(1)).expiry(Instant.ofEpochMilli(9));
        assertEquals(9, userClock.expiry(instant));
        assertEquals(1_000_003, userClock.expiry(instant.timeToLive(Duration.ofMillis(3))));
    }
}
