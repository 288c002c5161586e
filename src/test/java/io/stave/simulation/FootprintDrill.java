package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static io.stave.simulation.SideStore.SYNC;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Changes;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.TransactionHandle;
import io.stave.engine.common.SharedHeap;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/** A store keeps nothing on the heap for work that has ended, however much of it there was. */
final class FootprintDrill {

    private static final int KEYS = 8;
    private static final int ROUNDS = 6;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    private FootprintDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            FootprintDrill drill = new FootprintDrill(run, dice, side);
            side.options = side.options.keepChanges(Duration.ZERO);
            run.ledger.make(
                    Check.FOOTPRINT, run.inTurn(dice, drill::repeatWork, drill::growBuffers, drill::queueLargeCommit));
        }
    }

    private Footprint measure() {
        side.putAll(10);
        side.store().merge();
        run.idle(Duration.ofSeconds(10));
        return new Footprint(side.engine(), SharedHeap.MERGES, SharedHeap.HINTS);
    }

    private void repeatWork() {
        side.open();
        side.put(KEYS - 1, BLOB_LENGTH);
        work();
        Map<String, Long> before = measure().objects;
        IntStream.range(0, ROUNDS).forEach(round -> work());
        measure()
                .objects
                .forEach((field, count) -> assertTrue(
                        count - before.getOrDefault(field, 0L) < ROUNDS,
                        () -> field + " has grown from " + before.get(field) + " to " + count));
        assertEquals(List.of(), run.warnings);
        side.check();
        side.close();
        assertEquals(List.of(), run.warnings);
    }

    private void work() {
        Stave store = side.store();
        byte[] key = side.keys.key(0);
        store.runInTransaction(transaction -> transaction.put(
                new byte[1], new byte[(int) transaction.range(key, null).count()]));
        try (TransactionHandle handle = store.begin()) {
            handle.put(new byte[1], new byte[(int) handle.range(key, null).count()]);
            handle.commit();
        }
        store.runInTransaction(transaction -> transaction.put(
                new byte[1], new byte[(int) transaction.prefix(new byte[] {-1}).count()])); // no write ends its watch
        store.beginUpload(key).abort();
        store.openWriter(key).close();
        side.put(1, BLOB_LENGTH);
        try (Snapshot unused = store.snapshot();
                Changes.Cursor cursor =
                        store.changes(new byte[0]).after(store.stats().lastVersion())) {
            side.put(2, 400);
            store.sync();
            assertNotNull(cursor.next(Duration.ZERO));
            store.merge();
        }
        side.checkpoint();
    }

    /** Long writes, and many at once, leave no long buffer behind. */
    private void growBuffers() {
        side.options = side.options.segmentLength(4 << 20).blobThreshold(1 << 20);
        side.open();
        long before = measure().bytes;
        side.slowDownFsyncs(Duration.ofMillis(100));
        IntStream.range(0, KEYS)
                .mapToObj(key -> side.putAsync(key, new byte[key < 2 ? 300_000 : 100_000], SYNC))
                .toList()
                .forEach(Simulation::join);
        side.put(0, 10);
        side.store().merge();
        side.check();
        long after = measure().bytes;
        assertTrue(after - before < 90_000, () -> "the heap has grown from " + before + " to " + after + " bytes");
    }

    /** The caller of a large commit has it on the heap already, so the store's copy is not. */
    private void queueLargeCommit() {
        side.options = side.options.segmentLength(4 << 20).blobThreshold(1 << 20);
        side.settings = side.settings.withLargeBytes(40_000);
        side.open();
        long before = measure().bytes;
        side.slowDownFsyncs(Duration.ofSeconds(1));
        CompletableFuture<?> first = side.putAsync(0, 10, SYNC);
        run.idle(Duration.ofMillis(300));
        Batch batch = new Batch();
        IntStream.range(0, 8).forEach(i -> batch.put(new byte[] {(byte) i}, new byte[30_000]));
        CompletableFuture<?> large = side.store().applyAsync(batch, SYNC);
        long during = new Footprint(side.engine()).bytes;
        Simulation.join(first);
        Simulation.join(large);
        assertTrue(during - before < 90_000, () -> "the heap has grown from " + before + " to " + during + " bytes");
    }
}
