package io.stave.engine.disk;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePolicy;
import io.stave.engine.common.NanoClock;
import io.stave.engine.disk.MergeController.Priority;
import io.stave.engine.disk.MergeController.Round;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.SegmentAppender;
import io.stave.engine.segments.TestSegments;
import io.stave.engine.support.LogFile;
import io.stave.engine.support.TestNanoClock;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Tests each rule of the controller on a manual clock. {@code MergeSimulationTest} tests the closed loop. */
class MergeControllerTest {

    private static final long MIB = 1 << 20;
    private static final long MILLI = TimeUnit.MILLISECONDS.toNanos(1);
    private static final long STORE = 128 * MIB;
    private static final long VOLUME = 1L << 40;
    private static final int GROUP = 16 << 10;
    private static final long GROUP_TIMEOUT = GROUP * MergeController.MAX_WAIT_NANOS_PER_BYTE;

    private final TestNanoClock time = new TestNanoClock();
    private final Segment segment = sealed(1, STORE);
    private final LiveSegments segments = new LiveSegments(List.of(segment));
    private Runnable whileSleeping = () -> {};
    private boolean inUse = true;
    private boolean awaited;
    private long calls;
    private boolean indexGrows;
    private long fills;
    private MergeController controller = controller(MergePolicy.automatic());

    private MergeController controller(MergePolicy policy) {
        NanoClock clock = new NanoClock() {
            @Override
            public long nanos() {
                return time.now;
            }

            @Override
            public void sleep(long nanos) {
                time.sleep(nanos);
                whileSleeping.run();
            }
        };
        SegmentSizing sizing = new SegmentSizing(segments, policy, 256 * MIB, VOLUME);
        MergeController created = new MergeController(
                segments, sizing, policy, clock, () -> inUse ? ++calls : calls, () -> indexGrows ? ++fills : fills);
        created.freeSpace(VOLUME, VOLUME);
        created.expectProgress(true);
        return created;
    }

    private void garbage(double ratio) {
        segment.addLive(segment.deadBytes() - (long) (ratio * STORE));
    }

    /** Appends enough for the garbage to be recounted, and returns whether the last group waited. */
    private boolean writersWait() {
        for (int i = 0; i < 8; i++) {
            controller.admit(GROUP, false);
        }
        return waitOf(GROUP, false) > 0;
    }

    private long waitOf(long bytes, boolean diskIsLow) {
        long started = time.now;
        controller.admit(bytes, diskIsLow);
        return time.now - started;
    }

    private Round begin(Priority priority) {
        return controller.begin(List.of(segment), priority, () -> awaited);
    }

    /** Returns the share of the time that a round works. */
    private double pace(Priority priority) {
        try (Round round = begin(priority)) {
            long started = time.now;
            time.now += 2 * MILLI;
            round.progress(0);
            return 2.0 * MILLI / (time.now - started);
        }
    }

    @Test
    void writersWaitOnlyAboveTheHighMark() {
        garbage(0.395);
        assertFalse(writersWait());
        garbage(0.405);
        assertTrue(writersWait());
        assertTrue(controller.throttling());
        assertEquals(GROUP_TIMEOUT, controller.lastWaitNanos());
        garbage(0.395);
        assertFalse(writersWait());
        assertFalse(controller.throttling());
        assertEquals(0, controller.lastWaitNanos());
        assertEquals(time.slept, controller.totalWaitNanos());
    }

    @Test
    void mergeYieldsToAGrowingRangeIndexBelowTheHighMark() {
        indexGrows = true;
        garbage(0.395);
        assertEquals(MergeController.YIELDING_PACE, pace(Priority.BACKGROUND), 1e-4);
        assertEquals(1, pace(Priority.URGENT));
        garbage(0.405);
        assertEquals(1, pace(Priority.BACKGROUND));
    }

    @Test
    void appendEndsTheYieldAboveTheFullMark() {
        indexGrows = true;
        garbage(0.395);
        List<Segment> appended = new ArrayList<>(List.of(sealed(2, 4096)));
        whileSleeping = () -> segments.add(appended.remove(0));
        assertEquals(2.0 / 12, pace(Priority.BACKGROUND), 0.01);
    }

    @Test
    void explicitLimitsKeepTheStoreCloseToThem() {
        MergePolicy policy = MergePolicy.automatic();
        for (MergePolicy limited : List.of(policy.deadRatio(0.23), policy.deadBytes(STORE * 23 / 100))) {
            controller = controller(limited);
            garbage(0.245);
            assertFalse(writersWait());
            garbage(0.265);
            assertTrue(writersWait());
        }
    }

    @Test
    void disabledRatioNeverThrottles() {
        controller = controller(MergePolicy.automatic().deadRatio(1));
        garbage(0.99);
        assertFalse(writersWait());
    }

    @Test
    void highMarkShrinksWithTheFreeSpace() {
        garbage(0.3);
        controller.freeSpace(16 * STORE + 80 * MIB, VOLUME);
        assertFalse(writersWait());
        controller.freeSpace(STORE, 8 * STORE);
        assertTrue(writersWait(), "the rest of the volume is left to other stores");
    }

    @Test
    void smallAmountsOfGarbageNeverThrottle() {
        MergePolicy policy = MergePolicy.automatic();
        SegmentSizing sizing = new SegmentSizing(segments, policy, 16 << 10, VOLUME);
        assertEquals(
                4 * MIB, GarbageMarks.of(policy, sizing, 1000, 100_000, VOLUME).high());
        assertTrue(GarbageMarks.of(policy.deadBytes(1000), sizing, 1000, 100_000, VOLUME)
                        .high()
                < 20_000);
    }

    private boolean isThrottled() {
        controller.admit(STORE, false);
        return controller.throttling();
    }

    @Test
    void garbageThatTheRoundHasPassedDoesNotCount() {
        garbage(0.5);
        try (Round round = begin(Priority.URGENT)) {
            round.progress(0.4);
            assertFalse(isThrottled());
            controller.freeSpace(0, VOLUME);
            garbage(0.3);
            assertTrue(isThrottled(), "it is still on a disk that has no room for it");
        }
    }

    @Test
    void manualMergeDoesNotHideGarbage() {
        garbage(0.3);
        try (Round round = begin(Priority.FOREGROUND)) {
            round.progress(0.9);
            garbage(0.5);
            assertTrue(isThrottled());
        }
    }

    @Test
    void repointingAndCommittingDoNotChangeTheGarbage() {
        Segment other = sealed(3, STORE);
        other.addLive(other.deadBytes() / 2);
        segments.add(other);
        garbage(0.5);
        try (Round round = begin(Priority.URGENT)) {
            round.progress(1);
            Segment copy = sealed(2, segment.liveBytes() + SegmentHeader.LENGTH);
            segments.join(copy);
            copy.addLive(segment.liveBytes()); // as in a merge, the input keeps its count
            assertFalse(isThrottled());
            other.addLive(-other.liveBytes());
            assertTrue(isThrottled(), "the copies must not hide other garbage");
            other.addLive(STORE / 4);
            segments.swap(List.of(segment), List.of(copy));
            assertTrue(isThrottled(), "the inputs are gone, and must not be discounted twice");
        }
    }

    private static Segment sealed(long id, long length) {
        return TestSegments.sealed(LogFile.STORE, id, new SimulatedDirectory().allocate(1), length, 9);
    }

    @Test
    void tombstonesAndGrowthDuringARoundRaiseThePace() {
        garbage(0.23);
        try (Round round = begin(Priority.BACKGROUND)) {
            Segment unswept = sealed(2, STORE);
            unswept.addLive(unswept.deadBytes());
            segments.add(unswept);
            time.now += 2 * MILLI;
            round.progress(0);
            assertEquals(0, time.slept);
            segments.remove(unswept);
        }
        segment.addLive(-STORE / 2);
        segment.addTombstone(STORE / 2);
        assertEquals(1, pace(Priority.BACKGROUND));
    }

    @Test
    void waitingWritersAppendHalfOfWhatTheMergePasses() {
        garbage(0.75);
        try (Round round = begin(Priority.FOREGROUND)) {
            long started = time.now;
            whileSleeping = () -> round.progress((time.now - started) / 1e9);
            for (long bytes = 0; bytes < 12 * MIB; bytes += GROUP) {
                assertTrue(waitOf(GROUP, false) <= MILLI);
            }
            assertEquals(0.25, (time.now - started) / 1e9, 0.01);
        }
    }

    @Test
    void roundWithoutGarbageStillLetsWritersAdvance() {
        garbage(0);
        try (Round round = begin(Priority.FOREGROUND)) {
            whileSleeping = () -> round.progress(0.01);
            assertEquals(MILLI, waitOf(GROUP, true));
        }
    }

    @Test
    void progressBelowTheHighMarkIsNotSavedUp() {
        garbage(0.3);
        try (Round round = begin(Priority.FOREGROUND)) {
            round.progress(1);
        }
        assertFalse(writersWait());
        garbage(0.5);
        assertTrue(writersWait());
    }

    @Test
    void stuckMergeDelaysWritersForABoundedTime() {
        garbage(0.5);
        assertEquals(MergeController.MAX_WAIT_NANOS, waitOf(1 << 30, false));
        try (Round round = begin(Priority.FOREGROUND)) {
            round.progress(0.001);
            assertEquals(0, waitOf(GROUP, false), "the large group left no debt");
        }
    }

    @Test
    void writersWaitLongerForAMergeThatIsLimitedToALowRate() {
        controller = controller(MergePolicy.automatic().bytesPerSecond(100_000));
        garbage(0.5);
        assertEquals(160 * MILLI, waitOf(1000, false));
    }

    @Test
    void writersDoNotWaitUnlessProgressIsExpected() {
        garbage(0.5);
        whileSleeping = () -> controller.expectProgress(false);
        assertEquals(MILLI, waitOf(GROUP, false));
        assertEquals(0, waitOf(GROUP, true));
        assertEquals(0, controller.lastWaitNanos());
    }

    @Test
    void interruptDoesNotShortenAWaitAndIsPreserved() {
        garbage(0.5);
        Thread.currentThread().interrupt();
        assertEquals(GROUP_TIMEOUT, waitOf(GROUP, false));
        assertTrue(Thread.interrupted());
    }

    @Test
    void unsealedGarbageCountsOnlyBeyondOneSegment() throws IOException {
        SegmentHeader header = new SegmentHeader(LogFile.STORE, 2, 10, 0);
        SegmentAppender active =
                SegmentAppender.create(new SimulatedDirectory(), header, 16 * MIB, mapping -> {}, Runnable::run);
        segments.add(active.segment());
        garbage(0.395);
        active.advance(4 * MIB - SegmentHeader.LENGTH, 100);
        assertFalse(writersWait(), "this garbage becomes reclaimable at the next seal");
        active.advance(8 * MIB, 200);
        assertTrue(writersWait(), "the sealer is behind");
    }

    @Test
    void garbageInDamagedSegmentsDoesNotCount() {
        garbage(0.5);
        segment.markDamaged();
        assertFalse(writersWait());
    }

    @Test
    void paceRisesWithTheGarbage() {
        garbage(0.1);
        double before = pace(Priority.BACKGROUND);
        assertEquals(MergeController.MIN_PACE, before, 0.001);
        for (double ratio : new double[] {0.28, 0.32, 0.36, 0.395}) {
            garbage(ratio);
            double now = pace(Priority.BACKGROUND);
            assertTrue(now > before);
            before = now;
        }
        assertEquals(1, before);
    }

    /** The pace of a round that has passed a hundredth of its garbage, while writers added this share of that. */
    private double paceWhileWritersAdd(double share) {
        garbage(0.45);
        try (Round round = begin(Priority.BACKGROUND)) {
            garbage(0.45 + 0.0045 * share);
            long started = time.now;
            time.now += 2 * MILLI;
            round.progress(0.01);
            return 2.0 * MILLI / (time.now - started);
        }
    }

    @Test
    void backlogIsMergedSlowlyUnlessWritersKeepUpOrTheDiskNeedsIt() {
        assertEquals(MergeController.MIN_PACE, paceWhileWritersAdd(0), 0.01);
        assertEquals(MergeController.MIN_PACE, paceWhileWritersAdd(0.4), 0.01);
        assertEquals(1, paceWhileWritersAdd(0.6), 0.01);

        controller.admit(GROUP, false);
        assertTrue(controller.throttling());
        assertEquals(1, paceWhileWritersAdd(0), 0.01);
        time.now += MergeController.RECENT_NANOS;
        assertEquals(MergeController.MIN_PACE, paceWhileWritersAdd(0), 0.01);

        controller.freeSpace(STORE, 8 * STORE);
        assertEquals(1, paceWhileWritersAdd(0), 0.01);
    }

    @Test
    void mergeRunsAtFullSpeedIfNothingGainsFromAPause() {
        garbage(0.23);
        assertEquals(1, pace(Priority.URGENT));
        assertEquals(1, pace(Priority.FOREGROUND));
        inUse = false;
        assertEquals(1, pace(Priority.BACKGROUND));
        inUse = true;
        controller.admit(GROUP, true);
        assertEquals(1, pace(Priority.BACKGROUND), "writers are waiting");
    }

    @Test
    void conversionPausesOnlyForDurableWriters() {
        assertEquals(1, pace(Priority.CONVERSION));
        controller.synced();
        assertEquals(0.5, pace(Priority.CONVERSION));
        time.now += MergeController.RECENT_NANOS;
        assertEquals(1, pace(Priority.CONVERSION));
    }

    @Test
    void pauseEndsWhenGarbageRisesOrTheRoundIsAwaited() {
        Segment other = sealed(2, 2 * STORE);
        for (Runnable event : List.<Runnable>of(() -> awaited = true, () -> segments.add(other))) {
            awaited = false;
            garbage(0.23);
            whileSleeping = event;
            try (Round round = begin(Priority.BACKGROUND)) {
                time.slept = 0;
                time.now += 1000 * MILLI;
                round.progress(0);
                assertEquals(10 * MILLI, time.slept);
            }
        }
    }

    @Test
    void byteRateAppliesToEveryBackgroundRound() {
        controller = controller(MergePolicy.automatic().bytesPerSecond(10 * MIB));
        for (Priority priority : Priority.values()) {
            time.now += TimeUnit.HOURS.toNanos(1);
            time.slept = 0;
            try (Round round = begin(priority)) {
                for (long bytes = 0; bytes < 20 * MIB; bytes += GROUP) {
                    round.moved(GROUP);
                }
            }
            assertEquals(priority == Priority.FOREGROUND ? 0 : 1.9, time.slept / 1e9, 0.01);
        }
    }
}
