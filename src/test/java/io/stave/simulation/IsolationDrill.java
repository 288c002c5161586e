package io.stave.simulation;

import static io.stave.simulation.SideStore.SYNC;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.BlobReader;
import io.stave.Isolation;
import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.TransactionConflictException;
import io.stave.TransactionHandle;
import io.stave.WriteOptions;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Transactions that overlap with other writes, pending or failed, commit exactly if their isolation allows it. */
final class IsolationDrill {

    private static final int KEYS = 24;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private Runnable atNextClockRead = () -> {};

    private IsolationDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            IsolationDrill drill = new IsolationDrill(run, dice, side);
            side.options = side.options.segmentLength(1 << 20).clock(drill::now);
            side.open();
            side.putAll(10);
            run.ledger.make(
                    Check.CONFLICT,
                    run.inTurn(
                            dice,
                            drill::skewWrites,
                            drill::overwriteDamage,
                            drill::readFailingWrite,
                            drill::watchManyRanges,
                            drill::keepChangingExpiry,
                            drill::changeValueDuringCall,
                            drill::dropTogether,
                            drill::limitRanges,
                            drill::readManyPending,
                            drill::readLongPending,
                            drill::nestFunctions));
        }
    }

    private Instant now() {
        Runnable action = atNextClockRead;
        if (!Thread.currentThread().getName().startsWith("stave-")) {
            atNextClockRead = () -> {};
            action.run();
        }
        return Instant.ofEpochMilli(run.millis());
    }

    /** Later writes gather in one group for a second. */
    private CompletableFuture<?> holdTheLog() {
        side.slowDownFsyncs(Duration.ofSeconds(1));
        CompletableFuture<?> held = side.putAsync(KEYS - 1, 10, SYNC);
        run.idle(Duration.ofMillis(300));
        return held;
    }

    /** Each handle adds a key to a range that it has found empty. Only one may commit. */
    private void skewWrites() {
        Stave store = side.store();
        for (int i = 0; i < 25; i++) {
            byte[] prefix = {(byte) i};
            List<TransactionHandle> handles = List.of(store.begin(), store.begin(), store.begin());
            for (TransactionHandle handle : handles) {
                assertEquals(0, handle.prefix(prefix).count());
                handle.put(new byte[] {prefix[0], (byte) handles.indexOf(handle)}, prefix);
            }
            handles.stream()
                    .map(handle -> run.scheduler.start(() -> commits(handle)))
                    .toList()
                    .forEach(Simulation::join);
            assertEquals(1, store.prefix(prefix).count());
        }
        // Only the part that a cursor has read counts.
        TransactionHandle handle = store.begin();
        handle.put(new byte[1], handle.range(side.keys.key(0), null).first().key());
        side.put(5, 10);
        assertTrue(commits(handle));
    }

    private static boolean commits(TransactionHandle handle) {
        try (handle) {
            handle.commit();
            return true;
        } catch (TransactionConflictException e) {
            return false;
        }
    }

    /** A snapshot's handle may replace a record that cannot be read, unless another write has. */
    private void overwriteDamage() {
        for (int key : new int[] {3, 4}) {
            boolean conflicts = key == 4;
            side.newest(key).damageIn(side.files);
            TransactionHandle handle = side.store().begin(Isolation.SNAPSHOT);
            handle.put(side.keys.key(key), new byte[1]);
            List<CompletableFuture<?>> pending =
                    conflicts ? List.of(holdTheLog(), side.putAsync(key, 10, SYNC)) : List.of();
            assertEquals(!conflicts, commits(handle));
            pending.forEach(Simulation::join);
        }
    }

    /** A function that has seen a key in a range runs again if its put fails before the commit. */
    private void readFailingWrite() {
        Stave store = side.store();
        byte[] key = {1};
        CompletableFuture<?> held = holdTheLog();
        CompletableFuture<Long> put = store.putAsync(key, new byte[7], SYNC);
        side.process().refusesToWrite = name -> name.endsWith(".seg");
        long found = store.transaction(transaction -> {
            long count = transaction.prefix(key).count();
            if (!put.isDone()) {

                assertThrows(StoreFullException.class, () -> Simulation.join(put));
                side.process().refusesToWrite = name -> false;
            }
            transaction.put(new byte[] {2}, new byte[(int) count]);
            return count;
        });
        Simulation.join(held);
        assertEquals(0, found, "a transaction has committed what it has read of a failed write");

        held = holdTheLog();
        CompletableFuture<Long> pending = store.putAsync(key, new byte[7], SYNC);
        long hits = store.peekStats().operations().hits();
        store.runInTransaction(transaction -> {
            try (BlobReader reader = transaction.openReader(key)) {
                assertEquals(7, reader.size());
            }
        });
        assertEquals(hits + 1, store.peekStats().operations().hits());
        Simulation.join(held);
        Simulation.join(pending);
    }

    /** Writes behind the read parts of some ranges hide no later write to another. */
    private void watchManyRanges() {
        for (int i = 0; i < 10; i++) {
            int victim = 3 * dice.below(KEYS / 3);
            AtomicInteger attempts = new AtomicInteger();
            side.store().runInTransaction(transaction -> {
                IntStream.range(0, KEYS / 3)
                        .forEach(range -> assertNotNull(side.keys
                                .between(3 * range, 3 * range + 3)
                                .of(transaction)
                                .first()));
                if (attempts.incrementAndGet() == 1) {
                    Simulation.join(run.scheduler.start(() -> {
                        IntStream.range(0, 6)
                                .forEach(harmless -> side.put(3 * dice.below(KEYS / 3) + 1 + dice.below(2), 10));
                        side.put(victim, 10);
                    }));
                }
                transaction.put(new byte[1], new byte[1]);
            });
            assertEquals(2, attempts.get());
        }
    }

    /** Another put gives the key a new expiry after a batch has looked it up. The batch must keep that one. */
    private void keepChangingExpiry() {
        Instant expiry = Instant.ofEpochMilli(run.millis()).plus(Duration.ofDays(1));
        for (int reads = 0; reads < 2; reads++) {
            side.put(0, side.value(10), WriteOptions.defaults().expiry(expiry));
            Runnable action = () -> Simulation.join(run.scheduler.start(
                    () -> side.put(0, side.value(10), WriteOptions.defaults().expiry(expiry.plusSeconds(1)))));

            atNextClockRead = reads == 0 ? action : () -> atNextClockRead = action;
            byte[] value = side.value(10);
            Batch batch = new Batch()
                    .put(side.keys.key(0), value, WriteOptions.defaults().keepExpiry(true))
                    .require(side.keys.key(1), side.versions[1]);
            side.wrote(0, side.store().apply(batch).firstVersion(), value);
            assertEquals(
                    expiry.plusSeconds(1),
                    side.store().getEntry(side.keys.key(0)).expiry());
            side.check();
        }
    }

    /** A caller that changes its buffer fails its own write, and none of its group (I22). */
    private void changeValueDuringCall() {
        Stave store = side.store();
        long version = side.put(0, side.value(10), WriteOptions.defaults().timeToLive(Duration.ofDays(1)));
        List<CompletableFuture<?>> pending = new ArrayList<>(List.of(holdTheLog()));
        if (run.either(dice)) {
            pending.add(side.putAsync(1, 10, SYNC));
            pending.add(side.putAsync(3, 20, SYNC));
            pending.add(store.applyAsync(new Batch().dropRange(side.keys.key(5), side.keys.key(8)), SYNC));
            Arrays.fill(side.versions, 5, 8, 0);
        }
        ByteBuffer value = ByteBuffer.allocate(100);
        atNextClockRead = () -> value.limit(0); // when the condition is evaluated
        assertThrows(
                IndexOutOfBoundsException.class,
                () -> store.compareAndSet(ByteBuffer.wrap(side.keys.key(0)), version, value));
        pending.add(side.putAsync(2, 10, SYNC));
        assertEquals(pending.size() > 2, store.compareAndSet(side.keys.key(1), side.versions[1], new byte[1]) == 0);
        pending.forEach(Simulation::join);
        side.put(1, 10);
        side.check();
        side.kill();
        side.open();
        side.check();
    }

    /** Two drops conflict if they share a position, even one without a key. */
    private void dropTogether() {
        for (int i = 0; i < 12; i++) {
            int first = 2 + dice.below(6);
            int end = first + 1 + dice.below(2);
            TransactionHandle handle = side.store().begin(Isolation.SNAPSHOT);
            handle.dropRange(new byte[] {(byte) first}, new byte[] {(byte) end});
            boolean overlaps = false;
            for (int other = 0; other < 2; other++) {
                int from = 1 + dice.below(9);
                side.store().dropRange(new byte[] {(byte) from}, new byte[] {(byte) (from + 1)});
                overlaps |= first <= from && from < end;
            }
            assertEquals(!overlaps, commits(handle));
        }
    }

    /** The ranges of a transaction may take 64 MiB, counted with their bounds and the last key of each. */
    private void limitRanges() {
        byte[] key = new byte[1_000];
        side.store().put(key, key);
        byte[] from = new byte[500];
        byte[] to = new byte[1_001];
        int[] ranges = {0};
        IllegalArgumentException refusal = assertThrows(
                IllegalArgumentException.class,
                () -> side.store().runInTransaction(transaction -> {
                    for (; ranges[0] < 20_000; ranges[0]++) {
                        assertNotNull(transaction.range(from, to).first());
                    }
                }));
        assertEquals(
                (64 << 20) / (400 + 2 * (from.length + to.length + key.length)), ranges[0], 10, refusal::getMessage);
    }

    /** A scan sees pending writes even if they are too many to be sorted. */
    private void readManyPending() {
        CompletableFuture<?> held = holdTheLog();
        int count = run.either(dice) ? 4_000 : 4_200;
        Batch batch = new Batch();
        IntStream.range(0, count).forEach(i -> batch.put(new byte[] {1, (byte) (i >> 8), (byte) i}, new byte[0]));
        CompletableFuture<?> pending = side.store().applyAsync(batch, SYNC);
        side.store().runInTransaction(transaction -> {
            assertEquals(count, transaction.prefix(new byte[] {1}).count());
            assertEquals(count > 4_096, side.store().contains(new byte[] {1, 0, 0}), "the scan has waited");
        });
        Stream.of(held, pending).forEach(Simulation::join);
    }

    /** A pending blob or long value is not copied under the writers' lock, so a function waits for it. */
    private void readLongPending() {
        boolean isBlob = run.either(dice);
        side.options = side.options.blobThreshold(isBlob ? 1_000 : 1 << 20);
        side.reopen();
        byte[] value = side.value(isBlob ? 2_000 : 300_000);
        CompletableFuture<?> held = holdTheLog();
        CompletableFuture<?> pending = run.scheduler.start(() -> side.put(0, value, SYNC));
        run.idle(Duration.ofMillis(300));
        side.store().runInTransaction(transaction -> {
            assertTrue(transaction.contains(side.keys.key(0)));
            assertEquals(10, side.store().get(side.keys.key(0)).length, "a lookup has waited");
            assertArrayEquals(value, transaction.get(side.keys.key(0)));
            assertArrayEquals(value, side.store().get(side.keys.key(0)));
        });
        Stream.of(held, pending).forEach(Simulation::join);
    }

    /** A direct write from an inner function counts against the outer one, unless it leaves the key as it was read. */
    private void nestFunctions() {
        Stave store = side.store();
        byte[] key = {1};
        AtomicInteger attempts = new AtomicInteger();
        store.runInTransaction(transaction -> {
            assertNull(transaction.get(key));
            store.put(key, key);
            store.delete(key);
            if (attempts.incrementAndGet() < 4) { // a conflict with another thread
                assertNotNull(transaction.get(side.keys.key(0)));
                Simulation.join(run.scheduler.start(() -> side.put(0, 10)));
            }
            transaction.put(new byte[1], key);
        });
        assertThrows(
                IllegalStateException.class,
                () -> store.runInTransaction(outer -> {
                    assertNotNull(outer.get(side.keys.key(0)));
                    store.runInTransaction(inner -> side.put(0, 10));
                    assertTrue(attempts.incrementAndGet() < 10, "the function is repeated without end");
                    outer.put(new byte[1], key);
                }));
        side.check();
    }
}
