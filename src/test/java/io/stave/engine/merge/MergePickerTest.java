package io.stave.engine.merge;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.DiskRoom.Level;
import io.stave.MergePlan;
import io.stave.MergePolicy;
import io.stave.SegmentStats;
import io.stave.SegmentStats.State;
import io.stave.engine.merge.MergePicker.Candidate;
import io.stave.engine.merge.MergePicker.Parameters;
import io.stave.engine.merge.MergePicker.Tombstones;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Tests which segments the background merge selects, and the reasons it gives for excluding the others. */
class MergePickerTest {

    private static final int HEADER = 64;

    /** The maximum length of a new segment. */
    private static final long LENGTH = 10_000;

    private static final MergePolicy POLICY = MergePolicy.automatic();

    /** Disables all triggers, so that only the one a test sets applies. */
    private static final MergePolicy NONE =
            POLICY.deadRatio(1).segmentDeadRatio(1).smallSegments(Integer.MAX_VALUE);

    private static Candidate segment(long id, long live, long dead) {
        return segment(id, State.SEALED, live, dead, 0, true, null);
    }

    private static Candidate tombstones(long id, long live, long dead, long tombstones, boolean due) {
        return segment(id, State.SEALED, live, dead, tombstones, due, null);
    }

    private static Candidate segment(
            long id, State state, long live, long dead, long tombstones, boolean due, @Nullable String refused) {
        long length = HEADER + live + dead + tombstones;
        return new Candidate(
                new SegmentStats(
                        id, id + ".seg", state, length, live, dead, 0, tombstones, false, id * 10, id * 10 + 9),
                due ? Tombstones.DUE : Tombstones.NEEDED,
                false,
                refused);
    }

    private static Candidate damaged(Candidate candidate) {
        SegmentStats s = candidate.stats();
        return new Candidate(
                new SegmentStats(
                        s.id(),
                        s.fileName(),
                        s.state(),
                        s.length(),
                        s.liveBytes(),
                        s.deadBytes(),
                        s.expiredBytes(),
                        s.tombstoneBytes(),
                        true,
                        s.minVersion(),
                        s.maxVersion()),
                candidate.tombstones(),
                false,
                null);
    }

    private static MergePlan next(MergePolicy policy, Candidate... segments) {
        return MergePicker.background(
                List.of(segments), new Parameters(policy, 0, LENGTH, 1L << 40, Level.AMPLE), Set.of());
    }

    private static String reason(MergePlan plan, long id) {
        return plan.excluded().stream()
                .filter(exclusion -> exclusion.segmentId() == id)
                .map(MergePlan.Exclusion::reason)
                .findAny()
                .orElse("");
    }

    @Test
    void nothingIsMergedBelowAllThresholds() {
        MergePlan plan = next(POLICY, segment(1, 8100, 1900), segment(2, 9000, 0));
        assertTrue(plan.isEmpty());
        assertEquals(0, plan.reclaimableBytes());
        assertEquals("18.9% to reclaim, which is below every limit of the policy", reason(plan, 1));
        assertEquals("nothing to reclaim", reason(plan, 2));
    }

    @Test
    void storeGarbageRatioTriggersMergeOfSegmentWithMostGarbage() {
        MergePlan plan = next(POLICY, segment(1, 8000, 2000), segment(2, 6000, 4000), segment(3, 9000, 1000));
        assertEquals(List.of(2L), plan.segmentIds());
        assertEquals(4000, plan.reclaimableBytes());
        assertEquals(6000 + HEADER, plan.liveBytes());
        assertTrue(reason(plan, 3).startsWith("9.9% to reclaim, others"), () -> reason(plan, 3));
    }

    @Test
    void totalDeadBytesTriggerMergeAtLowRatio() {
        Candidate[] segments = {segment(1, 9000, 1000), segment(2, 8500, 1500), segment(3, 9900, 0)};
        assertTrue(next(NONE.deadBytes(2501), segments).isEmpty());
        assertEquals(List.of(2L), next(NONE.deadBytes(2500), segments).segmentIds());
    }

    @Test
    void garbageRatioOfOneSegmentTriggersMerge() {
        Candidate[] segments = {
            segment(1, 10_000, 0), segment(2, 4968, 5032), segment(3, 10_000, 0), segment(4, 5000, 4900)
        };
        assertEquals(List.of(2L), next(NONE.segmentDeadRatio(0.5), segments).segmentIds());
        assertEquals(List.of(2L), next(POLICY.deadRatio(1), segments).segmentIds());
    }

    @Test
    void garbageBytesOfOneSegmentTriggerMerge() {
        Candidate[] segments = {segment(1, 10_000, 0), segment(2, 9000, 1000), segment(3, 9000, 999)};
        assertEquals(List.of(2L), next(NONE.segmentDeadBytes(1000), segments).segmentIds());
    }

    @Test
    void mergeRoundWritesAtMostOneSegment() {
        MergePlan plan = next(
                POLICY, segment(1, 4000, 6000), segment(2, 4100, 5900), segment(3, 4200, 5800), segment(4, 1000, 1900));
        assertEquals(List.of(1L, 2L), plan.segmentIds(), "the third segment does not fit, and the fourth can wait");
    }

    @Test
    void oldSegmentGoesBeforeAYoungOneWithMoreGarbage() {
        Candidate[] segments = {segment(1, 7000, 3000), segment(2, 10_000, 0), segment(3, 5500, 4500)};
        assertEquals(List.of(1L), next(POLICY, segments).segmentIds());
        Parameters lowDisk = new Parameters(POLICY, 0, LENGTH, 1 << 20, Level.LOW);
        assertEquals(
                List.of(3L),
                MergePicker.background(List.of(segments), lowDisk, Set.of()).segmentIds());
    }

    @Test
    void ageDoesNotJustifyCopyingASegmentWithLittleGarbage() {
        Candidate[] segments = new Candidate[40];
        Arrays.setAll(
                segments, i -> i == 0 ? segment(1, 9500, 500) : segment(i + 1, i < 39 ? 10 : 6000, i < 39 ? 0 : 6000));
        assertEquals(List.of(40L), next(NONE.deadRatio(0.23), segments).segmentIds());
    }

    @Test
    void roundEndsAtAGainOfTwoSegmentsUnlessItCopiesNothing() {
        Candidate[] segments = new Candidate[9];
        Arrays.setAll(segments, i -> segment(i + 1, 1000, 9000));
        assertEquals(List.of(1L, 2L, 3L), next(POLICY, segments).segmentIds());
        Arrays.setAll(segments, i -> segment(i + 1, i == 0 ? 1000 : 0, 9000));
        assertEquals(8, next(POLICY, segments).inputs().size());
    }

    @Test
    void oversizedSegmentIsMergedAlone() {
        MergePlan plan = next(POLICY, segment(1, 50_000, 90_000), segment(2, 4100, 100));
        assertEquals(List.of(1L), plan.segmentIds());
    }

    @Test
    void mergeIsSkippedIfItWouldReclaimLittleSpace() {
        long little = LENGTH / 16 - 1;
        assertTrue(next(POLICY, segment(1, 0, little)).isEmpty());
        assertFalse(next(POLICY, segment(1, 0, little), segment(2, 0, 100)).isEmpty());
    }

    @Test
    void pickerIgnoresActiveCorruptAndExcludedSegments() {
        Candidate active = segment(1, State.ACTIVE, 0, 10_000, 0, true, null);
        Candidate refused = segment(2, State.SEALED, 0, 10_000, 0, true, "not today");
        Candidate damaged = damaged(segment(3, 0, 10_000));
        MergePlan plan = next(POLICY, active, refused, damaged, segment(4, 8400, 1600));
        assertTrue(plan.isEmpty());
        assertEquals("not sealed yet", reason(plan, 1));
        assertEquals("not today", reason(plan, 2));
        assertTrue(reason(plan, 3).startsWith("damaged"));
    }

    @Test
    void droppableTombstonesTriggerMergeOnlyAboveAThreshold() {
        Candidate few = tombstones(1, 9500, 0, 400, true);
        assertTrue(next(POLICY, few, segment(2, 8000, 2000)).isEmpty(), "dead bytes alone are 10%");
        MergePlan plan = next(POLICY, tombstones(1, 6000, 0, 4000, true), segment(2, 9000, 1000));
        assertEquals(List.of(1L), plan.segmentIds());
        assertEquals(4000, plan.reclaimableBytes());
        assertTrue(next(POLICY, tombstones(1, 6000, 0, 4000, false), segment(2, 9000, 1000))
                .isEmpty());
    }

    @Test
    void tombstonesThatMustBeKeptCountAsLiveBytes() {
        MergePlan plan = next(POLICY, tombstones(1, 3000, 5000, 2000, false));
        assertEquals(5000, plan.reclaimableBytes());
        assertEquals(HEADER + 5000, plan.liveBytes());
    }

    @Test
    void manySmallSegmentsAreMergedWithoutGarbage() {
        Candidate[] seven = new Candidate[7];
        Arrays.setAll(seven, i -> segment(i + 1, 1000 + i, 0));
        assertTrue(next(POLICY, seven).isEmpty());
        Candidate[] eight = new Candidate[8];
        Arrays.setAll(eight, i -> segment(i + 1, 1000 + i, 0));
        MergePlan plan = next(POLICY, eight);
        assertEquals(8, plan.inputs().size());
        assertEquals(7L * HEADER, plan.reclaimableBytes());
        assertTrue(next(POLICY.smallSegments(9), eight).isEmpty());
        eight[3] = segment(4, LENGTH / 4, 0);
        assertTrue(next(POLICY, eight).isEmpty(), "one of them is not small");
    }

    @Test
    void largerSegmentsAreCombinedAboveAThousandSegments() {
        long length = 256 << 20;
        Parameters parameters = new Parameters(POLICY, 0, length, 1L << 40, Level.AMPLE);
        Candidate[] many = new Candidate[1_001];
        Arrays.setAll(many, i -> segment(i + 1, length / 5, 0));
        assertTrue(MergePicker.background(List.of(many).subList(1, 1_001), parameters, Set.of())
                .isEmpty());
        assertEquals(
                5,
                MergePicker.background(List.of(many), parameters, Set.of())
                        .inputs()
                        .size());
        Arrays.setAll(many, i -> segment(i + 1, length / 4, 0));
        assertTrue(MergePicker.background(List.of(many), parameters, Set.of()).isEmpty());
    }

    @Test
    void smallSegmentThresholdScalesWithTargetSegmentSize() {
        Candidate[] early = new Candidate[12];
        Arrays.setAll(early, i -> segment(i + 1, (1 << 20) - 1000, 0));
        Parameters parameters = new Parameters(POLICY, 0, 60 << 20, 1L << 40, Level.AMPLE);
        assertTrue(MergePicker.background(List.of(early), parameters, Set.of()).isEmpty());
        Parameters larger = new Parameters(POLICY, 0, 256 << 20, 1L << 40, Level.AMPLE);
        assertEquals(
                12,
                MergePicker.background(List.of(early), larger, Set.of())
                        .inputs()
                        .size());
    }

    @Test
    void nearlyFullDiskLowersTheMergeThresholds() {
        Candidate[] segments = {segment(1, 9000, 900), segment(2, 9500, 400)};
        assertTrue(next(POLICY, segments).isEmpty());
        MergePlan urgent = MergePicker.background(
                List.of(segments), new Parameters(POLICY, 0, LENGTH, 1 << 20, Level.LOW), Set.of());
        assertEquals(List.of(1L), urgent.segmentIds());
    }

    @Test
    void anyGarbageIsMergedWhenDiskIsTooFullForDeletes() {
        Candidate[] segments = {segment(1, 9000, 12), segment(2, 9500, 0)};
        assertTrue(MergePicker.background(
                        List.of(segments), new Parameters(POLICY, 0, LENGTH, 1 << 20, Level.LOW), Set.of())
                .isEmpty());
        MergePlan plan = MergePicker.background(
                List.of(segments), new Parameters(POLICY, 0, LENGTH, 1 << 20, Level.EXHAUSTED), Set.of());
        assertEquals(List.of(1L), plan.segmentIds());
    }

    /** The planner cannot know which tombstones can be dropped, or which expired records shadow nothing. */
    @Test
    void mergePlanFitsFreeSpaceEvenIfNoTombstoneIsDropped() {
        Candidate[] segments = {tombstones(1, 0, 100, 3000, true), tombstones(2, 0, 90, 2900, true)};
        assertEquals(2, next(POLICY, segments).inputs().size());
        Parameters tight = new Parameters(POLICY, 0, LENGTH, 3100, Level.LOW);
        assertEquals(
                1,
                MergePicker.background(List.of(segments), tight, Set.of())
                        .inputs()
                        .size());
        Parameters tighter = new Parameters(POLICY, 0, LENGTH, 2800, Level.LOW);
        assertTrue(MergePicker.background(List.of(segments), tighter, Set.of()).isEmpty());
    }

    @Test
    void lowSpacePrefersSegmentsWithLeastLiveData() {
        Candidate[] segments = {segment(1, 4000, 6000), segment(2, 900, 800)};
        assertEquals(1, next(POLICY, segments).segmentIds().get(0));
        Parameters tight = new Parameters(POLICY, 0, LENGTH, 4000, Level.LOW);
        assertEquals(
                List.of(2L),
                MergePicker.background(List.of(segments), tight, Set.of()).segmentIds());
        Parameters none = new Parameters(POLICY, 0, LENGTH, 0, Level.LOW);
        assertTrue(MergePicker.background(List.of(segments), none, Set.of()).isEmpty());
        assertEquals(
                List.of(3L),
                MergePicker.background(List.of(segments[0], segments[1], segment(3, 0, 5000)), none, Set.of())
                        .segmentIds(),
                "a segment without live data needs no space to merge");
    }

    /** Simulates the chosen plans from many random starting points. */
    @Test
    void everyPlanReclaimsSpaceAndPlanningTerminates() {
        for (int seed = 0; seed < 2000; seed++) {
            SplittableRandom random = new SplittableRandom(seed);
            List<Candidate> segments = new ArrayList<>();
            for (int id = 1; id <= random.nextInt(1, 40); id++) {
                int most = random.nextBoolean() ? 12_000 : 600;
                segments.add(tombstones(
                        id,
                        random.nextInt(most),
                        random.nextInt(3) == 0 ? 0 : random.nextInt(most),
                        random.nextInt(3) == 0 ? random.nextInt(most) : 0,
                        random.nextBoolean()));
            }
            Level pressure = Level.values()[random.nextInt(3)];
            Parameters parameters =
                    new Parameters(POLICY, 0, LENGTH, random.nextInt(4) == 0 ? 8000 : 1 << 30, pressure);
            simulateMerges(segments, parameters, random, seed);
        }
    }

    private static void simulateMerges(
            List<Candidate> segments, Parameters parameters, SplittableRandom random, int seed) {
        int rounds = 0;
        for (MergePlan plan = MergePicker.background(segments, parameters, Set.of());
                !plan.isEmpty();
                plan = MergePicker.background(segments, parameters, Set.of())) {
            assertTrue(plan.reclaimableBytes() > 0, "seed " + seed);
            assertEquals(segments.size(), plan.inputs().size() + plan.excluded().size());
            assertTrue(++rounds < 500, "seed " + seed + " does not terminate");
            List<Long> ids = plan.segmentIds();
            long live = 0;
            long tombstones = 0;
            for (SegmentStats input : plan.inputs()) {
                live += input.liveBytes();
                tombstones += input.tombstoneBytes();
            }
            // Some, all or none of the tombstones are dropped.
            tombstones = tombstones * random.nextInt(3) / 2;
            segments.removeIf(segment -> ids.contains(segment.stats().id()));
            if (live + tombstones > 0) {
                segments.add(tombstones(1000L + rounds, live, 0, tombstones, false));
            }
        }
    }
}
