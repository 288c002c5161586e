package io.stave.engine.disk;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePolicy;
import io.stave.engine.common.NanoClock;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.SegmentAppender;
import io.stave.engine.segments.TestSegments;
import io.stave.engine.support.LogFile;
import io.stave.engine.support.TestNanoClock;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Tests the duration of write stalls, using a manual clock. */
class WriteControllerTest {

    private static final long MIB = 1 << 20;
    private static final long STORE = 128 * MIB;

    /** The default garbage limit of a 128 MiB store. */
    private static final long LIMIT = STORE * 23 / 100 + 1;

    private static final long STEP = STORE / 64;

    private final TestNanoClock clock = new TestNanoClock();
    private final Mapping nothing = new SimulatedDirectory().allocate(1);
    private final Segment segment = TestSegments.sealed(LogFile.STORE, 1, nothing, STORE, 9);
    private final LiveSegments segments = new LiveSegments(List.of(segment));
    private final WriteController controller = new WriteController(
            segments,
            new SegmentSizing(segments, MergePolicy.automatic(), 256 * MIB, 1L << 40),
            MergePolicy.automatic(),
            clock);

    private void dead(long bytes) {
        segment.addLive(segment.deadBytes() - bytes);
        assertEquals(bytes, segment.deadBytes());
    }

    /** Appends groups of 64 KiB and returns the elapsed time. */
    private long append(int groups) {
        long started = clock.now;
        for (int i = 0; i < groups; i++) {
            controller.admit(64 << 10, 0);
        }
        return clock.now - started;
    }

    private void mergeReclaims10MiBPerSecond() {
        for (int i = 0; i < 50; i++) {
            controller.reclaimed(10 * MIB, TimeUnit.SECONDS.toNanos(1));
        }
    }

    @Test
    void writesDoNotStallBelowTheGarbageLimit() {
        controller.planned(true);
        dead(LIMIT);
        assertEquals(0, append(1000));
        assertFalse(controller.engaged());
        assertEquals(0, controller.totalNanos());
    }

    /** Admits a durable group, and returns whether writers are throttled. */
    private boolean throttlesDurableGroup(double fullness) {
        controller.synced();
        controller.admit(64 << 10, fullness);
        return controller.engaged();
    }

    @Test
    void mergesSpeedUpBeforeDurableWritersAreThrottled() {
        controller.planned(true);
        dead(LIMIT);
        assertFalse(throttlesDurableGroup(0));
        assertEquals(0.5, controller.mergeDutyCycle());
        dead(LIMIT + STEP / 2);
        assertFalse(throttlesDurableGroup(0));
        assertEquals(0.75, controller.mergeDutyCycle(), 0.02);
        dead(LIMIT + STEP);
        assertTrue(throttlesDurableGroup(0));
        assertEquals(1, controller.mergeDutyCycle());
    }

    @Test
    void headroomNeedsDurableWritesAndFreeSpace() {
        controller.planned(true);
        dead(LIMIT + STEP / 2);
        assertTrue(throttlesDurableGroup(0.01));
        assertFalse(throttlesDurableGroup(0));
        clock.now += WriteController.DURABLE_TIMEOUT_NANOS;
        assertEquals(1, controller.mergeDutyCycle());
        assertEquals(0, append(8), "the headroom shrinks gradually");
        assertTrue(append(100) > 0);
    }

    @Test
    void backlogOfAnOpenIsPaidOffWithHalfOfEachRound() {
        dead(LIMIT + 3 * STEP);
        controller.acceptBacklog();
        controller.planned(true);
        assertEquals(0, append(100));
        controller.reclaimed(2 * STEP, 1_000_000);
        dead(LIMIT + 2 * STEP);
        assertEquals(0, append(100));
        dead(LIMIT + 2 * STEP + STEP / 2);
        assertTrue(append(100) > 0);
    }

    @Test
    void backlogIsBoundedAndNeedsFreeSpace() {
        dead(STORE / 2);
        controller.acceptBacklog();
        controller.planned(true);
        dead(LIMIT + WriteController.MAX_BACKLOG_STEPS * STEP);
        assertFalse(throttlesDurableGroup(0));
        assertTrue(throttlesDurableGroup(0.01));
        dead(LIMIT + (WriteController.MAX_BACKLOG_STEPS + 1) * STEP);
        assertTrue(throttlesDurableGroup(0));
    }

    @Test
    void writeRateEqualsMergeRateAtHalfOfFullThrottling() {
        controller.planned(true);
        mergeReclaims10MiBPerSecond();
        dead(LIMIT + STEP / 2);
        long nanos = append(10 * 16);
        assertEquals(1, nanos / 1e9, 0.1);
        assertTrue(controller.engaged());
        assertEquals(nanos, controller.totalNanos());
        assertTrue(controller.lastNanos() > 0);
    }

    @Test
    void writeStallsLengthenAsGarbageGrows() {
        controller.planned(true);
        mergeReclaims10MiBPerSecond();
        long before = 0;
        for (int eighth = 1; eighth < 8; eighth++) {
            dead(LIMIT + eighth * STEP / 8);
            append(100);
            long nanos = append(100);
            assertTrue(nanos > before);
            before = nanos;
        }
    }

    @Test
    void noWriteStallExceedsHalfASecond() {
        controller.planned(true);
        dead(STORE / 2);
        long started = clock.now;
        controller.admit(1 << 30, 1);
        assertEquals(WriteController.MAX_STALL_NANOS, clock.now - started);
    }

    @Test
    void writeRateIsAtLeastASixteenthOfMergeRate() {
        controller.planned(true);
        mergeReclaims10MiBPerSecond();
        dead(STORE / 2);
        assertEquals(16, append(10 * 16) / 1e9, 0.1);
    }

    @Test
    void smallAmountsOfGarbageNeverCauseStalls() {
        MergePolicy policy = MergePolicy.automatic();
        assertEquals(4 * MIB, GarbageThreshold.forThrottling(policy, 100_000, 0));
        assertEquals(4 * MIB, GarbageThreshold.forThrottling(policy, 17 * MIB, 0));
        assertEquals(16 * MIB, GarbageThreshold.forThrottling(policy, 17 * MIB, 16 * MIB));
        assertEquals(23 * MIB, GarbageThreshold.forThrottling(policy, 100 * MIB, 16 * MIB));
        assertEquals(
                1000,
                GarbageThreshold.forThrottling(policy.deadBytes(1000), 100_000, 16 * MIB),
                "an explicit limit in the policy applies");
    }

    @Test
    void throttlingEndsWhenMergesCatchUp() {
        controller.planned(true);
        dead(STORE / 2);
        assertTrue(append(3) > 0);
        dead(LIMIT - 1);
        append(10);
        assertEquals(0, append(100));
        assertFalse(controller.engaged());
        assertEquals(0, controller.lastNanos());
        assertTrue(controller.totalNanos() > 0, "earlier stalls remain in the statistics");
    }

    @Test
    void writesDoNotStallIfNoMergeCanReclaimSpace() {
        dead(STORE / 2);
        assertEquals(0, append(1000));
        controller.planned(true);
        assertTrue(append(1) > 0);
        controller.planned(false);
        assertEquals(0, append(1000));
        assertEquals(0, controller.lastNanos());
        controller.planned(true);
        controller.suspend();
        assertEquals(0, append(1000));
    }

    @Test
    void garbageCreatedSinceLastMergePlanCausesStalls() {
        mergeReclaims10MiBPerSecond();
        dead(LIMIT);
        controller.planned(false);
        assertEquals(0, append(160));
        dead(LIMIT + STEP / 2);
        assertEquals(1, append(160) / 1e9, 0.1, "new garbage since the empty plan causes stalls");
        controller.planned(false);
        assertEquals(0, append(160), "the latest plan found nothing to merge");
        dead(LIMIT + STEP / 2 + STEP);
        assertEquals(0, append(160));
        dead(LIMIT + 2 * STEP);
        assertEquals(1, append(160) / 1e9, 0.1, "the latest plan does not cover this garbage");
    }

    @Test
    void stallEndsWhenMergingCanNoLongerHelp() {
        WriteController[] made = new WriteController[1];
        NanoClock ending = new NanoClock() {
            @Override
            public long nanos() {
                return clock.now;
            }

            @Override
            public void sleep(long nanos) {
                clock.sleep(nanos);
                made[0].suspend();
            }
        };
        WriteController ended = new WriteController(
                segments,
                new SegmentSizing(segments, MergePolicy.automatic(), 256 * MIB, 1L << 40),
                MergePolicy.automatic(),
                ending);
        made[0] = ended;
        ended.planned(true);
        dead(STORE / 2);
        ended.admit(64 << 10, 0);
        assertTrue(clock.slept <= TimeUnit.MILLISECONDS.toNanos(10));
    }

    @Test
    void nearlyFullDiskThrottlesWrites() {
        dead(0);
        controller.planned(true);
        mergeReclaims10MiBPerSecond();
        long started = clock.now;
        for (int i = 0; i < 160; i++) {
            controller.admit(64 << 10, 0.5);
        }
        assertEquals(1, (clock.now - started) / 1e9, 0.1);
    }

    @Test
    void interruptDoesNotShortenStallAndIsPreserved() {
        controller.planned(true);
        dead(STORE / 2);
        Thread.currentThread().interrupt();
        long started = clock.now;
        controller.admit(1 << 30, 0);
        assertEquals(WriteController.MAX_STALL_NANOS, clock.now - started);
        assertTrue(Thread.interrupted());
    }

    @Test
    void unsealedGarbageStallsWritesOnlyBeyondOneSegment() throws IOException {
        SimulatedDirectory directory = new SimulatedDirectory();
        SegmentHeader header = new SegmentHeader(LogFile.STORE, 2, 10, 0);
        SegmentAppender active = SegmentAppender.create(directory, header, 64 * MIB, mapping -> {}, Runnable::run);
        segments.add(active.segment());
        dead(0);
        controller.planned(true);
        active.advance(5 * MIB - SegmentHeader.LENGTH, 100);
        long length = new SegmentSizing(segments, MergePolicy.automatic(), 256 * MIB, 1L << 40).now();
        assertEquals(0, append(100), "this garbage becomes reclaimable at the next seal");
        active.advance(length + 45 * MIB - 5 * MIB, 200);
        assertTrue(append(100) > 0, "the sealer is behind");
    }

    @Test
    void garbageInCorruptSegmentsDoesNotStallWrites() {
        controller.planned(true);
        dead(STORE / 2);
        segment.markDamaged();
        assertEquals(0, append(100));
    }
}
