package io.stave.engine.disk;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.MergePolicy;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.TestSegments;
import io.stave.engine.support.LogFile;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Tests the length of new segments: at most the configured length, and small relative to the store and the volume. */
class SegmentSizingTest {

    private static final long KIB = 1024;
    private static final long MIB = 1024 * KIB;

    private static SegmentSizing sizing(long option, long volume, long store) {
        Mapping nothing = new SimulatedDirectory().allocate(1);
        Segment segment = TestSegments.sealed(LogFile.STORE, 1, nothing, store, 9);
        return new SegmentSizing(new LiveSegments(List.of(segment)), MergePolicy.automatic(), option, volume);
    }

    private static long length(long option, long volume, long store) {
        return sizing(option, volume, store).now();
    }

    @Test
    void segmentHoldsFourWriteGroupsButAtMostASixteenthOfStore() {
        long volume = 1000 * 1024 * MIB;
        assertEquals(34 * MIB, sizing(256 * MIB, volume, 1024 * MIB).ofGroups(8 * MIB));
        assertEquals(64 * MIB, sizing(256 * MIB, volume, 1024 * MIB).ofGroups(64 * MIB));
        assertEquals(2 * MIB, sizing(256 * MIB, volume, 32 * MIB).ofGroups(8 * MIB));
        assertEquals(4352, sizing(256 * MIB, volume, 1024 * MIB).ofGroups(KIB));
        assertEquals(16 * MIB, sizing(16 * MIB, volume, 1024 * MIB).ofGroups(64 * MIB));
    }

    @Test
    void segmentSizeGrowsWithStoreFrom4MiBToConfiguredMax() {
        long volume = 1000 * 1024 * MIB;
        assertEquals(4 * MIB, length(256 * MIB, volume, 64));
        assertEquals(4 * MIB, length(256 * MIB, volume, 128 * MIB));
        assertEquals(6 * MIB, length(256 * MIB, volume, 192 * MIB));
        assertEquals(6 * MIB, length(256 * MIB, volume, 255 * MIB), "whole blocks of the page cache");
        assertEquals(256 * MIB, length(256 * MIB, volume, 8192 * MIB));
        assertEquals(256 * MIB, length(256 * MIB, volume, 40_944 * MIB));
    }

    @Test
    void logSegmentLengthQuadruplesWhenGarbageIsLow() {
        Mapping nothing = new SimulatedDirectory().allocate(1);
        Segment segment = TestSegments.sealed(LogFile.STORE, 1, nothing, 1024 * MIB, 9);
        LiveSegments segments = new LiveSegments(List.of(segment));
        long volume = 1000 * 1024 * MIB;
        SegmentSizing sizing = new SegmentSizing(segments, MergePolicy.automatic(), 256 * MIB, volume);
        assertEquals(32 * MIB, sizing.ofLog(), "the segment is all garbage");
        segment.addLive((int) (944 * MIB));
        assertEquals(32 * MIB, sizing.ofLog(), "more than a quarter of the low mark is garbage");
        segment.addLive((int) (20 * MIB));
        assertEquals(128 * MIB, sizing.ofLog());
        assertEquals(32 * MIB, sizing.now(), "the space that a merge needs does not change");
        SegmentSizing tight =
                new SegmentSizing(segments, MergePolicy.automatic().deadBytes(8 * MIB), 256 * MIB, volume);
        assertEquals(32 * MIB, tight.ofLog(), "a low garbage limit keeps segments short");
    }

    @Test
    void slowDeletionsShortenSegmentsUnlessTheStoreIsLarge() {
        for (long store : new long[] {1000, 100_000}) {
            Mapping nothing = new SimulatedDirectory().allocate(1);
            List<Segment> segments = LongStream.rangeClosed(1, store / 500)
                    .mapToObj(id -> TestSegments.sealed(LogFile.STORE, id, nothing, 500 * MIB, 9))
                    .toList();
            SegmentSizing sizing =
                    new SegmentSizing(new LiveSegments(segments), MergePolicy.automatic(), 256 * MIB, Long.MAX_VALUE);
            long planned = sizing.now();
            for (int i = 0; i < 3; i++) {
                boolean unused = sizing.deletions().add(256 * MIB, TimeUnit.SECONDS.toNanos(5), 0, 0);
            }

            long expected = (store == 1000 ? 16 : 142) * MIB;
            assertEquals(expected, sizing.ofLog());
            assertEquals(expected, sizing.ofMerge(segments));
            assertEquals(planned, sizing.now());
        }
    }

    @Test
    void mergeOutputIsAsLongAsTheLongestInputWithinTheMaximum() {
        assertEquals(32 * MIB, outputLength(256 * MIB, MIB));
        assertEquals(100 * MIB, outputLength(256 * MIB, 100 * MIB));
        assertEquals(16 * MIB, outputLength(16 * MIB, 100 * MIB));
        assertEquals(4 * MIB, outputLength(4 * KIB, 100 * MIB), "shorter outputs would mostly hold dictionaries");
        assertEquals(4 * KIB, outputLength(4 * KIB, KIB));
    }

    private static long outputLength(long option, long input) {
        Segment segment = TestSegments.sealed(LogFile.STORE, 2, new SimulatedDirectory().allocate(1), input, 9);
        return sizing(option, 1000 * 1024 * MIB, 1024 * MIB).ofMerge(List.of(segment));
    }

    @Test
    void garbageThresholdForMergingScalesWithSegmentSize() {
        assertEquals(16 * MIB, sizing(256 * MIB, 1000 * 1024 * MIB, 64).minGarbage());
        assertEquals(256, sizing(4 * KIB, 1000 * 1024 * MIB, 64).minGarbage());
        assertEquals(2 * MIB, sizing(256 * MIB, 1024 * MIB, 64).minGarbage());
    }

    @Test
    void segmentSizeNeverExceedsTheConfiguredLength() {
        assertEquals(4 * KIB, length(4 * KIB, 1000 * 1024 * MIB, 4096 * MIB));
        assertEquals(4 * KIB, length(4 * KIB, 1000 * 1024 * MIB, 64));
    }

    @Test
    void segmentsAreShortOnSmallVolumes() {
        assertEquals(128 * KIB, length(256 * MIB, 4 * MIB, 64));
        assertEquals(64 * KIB, length(256 * MIB, MIB, 64));
        assertEquals(768 * KIB, length(256 * MIB, 24 * MIB, 20 * MIB));
    }
}
