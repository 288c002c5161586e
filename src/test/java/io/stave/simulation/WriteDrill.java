package io.stave.simulation;

import static io.stave.simulation.SideStore.SYNC;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Entry;
import io.stave.Overflow;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StoreBusyException;
import io.stave.StoreIOException;
import io.stave.WriteOptions;
import io.stave.engine.io.Fault;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/** Makes writes while an fsync takes a second, so that it is known which of them are pending. */
final class WriteDrill {

    private static final int KEYS = 16;
    private static final int ASYNC_BYTES = 64 << 10;
    private static final int VALUE_LENGTH = 4_000;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final Stave store;
    private int fsyncs;

    private WriteDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        side.options =
                side.options.segmentLength(1 << 20).asyncBytes(ASYNC_BYTES).blobThreshold(2 * ASYNC_BYTES);
        this.store = side.open();
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            WriteDrill drill = new WriteDrill(run, dice, side);
            side.putAll(20);
            for (int i = 0; i < 5; i++) {
                drill.make(dice.of(
                        drill::limitAsyncBytes,
                        drill::shareFsyncs,
                        drill::seePending,
                        drill::keepExpiry,
                        drill::readPending,
                        drill::writeDirectly));
            }
            drill.make(drill::seePendingDrop);
        }
    }

    private void make(Runnable check) {
        store.sync();
        run.idle(Duration.ofSeconds(3));
        fsyncs = 0;
        side.process().beforeSegmentSync = this::delay;
        run.ledger.make(Check.PENDING_WRITES, check);
        side.process().beforeSegmentSync = () -> {};
        side.check();
    }

    private void delay() {
        fsyncs++;
        run.scheduler.sleep(Duration.ofSeconds(1).toNanos());
    }

    /** Returns once the fsync of a put has begun. Later writes then gather in one group. */
    private CompletableFuture<?> holdTheLog() {
        CompletableFuture<?> first = side.putAsync(0, 10, SYNC);
        run.idle(Duration.ofMillis(100));
        return first;
    }

    private void limitAsyncBytes() {
        run.log("put more than the limit on asynchronous writes");
        WriteOptions refusing = SYNC.overflow(Overflow.REFUSE);
        Simulation.join(side.putAsync(1, ASYNC_BYTES + 1, refusing)); // fits, since it is alone
        run.idle(Duration.ofMillis(100));
        List<CompletableFuture<?>> pending = new ArrayList<>();
        assertThrows(StoreBusyException.class, () -> {
            while (pending.size() <= ASYNC_BYTES / VALUE_LENGTH) {
                pending.add(side.putAsync(side.anyKey(), VALUE_LENGTH, refusing));
            }
        });
        long inFlight = store.peekStats().operations().asyncBytesInFlight();
        assertTrue(pending.size() >= ASYNC_BYTES / VALUE_LENGTH - 1, "a put is refused below the limit");
        assertTrue(
                (long) pending.size() * VALUE_LENGTH <= inFlight && inFlight <= ASYNC_BYTES, () -> inFlight + " bytes");
        long before = run.millis();
        CompletableFuture<?> blocked = side.putAsync(side.anyKey(), VALUE_LENGTH, SYNC);
        assertTrue(run.millis() - before > 500, "a put has not waited for room");
        pending.forEach(Simulation::join);
        Simulation.join(blocked);
        run.idle(Duration.ofMillis(100));
        assertEquals(0, store.peekStats().operations().asyncBytesInFlight());
    }

    private void shareFsyncs() {
        run.log("put without an fsync, and then with one from many threads");
        long before = run.millis();
        side.putAll(20);
        assertTrue(fsyncs == 0 && run.millis() - before < 500, "a put waits for an fsync that it does not need");
        Stats.Commits earlier = store.stats().commits();
        CompletableFuture<?> first = holdTheLog();
        List<CompletableFuture<?>> writers = IntStream.range(1, 2 + dice.below(6))
                .<CompletableFuture<?>>mapToObj(key -> {
                    byte[] value = side.value(20);
                    return run.scheduler.start(() -> side.put(key, value, SYNC));
                })
                .toList();
        Simulation.join(first);
        writers.forEach(Simulation::join);
        assertEquals(2, fsyncs);
        Stats.Commits commits = store.stats().commits();
        assertEquals(2, commits.forceNanos().count() - earlier.forceNanos().count());
        assertEquals(2, commits.groupRecords().count() - earlier.groupRecords().count());
    }

    /** Readers do not see pending writes, but the conditions of later ones do. */
    private void seePending() {
        int key = 1 + dice.below(KEYS - 2);
        byte[] bytes = side.keys.key(key);
        long published = side.versions[key];
        boolean present = published != 0;
        List<CompletableFuture<?>> pending = new ArrayList<>(List.of(holdTheLog()));
        for (int i = 1 + dice.below(3); i > 0; i--) {
            int choice = dice.below(3);
            run.log(List.of("put", "delete", "drop").get(choice) + " key " + key);
            present = choice == 0;
            Batch drop = new Batch().dropRange(bytes, side.keys.key(key + 1));
            pending.add(
                    present
                            ? side.putAsync(key, 30, SYNC)
                            : (choice == 1 ? store.deleteAsync(bytes, SYNC) : store.applyAsync(drop, SYNC))
                                    .thenRun(() -> side.versions[key] = 0));
            if (dice.oneIn(3)) {
                break;
            }
        }
        assertEquals(published, side.read(store, key), "a read sees a pending write");
        byte[] value = side.value(40);
        boolean ifAbsent = published == 0 || dice.oneIn(2);
        long version = ifAbsent ? store.putIfAbsent(bytes, value) : store.compareAndSet(bytes, published, value);
        pending.forEach(Simulation::join);
        run.idle(Duration.ofMillis(100));
        assertEquals(ifAbsent && !present, version != 0, "the result of the condition");
        if (version != 0) {
            side.wrote(key, version, value);
        }
    }

    /** A condition sees a pending drop, also once the groups before it have finished. */
    private void seePendingDrop() {
        side.put(1, 10);
        CompletableFuture<?> held = holdTheLog();
        CompletableFuture<?> drop = store.applyAsync(new Batch().dropRange(side.keys.key(1), side.keys.key(2)), SYNC);
        Simulation.join(held);
        byte[] value = side.value(10);
        assertNotEquals(0, side.wrote(1, store.putIfAbsent(side.keys.key(1), value), value));
        Simulation.join(drop);
    }

    /** A function that has read a pending write returns only once that is durable, or runs again if it has failed. */
    private void readPending() {
        int key = 1 + dice.below(KEYS - 1);
        byte[] bytes = side.keys.key(key);
        byte[] value = side.value(50);
        boolean fails = dice.oneIn(2);
        boolean scans = dice.oneIn(2);
        run.log("read a pending put" + (fails ? " that fails" : ""));
        CompletableFuture<?> held = holdTheLog();
        CompletableFuture<Long> put = store.putAsync(bytes, value, SYNC);
        if (fails) {
            side.files.failAt(1, Fault.EIO.on(Fault.Call.WRITE));
        }
        long before = run.millis();
        byte[] seen = store.transaction(transaction -> {
            Entry entry = scans
                    ? transaction
                            .range(bytes, Arrays.copyOf(bytes, bytes.length + 1))
                            .first()
                    : transaction.getEntry(bytes);
            return entry == null ? null : entry.value();
        });
        long waited = run.millis() - before;
        Simulation.join(held);
        try {
            side.wrote(key, Simulation.join(put), value);
        } catch (StoreIOException e) {
            assertTrue(fails, e::toString);
        }
        side.files.heal();
        assertArrayEquals(store.get(bytes), seen);
        assertTrue(waited > (Arrays.equals(value, seen) ? 1_500 : 500), "the function has not waited for the fsync");
    }

    private void keepExpiry() {
        int key = 1 + dice.below(KEYS - 1);
        byte[] bytes = side.keys.key(key);
        Instant expiry = Instant.ofEpochMilli(run.millis()).plus(Duration.ofDays(1));
        WriteOptions keeping = WriteOptions.defaults().keepExpiry(true);
        run.log("keep the expiry of key " + key);
        long first = side.put(key, side.value(10), WriteOptions.defaults().expiry(expiry));
        byte[] value = side.value(20);
        assertEquals(0, store.putIfAbsent(bytes, value, keeping));
        assertEquals(0, store.compareAndSet(bytes, first + 1, value, keeping));
        side.wrote(key, store.compareAndSet(bytes, first, value, keeping), value);
        assertEquals(expiry, store.getEntry(bytes).expiry());
        CompletableFuture<?> held = holdTheLog();
        CompletableFuture<?> pending = side.putAsync(key, 30, SYNC.expiry(expiry.plusSeconds(1)));
        long version = dice.oneIn(2)
                ? store.put(bytes, value, keeping)
                : store.apply(new Batch().put(bytes, value, keeping)).firstVersion();
        Simulation.join(held);
        Simulation.join(pending);
        side.wrote(key, version, value);
        assertEquals(expiry.plusSeconds(1), store.getEntry(bytes).expiry());
        side.put(key, value, WriteOptions.defaults().timeToLive(Duration.ofMillis(1)));
        run.idle(Duration.ofMillis(2));
        side.wrote(key, store.apply(new Batch().put(bytes, value, keeping)).firstVersion(), value);
        assertNull(store.getEntry(bytes).expiry(), "an expired value passes its expiry on");
    }

    /** A function that invalidates its own reads is stopped before it repeats that write, or after a few others. */
    private void writeDirectly() {
        int kind = dice.below(3);
        int read = dice.below(3);
        boolean inBatch = dice.oneIn(2);
        run.log("write directly from a transaction: "
                + List.of("once", "the same key", "new keys").get(kind));
        side.putAll(20);
        AtomicInteger applied = new AtomicInteger();
        Runnable call = () -> store.runInTransaction(transaction -> {
            int key = kind == 2 ? applied.get() : 0;
            byte[] bytes = side.keys.key(key);
            Object unused = switch (read) {
                case 0 -> transaction.get(bytes);
                case 1 -> transaction.range(bytes, side.keys.key(key + 1)).count();
                default -> transaction.range(bytes, null).first();
            };
            side.put(KEYS - 1, 20); // which it has not read
            if (kind > 0 || applied.get() == 0) {
                if (inBatch) {
                    side.apply(List.of(), Map.of(key, 20));
                } else {
                    side.put(key, 20);
                }
                assertTrue(applied.incrementAndGet() < KEYS, "the function is repeated without end");
            }
            transaction.delete(new byte[1]);
        });
        if (kind == 0) {
            call.run();
        } else {
            String message =
                    assertThrows(IllegalStateException.class, call::run).getMessage();
            assertTrue(message.contains(kind == 1 ? "One such write" : "8 such writes"), message);
        }
        assertEquals(kind == 2 ? 8 : 1, applied.get());
    }
}
