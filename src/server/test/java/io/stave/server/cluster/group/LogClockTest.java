package io.stave.server.cluster.group;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.cluster.group.LogClock.Stamp;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class LogClockTest {

    private long now = 5_000;
    private final LogClock clock = new LogClock(() -> TimeUnit.MILLISECONDS.toNanos(now));

    private Stamp begin() {
        return present(clock.begin());
    }

    private static <T> T present(T value) {
        assertNotNull(value);
        return value;
    }

    @Test
    void onlyTheLeaderTimestampsWrites() {
        assertNull(clock.begin());
        clock.becomeLeader(1_000);
        assertTrue(begin().entryTime() > 1_001, "leaves room for the timestamp of a hand-off");
        clock.becomeFollower();
        assertNull(clock.begin());
    }

    /** An applied entry does not show whether the leader's clock had stopped before it. */
    @Test
    void clockAgreesWithTheLeaderAsOfItsLastReport() {
        clock.applied(1_000);
        assertEquals(Long.MIN_VALUE, clock.reportedAt());
        clock.onLeaderTime(2_000);
        now += 700;
        clock.applied(2_500);
        assertEquals(now - 700, clock.reportedAt());
        clock.becomeLeader(2_500);
        assertEquals(now, clock.reportedAt());
    }

    /** The node was isolated for a while and used its own clock. */
    @Test
    void newLeaderDiscardsTheSkewedTimeItUsedWhileIsolated() {
        clock.applied(1_000);
        clock.advanceTo(3_600_000);
        assertEquals(3_600_000, clock.safeEntryTime());
        clock.becomeLeader(1_000);
        clock.advanceTo(2_000);
        assertEquals(2_000, begin().entryTime());
    }

    /** Otherwise a hand-off accepted in the meantime would look newer than the next write. */
    @Test
    void logTimeFollowingTheWallClockDoesNotPauseForPendingWrites() {
        clock.becomeLeader(1_000);
        Stamp unused = begin();
        now += 2_000;
        clock.advanceTo(3_002);
        assertEquals(3_002, begin().entryTime());
    }

    @Test
    void logTimeAdvancesWithTheMonotonicClock() {
        clock.becomeLeader(1_000);
        long before = clock.millis();
        now += 700;
        assertEquals(before + 700, clock.millis());
    }

    @Test
    void delayedWriteKeepsItsFullTtlAfterAcknowledgement() {
        clock.becomeLeader(1_000);
        Stamp lock = begin();
        long expiry = lock.after(1_000);
        now += 30_000;
        Stamp next = begin();
        assertTrue(next.entryTime() < expiry, "the lock must not expire while its write is pending");
        clock.end(lock);
        clock.end(next);
        now += 1_000 + 80;
        assertTrue(clock.entryTime() < expiry, "the TTL should allow for a slow response");
        now += 2 * LogClock.SLACK_MILLIS;
        assertTrue(clock.entryTime() >= expiry, "the lock should expire soon after its TTL");
    }

    @Test
    void followerStartedLongBeforeTheLeaderDoesNotExpireKeysEarly() {
        clock.applied(1_000);
        now += 30_000; // log time stands still meanwhile
        clock.applied(1_002);
        long expiry = 1_002 + LogClock.SLACK_MILLIS + 1_000;
        now += 1_000;
        assertTrue(clock.safeEntryTime() < expiry);
        now += LogClock.SLACK_MILLIS;
        assertTrue(clock.safeEntryTime() >= expiry);
    }

    /** Otherwise a lock would expire early in a mostly idle cluster. */
    @Test
    void logTimePausesForAPendingWriteEvenIfTheClockIsNotRead() {
        clock.becomeLeader(1_000);
        Stamp lock = begin();
        now += 30_000;
        clock.end(lock);
        assertEquals(lock.after(LogClock.WAIT_MILLIS), clock.millis());
    }

    @Test
    void logTimeResumesOnlyAfterAllPendingWritesComplete() {
        clock.becomeLeader(1_000);
        Stamp first = begin();
        Stamp second = begin();
        clock.end(second);
        now += 1_000;
        long stopped = clock.millis();
        now += 1_000;
        assertEquals(stopped, clock.millis());
        clock.end(first);
        now += 100;
        assertEquals(stopped + 100, clock.millis());
    }

    @Test
    void newLeaderContinuesFromThePreviousLeadersLogTime() {
        clock.applied(1_000);
        clock.onLeaderTime(61_000);
        now += 2_000;
        clock.becomeLeader(1_000);
        assertEquals(63_000, clock.millis());
        clock.onLeaderTime(1_000_000);
        assertEquals(63_000, clock.millis(), "a leader ignores times from other nodes");
    }

    /** The old leader paused log time for a write after this node last received its time. */
    @Test
    void newLeaderDoesNotExpireDelayedWritesEarly() {
        clock.onLeaderTime(1_000);
        now += 900;
        clock.applied(1_000 - LogClock.SLACK_MILLIS); // acknowledged up to the slack after its timestamp
        now += 100;
        clock.becomeLeader(0);
        assertEquals(1_000 + LogClock.WAIT_MILLIS + 100, clock.millis());
    }

    @Test
    void slowWriteCountsAsInFlightUntilLeadershipChanges() {
        clock.becomeLeader(1_000);
        Stamp lock = begin();
        assertFalse(clock.isLate(lock));
        now += LogClock.WAIT_MILLIS + 1;
        assertTrue(clock.isLate(lock));
        assertTrue(clock.isInFlight(lock));
        clock.becomeFollower();
        clock.becomeLeader(1_000);
        assertFalse(clock.isInFlight(lock));
    }

    @Test
    void logTimeIsNeverEarlierThanTheLastAppliedEntry() {
        clock.onLeaderTime(1_000);
        clock.applied(9_000);
        clock.becomeLeader(9_000);
        assertTrue(begin().entryTime() >= 9_000);
    }
}
