package io.stave.engine.merge;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePolicy;
import io.stave.engine.common.NanoClock;
import io.stave.engine.common.ReadLatency;
import io.stave.engine.support.TestNanoClock;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Tests the merge rate limit and the backoff in favour of reads, using a manual clock. */
public class MergeRateLimiterTest {

    private static final long MILLI = TimeUnit.MILLISECONDS.toNanos(1);
    private static final int PIECE = 10_000;

    private final TestNanoClock clock = new TestNanoClock();
    private final ReadLatency latency = new ReadLatency();
    private boolean hurry;
    private boolean cancelled;
    private int pauses;
    private double maxDutyCycle = 1;

    private MergeRateLimiter limiter(MergePolicy policy) {
        return new MergeRateLimiter(
                policy, latency, clock, () -> maxDutyCycle, () -> hurry, () -> cancelled, () -> pauses++);
    }

    /** Transfers bytes with the given time per piece and read latency. */
    private void move(MergeRateLimiter limiter, long bytes, long nanosForAPiece, long readNanos) throws IOException {
        limiter.during(moved -> {
            for (long done = 0; done < bytes; done += PIECE) {
                clock.now += nanosForAPiece;
                latency.add(readNanos);
                moved.accept(PIECE);
            }
        });
    }

    private void quietReads(long nanos) {
        for (int i = 0; i < 100; i++) {
            latency.add(nanos);
        }
    }

    @Test
    void mergeNeverSleepsWithoutARateLimit() throws IOException {
        move(limiter(MergePolicy.automatic()), 100 << 20, 1000, 500);
        assertEquals(0, clock.slept);
    }

    @Test
    void mergeYieldsTheCpuAfterEachChunk() throws IOException {
        move(limiter(MergePolicy.automatic()), 100 * PIECE, 1000, 500);
        assertEquals(100, pauses);
        limiter(MergePolicy.automatic()).during(moved -> moved.accept(0));
        assertEquals(101, pauses);
    }

    @Test
    void mergeLeavesWritersTheirShareOfTheTime() throws IOException {
        maxDutyCycle = 0.5;
        move(limiter(MergePolicy.automatic()), 1000 * PIECE, MILLI, 500);
        assertEquals(1, clock.slept / 1e9, 0.05);
    }

    @Test
    void urgentMergeDoesNotYieldTheCpu() throws IOException {
        hurry = true;
        move(limiter(MergePolicy.automatic()), 100 * PIECE, 1000, 500);
        assertEquals(0, pauses);
    }

    @Test
    void mergeThroughputIsCappedAtTheConfiguredRate() throws IOException {
        long started = clock.now;
        MergeRateLimiter limiter = limiter(MergePolicy.automatic().bytesPerSecond(1 << 20));
        move(limiter, 10 << 20, 1000, 500);
        double seconds = (clock.now - started) / 1e9;
        assertEquals(10, seconds, 0.2);
    }

    @Test
    void rateLimiterAllowsNoBurstAfterIdleTime() throws IOException {
        MergeRateLimiter limiter = limiter(MergePolicy.automatic().bytesPerSecond(1 << 20));
        move(limiter, 1 << 20, 1000, 500);
        clock.now += TimeUnit.MINUTES.toNanos(1);
        long started = clock.now;
        move(limiter, 1 << 20, 1000, 500);
        assertTrue(clock.now - started > 850 * MILLI, () -> (clock.now - started) / MILLI + " ms");
    }

    @Test
    void cancelledMergeDoesNotSleep() throws IOException {
        cancelled = true;
        move(limiter(MergePolicy.automatic().bytesPerSecond(1000)), 1 << 20, 1000, 500);
        assertEquals(0, clock.slept);
    }

    @Test
    void rateLimiterSleepsBrieflySoThatCloseIsNotDelayed() throws IOException {
        NanoClock cancelling = new NanoClock() {
            @Override
            public long nanos() {
                return clock.now;
            }

            @Override
            public void sleep(long nanos) {
                assertTrue(nanos <= 20 * MILLI);
                clock.sleep(nanos);
                cancelled = clock.slept > 50 * MILLI;
            }
        };
        MergeRateLimiter limiter = new MergeRateLimiter(
                MergePolicy.automatic().bytesPerSecond(1000),
                latency,
                cancelling,
                () -> 1,
                () -> false,
                () -> cancelled,
                () -> {});
        move(limiter, 1 << 20, 1000, 500);
        assertTrue(clock.slept < 80 * MILLI);
    }

    @Test
    void mergeBacksOffWhenReadLatencyMoreThanDoubles() throws IOException {
        quietReads(1000);
        long started = clock.now;
        move(limiter(MergePolicy.automatic()), 100 << 20, 10_000, 2500);
        long elapsed = clock.now - started;
        assertTrue(clock.slept > elapsed * 3 / 4, () -> clock.slept + " of " + elapsed);
        assertTrue(clock.slept < elapsed * 9 / 10, "the merge still runs an eighth of the time");
    }

    @Test
    void mergeDoesNotBackOffForSlightlySlowerReads() throws IOException {
        quietReads(1000);
        move(limiter(MergePolicy.automatic()), 100 << 20, 10_000, 1900);
        assertEquals(0, clock.slept);
    }

    @Test
    void readLatencyThresholdComesFromTheMergePolicy() throws IOException {
        quietReads(1000);
        move(limiter(MergePolicy.automatic().slowdown(Double.POSITIVE_INFINITY)), 10 << 20, 10_000, 100_000);
        assertEquals(0, clock.slept);
        move(limiter(MergePolicy.automatic().slowdown(1.5)), 10 << 20, 10_000, 1900);
        assertTrue(clock.slept > 0);
    }

    @Test
    void mergeResumesFullSpeedWhenReadLatencyRecovers() throws IOException {
        quietReads(1000);
        MergeRateLimiter limiter = limiter(MergePolicy.automatic());
        move(limiter, 10 << 20, 10_000, 5000);
        assertTrue(clock.slept > 0);
        move(limiter, 20 << 20, 10_000, 1000);
        long before = clock.slept;
        move(limiter, 10 << 20, 10_000, 1000);
        assertEquals(before, clock.slept);
    }

    @Test
    void urgentMergeIgnoresReadLatencyButObeysTheRateLimit() throws IOException {
        quietReads(1000);
        hurry = true;
        move(limiter(MergePolicy.automatic()), 10 << 20, 10_000, 50_000);
        assertEquals(0, clock.slept);
        long started = clock.now;
        move(limiter(MergePolicy.automatic().bytesPerSecond(10 << 20)), 10 << 20, 1000, 50_000);
        assertEquals(1, (clock.now - started) / 1e9, 0.15);
    }

    @Test
    void mergeDoesNotBackOffWithTooFewLatencySamples() throws IOException {
        latency.add(1000);
        latency.merging(true);
        for (int i = 0; i < 100; i++) {
            latency.add(50_000);
        }
        assertEquals(1, latency.slowdown());
    }

    @Test
    void mergeDoesNotBackOffForASingleSlowRead() {
        quietReads(1000);
        latency.merging(true);
        for (int i = 0; i < 50; i++) {
            latency.add(1000);
        }
        latency.add(TimeUnit.SECONDS.toNanos(1));
        assertTrue(latency.slowdown() < 2, () -> "" + latency.slowdown());
    }
}
