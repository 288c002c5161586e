package io.stave.simulation;

import static io.stave.simulation.SideStore.SYNC;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Overflow;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StoreBusyException;
import io.stave.StoreClosedException;
import io.stave.StoreFailedException;
import io.stave.StoreIOException;
import io.stave.engine.io.Fault;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/** Several threads write at once. Their writes share groups, and must not notice. */
final class GroupDrill {

    private static final int KEYS = 16;
    private static final int ASYNC_BYTES = 64 << 10;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final Stave store;

    private GroupDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        side.options =
                side.options.segmentLength(4 << 20).asyncBytes(ASYNC_BYTES).blobThreshold(1 << 20);
        this.store = side.open();
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            GroupDrill drill = new GroupDrill(run, dice, side);
            side.putAll(20);
            side.store().sync();
            run.ledger.make(
                    Check.GROUPS,
                    run.inTurn(
                            dice,
                            drill::readBatches,
                            drill::readBatches,
                            drill::shareFsyncs,
                            drill::awaitRoom,
                            drill::endWhileBlocked,
                            drill::interrupt,
                            drill::failAppend,
                            drill::keepOrder,
                            drill::dependOnTwoGroups,
                            drill::writeInCallback,
                            drill::releaseLate,
                            drill::closeInCallback));
        }
    }

    /** A reader that has seen one write of a batch sees all others (I5). */
    private void readBatches() {
        int rounds = 60;
        boolean drops = run.either(dice);
        side.store().apply(batch(0, false));
        CompletableFuture<?> writer = run.scheduler.start(
                () -> IntStream.rangeClosed(1, rounds).forEach(round -> store.apply(batch(round, drops))));
        for (int seen = 0; !writer.isDone(); run.scheduler.sleep(dice.upTo(4_000))) {
            for (int key : new int[] {0, KEYS - 1}) {
                byte[] value = store.get(side.keys.key(key));
                assertNotNull(value, "a drop shows before the puts of its batch");
                assertTrue(value[0] >= seen, "a part of a batch shows");
                seen = value[0];
            }
        }
        Simulation.join(writer);
    }

    private Batch batch(int round, boolean drops) {
        Batch batch = drops ? new Batch().dropRange(null, null) : new Batch();
        IntStream.range(0, KEYS).forEach(key -> batch.put(side.keys.key(key), new byte[] {(byte) round}));
        return batch;
    }

    /** Writers that come back at once share each fsync, rather than form two groups. One alone does not wait. */
    private void shareFsyncs() {
        int threads = 4 + dice.below(5);
        int puts = 25;
        side.slowDownFsyncs(Duration.ofMillis(2));
        Stats before = store.stats();
        List<CompletableFuture<?>> writers = IntStream.range(0, threads)
                .<CompletableFuture<?>>mapToObj(key -> run.scheduler.start(
                        () -> IntStream.range(0, puts).forEach(i -> side.put(key, new byte[1], SYNC))))
                .toList();
        writers.forEach(Simulation::join);
        long groups = store.stats().commits().groups() - before.commits().groups();
        assertTrue(groups <= puts + 4, () -> groups + " groups for " + puts + " puts of each thread");

        long from = run.scheduler.nanos();
        IntStream.range(0, puts).forEach(i -> side.put(0, new byte[1], SYNC));
        long each = (run.scheduler.nanos() - from) / puts;
        assertTrue(
                each < 2_300_000 + 1.5 * run.configuration.fsyncNanos(), () -> "a single writer waits " + each + " ns");
        side.apply(List.of(0), Map.of(1, 10));
        assertEquals(
                before.operations().batches() + 1, store.stats().operations().batches());
    }

    /**
     * Blocked puts go in order, so that short ones cannot starve a long one. Only one that must not block overtakes.
     */
    private void awaitRoom() {
        side.slowDownFsyncs(Duration.ofSeconds(1));
        List<CompletableFuture<?>> pending = new ArrayList<>(List.of(side.putAsync(0, ASYNC_BYTES / 2, SYNC)));
        for (int key = 1; key <= 3; key++) {
            int own = key;
            pending.add(run.scheduler.start(
                    () -> Simulation.join(side.putAsync(own, own == 1 ? ASYNC_BYTES - 5_000 : 100, SYNC))));
            run.idle(Duration.ofMillis(100));
        }
        pending.add(side.putAsync(4, 100, SYNC.overflow(Overflow.REFUSE)));
        long from = run.millis();
        pending.forEach(Simulation::join);
        assertTrue(run.millis() - from < 2_900, "a put waits although it fits");
        long[] order =
                IntStream.of(0, 4, 1, 2, 3).mapToLong(key -> side.versions[key]).toArray();
        assertArrayEquals(LongStream.of(order).sorted().toArray(), order);
    }

    /** A close or a failed fsync ends the wait for room. */
    private void endWhileBlocked() {
        boolean closes = run.either(dice);
        side.slowDownFsyncs(Duration.ofSeconds(5));
        CompletableFuture<Long> first = side.putAsync(0, ASYNC_BYTES, SYNC);
        CompletableFuture<?> blocked = run.scheduler.start(() -> side.putAsync(1, 100, SYNC));
        run.idle(Duration.ofMillis(100));
        long from = run.millis();
        if (closes) {
            CompletableFuture<?> close = run.scheduler.start(store::close);
            assertThrows(StoreClosedException.class, () -> Simulation.join(blocked));
            assertTrue(run.millis() - from < 1_000, "a blocked put waits for the close");
            Simulation.join(close);
            assertTrue(first.isDone());
            side.reopen();
            side.check();
        } else {
            side.failed = true;
            side.files.failAt(1, Fault.EIO.on(Fault.Call.FORCE));
            assertThrows(StoreFailedException.class, () -> Simulation.join(first));
            assertThrows(StoreFailedException.class, () -> Simulation.join(blocked));
        }
    }

    /** A writer that is interrupted while another commits its group learns the outcome, and keeps its flag (I13). */
    private void interrupt() {
        side.slowDownFsyncs(Duration.ofSeconds(1));
        CompletableFuture<?> first = side.putAsync(0, 10, SYNC);
        run.idle(Duration.ofMillis(100));
        Thread.currentThread().interrupt();
        side.put(1, new byte[1], SYNC);
        assertTrue(Thread.interrupted(), "the interrupt flag is lost");
        Simulation.join(first);
        side.check();
    }

    /** Failed appends show in the health until one succeeds. */
    private void failAppend() {
        side.files.failFrom(1, Fault.EIO.on(Fault.Call.WRITE));
        for (int i = 0; i < 5; i++) {
            assertThrows(StoreIOException.class, () -> side.put(0, 10));
            run.idle(Duration.ofSeconds(20));
        }
        side.files.heal();
        assertEquals(0, store.putIfAbsent(side.keys.key(0), new byte[1]));
        store.sync();
        run.idle(Duration.ofSeconds(10));
        assertEquals(1, store.health().problems().size(), store.health()::describe);
        side.put(0, 10);
        assertEquals(List.of(), store.health().problems());
        side.check();
    }

    /** Long writes have groups of their own, which must keep their order among the short ones. */
    private void keepOrder() {
        side.options = side.options.asyncBytes(16 << 20);
        side.reopen();
        side.slowDownFsyncs(Duration.ofMillis(100));
        List<CompletableFuture<?>> pending = new ArrayList<>();
        for (int i = 0; i < 8; i++) {
            int key = dice.below(2);
            byte[] value = new byte[dice.of(10, 10, 200_000, 300_000)];
            Arrays.fill(value, (byte) i);
            pending.add(side.store()
                    .putAsync(side.keys.key(key), value, SYNC)
                    .thenAccept(version -> side.wrote(key, version, value)));
            if (dice.oneIn(4)) {
                assertArrayEquals(value, side.store().transaction(transaction -> transaction.get(side.keys.key(key))));
            }
        }
        pending.forEach(Simulation::join);
        side.check();
        side.kill();
        side.open();
        side.check();
    }

    /** A condition that fails because of a pending write returns only when that is durable (I2). */
    private void dependOnTwoGroups() {
        side.slowDownFsyncs(Duration.ofSeconds(1));
        for (boolean newerFails : List.of(true, false)) {
            CompletableFuture<Long> older = side.putAsync(0, 10, SYNC);
            run.idle(Duration.ofMillis(100));
            CompletableFuture<Long> newer = side.putAsync(1, 10, SYNC);
            long pending = LongStream.of(side.versions).max().orElseThrow() + 1;
            Batch batch = newerFails
                    ? new Batch().require(side.keys.key(0), pending).require(side.keys.key(1), 1)
                    : new Batch().require(side.keys.key(1), pending + 1).require(side.keys.key(0), 1);
            assertEquals(1, store.apply(batch.put(new byte[1], new byte[1])).failedCondition());
            assertEquals(pending + 1, store.getEntry(side.keys.key(1)).version(), "it has not waited");
            Simulation.join(older);
            Simulation.join(newer);
        }
    }

    /** A callback runs on the thread that makes room, so it cannot wait for room. */
    private void writeInCallback() {
        side.slowDownFsyncs(Duration.ofSeconds(1));
        Simulation.join(side.putAsync(0, 10, SYNC).thenRun(() -> {
            var unused = side.putAsync(1, ASYNC_BYTES, SYNC);
            assertThrows(StoreBusyException.class, () -> side.putAsync(2, 100, SYNC));
        }));
        run.idle(Duration.ofSeconds(3));
        side.check();
    }

    /** Room is made only when a slow callback has returned. A put that fills it exactly is accepted. */
    private void releaseLate() {
        side.slowDownFsyncs(Duration.ofMillis(100));
        CompletableFuture<?> slow = side.putAsync(0, 10, SYNC)
                .thenRun(() -> run.scheduler.sleep(Duration.ofSeconds(2).toNanos()));
        run.idle(Duration.ofMillis(500));
        CompletableFuture<?> half = side.putAsync(1, ASYNC_BYTES / 2 - side.recordLength(1, 0), SYNC);
        CompletableFuture<?> rest =
                side.putAsync(2, ASYNC_BYTES / 2 - side.recordLength(2, 0), SYNC.overflow(Overflow.REFUSE));
        Stream.of(side.putAsync(3, 10, SYNC), slow, half, rest).forEach(Simulation::join);
        side.check();
    }

    /** It cannot wait for its own thread. */
    private void closeInCallback() {
        side.slowDownFsyncs(Duration.ofMillis(100));
        long from = run.millis();
        Simulation.join(side.putAsync(0, 10, SYNC).thenRun(store::close));
        side.reopen();
        assertTrue(run.millis() - from < 3_000 && run.warnings.isEmpty(), run.warnings::toString);
        side.check();
    }
}
