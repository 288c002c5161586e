package io.stave.simulation;

import static io.stave.simulation.SideStore.SYNC;
import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.Batch;
import io.stave.Overflow;
import io.stave.Stave;
import io.stave.StoreBusyException;
import io.stave.StoreIOException;
import io.stave.WriteOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/** Large commits get a group of their own, and use off-heap memory only if they must, and only until they end. */
final class LargeCommitDrill {

    private static final int KEYS = 12;
    private static final int MAX_HEAP_BYTES = 40_000;

    private final Simulation run;
    private final SideStore side;
    private int allocations;

    private LargeCommitDrill(Simulation run, SideStore side) {
        this.run = run;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            LargeCommitDrill drill = new LargeCommitDrill(run, side);
            side.options = side.options.segmentLength(4 << 20).blobThreshold(1 << 20);
            run.ledger.make(Check.FOOTPRINT, run.inTurn(dice, drill::refuse, drill::formGroups));
            side.check();
        }
    }

    private void open() {
        side.open();
        side.putAll(10);
        run.idle(Duration.ofSeconds(5));
    }

    /** Later writes are queued until {@code release} is complete. */
    private CompletableFuture<?> holdTheLog(CompletableFuture<?> release) {
        boolean[] syncing = {false};
        side.process().beforeSegmentSync = () -> {
            syncing[0] = true;
            run.scheduler.await(release::isDone);
        };
        CompletableFuture<?> held = side.putAsync(0, 10, SYNC);
        run.scheduler.await(() -> syncing[0]);
        return held;
    }

    private Batch batch(int puts) {
        Batch batch = new Batch();
        IntStream.range(0, puts).forEach(key -> batch.put(side.keys.key(key), new byte[30_000]));
        return batch;
    }

    /** A commit that is not applied frees its copy. One that is short, or does not fit into the queue, gets none. */
    private void refuse() {
        side.settings = side.settings.withLargeBytes(MAX_HEAP_BYTES);
        side.options = side.options.asyncBytes(64 << 10);
        open();
        side.putAll(10); // the first overwrite allocates memory for the hint
        Stave store = side.store();
        List<String> held = side.process().held();
        Batch conflicting = batch(2).require(side.keys.key(0), 0);
        assertFalse(store.apply(conflicting).applied());
        assertFalse(Simulation.join(store.applyAsync(conflicting)).applied());
        side.process().refusesToCreate = name -> name.endsWith(".blob");
        assertThrows(
                StoreIOException.class, () -> store.apply(batch(1).put(new byte[1], new byte[2 * MAX_HEAP_BYTES])));
        assertEquals(held, side.process().held());

        side.process().refusesMemory = () -> {
            allocations += runsOn("client") ? 1 : 0;
            return false;
        };
        side.put(1, MAX_HEAP_BYTES / 2);
        CompletableFuture<?> release = new CompletableFuture<>();
        CompletableFuture<?> ahead = holdTheLog(release);
        try {
            assertThrows(StoreBusyException.class, () -> store.applyAsync(batch(KEYS), SYNC.overflow(Overflow.REFUSE)));
        } finally {
            release.complete(null);
        }
        Simulation.join(ahead);
        assertEquals(0, allocations);
    }

    /** A group has at most 1 MiB, or one large write. */
    private void formGroups() {
        open();
        assertEquals(3, groupsOf(10, 300_000, 10));
        assertEquals(2, groupsOf(IntStream.range(0, 5).map(i -> 250_000).toArray()));
    }

    /** Queues puts of these lengths, and returns the number of their groups. */
    private long groupsOf(int... lengths) {
        long before = side.stats().commits().groups();
        CompletableFuture<?> release = new CompletableFuture<>();
        List<CompletableFuture<?>> puts = new ArrayList<>(List.of(holdTheLog(release)));
        for (int length : lengths) {
            puts.add(side.putAsync(puts.size(), new byte[length], WriteOptions.defaults()));
        }
        release.complete(null);
        puts.forEach(Simulation::join);
        run.idle(Duration.ofSeconds(5));
        return side.stats().commits().groups() - before - 1;
    }
}
