package io.stave.server.replica;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.RealDirectory;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.service.Attempt;
import io.stave.server.service.ChildShard;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Command.RaiseVersions;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.Command.SplitShard;
import io.stave.server.service.Condition;
import io.stave.server.service.ExpiryTimeBase;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Idempotency;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the state that a child shard inherits from its parent in addition to the keys. */
class SplitTest {

    private static final long NOW = 1_800_000_000_000L;
    private static final long HOUR = 3_600_000;

    private static final NamespacedKey KEY = NamespacedKey.of(Namespace.DEFAULT, new byte[] {1});
    private static final Put PUT = new Put(KEY, new byte[1]);
    private static final SplitShard SPLIT = new SplitShard(2, Slots.ALL, List.of("a"));

    @TempDir
    private Path directory;

    private Replica open(String name) {
        return new Replica(directory.resolve(name), unused -> new CompletableFuture<>(), Runnable::run);
    }

    /** Creates a child replica from the parent's current data. */
    private Replica child(Replica parent, String name) {
        var unused = parent.checkpoint(directory.resolve(name));
        ReplicaState.inherit(directory.resolve(name), parent.children().get(0));
        return open(name);
    }

    /** Applies a command, with its times converted to log time as a leader would. */
    private static Result apply(Replica replica, Command command) {
        byte[] entry = TransactionCodec.encode(
                ServiceTransaction.of(command).at(replica.state().times(NOW)));
        TransactionCodec.stamp(entry, NOW);
        Attempt<Outcome> response = replica.apply(replica.applied() + 1, ByteBuffer.wrap(entry));
        replica.commit();
        return response.get().result();
    }

    private static void tick(Replica replica, long time) {
        byte[] entry = TransactionCodec.encode(new ServiceTransaction(List.of(), List.of(), false, null));
        TransactionCodec.stamp(entry, time);
        Attempt<Outcome> unused = replica.apply(replica.applied() + 1, ByteBuffer.wrap(entry));
        replica.commit();
    }

    /** Writes the key as a leader would after {@code epoch} recoveries, and returns its version. */
    private static long write(Replica replica, long epoch) {
        if (replica.state().epoch() < epoch) {
            apply(replica, new RaiseVersions(epoch));
        }
        return apply(replica, PUT).version();
    }

    private static Put behind(long millis) {
        return new Put(
                ExpiryTimeBase.BEHIND,
                ByteBuffer.allocate(Long.BYTES).putLong(millis).array());
    }

    @Test
    void versionsAfterARecoveryExceedThoseOfALostChildShard() {
        try (Replica parent = open("parent");
                Replica survivor = open("survivor")) {
            long before = write(parent, 1);
            assertEquals(before, write(survivor, 1));
            apply(parent, SPLIT);
            long lost;
            try (Replica child = child(parent, "child")) {
                lost = write(child, 1);
            }
            long next = write(survivor, 2);
            assertTrue(before < lost && lost < next, before + ", then " + lost + ", then " + next);
        }
    }

    @Test
    void childShardInheritsTheWallClockOffset() {
        try (Replica parent = open("parent")) {
            apply(parent, behind(-2 * HOUR));
            long soon = parent.state().timeOfDay(NOW) + HOUR;
            apply(parent, new Put(KEY, new byte[1], null, soon, Condition.NONE, false));
            apply(parent, SPLIT);
            try (Replica child = child(parent, "child")) {
                long shown = child.get(KEY).expiry();
                apply(child, new SetExpiry(KEY, soon + 1, SetExpiry.When.ALWAYS));
                assertNotNull(child.get(KEY), "the key has an hour left to live");
                assertEquals(soon, shown);
            }
        }
    }

    @Test
    void childShardReplicasStartIdenticalDespiteLaterParentWrites() {
        try (Replica parent = open("parent")) {
            apply(parent, behind(HOUR));
            write(parent, 1);
            apply(parent, SPLIT);
            try (Replica early = child(parent, "early")) {
                apply(parent, behind(2 * HOUR));
                apply(parent, new RaiseVersions(2));
                try (Replica late = child(parent, "late")) {
                    assertEquals(early.state(), late.state());
                    assertEquals(early.digest(), late.digest());
                }
            }
        }
    }

    /** Members on that release create their replicas from the same entry, and all replicas must be equal. */
    @Test
    void splitInTheOldFormatCopiesNoClockOrEpochToTheChildShard() {
        try (Replica parent = open("parent")) {
            apply(parent, behind(HOUR));
            write(parent, 1);
            Result divided = apply(parent, new SplitShard(2, Slots.ALL, List.of("a"), false));
            assertArrayEquals(
                    HexFormat.of().parseHex("000000000000400061"),
                    parent.get(ChildShard.key(2)).bytes());
            try (Replica child = child(parent, "child")) {
                assertEquals(divided.version(), child.applied());
                assertNull(child.get(RaiseVersions.KEY));
                assertNull(child.get(ExpiryTimeBase.BEHIND));
            }
        }
    }

    @Test
    void lateChildReplicaStillHasAKeyThatExpiredInTheParent() {
        try (Replica parent = open("parent")) {
            apply(parent, new Put(KEY, new byte[1], null, NOW + 1_000, Condition.NONE, false));
            apply(parent, SPLIT);
            try (Replica early = child(parent, "early")) {
                tick(parent, NOW + 2_000);
                try (Replica unmerged = child(parent, "unmerged")) {
                    assertEquals(early.digest(), unmerged.digest(), "the expired key is still on disk before a merge");
                }
                var unusedReport = parent.store().merge();
                try (Replica late = child(parent, "late")) {
                    Command persist = new SetExpiry(KEY, Value.NEVER, SetExpiry.When.ALWAYS);
                    assertEquals(
                            apply(early, persist).status(), apply(late, persist).status());
                    assertEquals(early.digest(), late.digest());
                }
            }
        }
    }

    @Test
    void pendingSplitDoesNotRetainExpiredKeysForever() {
        try (Replica parent = open("parent")) {
            apply(parent, new Put(KEY, new byte[1], null, NOW + 1_000, Condition.NONE, false));
            apply(parent, SPLIT);
            tick(parent, NOW + 3_600_000);
            var unusedReport = parent.store().merge();
            try (Replica late = child(parent, "late")) {
                assertNull(late.get(KEY));
            }
        }
    }

    @Test
    void parentShardRetainsExpiredKeysAcrossRestartsUntilTheSplitEnds() {
        try (Replica parent = open("parent")) {
            apply(parent, new Put(KEY, new byte[1], null, NOW + 1_000, Condition.NONE, false));
            apply(parent, SPLIT);
            tick(parent, NOW + 2_000);
        }
        try (Replica parent = open("parent")) {
            var unusedReport = parent.store().merge();
            assertNull(parent.store().get(KEY.stored()), "retained keys are invisible to readers of the parent");
            try (Replica late = child(parent, "late")) {
                assertNotNull(late.get(KEY));
            }
            ChildShard made = parent.children().get(0);
            apply(parent, new Command.Delete(ChildShard.key(made.group())));
            var unusedToo = parent.store().merge();
            var unusedCopy = parent.checkpoint(directory.resolve("copy"));
            ReplicaState.inherit(directory.resolve("copy"), made);
            try (Replica copy = open("copy")) {
                assertNull(copy.get(KEY), "a merge should drop the key once the split has ended");
            }
        }
    }

    private static void applyOnce(Replica replica, int id) {
        Idempotency once = new Idempotency(Namespace.DEFAULT, new byte[] {(byte) id}, new byte[32]);
        byte[] entry = TransactionCodec.encode(new ServiceTransaction(List.of(), List.of(), false, once));
        TransactionCodec.stamp(entry, NOW);
        assertTrue(replica.apply(replica.applied() + 1, ByteBuffer.wrap(entry))
                .get()
                .applied());
        replica.commit();
    }

    @Test
    void childInheritsOnlyEarlierIdempotencyRecordsEvenAfterAMerge() {
        try (Replica parent = open("parent")) {
            applyOnce(parent, 1);
            apply(parent, SPLIT);
            applyOnce(parent, 2);
            var unused = parent.store().merge();
            applyOnce(parent, 3);

            try (Replica child = child(parent, "child")) {
                for (byte id = 1; id <= 3; id++) {
                    NamespacedKey record = NamespacedKey.internal(
                            NamespacedKey.IDEMPOTENCY, Namespace.DEFAULT.prefix(), new byte[] {id});
                    assertEquals(id == 1, child.store().contains(record.stored()), "record " + id);
                }
            }
        }
    }

    private static boolean searchesForeignKeys(Replica replica, String mark) {
        AtomicBoolean searched = new AtomicBoolean();
        replica.restoreCleanup(mark);
        replica.deleteForeign(() -> searched.set(true));
        return searched.get();
    }

    private static void giveUpSlot(Replica replica, int slot) {
        assertTrue(apply(replica, new SplitShard(2, new Slots(slot, slot + 1), List.of("a")))
                .done());
        apply(replica, new Command.Delete(ChildShard.key(2)));
    }

    @Test
    void cleanupMarkHoldsOnlyForTheSameStoreAndSlots() {
        String mark;
        try (Replica parent = open("parent")) {
            apply(parent, PUT);
            giveUpSlot(parent, 0);
            var unused = parent.checkpoint(directory.resolve("snapshot"));
            assertTrue(searchesForeignKeys(parent, ""));
            mark = parent.cleanupMark();
        }
        try (Replica parent = open("parent");
                Replica installed = open("snapshot")) {
            assertFalse(searchesForeignKeys(parent, mark));
            assertTrue(searchesForeignKeys(installed, mark));
            giveUpSlot(parent, 1);
            assertTrue(searchesForeignKeys(parent, mark));
        }
    }

    /** Overflowing the default limit takes millions of writes, so this checks the limit itself. */
    @Test
    void digestSnapshotHasRoomForTheCleanupOfABillionKeys() {
        AtomicLong limit = new AtomicLong();
        Function<Options, Stave> store = options -> {
            limit.set(options.snapshotBytes());
            return Stave.open(directory, options);
        };

        new Replica(store, unused -> new CompletableFuture<>(), Runnable::run, Map.of()).close();

        assertTrue(limit.get() >= 35 * 1_000_000_000L, limit + " bytes");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void replicaServesBeforeItsKeydirIsLoaded(boolean restarted) throws IOException {
        Path made = directory.resolve("child");
        try (Replica parent = open("parent")) {
            write(parent, 1);

            apply(parent, SPLIT);
            parent.checkpoint(made, file -> false);
            ReplicaState.inherit(made, parent.children().get(0));
        }
        if (restarted) {
            try (Replica child = open("child")) {
                apply(child, PUT);
            }
        }
        try (Stave store = Engine.open(RealDirectory.open(made), Options.defaults(), INLINE)) {
            StoreInternals.saveImage(store);
        }
        RealDirectory files = RealDirectory.open(made);

        try (Replica child = new Replica(
                options -> Engine.open(files, options, INLINE),
                unused -> new CompletableFuture<>(),
                Runnable::run,
                Map.of())) {
            assertNotNull(child.get(KEY));
            assertTrue(apply(child, PUT).done());
            assertFalse(StoreInternals.keydirLoad(child.store()).isComplete());
        }
    }
}
