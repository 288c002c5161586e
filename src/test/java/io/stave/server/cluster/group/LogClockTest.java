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
    void onlyWhoLeadsSaysWhenAWriteTakesEffect() {
        assertNull(clock.begin());
        clock.lead(1_000);
        assertTrue(begin().ofEntry() > 1_001, "a write that a node took alone may come between");
        clock.follow();
        assertNull(clock.begin());
    }

    /** The node was alone for a while, and went by its own clock. */
    @Test
    void aTimeOfDayThatWasWrongIsNotTakenIntoTheLead() {
        clock.applied(1_000);
        clock.reach(3_600_000);
        assertEquals(3_600_000, clock.surelyReached());
        clock.lead(1_000);
        clock.reach(2_000);
        assertEquals(2_000, begin().ofEntry());
    }

    /** Else a write that a node took alone meanwhile would look newer than the next one. */
    @Test
    void aLogThatKeepsUpWithTheTimeOfDayDoesNotStopForAWrite() {
        clock.lead(1_000);
        Stamp unused = begin();
        now += 2_000;
        clock.reach(3_002);
        assertEquals(3_002, begin().ofEntry());
    }

    @Test
    void timeGoesOnByTheMonotonicClock() {
        clock.lead(1_000);
        long before = clock.millis();
        now += 700;
        assertEquals(before + 700, clock.millis());
    }

    @Test
    void aKeyLivesForItsLifetimeAfterTheAcknowledgementThoughThatHadToWait() {
        clock.lead(1_000);
        Stamp lock = begin();
        long expiry = lock.after(1_000);
        now += 30_000;
        Stamp next = begin();
        assertTrue(next.ofEntry() < expiry, "who comes while it waits does not get it");
        clock.end(lock);
        clock.end(next);
        now += 1_000 + 80;
        assertTrue(clock.ofEntry() < expiry, "also if the answer takes a while");
        now += 2 * LogClock.SLACK_MILLIS;
        assertTrue(clock.ofEntry() >= expiry, "and gone soon after");
    }

    @Test
    void aNodeThatStartedLongBeforeTheLeaderSeesNoKeyExpireEarly() {
        clock.applied(1_000);
        now += 30_000; // in which the time of the log stands still
        clock.applied(1_002);
        long expiry = 1_002 + LogClock.SLACK_MILLIS + 1_000;
        now += 1_000;
        assertTrue(clock.surelyReached() < expiry);
        now += LogClock.SLACK_MILLIS;
        assertTrue(clock.surelyReached() >= expiry);
    }

    /** Or a lock would be over before its time in a cluster with little to do. */
    @Test
    void timeStopsForAWriteThoughNobodyLooksMeanwhile() {
        clock.lead(1_000);
        Stamp lock = begin();
        now += 30_000;
        clock.end(lock);
        assertEquals(lock.after(LogClock.WAIT_MILLIS), clock.millis());
    }

    @Test
    void writesThatEndInAnotherOrderStopTimeOnlyWhileOneWaits() {
        clock.lead(1_000);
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
    void aNewLeaderGoesOnWithTheTimeOfTheLast() {
        clock.applied(1_000);
        clock.heard(61_000);
        now += 2_000;
        clock.lead(1_000);
        assertEquals(63_000, clock.millis());
        clock.heard(1_000_000);
        assertEquals(63_000, clock.millis(), "who leads listens to nobody");
    }

    /** The leader has stopped its time for a write, and this node has heard of it before. */
    @Test
    void aNewLeaderLetsNothingExpireEarlyThatTheLastHasWaitedFor() {
        clock.heard(1_000);
        now += 900;
        clock.applied(1_000 - LogClock.SLACK_MILLIS); // acknowledged when its time was up to the slack later
        now += 100;
        clock.lead(0);
        assertEquals(1_000 + LogClock.WAIT_MILLIS + 100, clock.millis());
    }

    @Test
    void aLateWriteIsUnderWayAsLongAsThisNodeLeads() {
        clock.lead(1_000);
        Stamp lock = begin();
        assertFalse(clock.isLate(lock));
        now += LogClock.WAIT_MILLIS + 1;
        assertTrue(clock.isLate(lock));
        assertTrue(clock.isUnderWay(lock));
        clock.follow();
        clock.lead(1_000);
        assertFalse(clock.isUnderWay(lock));
    }

    @Test
    void timeIsNeverBehindWhatWasApplied() {
        clock.heard(1_000);
        clock.applied(9_000);
        clock.lead(9_000);
        assertTrue(begin().ofEntry() >= 9_000);
    }
}
