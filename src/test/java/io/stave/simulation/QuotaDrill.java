package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static io.stave.simulation.SideStore.SYNC;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePolicy;
import io.stave.StoreFullException;
import io.stave.WriteOptions;
import io.stave.engine.format.manifest.RetentionState;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The disk refuses a write although it reports free space. The store repeats exactly those that may then succeed. */
final class QuotaDrill {

    private static final int KEYS = 16;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private int refusals;

    private QuotaDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            QuotaDrill drill = new QuotaDrill(run, dice, side);

            run.ledger.make(
                    Check.ADMISSION,
                    run.inTurn(
                            dice, drill::alone, drill::together, drill::resubmit, drill::expiredBlob, drill::manifest));
        }
    }

    private void open(boolean automatic) {
        side.options = side.options.mergePolicy(automatic ? PolicyDrill.LAX : MergePolicy.manual());
        side.open();
        side.putAll(10);
        run.idle(Duration.ofSeconds(3));
    }

    private void refuseAppends(int count) {
        refusals = 0;
        side.process().refusesToWrite = name -> name.endsWith(".seg") && ++refusals <= count;
    }

    /** Returns how often the write was tried. */
    private int attemptsOf(Runnable write) {
        refuseAppends(Integer.MAX_VALUE);
        assertThrows(StoreFullException.class, write::run);
        return refusals;
    }

    /** A put would fail again. A delete may use the reserve, and waits for a merge if there are any. */
    private void alone() {
        boolean automatic = run.either(dice);
        open(automatic);
        assertEquals(1, attemptsOf(() -> side.put(0, 100)));
        assertEquals(automatic ? 4 : 2, attemptsOf(() -> side.delete(0)));
        assertEquals(2, attemptsOf(() -> side.apply(List.of(0), Map.of(1, 100))));
        refuseAppends(1);
        side.delete(0);
        side.check();
        refuseAppends(1);
        side.apply(List.of(2), Map.of(3, 300_000)); // has a group of its own
        side.check();

        // A transaction that is submitted again does not conflict with its own first attempt.
        refuseAppends(1);
        int[] attempts = new int[1];
        side.store().runInTransaction(transaction -> {
            attempts[0]++;
            transaction.delete(transaction.range(null, null).first().key());
        });
        assertEquals(1, attempts[0]);
    }

    /** Another write of the group may have been the cause, so each is tried again, but not for ever. */
    private void together() {
        boolean lasts = run.either(dice);
        open(false);
        side.slowDownFsyncs(Duration.ofSeconds(1));
        CompletableFuture<?> held = side.putAsync(0, 10, SYNC);
        run.idle(Duration.ofMillis(300));
        refuseAppends(lasts ? Integer.MAX_VALUE : 1);
        List<CompletableFuture<?>> writers = IntStream.range(1, 4)
                .<CompletableFuture<?>>mapToObj(key -> run.scheduler.start(() ->
                        assertEquals(lasts, SmallVolume.refusal(() -> side.put(key, new byte[1], SYNC)) != null)))
                .toList();
        Simulation.join(held);
        writers.forEach(Simulation::join);
        assertTrue(refusals <= 12, () -> refusals + " attempts");
        refuseAppends(0);
        side.check();
    }

    /** A transaction that is submitted again conflicts with a write that was admitted after its first attempt. */
    private void resubmit() {
        open(false);
        side.slowDownFsyncs(Duration.ofSeconds(1));
        CompletableFuture<?> held = side.putAsync(0, 10, SYNC);
        run.idle(Duration.ofMillis(300));
        refuseAppends(1);
        int[] attempts = new int[1];
        CompletableFuture<?> transaction =
                run.scheduler.start(() -> side.store().runInTransaction(tx -> {
                    attempts[0]++;
                    int count = (int) tx.range(new byte[] {1}, new byte[] {2}).count();
                    tx.put(new byte[] {1, 0}, new byte[count]);
                }));
        run.idle(Duration.ofMillis(300));
        CompletableFuture<?> put = run.scheduler.start(() -> side.store().put(new byte[] {1, 1}, new byte[1]));
        Stream.of(held, transaction, put).forEach(Simulation::join);
        assertTrue(attempts[0] > 1, "the transaction has missed a write to its range");
    }

    /** Its file waits a minute for its tombstone, and then goes without, since nothing else may free the disk. */
    private void expiredBlob() {
        open(false);
        side.put(0, side.value(BLOB_LENGTH), WriteOptions.defaults().timeToLive(Duration.ofSeconds(5)));
        side.seal();
        side.put(1, 10);
        run.idle(Duration.ofSeconds(1));
        side.versions[0] = 0;
        refuseAppends(Integer.MAX_VALUE);
        run.idle(Duration.ofSeconds(50));
        assertEquals(1, Disks.list(side.files, ".blob").size(), "the blob goes without a tombstone");
        assertTrue(refusals > 20 && refusals < 200, () -> refusals + " attempts");
        run.idle(Duration.ofSeconds(20));
        assertEquals(KEYS - 1, side.store().peekStats().keys());
        refuseAppends(0);
        side.store().sync();
        run.idle(Duration.ofSeconds(2));
        assertEquals(List.of(), Disks.list(side.files, ".blob"));
    }

    /** The file RESERVE makes room for it, in an open store and in an open. */
    private void manifest() {
        var unused = new SmallVolume(run, side);
        open(false);
        side.seal();
        side.files.fillDisk();
        side.store().changes(new byte[0]).after(side.versions[0]).close();
        assertNotEquals(
                RetentionState.NEVER, Disks.manifest(side.files).retention().followed());
        side.files.capacity(SmallVolume.BYTES);
        side.reopen();
        run.idle(Duration.ofSeconds(3));
        side.kill();
        Disks.delete(side.files, "OWNER", "STATS");
        side.files.fillDisk();
        side.open();
        side.check();
    }
}
