package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static io.stave.simulation.SideStore.SYNC;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Entry;
import io.stave.MergeReport;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.WriteOptions;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongUnaryOperator;
import java.util.stream.IntStream;

/** The store's clock stands still, just before a value expires or exactly when it does. All calls must agree. */
final class ClockDrill {

    private static final int KEYS = 8;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private long now;

    private ClockDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        this.now = run.millis();
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            ClockDrill drill = new ClockDrill(run, dice, side);
            side.options =
                    side.options.clock(() -> Instant.ofEpochMilli(drill.now)).segmentLength(1 << 20);
            side.open();
            run.ledger.make(Check.EXPIRY, drill::rewritePending);
            for (int i = 0; i < 12; i++) {
                run.ledger.make(
                        Check.EXPIRY,
                        dice.of(
                                drill::condition,
                                drill::condition,
                                drill::keepInBatch,
                                drill::readInTransaction,
                                drill::merge));
                side.store().deleteRange(null, null);
                run.idle(Duration.ofSeconds(2)); // until any drop is finished
            }
        }
    }

    private WriteOptions until(long millis) {
        return WriteOptions.defaults().expiry(Instant.ofEpochMilli(millis));
    }

    /** Makes a write, which in half of the cases is still waiting for its fsync during the call. */
    private void afterWrite(Batch write, Runnable call) {
        Stave store = side.store();
        if (dice.oneIn(2)) {
            store.apply(write);
            call.run();
            return;
        }
        run.log("the write is pending");
        side.slowDownFsyncs(Duration.ofSeconds(1));
        CompletableFuture<?> pending = store.applyAsync(write, SYNC);
        call.run();
        Simulation.join(pending);
        side.process().beforeSegmentSync = () -> {};
    }

    private void condition() {
        Stave store = side.store();
        byte[] key = side.keys.key(0);
        long expiry = now + 10;
        long version = store.put(side.keys.key(1), key) + 1;
        boolean present = dice.oneIn(2);
        int call = dice.below(8);
        run.log("call " + call + (present ? " before" : " at") + " the expiry");
        afterWrite(new Batch().put(key, key, until(expiry)), () -> {
            now = present ? expiry - 1 : expiry;
            boolean found = switch (call) {
                case 0 -> store.putIfAbsent(key, key) == 0;
                case 1 -> store.compareAndSet(key, version, key) != 0;
                case 2 -> store.delete(key) != 0;
                case 3 -> store.delete(key, version) != 0;
                case 4 ->
                    store.delete(key, Stave.NO_VERSION) != 0
                            || store.apply(new Batch().require(key, version).delete(key))
                                    .applied();
                case 5 -> store.transaction(transaction -> transaction.contains(key));
                case 6 -> store.setExpiry(key, Instant.ofEpochMilli(expiry + 5)) != 0 || store.contains(key);
                default -> {
                    store.put(key, key, SYNC.keepExpiry(true));
                    yield Instant.ofEpochMilli(expiry)
                            .equals(store.getEntry(key).expiry());
                }
            };
            assertEquals(present, found, "the value is found");
        });
    }

    /** A value that is waiting for its fsync passes its expiry on, and can get a new one. */
    private void rewritePending() {
        Stave store = side.store();
        byte[] key = side.keys.key(0);
        byte[] value = side.value(10);
        Instant expiry = Instant.ofEpochMilli(now + 10);
        WriteOptions expiring = SYNC.expiry(expiry);
        WriteOptions keeping = SYNC.keepExpiry(true);
        List<LongUnaryOperator> rewrites = List.of(
                version -> store.compareAndSet(key, version, value, keeping),
                version -> Simulation.join(store.putAsync(key, value, keeping)),
                version -> store.setExpiry(key, expiry));
        side.slowDownFsyncs(Duration.ofSeconds(1));
        for (LongUnaryOperator rewrite : rewrites) {
            long next = store.put(side.keys.key(1), key) + 1;
            CompletableFuture<?> pending = store.putAsync(key, value, expiring);
            assertEquals(next + 1, rewrite.applyAsLong(next), "rewrite " + rewrites.indexOf(rewrite));
            Simulation.join(pending);
            assertEquals(expiry, store.getEntry(key).expiry());
            assertArrayEquals(value, store.get(key));
            store.delete(key);
        }
        // A drop earlier in the batch leaves no expiry to keep.
        store.put(key, value, until(now + 10));
        store.apply(new Batch()
                .dropRange(key, side.keys.key(1))
                .put(key, value, until(now + 20).keepExpiry(true)));
        assertEquals(expiry.plusMillis(10), store.getEntry(key).expiry());
        store.deleteRange(null, null);
        run.idle(Duration.ofSeconds(5));
        side.process().beforeSegmentSync = () -> {};
    }

    /** A put keeps the expiry that its key has at that point of the batch. */
    private void keepInBatch() {
        Long[] expected = new Long[dice.upTo(3)];
        IntStream.range(0, 10).forEach(i -> keepInBatch(expected));
    }

    private void keepInBatch(Long[] expected) {
        Batch earlier = new Batch();
        IntStream.range(0, 4).forEach(i -> addAny(earlier, expected, false));
        Batch batch = new Batch();
        IntStream.range(0, 8).forEach(i -> addAny(batch, expected, !dice.oneIn(3)));
        afterWrite(earlier, () -> side.store().apply(batch));
        for (int key = 0; key < expected.length; key++) {
            Entry entry = side.store().getEntry(side.keys.key(key));
            Long found = entry == null
                    ? null
                    : (Long)
                            (entry.expiry() == null
                                    ? Long.MAX_VALUE
                                    : entry.expiry().toEpochMilli());
            assertEquals(expected[key], found, "the expiry of key " + key);
        }
    }

    private void addAny(Batch batch, Long[] expiries, boolean keeps) {
        int index = dice.below(expiries.length);
        byte[] key = side.keys.key(index);
        int choice = dice.below(8);
        long own = dice.of(now, now + dice.upTo(1000), now + dice.upTo(1000), Long.MAX_VALUE);
        run.log("key " + index + ": choice " + choice + ", expiry " + (own - now) + (keeps ? ", or its own" : ""));
        if (choice > 1) {
            batch.put(key, key, (own == Long.MAX_VALUE ? WriteOptions.defaults() : until(own)).keepExpiry(keeps));
            if (!keeps || expiries[index] == null) {
                expiries[index] = own > now ? own : null;
            }
        } else {
            expiries[index] = null;
            var unused = choice == 0 ? batch.delete(key) : batch.dropRange(key, side.keys.key(index + 1));
        }
    }

    /** A function runs again if a key of its range expires before it commits, or the clock is set back. */
    private void readInTransaction() {
        Stave store = side.store();
        long expiry = now + 10;
        store.put(side.keys.key(1), new byte[1], until(expiry));
        long atCommit = dice.of(now - 1, now, expiry - 1, expiry);
        boolean conflicts = atCommit < now || atCommit == expiry;
        AtomicInteger attempts = new AtomicInteger();
        store.runInTransaction(transaction -> {
            attempts.incrementAndGet();
            transaction.put(
                    side.keys.key(5),
                    new byte[transaction.range(null, side.keys.key(3)).first(5).size()]);
            now = atCommit;
        });
        assertEquals(conflicts ? 2 : 1, attempts.get(), "attempts");
        now = expiry;
    }

    /** A merge drops an expired value, but keeps a tombstone for it while an older one is in another segment. */
    private void merge() {
        Stave store = side.store();
        byte[] key = side.keys.key(0);
        boolean shadows = dice.oneIn(2);
        store.merge();
        side.put(1, 100);
        side.put(shadows ? 0 : 2, 100);
        side.seal();
        long expiry = now + 10;
        long version = store.put(key, side.value(dice.of(300, BLOB_LENGTH)), until(expiry));
        boolean inBlob = store.stats().blobs().count() > 0;
        if (dice.oneIn(2)) {
            side.put(3, 100);
        }
        side.seal();
        List<Long> home = store.stats().segments().stream()
                .filter(segment -> segment.minVersion() <= version && version <= segment.maxVersion())
                .map(SegmentStats::id)
                .toList();
        now = expiry - 1;
        assertTrue(store.planMerge(home).reclaimableBytes() < 100 && store.contains(key), "a value expires early");
        now = expiry;
        if (dice.oneIn(2)) {
            assertFalse(store.planMerge(home).isEmpty(), "the plan leaves out an expired value");
            assertTrue(inBlob || store.stats().space().expiredBytes() > 300);
        }
        MergeReport report = store.merge(home);
        assertEquals(home, report.inputs());
        assertTrue(inBlob || report.tombstonesKept() == (shadows ? 1 : 0), report::toString);
        assertTrue(inBlob || shadows || store.changes(new byte[0]).since() >= version, "the feed has lost a change");
        now = expiry - 5;
        side.reopen();
        assertNull(side.store().get(key), "a value is back");
        now = expiry;
    }
}
