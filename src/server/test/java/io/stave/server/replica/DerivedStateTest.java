package io.stave.server.replica;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Change;
import io.stave.Changes;
import io.stave.Durability;
import io.stave.Entry;
import io.stave.Options;
import io.stave.Range;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.engine.spi.ExpiryCursor;
import io.stave.engine.spi.SelectiveCheckpoints;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.service.ChildShard;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Condition;
import io.stave.server.service.KeyValueService.Upload;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests what a replica derives from its store: quota usage, key counts, expiries and restored versions. */
class DerivedStateTest {

    private static final Namespace SHOP = Namespace.of("shop");
    private static final Map<Namespace, Long> QUOTA = Map.of(SHOP, 1L << 30);
    private static final TransactionLog NO_LOG = unused -> new CompletableFuture<>();
    private static final int KEY_BYTES = 9;

    @TempDir
    private Path directory;

    /** The elements taken from scans of the store, except by background counts. */
    private long keysRead;

    private long valuesRead;
    private volatile long now = 1_000;
    private boolean rejectNextBatch;
    private volatile CompletableFuture<?> cursorGate = CompletableFuture.completedFuture(null);

    private Object observed(Object target, Class<?>... types) {
        return Proxy.newProxyInstance(getClass().getClassLoader(), types, (proxy, method, arguments) -> {
            if (rejectNextBatch && method.getName().equals("apply")) {
                rejectNextBatch = false;
                ((Stave) target).put(NamespacedKey.ofUpload(1).stored(), new byte[1]); // uses up a version
                throw new StoreFullException("log", 1, 0);
            }
            if (method.getName().equals("hasNext")) {
                cursorGate.join();
            }
            Object result;
            try {
                result = method.invoke(target, arguments);
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
            if (method.getName().equals("next")
                    && !Thread.currentThread().getName().equals("stave-count")) {
                keysRead++;
                valuesRead += result instanceof Entry entry && entry.key()[0] >= 0 ? 1 : 0;
            }
            if (result instanceof Range.Cursor) {
                return observed(result, Range.Cursor.class, ExpiryCursor.class);
            }
            return result instanceof Range || result instanceof Snapshot
                    ? observed(result, method.getReturnType())
                    : result;
        });
    }

    private Stave open(String name, Options options) {
        valuesRead = 0;
        return (Stave) observed(Stave.open(directory.resolve(name), options), Stave.class, SelectiveCheckpoints.class);
    }

    private LocalReplica standalone(String name, Map<Namespace, Long> quotas) {
        Options options = Options.defaults().durability(Durability.OS).clock(() -> Instant.ofEpochMilli(now));
        return new LocalReplica(() -> open(name, options), NO_LOG, Runnable::run, quotas);
    }

    private Replica replica(String name, Map<Namespace, Long> quotas) {
        return new Replica(options -> open(name, options), NO_LOG, Runnable::run, quotas);
    }

    private static NamespacedKey key(int number) {
        return NamespacedKey.of(SHOP, ByteBuffer.allocate(4).putInt(number).array());
    }

    private static Command put(int number, int bytes) {
        return new Put(key(number), new byte[bytes - KEY_BYTES]);
    }

    private static Command expiring(int number, long expiry) {
        return new Put(key(number), new byte[1], null, expiry, Condition.NONE, false);
    }

    private long run(AbstractReplica target, Command... commands) {
        ServiceTransaction transaction = new ServiceTransaction(List.of(commands), List.of(), false, null);
        Outcome outcome;
        if (target instanceof Replica replica) {
            byte[] entry = TransactionCodec.encode(transaction);
            TransactionCodec.stamp(entry, now);
            outcome =
                    replica.apply(replica.applied() + 1, ByteBuffer.wrap(entry)).get();
            replica.commit();
        } else {
            outcome = ((LocalReplica) target).apply(transaction, now);
            ((LocalReplica) target).commit();
        }
        return outcome.result().version();
    }

    private static long used(AbstractReplica replica) {
        return replica.usage.toStored(List.of()).tallies().get(SHOP).bytes();
    }

    private void runAndClose(AbstractReplica replica, Command... commands) {
        try (replica) {
            run(replica, commands);
        }
    }

    private void assertOpens(AbstractReplica replica, long bytes, long values) {
        try (replica) {
            assertEquals(bytes, used(replica));
            assertEquals(values, valuesRead);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void usageIsCountedOnlyAfterAWriterThatDidNotMaintainIt(boolean clustered) {
        Function<Map<Namespace, Long>, AbstractReplica> start =
                quotas -> clustered ? replica("a", quotas) : standalone("a", quotas);
        runAndClose(start.apply(QUOTA), put(1, 100), put(2, 20), put(2, 30));
        assertOpens(start.apply(QUOTA), 130, 0);
        assertOpens(start.apply(QUOTA), 130, 0);
        runAndClose(start.apply(Map.of()), new Delete(key(1)));
        assertOpens(start.apply(QUOTA), 30, 1);
        runAndClose(start.apply(Map.of(Namespace.DEFAULT, 5L)), put(3, 40));
        assertOpens(start.apply(QUOTA), 70, 2);
    }

    @Test
    void quotaErrorSuggestsDeletingOnlyIfThatCanHelp() {
        try (LocalReplica replica = standalone("a", Map.of(SHOP, 100L))) {
            run(replica, put(1, 50));
            for (int bytes : new int[] {100, 101}) {
                long value = bytes - KEY_BYTES;
                Exception e =
                        assertThrows(ServiceException.class, () -> replica.usage.requireRoom(key(2), null, value));
                String advice = bytes == 100 ? "delete something first, or raise --quota" : "raise --quota";
                assertEquals(advice, e.getMessage().replaceFirst(".*; ", ""));
            }
        }
    }

    private static void assertRoom(AbstractReplica replica, long bytes) {
        assertRoom(replica, bytes, bytes);
    }

    /** Writes above {@code accepted} bytes must be retried, and those above {@code possible} exceed the quota. */
    private static void assertRoom(AbstractReplica replica, long accepted, long possible) {
        QuotaUsage dryRun = replica.usage.copy();
        LongFunction<Reason> refusal =
                bytes -> assertThrows(ServiceException.class, () -> dryRun.requireRoom(key(0), null, bytes - KEY_BYTES))
                        .reason();
        dryRun.requireRoom(key(0), null, accepted - KEY_BYTES);
        if (possible > accepted) {
            assertEquals(Reason.BUSY, refusal.apply(accepted + 1));
            assertEquals(Reason.BUSY, refusal.apply(possible));
        }
        assertEquals(Reason.QUOTA_EXCEEDED, refusal.apply(possible + 1));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void writesThatDependOnKeysExpiredBeforeAStartAwaitARecount(boolean clustered) {
        Supplier<AbstractReplica> start = () -> clustered ? replica("a", QUOTA) : standalone("a", QUOTA);
        int large = (int) QuotaUsage.QUICK_COUNT_BYTES;
        long free = QUOTA.get(SHOP) - large;
        now = 1L << 40;
        runAndClose(start.get(), expiring(1, now + 9_000), expiring(2, now + 9_000), expiring(3, now + 60_000));
        runAndClose(start.get(), put(2, large), expiring(4, now + 15_000), expiring(6, now + 3_000));
        now += 10_000;
        runAndClose(start.get(), new Delete(key(5))); // advances the log time
        try (AbstractReplica replica = start.get()) {
            replica.recount();
            assertRoom(replica, free - 30, free - 10); // Key 4 shares a bucket with key 1.
            assertEquals(0, valuesRead);
            replica.recount();
            assertRoom(replica, free - 20);
            now += 10_000;
            run(replica, new Delete(key(5)));
        }
        try (AbstractReplica replica = start.get()) {
            assertRoom(replica, free - 10);
            assertEquals(0, valuesRead);
        }
    }

    @Test
    void leaderDoesNotProposeAWriteThatAwaitsARecount() {
        int large = (int) QuotaUsage.QUICK_COUNT_BYTES;
        Map<Namespace, Long> full = Map.of(SHOP, large + 20L);
        runAndClose(replica("a", full), put(1, large), expiring(2, now + 9_000), expiring(3, now + 15_000));
        now += 10_000;
        runAndClose(replica("a", full), new Delete(key(5)));
        try (Replica replica = replica("a", full)) {
            var write = new ServiceTransaction(List.of(put(4, 10)), List.of(), false, null);
            assertEquals(Reason.BUSY, replica.checkQuota(write).reason());
            replica.recount();
            assertNull(replica.checkQuota(write));
        }
    }

    @Test
    void keysThatHaveSurelyExpiredFreeTheirRoomWithoutARecount() {
        try (LocalReplica server = standalone("a", Map.of(SHOP, 20L))) {
            run(server, expiring(1, now + 500), expiring(2, now + 60_000));
            assertThrows(ServiceException.class, () -> run(server, put(3, 10)));
            server.giveUp();
            now += 2_000;
            run(server, put(3, 10));
            assertThrows(ServiceException.class, () -> run(server, put(4, 10)));
        }
    }

    @Test
    void recountReadsOnlyNamespacesWhoseUsageIsInDoubt() {
        Map<Namespace, Long> quotas = Map.of(SHOP, 20L, Namespace.DEFAULT, 100L);
        Command other = new Put(NamespacedKey.of(Namespace.DEFAULT, new byte[1]), new byte[1]);
        runAndClose(standalone("a", quotas), other, expiring(1, now + 9_000), expiring(2, now + 15_000));
        for (int expired : new int[] {0, 1}) {
            try (LocalReplica server = standalone("a", quotas)) {
                now += expired * 10_000L;
                assertThrows(ServiceException.class, () -> run(server, put(3, 10)));
                server.giveUp();
                server.recount();
                assertEquals(2 - expired, valuesRead);
                assertEquals(20 - 10 * expired, used(server));
            }
        }
    }

    @Test
    void parentLeavesTheQuotaOfMovedKeysToTheChild() {
        Slots half = new Slots(0, Slots.COUNT / 2);
        try (Replica parent = replica("a", Map.of(SHOP, 100L))) {
            run(parent, new Command.SplitShard(2, half, List.of("node")));
            for (int i = 0; i < 8; i++) {
                var write = new ServiceTransaction(List.of(put(i, 60)), List.of(), false, null);
                assertEquals(half.has(key(i)), parent.checkQuota(write) == null);
            }
        }
    }

    @Test
    void smallUsageIsCountedAtAStartIfKeysMayHaveExpired() {
        runAndClose(standalone("a", QUOTA), expiring(1, now + 9_000), expiring(2, now + 15_000));
        now += 10_000;
        try (LocalReplica server = standalone("a", QUOTA)) {
            assertRoom(server, QUOTA.get(SHOP) - 10);
        }
    }

    @Test
    void deleteOnAFullDiskLeavesNoOutdatedUsage() {
        try (LocalReplica server = standalone("a", QUOTA)) {
            run(server, put(1, 100), put(2, 30));
            rejectNextBatch = true;
            run(server, new Delete(key(1)));
        }
        assertOpens(standalone("a", QUOTA), 30, 1);
    }

    @Test
    void usageArrivesWithASnapshotAndIsNotPartOfTheDigest() {
        try (Replica leader = replica("a", QUOTA);
                Replica unlimited = replica("b", Map.of());
                Replica follower = replica("c", QUOTA)) {
            run(leader, put(1, 100));
            run(unlimited, put(1, 100));
            assertEquals(leader.digest(), unlimited.digest());
            leader.checkpoint(directory.resolve("snapshot"));
            follower.replace(() -> {
                assertDoesNotThrow(() -> Files.move(directory.resolve("c"), directory.resolve("old")));
                Stave.restore(directory.resolve("snapshot"), directory.resolve("c"));
            });
            assertEquals(100, used(follower));
            assertEquals(0, valuesRead);
        }
    }

    @Test
    void usageFollowsDataFromAClusterToAServerAndBack() {
        runAndClose(replica("a", QUOTA), put(1, 100));
        runAndClose(standalone("a", QUOTA), put(2, 30));
        assertOpens(standalone("a", QUOTA), 130, 0);
        long index = ReplicaState.adopt(directory.resolve("a"));
        try (Replica adopted = replica("a", QUOTA)) {
            adopted.skipTo(index);
            assertEquals(130, used(adopted));
            run(adopted, put(3, 40));
        }
        assertOpens(standalone("a", QUOTA), 170, 3);
    }

    @Test
    void splitDividesTheFreeRoomUntilEachShardHasCountedItsKeys() {
        int keys = (int) (QuotaUsage.QUICK_COUNT_BYTES >> 20) + 1;
        Slots half = new Slots(0, Slots.COUNT / 2);
        long moved = IntStream.range(0, keys).filter(i -> half.has(key(i))).count();
        ChildShard child;
        try (Replica parent = replica("a", QUOTA)) {
            IntStream.range(0, keys).forEach(i -> run(parent, put(i, 1 << 20)));
            run(parent, new Command.SplitShard(2, half, List.of("node")));
            child = parent.children().get(0);
            assertRoom(parent, (QUOTA.get(SHOP) - (keys << 20)) / 2, QUOTA.get(SHOP) / 2);
            parent.recount();
            assertEquals((keys - moved) << 20, used(parent));
        }
        ReplicaState.inherit(directory.resolve("a"), child);
        try (Replica replica = replica("a", QUOTA)) {
            assertEquals(0, valuesRead);
            assertRoom(replica, (QUOTA.get(SHOP) - (keys << 20)) / 2, QUOTA.get(SHOP) / 2);
            replica.recount();
            assertRoom(replica, QUOTA.get(SHOP) / 2 - (moved << 20));
            assertEquals(moved, replica.count(half, SHOP));
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void quotaHoldsIfASplitLeavesAllKeysInOneShard(boolean inChild) {
        Slots half = new Slots(0, Slots.COUNT / 2);
        int full = IntStream.range(0, 99)
                .filter(i -> half.has(key(i)) == inChild)
                .findFirst()
                .orElseThrow();
        QuotaShares shares = new QuotaShares(Map.of(SHOP, 1_000L));
        Function<String, Replica> start =
                name -> new Replica(options -> open(name, options), NO_LOG, Runnable::run, shares);
        try (Replica parent = start.apply("a")) {
            run(parent, put(full, 950));
            run(parent, new Command.SplitShard(2, half, List.of("node")));
            parent.checkpoint(directory.resolve("snapshot"));
            Stave.restore(directory.resolve("snapshot"), directory.resolve("b"));
            ReplicaState.inherit(directory.resolve("b"), parent.children().get(0));
            try (Replica child = start.apply("b")) {
                Replica empty = inChild ? parent : child;
                Replica other = inChild ? child : parent;
                empty.recount();
                assertRoom(empty, 50);
                other.recount();
                assertRoom(empty, 50);
                run(other, put(full, 600));
                shares.report(other.quotaReport());
                assertRoom(empty, 400);
            }
        }
    }

    @Test
    void repeatedCountsFollowWritesAndExpiriesWithoutScanning() {
        int keys = KeyCounts.COUNT_SCAN_KEYS + 500;
        Random random = new Random(1);
        try (LocalReplica server = standalone("a", Map.of())) {
            run(
                    server,
                    IntStream.range(0, keys)
                            .mapToObj(i -> expiring(i, i < 50 ? 5_500 : Value.NEVER))
                            .toArray(Command[]::new));
            assertEquals(keys, server.count(Slots.ALL, SHOP));
            for (int round = 0; round < 12; round++) {
                run(
                        server,
                        random.ints(60, -50, 100)
                                .mapToObj(i -> switch (random.nextInt(3)) {
                                    case 0 -> new Delete(key(i));
                                    case 1 -> put(i, 10);
                                    default -> expiring(i, now + 500 + 1_000L * random.nextInt(4));
                                })
                                .toArray(Command[]::new));
                now += 1_000;
                long expected = keys
                        - 100
                        + IntStream.range(-50, 100)
                                .filter(i -> server.get(key(i)) != null)
                                .count();
                keysRead = 0;
                assertEquals(expected, server.count(Slots.ALL, SHOP));
                assertEquals(0, keysRead);
            }
        }
    }

    @Test
    @Timeout(120)
    void estimateOfALargeNamespaceIsCountedInTheBackground() {
        int keys = 3 * KeyEstimates.PROBE_KEYS;
        try (LocalReplica server = standalone("a", Map.of())) {
            run(server, IntStream.range(0, keys).mapToObj(i -> put(i, 10)).toArray(Command[]::new));
            run(
                    server,
                    IntStream.range(0, keys)
                            .mapToObj(i -> new Put(NamespacedKey.of(Namespace.DEFAULT, key(i).bytes()), new byte[1]))
                            .toArray(Command[]::new));
            long estimate;
            do {
                keysRead = 0;
                estimate = server.estimateCount(Slots.ALL, SHOP);
                assertTrue(keysRead < keys);
                assertTrue(estimate <= keys, "the estimate includes another namespace");
            } while (estimate != keys);
        }
    }

    /** After a mass expiry, a cursor skips millions of dead keys in one step. */
    @Test
    void estimateDoesNotWaitForAStalledCursor() {
        try (LocalReplica server = standalone("a", Map.of())) {
            run(server, put(1, 10));
            assertEquals(1, server.count(Slots.ALL, SHOP));
            cursorGate = new CompletableFuture<>().orTimeout(30, TimeUnit.SECONDS);
            assertEquals(1, server.estimateCount(Slots.ALL, SHOP));
            assertEquals(1, server.estimateCount(Slots.ALL, SHOP));
            assertTrue(cursorGate.complete(null));
        }
    }

    @Test
    void expiriesAreFoundWithoutReadingValues() {
        runAndClose(standalone("a", Map.of()), put(1, 10), expiring(2, 2_000), expiring(2, 7_000));
        try (LocalReplica server = standalone("a", Map.of())) {
            ExpiryTracker tracker = new ExpiryTracker(1 << 20, key -> {});
            assertFalse(tracker.scan(server.store(), 1 << 20));
            assertEquals(7_000, tracker.next());
            assertEquals(0, valuesRead);
        }
    }

    @Test
    void feedOfARestoredServerHasTheVersionsOfItsReplies() {
        runAndClose(replica("a", Map.of()), put(0, 10));
        try (LocalReplica server = standalone("a", QUOTA);
                Changes.Cursor feed = server.store()
                        .changes(key(1).stored())
                        .after(server.stats().lastVersion())) {
            List<Long> replies = new ArrayList<>();
            List<Change> changes = new ArrayList<>();
            for (Command command : List.of(put(1, 10), new Delete(key(1)), put(1, 11), put(1, 12))) {
                try (Upload upload = server.upload(key(2))) {
                    upload.add(new byte[Value.CHUNK_LENGTH]).join();
                    upload.add(new byte[1]).join();
                }
                rejectNextBatch = command instanceof Delete;
                replies.add(run(server, command));
                server.store().sync();
                changes.add(feed.next(Duration.ofMinutes(1)));
            }
            assertEquals(replies, changes.stream().map(server::version).toList());
            assertEquals(replies.stream().sorted().distinct().toList(), replies);
        }
    }

    @Test
    void feedOfARestoredServerHasTheVersionsOfItsRepliesAfterADrop() {
        runAndClose(replica("a", Map.of()), put(0, 10), put(2, 10), put(3, 10));
        try (LocalReplica server = standalone("a", QUOTA)) {
            long before = run(server, put(4, 10));
            server.drop(SHOP);
            server.store().merge(); // writes tombstones, which take versions
            try (Changes.Cursor feed =
                    server.store().changes(key(1).stored()).after(server.stats().lastVersion())) {
                long reply = run(server, put(1, 10));
                server.store().sync();
                assertEquals(reply, server.version(feed.next(Duration.ofMinutes(1))));
                assertTrue(reply > before);
            }
        }
    }

    @Test
    void loadedUsageIsRecountedWhenItRefusesAWrite() {
        Map<Namespace, Long> quota = Map.of(SHOP, 1_000L);
        try (Replica replica = replica("a", quota)) {
            run(replica, put(1, 950));
        }
        try (Stave store = Stave.open(directory.resolve("a"))) {
            store.delete(key(1).stored()); // as a repair would
        }
        try (Replica replica = replica("a", quota)) {
            ServiceException unused = replica.checkQuota(ServiceTransaction.of(put(2, 950)));
            replica.recount();
            assertRoom(replica, 1_000);
        }
    }
}
