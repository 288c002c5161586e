package io.stave.engine.drop;

import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Codec;
import io.stave.Isolation;
import io.stave.KeySpace;
import io.stave.Stave;
import io.stave.TransactionConflictException;
import io.stave.TransactionHandle;
import io.stave.TypedStave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.GateDirectory.Gate;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** What callers see of drops: their bounds, their order among other writes, and their conflicts. */
class DropTest extends DropStores {

    private static final byte[] VALUE = {1};

    @Test
    void lowerBoundIsInclusiveAndUpperBoundExclusive() {
        try (Stave store = open()) {
            List.of("a", "b", "b\0", "c", "c\0", "\377", "\377\377").forEach(key -> store.put(bytes(key), VALUE));

            long version = store.dropRange(bytes("b"), bytes("c"));
            assertEquals(store.stats().lastVersion(), version);
            assertEquals(List.of("a", "c", "c\0", "\377", "\377\377"), keys(store));
            store.dropPrefix(bytes("\377"));
            assertEquals(List.of("a", "c", "c\0"), keys(store));
            store.dropRange(null, bytes("c"));
            assertEquals(List.of("c", "c\0"), keys(store));
            store.dropPrefix(new byte[0]);
            assertEquals(List.of(), keys(store));
        }
    }

    @Test
    void emptyRangeWritesNothingAndLongBoundIsRejected() {
        try (Stave store = open()) {
            long version = store.put(bytes("b"), VALUE);

            assertEquals(Stave.NO_VERSION, store.dropRange(bytes("b"), bytes("b")));
            assertEquals(Stave.NO_VERSION, store.dropRange(bytes("c"), bytes("a")));
            assertThrows(IllegalArgumentException.class, () -> store.dropPrefix(new byte[Stave.MAX_KEY_LENGTH + 1]));
            assertEquals(version, store.stats().lastVersion());

            byte[] longest = new byte[Stave.MAX_KEY_LENGTH];
            store.put(longest, VALUE);
            store.dropPrefix(longest);
        }
        try (Stave store = open()) {
            assertEquals(List.of("b"), keys(store));
        }
    }

    @Test
    void keySpacesAndTablesDropOnlyTheirOwnKeys() {
        try (Stave store = open()) {
            KeySpace other = store.space("log2");
            other.put(bytes("k"), VALUE);
            TypedStave<Long, String> log = store.space("log").typed(Codec.LONG, Codec.STRING);
            for (long index = -2; index < 8; index++) {
                log.put(index, "entry");
            }

            log.dropRange(null, 1L);
            log.dropRange(6L, null);
            store.apply(new Batch().dropRange(log, 2L, 3L));
            store.transaction(tx -> {
                tx.on(log).dropRange(4L, 5L);
                return true;
            });
            assertEquals(
                    List.of(1L, 3L, 5L),
                    List.copyOf(log.asMap().keySet()).stream().sorted().toList());
            assertEquals(3, log.size());

            store.apply(new Batch().put(log, 8L, "lost").drop(log).put(log, 9L, "kept"));
            assertEquals(1, log.size());
            assertEquals("kept", log.get(9L));
            log.drop();
            assertEquals(List.of("log2\0k"), keys(store));
            other.drop();
            assertEquals(List.of(), keys(store));
        }
    }

    @Test
    void visitorThatPredatesDropsDoesNotSkipOne() {
        Batch.Visitor old = new Batch.Visitor() {
            @Override
            public void put(ByteBuffer key, ByteBuffer value, WriteOptions options) {}

            @Override
            public void delete(ByteBuffer key) {}

            @Override
            public void require(ByteBuffer key, long expectedVersion) {}
        };
        assertThrows(
                UnsupportedOperationException.class,
                () -> new Batch().dropPrefix(bytes("a")).forEach(old));
    }

    @Test
    void versionOfADroppedKeyMatchesNoCondition() {
        try (Stave store = open()) {
            long version = store.put(bytes("a"), VALUE);
            store.dropPrefix(bytes("a"));

            assertEquals(Stave.NO_VERSION, store.compareAndSet(bytes("a"), version, VALUE));
            assertEquals(Stave.NO_VERSION, store.delete(bytes("a")));
            assertNotEquals(Stave.NO_VERSION, store.putIfAbsent(bytes("a"), VALUE));
        }
    }

    @Test
    void conditionsAndUpdatesSeeADropThatIsStillQueued() throws Exception {
        GateDirectory gates = new GateDirectory(disk);
        try (Stave store = Engine.open(gates, OPTIONS.segmentLength(1 << 20), THREADED)) {
            store.dropPrefix(bytes("z"));
            long version = store.put(bytes("a1"), VALUE);
            store.put(bytes("a2"), VALUE);
            store.put(bytes("a3"), VALUE);
            Gate sync = gates.hold(FileOp.FORCE, GateDirectory::segment);
            CompletableFuture<?> drop = store.applyAsync(new Batch().dropPrefix(bytes("a")));
            sync.awaitArrivals(1);

            assertTrue(store.contains(bytes("a1")), "not visible before it is durable");
            Background<Long> stale = Background.run(() -> store.compareAndSet(bytes("a1"), version, VALUE))
                    .awaitWaiting();
            Background<Boolean> point = Background.run(() -> store.transaction(tx -> tx.contains(bytes("a2"))))
                    .awaitWaiting();
            Background<Long> range = Background.run(
                            () -> store.transaction(tx -> tx.prefix(bytes("a3")).count()))
                    .awaitWaiting();
            gates.open(sync);

            drop.join();
            assertEquals(Stave.NO_VERSION, stale.join());
            assertFalse(point.join());
            assertEquals(0, range.join());
        }
    }

    @Test
    void functionThatHasScannedADroppedRangeRunsAgain() {
        try (Stave store = open()) {
            fill(store, "a", 3, 1);
            AtomicInteger runs = new AtomicInteger();
            store.transaction(tx -> {
                long count = tx.prefix(bytes("a")).count();
                if (runs.incrementAndGet() == 1) {
                    CompletableFuture.runAsync(() -> store.dropRange(key("a", 1), key("a", 2)))
                            .join();
                }
                tx.put(bytes("count"), new byte[] {(byte) count});
                return true;
            });
            assertArrayEquals(new byte[] {2}, store.get(bytes("count")));
        }
    }

    @Test
    void withSnapshotIsolationADropWritesEveryKeyOfItsRange() {
        Consumer<TransactionHandle> drops = tx -> tx.dropPrefix(bytes("a"));
        try (Stave store = open()) {
            assertTrue(conflicts(store, tx -> tx.put(bytes("a1"), VALUE), () -> store.dropPrefix(bytes("a"))));
            assertTrue(conflicts(store, drops, () -> store.put(bytes("a2"), VALUE)));
            assertTrue(conflicts(store, drops, () -> store.delete(bytes("a2"))));
            assertTrue(conflicts(store, drops, () -> store.dropPrefix(bytes("a9"))));
            assertFalse(conflicts(store, drops, () -> store.put(bytes("b"), VALUE)));
            assertFalse(conflicts(store, tx -> tx.put(bytes("c"), VALUE), () -> store.dropPrefix(bytes("b"))));
        }
    }

    @Test
    void handleHoldsUpNoDropOfUnseenKeysAndConflictsWithAllOnceItHasLostTrack() {
        try (Stave store = open(disk, OPTIONS.segmentLength(1 << 20).snapshotBytes(64 << 10))) {
            for (int drops : new int[] {100, 1000}) {
                Batch batch = new Batch();
                for (int i = 0; i < drops; i++) {
                    batch.put(key("b", i), VALUE).dropPrefix(key("b", i));
                }
                boolean conflict = conflicts(store, tx -> tx.put(bytes("a"), VALUE), () -> {
                    store.apply(batch);
                    purge(store);
                    assertEquals(0, store.stats().unfinishedDrops());
                });
                assertEquals(drops == 1000, conflict);
            }
        }
    }

    private static boolean conflicts(Stave store, Consumer<TransactionHandle> own, Runnable other) {
        try (TransactionHandle tx = store.begin(Isolation.SNAPSHOT)) {
            own.accept(tx);
            other.run();
            purge(store);
            tx.commit();
            return false;
        } catch (TransactionConflictException e) {
            return true;
        }
    }

    @ParameterizedTest
    @EnumSource(Isolation.class)
    void finishingADropCausesNoConflict(Isolation isolation) {
        try (Stave store = open()) {
            fill(store, "a", 5, 1);
            store.dropPrefix(bytes("a"));
            try (TransactionHandle tx = store.begin(isolation)) {
                assertEquals(0, tx.prefix(bytes("a")).count());
                assertNull(tx.get(key("a", 1)));
                tx.dropPrefix(bytes("a"));
                tx.put(key("a", 2), VALUE);
                purge(store);
                assertEquals(0, store.stats().unfinishedDrops());
                tx.commit();
            }
            assertEquals(List.of("a00002"), keys(store));
        }
    }
}
