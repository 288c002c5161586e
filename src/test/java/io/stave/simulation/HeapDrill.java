package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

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
                    run.inTurn(dice, drill::waitInBackground, drill::waitWithCaller, drill::takeTurns));
            side.check();
        }
    }

    private void writeGarbage() {
        side.putBatch(0, 16, 200);
        side.putBatch(0, 5, 200);
        side.seal();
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
        IntStream.range(0, KEYS / 100).forEach(i -> side.putBatch(100 * i, 100 * i + 100, 1));
        IntStream.range(0, KEYS / 100).forEach(i -> side.put(100 * i, 1));
        side.seal();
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
        long before = run.millis();
        SharedHeap.MERGES.acquire(WHOLE_BUDGET).close();
        assertEquals(before, run.millis(), "a finished round keeps its share");
    }
}
