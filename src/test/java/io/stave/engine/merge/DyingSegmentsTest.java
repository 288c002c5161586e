package io.stave.engine.merge;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Codec;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.segments.Truncations;
import io.stave.engine.support.QuietLog;
import io.stave.engine.support.TestClock;
import io.stave.engine.support.TestNanoClock;
import io.stave.engine.support.TestSettings;
import java.time.Duration;
import java.util.Random;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Background merges of data that expires, step by step. */
@ExtendWith(QuietLog.class)
class DyingSegmentsTest {

    private static final byte[] VALUE = new byte[200];
    private static final long MINUTE = 60_000;

    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final TestClock clock = new TestClock(1L << 40);
    private final TestNanoClock elapsed = new TestNanoClock();
    private Options options =
            Options.defaults().segmentLength(16 << 10).durability(Durability.OS).clock(clock);
    private int keys;
    private double maxGarbage;

    private Stave open() {
        return Engine.open(new SimulatedProcess(disk), options, TestSettings.inline(elapsed));
    }

    /** A lifetime of 0 never ends. */
    private void put(Stave store, long millis) {
        WriteOptions plain = WriteOptions.defaults();
        store.put(
                Codec.INTEGER.encode(keys++), VALUE, millis == 0 ? plain : plain.timeToLive(Duration.ofMillis(millis)));
    }

    private static Stats settle(Stave store) {
        while (StoreInternals.backgroundMerge(store).work() == 0) {}
        return store.stats();
    }

    /** Puts a key every 10 ms, and returns the bytes that merges copy per byte appended. */
    private double cache(LongSupplier lifetimes) {
        try (Stave store = open()) {
            for (int i = 0; i < 5000; i++) {
                put(store, lifetimes.getAsLong());
                clock.advance(10);
                if (i % 10 == 0) {
                    Stats.Space space = settle(store).space();
                    maxGarbage = Math.max(maxGarbage, (double) space.deadBytes() / space.diskBytes());
                }
            }
            return store.stats().writeAmplification() - 1;
        }
    }

    @Test
    void keysWithOneLifetimeAreNeverCopied() {
        assertEquals(0, cache(() -> 10_000));
        assertTrue(maxGarbage < 0.1, maxGarbage + " garbage");
    }

    @Test
    void onlyPermanentKeysAreCopied() {
        options = options.mergePolicy(MergePolicy.automatic().smallSegments(1000));
        double copied = cache(() -> keys % 20 == 0 ? 0 : 10_000);
        assertTrue(0.03 < copied && copied < 0.05, copied + " copied");
    }

    @Test
    void keysWithSimilarLifetimesAreNeverCopied() {
        Random random = new Random(1);
        assertEquals(0, cache(() -> random.nextInt(8_000, 12_000)));
    }

    @Test
    void garbageStaysBelowTheFullMark() {
        Random random = new Random(1);
        assertTrue(cache(() -> random.nextInt(1, 20_000)) > 0);
        assertTrue(0.28 < maxGarbage && maxGarbage < 0.37, maxGarbage + " garbage");
    }

    private static void truncate(Stave store, int firstKept) {
        store.dropRange(null, Codec.INTEGER.encode(firstKept));
        while (StoreInternals.purge(store)) {}
    }

    @Test
    void logThatIsTruncatedInSmallStepsIsNeverCopied() {
        try (Stave store = open()) {
            for (int step = 0; step < 150; step++) {
                IntStream.range(0, 10).forEach(i -> put(store, 0));
                truncate(store, keys - 700);
                elapsed.now += 250_000_000;
                settle(store);
            }
            assertTrue(store.stats().merges().count() > 5);
            assertEquals(0, store.stats().merges().bytesWritten());
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 2, 6})
    void onlyASeriesOfDropsIsAwaitedUntilItPauses(int secondsBetweenDrops) {
        try (Stave store = open()) {
            IntStream.range(0, 500).forEach(i -> put(store, 0));
            truncate(store, 10);
            elapsed.now += secondsBetweenDrops * 1_000_000_000L;
            truncate(store, 50);
            assertEquals(secondsBetweenDrops == 2, waits(store));
            if (waits(store)) {
                assertEquals(
                        Truncations.MAX_PAUSE_NANOS,
                        StoreInternals.backgroundMerge(store).work());
                elapsed.now += Truncations.MAX_PAUSE_NANOS;
                assertFalse(waits(store));
            }
        }
    }

    /** Leaves a first segment of which two thirds have expired, among permanent keys. */
    private Stave withDyingSegment(long lifetimeOfTheRest) {
        Stave store = open();
        for (int i = 0; i < 500; i++) {
            put(store, i >= 70 ? 0 : i % 3 == 0 ? lifetimeOfTheRest : 1);
        }
        clock.advance(100);
        return store;
    }

    private static boolean waits(Stave store) {
        return settle(store).merges().count() == 0;
    }

    @Test
    void waitContinuesAfterARestartAndEndsWithoutACopy() {
        try (Stave store = withDyingSegment(MINUTE)) {
            assertTrue(waits(store));
        }
        try (Stave store = open()) {
            assertTrue(waits(store));
            clock.advance(2 * MINUTE);
            assertFalse(waits(store));
            assertEquals(0, store.stats().merges().bytesWritten());
        }
    }

    @Test
    void recordsThatOutlastTheLimitAreNotAwaited() {
        try (Stave store = withDyingSegment(DyingSegments.LIMIT.toMillis() + MINUTE)) {
            assertFalse(waits(store));
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"clock stands still", "clock is set back", "disk fills up", "merge is called"})
    void waitEnds(String event) {
        try (Stave store = withDyingSegment(MINUTE)) {
            assertTrue(waits(store));
            switch (event) {
                case "clock stands still" -> elapsed.now += DyingSegments.LIMIT.toNanos();
                case "clock is set back" -> clock.advance(-DyingSegments.LIMIT.toMillis());
                case "disk fills up" ->
                    disk.capacity(
                            disk.used() + disk.free() - store.health().disk().spareBytes());
                default -> store.merge();
            }
            assertFalse(waits(store));
        }
    }

    static Stream<MergePolicy> limits() {
        MergePolicy policy = MergePolicy.automatic();
        return Stream.of(
                policy.deadRatio(0.07),
                policy.deadBytes(9000),
                policy.segmentDeadRatio(0.6),
                policy.segmentDeadBytes(9000));
    }

    @ParameterizedTest
    @MethodSource("limits")
    void limitOfTheUserHolds(MergePolicy policy) {
        options = options.mergePolicy(policy);
        try (Stave store = withDyingSegment(MINUTE)) {
            assertFalse(waits(store));
        }
    }
}
