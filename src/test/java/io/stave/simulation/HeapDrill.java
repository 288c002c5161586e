package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Compression;
import io.stave.MergePolicy;
import io.stave.WriteOptions;
import io.stave.engine.common.SharedHeap;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/** The merges of all stores in a JVM share a budget on the heap. The drill plays another store that needs all of it. */
final class HeapDrill {

    private static final int KEYS = 1_500;
    private static final long WHOLE_BUDGET = Runtime.getRuntime().maxMemory();

    private final Simulation run;
    private final SideStore side;

    private HeapDrill(Simulation run, SideStore side) {
        this.run = run;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            HeapDrill drill = new HeapDrill(run, side);
            run.ledger.make(
                    Check.MERGE_POLICY,
                    run.inTurn(
                            dice,
                            drill::waitInBackground,
                            drill::waitWithCaller,
                            drill::takeTurns,
                            drill::leaseByNeed,
                            drill::pauseWithLease,
                            drill::keepLeaseOnSlowDisk));
            side.check();
        }
    }

    private void writeGarbage() {
        side.putBatch(0, 16, 200);
        side.putBatch(0, 5, 200);
        side.seal();
    }

    private void writeManyKeys() {
        IntStream.range(0, KEYS / 100).forEach(i -> side.putBatch(100 * i, 100 * i + 100, 1));
        IntStream.range(0, KEYS / 100).forEach(i -> side.put(100 * i, 1));
        side.seal();
    }

    /** One segment gets 1.2 MB in three live values. */
    private void writeLongValues() {
        side.options = side.options.segmentLength(4 << 20).blobThreshold(1 << 20);
        side.reopen();
        IntStream.of(0, 0, 1, 2).forEach(key -> side.put(key, new byte[400_000], WriteOptions.defaults()));
        side.reopen();
    }

    private long merges() {
        return side.stats().merges().count();
    }

    /** A holder that shows no progress would stop counting. */
    private void hold(SharedHeap.Lease lease, int seconds) {
        for (int i = 0; i < seconds; i++) {
            lease.progressed();
            run.idle(Duration.ofSeconds(1));
        }
    }

    /** Nothing waits for this round, so the holder need not hurry. A close does not wait for the holder. */
    private void waitInBackground() {
        side.open();
        writeGarbage();
        side.options = side.options.mergePolicy(PolicyDrill.LAX.segmentDeadRatio(0.2));
        try (SharedHeap.Lease other = SharedHeap.MERGES.acquire(WHOLE_BUDGET)) {
            side.reopen();
            hold(other, 3);
            assertEquals(0, merges());
            assertTrue(other.isContended());
            assertFalse(other.isAwaited(), "a background round is urgent");
            long before = run.millis();
            side.close();
            assertTrue(run.millis() - before < 1_000, "the close waits for another store");
            assertFalse(other.isContended(), "a closed store still waits");
            side.open();
        }
        run.idle(Duration.ofSeconds(10));
        assertTrue(merges() > 0, "the round does not start once there is room");
    }

    /** A manual merge makes the holder hurry. */
    private void waitWithCaller() {
        side.open();
        writeGarbage();
        CompletableFuture<?> merge;
        try (SharedHeap.Lease other = SharedHeap.MERGES.acquire(WHOLE_BUDGET)) {
            merge = run.scheduler.start(() -> side.store().merge());
            hold(other, 2);
            assertFalse(merge.isDone());
            assertTrue(other.isAwaited());
        }
        Simulation.join(merge);
        assertEquals(1, merges());
    }

    /** A long round gives up its share between two batches, and goes on once it has that back. */
    private void takeTurns() {
        side.open();
        writeManyKeys();
        side.slowDownFsyncs(Duration.ofMillis(400));
        CompletableFuture<?> merge = run.scheduler.start(() -> side.store().merge());
        run.idle(Duration.ofMillis(900));
        long asked = run.millis();
        try (SharedHeap.Lease other = SharedHeap.MERGES.acquire(WHOLE_BUDGET, () -> true)) {
            assertTrue(run.millis() - asked < 3_000, "the turn takes longer than a batch");
            hold(other, 8);
            assertFalse(merge.isDone(), "the round has kept its share to the end");
        }
        Simulation.join(merge);
        assertEquals(1, merges());
        assertTrue(millisForLease(false) <= 1, "a finished round keeps its share");
    }

    /** A round needs a megabyte for its buffers, and more for many keys or for compression, but not for long values. */
    private void leaseByNeed() {
        long oneRound = (1 << 20) + (64 << 10);
        side.open();
        writeGarbage();
        assertFalse(mergesWithin(oneRound / 4), "a round runs without room for its buffers");
        writeGarbage();
        assertTrue(mergesWithin(oneRound), "a small round waits");
        writeManyKeys();
        assertFalse(mergesWithin(oneRound), "a round runs without room for its keys");
        side.drop(0, KEYS);
        side.store().merge();
        writeLongValues();
        assertTrue(mergesWithin(oneRound), "a round with few keys waits");
        side.drop(0, KEYS);
        side.store().merge();
        side.options = side.options.compression(Compression.ZSTD);
        side.reopen();
        writeGarbage();
        assertFalse(mergesWithin(oneRound), "a round runs without room for its samples");
    }

    /** Returns whether a merge ends while another store leaves only this much of the merges' quarter of the heap. */
    private boolean mergesWithin(long bytes) {
        CompletableFuture<?> merge;
        boolean ended;
        try (SharedHeap.Lease other = SharedHeap.MERGES.acquire(WHOLE_BUDGET / 4 - bytes)) {
            merge = run.scheduler.start(() -> side.store().merge());
            hold(other, 2);
            ended = merge.isDone();
        }
        Simulation.join(merge);
        return ended;
    }

    private long millisForLease(boolean urgent) {
        long asked = run.millis();
        SharedHeap.MERGES.acquire(WHOLE_BUDGET, () -> urgent).close();
        return run.millis() - asked;
    }

    /** A round that pauses for its rate keeps its share, but stops pausing if another store urgently needs that. */
    private void pauseWithLease() {
        side.open();
        for (boolean urgent : new boolean[] {false, true}) {
            side.reopen(MergePolicy.manual());
            writeGarbage();
            side.reopen(PolicyDrill.LAX.segmentDeadRatio(0.2).bytesPerSecond(500));
            run.idle(Duration.ofSeconds(1));
            long waited = millisForLease(urgent);
            assertTrue(urgent ? waited < 1_000 : waited > 7_000, () -> "the other store waits for " + waited + " ms");
        }
    }

    /** Only a round without any progress stops counting after five seconds. */
    private void keepLeaseOnSlowDisk() {
        writeLongValues();
        side.process().refusesToWrite = name -> {
            run.scheduler.sleep(name.endsWith(".seg") ? Duration.ofSeconds(2).toNanos() : 0);
            return false;
        };
        CompletableFuture<?> merge = run.scheduler.start(() -> side.store().merge());
        run.idle(Duration.ofSeconds(1));
        millisForLease(false);
        assertTrue(side.store().peekStats().merges().bytesWritten() > 0, "a working round has lost its share");
        Simulation.join(merge);
    }
}
