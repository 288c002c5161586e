package io.stave.engine.write;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.common.NanoClock;
import org.junit.jupiter.api.Test;

/**
 * Tests the group commit delay: a group waits briefly for writers that are likely to return, and stops waiting if they
 * do not.
 */
class CommitDelayTest {

    private static final long FORCE = 200_000;
    private static final long PAUSE = 1_000;

    private long now;
    private int pauses;
    private int coming;
    private int comingPerPause = 1;

    private final NanoClock clock = new NanoClock() {
        @Override
        public long nanos() {
            return now;
        }

        @Override
        public void sleep(long nanos) {
            now += nanos;
        }
    };

    private final CommitDelay commitDelay = new CommitDelay(clock, this::pause);

    private void pause() {
        pauses++;
        now += PAUSE * comingPerPause;
        for (int i = 0; i < comingPerPause && coming > 0; i++) {
            coming--;
            commitDelay.joined();
        }
    }

    /** Completes a group of this many writers, none of which has returned yet. */
    private void groupEnds(int writers) {
        for (int i = 0; i < writers; i++) {
            commitDelay.joined();
        }
        commitDelay.forced(FORCE);
        commitDelay.left(writers);
    }

    private int pausesOfNextGroup() {
        pauses = 0;
        commitDelay.await();
        return pauses;
    }

    @Test
    void commitDelayEndsOnceAllPreviousWritersRejoin() {
        groupEnds(5);
        coming = 5;
        assertEquals(5, pausesOfNextGroup());
    }

    @Test
    void commitDelayWaitsOnlyForWritersNotYetInTheNextGroup() {
        commitDelay.joined();
        commitDelay.joined();
        groupEnds(3);
        coming = 10;
        assertEquals(3, pausesOfNextGroup());
    }

    @Test
    void singleWriterHasNoCommitDelay() {
        for (int i = 0; i < 100; i++) {
            groupEnds(1);
            commitDelay.joined();
            assertEquals(0, pausesOfNextGroup());
            commitDelay.left(1);
        }
    }

    @Test
    void commitDelayEndsAfterHalfTheFsyncTime() {
        groupEnds(5);
        assertEquals(FORCE / 2 / PAUSE, pausesOfNextGroup());
    }

    @Test
    void commitDelayIsCappedAfterAVerySlowFsync() {
        for (int i = 0; i < 3; i++) {
            commitDelay.forced(30_000_000_000L);
        }
        commitDelay.joined();
        commitDelay.left(1);
        assertTrue(pausesOfNextGroup() <= 1_000);
    }

    @Test
    void noCommitDelayAfterAGroupWithoutFsync() {
        groupEnds(5);
        commitDelay.forced(0);
        coming = 5;
        assertEquals(0, pausesOfNextGroup());
    }

    @Test
    void commitDelayBacksOffIfNoWritersJoin() {
        int waits = 0;
        for (int i = 0; i < 1_000; i++) {
            groupEnds(5);
            waits += pausesOfNextGroup() > 0 ? 1 : 0;
        }
        assertTrue(waits >= 15 && waits <= 25, waits + " waits");
    }

    @Test
    void commitDelayBacksOffIfWritersTakeAsLongAsAnFsyncToRejoin() {
        int writers = (int) (FORCE / PAUSE);
        comingPerPause = writers;
        int waits = 0;
        for (int i = 0; i < 1_000; i++) {
            groupEnds(writers);
            coming = writers;
            waits += pausesOfNextGroup();
            commitDelay.left(writers - coming);
        }
        assertTrue(waits >= 15 && waits <= 25, waits + " waits");
    }

    @Test
    void occasionalSlowFsyncsHardlyLengthenTheCommitDelay() {
        for (int i = 0; i < 100; i++) {
            commitDelay.forced(i % 4 == 3 ? 10 * FORCE : FORCE);
        }
        groupEnds(5);
        assertEquals(FORCE / 2.0 / PAUSE, pausesOfNextGroup(), FORCE / 8.0 / PAUSE);
    }

    @Test
    void commitDelayFollowsTheMeanOfAVaryingFsyncLatency() {
        for (int i = 0; i < 100; i++) {
            commitDelay.forced(i % 2 == 0 ? FORCE / 2 : FORCE * 3 / 2);
        }
        groupEnds(5);
        assertEquals(FORCE / 2.0 / PAUSE, pausesOfNextGroup(), FORCE / 20.0 / PAUSE);
    }

    @Test
    void commitDelayResumesWhenWritersJoinAgain() {
        for (int i = 0; i < 1_000; i++) {
            groupEnds(5);
            commitDelay.await();
        }
        int waits = 0;
        for (int i = 0; i < 1_000; i++) {
            groupEnds(4);
            coming = 4;
            commitDelay.await();
            waits += coming == 0 ? 1 : 0;
            for (; coming > 0; coming--) {
                commitDelay.joined();
            }
            commitDelay.left(4);
        }
        assertTrue(waits >= 900, waits + " waits");
    }

    @Test
    void commitDelayStaysEnabledIfMostWritersRejoin() {
        for (int i = 0; i < 100; i++) {
            groupEnds(4);
            coming = 3;
            assertTrue(pausesOfNextGroup() > 0, "group " + i);
            commitDelay.left(3);
        }
    }
}
