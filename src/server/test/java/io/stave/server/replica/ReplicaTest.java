package io.stave.server.replica;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.Stave;
import io.stave.StoreListener;
import io.stave.server.cluster.route.ShardQuery;
import io.stave.server.replica.codec.OutcomeCodec;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.Attempt;
import io.stave.server.service.ChildShard;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Add;
import io.stave.server.service.Command.AddChunk;
import io.stave.server.service.Command.Append;
import io.stave.server.service.Command.Copy;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.DropChunks;
import io.stave.server.service.Command.Get;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Command.PutNew;
import io.stave.server.service.Command.RaiseVersions;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.Command.SetRange;
import io.stave.server.service.Command.SplitShard;
import io.stave.server.service.Condition;
import io.stave.server.service.Hash.Field;
import io.stave.server.service.HashCommand.DeleteFields;
import io.stave.server.service.HashCommand.SetFields;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.Result.Status;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Idempotency;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.ServiceTransaction.Requirement;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import io.stave.server.service.Value.Chunks;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/** Tests that replicas applying the same log reach the same state, without a network. */
class ReplicaTest {

    private static final NamespacedKey KEY = key(0);

    @TempDir
    private Path directory;

    private static NamespacedKey key(int number) {
        return NamespacedKey.of(Namespace.DEFAULT, new byte[] {(byte) number});
    }

    private Replica open(String name) {
        return new Replica(directory.resolve(name), unused -> new CompletableFuture<>(), Runnable::run);
    }

    private static byte[] entry(long time, ServiceTransaction transaction) {
        byte[] entry = TransactionCodec.encode(transaction);
        TransactionCodec.stamp(entry, time);
        return entry;
    }

    private static Attempt<Outcome> apply(Replica replica, long index, long time, Command command) {
        Attempt<Outcome> response = replica.apply(index, ByteBuffer.wrap(entry(time, ServiceTransaction.of(command))));
        replica.commit();
        return response;
    }

    @Test
    void versionsAfterARestoreExceedThoseIssuedAfterTheBackup() {
        try (Replica replica = open("replica")) {
            apply(replica, 7, 1, new Put(KEY, new byte[1]));
            replica.checkpoint(directory.resolve("backup"));
            apply(replica, 1_000_000, 1, new Put(KEY, new byte[1]));
        }
        Path backup = directory.resolve("backup");
        long version = 1_000_000;
        for (int i = 0; i < 2; i++) {
            try (StandaloneService standalone = StandaloneService.open(backup, Durability.OS, Map.of())) {
                for (int j = 0; j < 3; j++) {
                    long next = standalone
                            .execute(ServiceTransaction.of(new Put(KEY, new byte[1])), Consistency.QUORUM)
                            .join()
                            .result()
                            .version();
                    assertTrue(next > version);
                    version = next;
                }
                assertEquals(
                        version, standalone.get(KEY, Consistency.QUORUM).join().version());
            }
        }
        assertTrue(ReplicaState.adopt(backup) >= version);
        assertEquals(0, ReplicaState.adopt(directory.resolve("empty")));
    }

    private static ServiceTransaction random(Random random) {
        List<Command> commands = new ArrayList<>();
        for (int i = random.nextInt(4); i >= 0; i--) {
            NamespacedKey key = key(random.nextInt(5));
            long expiry = random.nextInt(3) == 0 ? 1 + random.nextInt(3_000) : Value.NEVER;
            byte[] value = Integer.toString(random.nextInt(100)).getBytes(US_ASCII);
            Condition condition = switch (random.nextInt(5)) {
                case 0 -> Condition.ABSENT;
                case 1 -> Condition.PRESENT;
                case 2 -> Condition.version(1 + random.nextInt(1_000));
                default -> Condition.NONE;
            };
            commands.add(
                    switch (random.nextInt(12)) {
                        case 0 -> new Delete(key, condition, random.nextBoolean());
                        case 1 -> new Add(key, random.nextInt(10));
                        case 2 -> new Append(key, value);
                        case 3 -> new SetRange(key, random.nextInt(5), value);
                        case 4 -> new Copy(key, key(random.nextInt(5)), random.nextBoolean(), random.nextBoolean());
                        case 5 -> new SetExpiry(key, expiry, SetExpiry.When.ALWAYS);
                        case 6 -> new Get(key);
                        case 7, 8 -> new SetFields(key, false, List.of(new Field(new byte[random.nextInt(3)], value)));
                        case 9 -> new DeleteFields(key, List.of(new byte[random.nextInt(3)]));
                        default -> new Put(key, value, null, expiry, condition, random.nextBoolean());
                    });
        }
        List<Requirement> requirements =
                random.nextInt(5) == 0 ? List.of(new Requirement(key(1), Condition.PRESENT)) : List.of();
        Idempotency idempotency = random.nextInt(4) == 0
                ? new Idempotency(Namespace.DEFAULT, new byte[] {(byte) random.nextInt(50)}, new byte[32])
                : null;
        return new ServiceTransaction(commands, requirements, random.nextBoolean(), idempotency);
    }

    /** One replica applies entries singly. The other uses random batches and is reopened occasionally. */
    @Test
    void replicasConvergeRegardlessOfBatchBoundaries() {
        Random random = new Random(7);
        Replica one = open("one");
        Replica other = open("other");
        for (long index = 1; index <= 3_000; index++) {
            // A new leader's clock may be behind.
            byte[] entry = entry(index + random.nextInt(20) - 10, random(random));
            if (random.nextBoolean()) {
                TransactionCodec.stamp(entry, index, TransactionCodec.COUNTS_VALUES_ONCE);
            }
            Attempt<Outcome> response = one.apply(index, ByteBuffer.wrap(entry));
            one.commit();
            assertArrayEquals(
                    OutcomeCodec.encode(response),
                    OutcomeCodec.encode(other.apply(index, ByteBuffer.wrap(entry))),
                    "entry " + index);
            if (random.nextInt(20) == 0) {
                other.commit();
                if (random.nextInt(20) == 0) {
                    other.close();
                    other = open("other");
                    assertEquals(index, other.applied());
                }
            }
        }
        other.commit();
        assertEquals(one.digest(), other.digest());
        one.close();
        other.close();
    }

    @Test
    void keyVersionIsTheRaftLogIndexOfItsWrite() {
        try (Replica replica = open("one")) {
            assertEquals(
                    41,
                    apply(replica, 41, 1, new Put(KEY, new byte[1]))
                            .get()
                            .result()
                            .version());
            assertEquals(41, replica.get(KEY).version());
            assertEquals(
                    Status.NOT_DONE,
                    apply(replica, 42, 1, new Delete(KEY, Condition.version(42), false))
                            .get()
                            .result()
                            .status());
            replica.skipTo(50);
            replica.skipTo(49);
            assertEquals(50, replica.applied());
        }
    }

    private static long put(Replica replica, long index) {
        return apply(replica, index, 1, new Put(KEY, new byte[1]))
                .get()
                .result()
                .version();
    }

    /** Used when the log is recovered without nodes that may have had later entries. */
    @Test
    void versionsAfterAQuorumRecoveryExceedAllEarlierOnes() {
        long epochStep = 1L << 40;
        try (Replica replica = open("one")) {
            assertEquals(41, put(replica, 41));
            apply(replica, 42, 1, new RaiseVersions(1));
            assertEquals(epochStep + 43, put(replica, 43));
        }
        try (Replica replica = open("one")) {
            assertEquals(epochStep + 44, put(replica, 44));
            Attempt<Outcome> again = apply(replica, 45, 1, new RaiseVersions(1));
            assertEquals(Status.NOT_DONE, again.get().result().status());
            apply(replica, 46, 1, new RaiseVersions(3));
            assertEquals(3 * epochStep + 47, put(replica, 47));
            replica.checkpoint(directory.resolve("backup"));
            apply(replica, 48, 1, new Command.SplitShard(2, new Slots(0, Slots.of(KEY) + 1), List.of("a")));
            assertEquals(
                    3 * epochStep + 48,
                    replica.children().get(0).version(),
                    "the child shard's versions continue from the split");
            replica.checkpoint(directory.resolve("child"));
            ReplicaState.inherit(directory.resolve("child"), replica.children().get(0));
        }
        try (Replica child = open("child")) {
            assertEquals(3 * epochStep + 49, put(child, child.applied() + 1));
        }
        long adopted = ReplicaState.adopt(directory.resolve("backup"));
        assertTrue(adopted >= 4 * epochStep + 47);
        try (Replica other = open("backup")) {
            assertEquals(adopted + 1, put(other, adopted + 1));
        }
    }

    @Tag("long")
    @Test
    void readsInOneTransactionSeeAConsistentSnapshot() throws Exception {
        List<Command> adds = IntStream.range(0, 250)
                .<Command>mapToObj(number -> new Add(key(number), 1))
                .toList();
        byte[] entry = entry(1, new ServiceTransaction(adds, List.of(), false, null));
        ServiceTransaction reads =
                new ServiceTransaction(List.of(new Get(key(0)), new Get(key(249))), List.of(), false, null);
        try (Replica replica = open("one")) {
            replica.apply(1, ByteBuffer.wrap(entry));
            replica.commit();
            CompletableFuture<Void> writes = CompletableFuture.runAsync(() -> {
                for (int index = 2; index <= 500; index++) {
                    replica.apply(index, ByteBuffer.wrap(entry));
                    replica.commit();
                }
            });
            while (!writes.isDone()) {
                List<Result> results = replica.get(reads, 0).results();
                assertArrayEquals(
                        results.get(0).value().bytes(), results.get(1).value().bytes());
            }
            writes.join();
        }
    }

    @Test
    void quotasAreCheckedBeforeAppendAndCountedOnApply() {
        for (int i = 0; i < 2; i++) {
            try (Replica replica = new Replica(
                    directory.resolve("one"),
                    unused -> new CompletableFuture<>(),
                    Runnable::run,
                    StoreListener.NONE,
                    Map.of(Namespace.DEFAULT, 100L))) {
                if (i == 0) {
                    assertNull(replica.checkQuota(more(1)));
                    apply(replica, 1, 1, new Put(KEY, new byte[60]));
                    apply(replica, 2, 1, new Put(KEY, new byte[80], null, 5, Condition.NONE, false));
                }
                assertEquals(Reason.QUOTA_EXCEEDED, replica.checkQuota(more(1)).reason());
                assertNull(replica.checkQuota(ServiceTransaction.of(new Put(KEY, new byte[90]))));
                assertNull(replica.checkQuota(ServiceTransaction.of(new Delete(KEY))));
            }
        }
    }

    private static ServiceTransaction more(int number) {
        return ServiceTransaction.of(new Put(key(number), new byte[30]));
    }

    @Test
    void uploadChunksCountTowardsTheQuotaAsTheyArrive() {
        long limit = 3L * Value.CHUNK_LENGTH;
        try (Replica replica = new Replica(
                directory.resolve("one"),
                unused -> new CompletableFuture<>(),
                Runnable::run,
                StoreListener.NONE,
                Map.of(Namespace.DEFAULT, limit))) {
            assertNull(replica.checkQuota(chunk(1, 0)));
            assertNull(replica.checkQuota(chunk(2, 0)));
            assertNull(replica.checkQuota(chunk(2, 1)));
            assertEquals(Reason.QUOTA_EXCEEDED, replica.checkQuota(chunk(1, 1)).reason());
            assertNull(replica.checkQuota(ServiceTransaction.of(new Command.DropChunks(KEY, 2))));
            assertNull(replica.checkQuota(chunk(1, 1)), "the other upload was aborted");
            Chunks both = new Chunks(1, 2L * Value.CHUNK_LENGTH);
            assertNull(replica.checkQuota(
                    ServiceTransaction.of(new Put(KEY, new byte[0], both, null, Value.NEVER, Condition.NONE, false))));
            assertNull(replica.checkQuota(chunk(3, 0)), "the first upload was committed");
            assertNull(replica.checkQuota(chunk(3, 1)));
        }
    }

    private static ServiceTransaction chunk(long id, int number) {
        return ServiceTransaction.of(new Command.AddChunk(KEY, id, number, new byte[Value.CHUNK_LENGTH]));
    }

    private Replica withQuota(long bytes) {
        return new Replica(
                directory.resolve("one"),
                unused -> new CompletableFuture<>(),
                Runnable::run,
                StoreListener.NONE,
                Map.of(Namespace.DEFAULT, bytes));
    }

    @Test
    void committedEntriesApplyRegardlessOfQuotas() {
        try (Replica replica = withQuota(100)) {
            apply(replica, 1, 1, new Put(KEY, new byte[90], null, 5, Condition.NONE, false));
            assertTrue(apply(replica, 2, 1, more(1).commands().get(0))
                    .get()
                    .result()
                    .done());
            apply(replica, 3, 9, new Get(KEY));
            assertEquals(Reason.QUOTA_EXCEEDED, replica.checkQuota(more(2)).reason());
            replica.recount();
            assertNull(replica.checkQuota(more(2)), "the first key has expired");
        }
    }

    @Test
    void shardGetsASmallerShareOfTheQuotaAfterASplit() {
        try (Replica replica = withQuota(100)) {
            ServiceTransaction put = ServiceTransaction.of(new Put(KEY, new byte[70]));
            int half = Slots.COUNT / 2;
            apply(
                    replica,
                    1,
                    1,
                    new SplitShard(
                            2, Slots.of(KEY) < half ? new Slots(half, Slots.COUNT) : new Slots(0, half), List.of("a")));
            replica.recount();
            assertEquals(Reason.QUOTA_EXCEEDED, replica.checkQuota(put).reason());
        }
    }

    @Test
    void applyReturnsClientErrorsButThrowsOnACorruptEntry() {
        try (Replica replica = open("one")) {
            Idempotency first = new Idempotency(Namespace.DEFAULT, new byte[1], new byte[32]);
            byte[] digest = new byte[32];
            digest[0] = 1;
            Idempotency second = new Idempotency(Namespace.DEFAULT, new byte[1], digest);
            List<Command> puts = List.of(new Put(KEY, new byte[1]));
            replica.apply(1, ByteBuffer.wrap(entry(1, new ServiceTransaction(puts, List.of(), false, first))));
            Attempt<Outcome> response =
                    replica.apply(2, ByteBuffer.wrap(entry(1, new ServiceTransaction(puts, List.of(), false, second))));
            assertEquals(
                    Reason.IDEMPOTENCY_KEY_REUSED,
                    assertThrows(ServiceException.class, response::get).reason());
            assertThrows(ServiceException.class, () -> replica.apply(3, ByteBuffer.wrap(new byte[] {99})));
        }
    }

    /** Other replicas can read it, so continuing would make them diverge. */
    @Test
    void applyingAnEntryToAnUndecodableValueThrows() {
        try (Replica replica = open("one")) {
            apply(replica, 1, 1, new Put(KEY, new byte[1]));
        }
        try (Stave store = Stave.open(directory.resolve("one"))) {
            long unused = store.put(KEY.stored(), new byte[] {99});
        }
        try (Replica replica = open("one")) {
            assertThrows(ServiceException.class, () -> apply(replica, 2, 1, new Append(KEY, new byte[1])));
        }
    }

    /** Replicas commit at different entries, and a store's clock advances only on commit. */
    @Test
    void expiredLockCanBeAcquiredRegardlessOfBatchBoundaries() {
        for (boolean together : new boolean[] {false, true}) {
            try (Replica replica = open("together " + together)) {
                Put lock = new Put(KEY, new byte[1], null, 5, Condition.NONE, false);
                Attempt<Outcome> unused = replica.apply(1, ByteBuffer.wrap(entry(1, ServiceTransaction.of(lock))));
                if (!together) {
                    replica.commit();
                }
                PutNew next = new PutNew(List.of(new Put(KEY, new byte[2])));
                assertTrue(apply(replica, 2, 5, next).get().result().done());
            }
        }
    }

    /** Otherwise a key could end up with an unreadable value, or lose its current one. */
    @Test
    void chunksOfALargeValueAreKeptWhileAKeyMayReferenceThem() {
        Put naming = new Put(KEY, new byte[0], new Chunks(5, 4), null, Value.NEVER, Condition.NONE, false);
        try (Replica replica = open("one")) {
            apply(replica, 1, 1, new AddChunk(KEY, 5, 0, new byte[4]));
            apply(replica, 2, 1, naming);
            assertEquals(Status.NOT_DONE, status(replica, 3, new DropChunks(KEY, 5)));
            apply(replica, 4, 1, new Delete(KEY));
            assertEquals(Status.DONE, status(replica, 5, new DropChunks(KEY, 5)));
            assertEquals(Status.NOT_DONE, status(replica, 6, new AddChunk(KEY, 5, 1, new byte[4])));
            assertEquals(
                    Reason.UNAVAILABLE,
                    assertThrows(ServiceException.class, apply(replica, 7, 1, naming)::get)
                            .reason());
        }
    }

    private static Status status(Replica replica, long index, Command command) {
        return apply(replica, index, 1, command).get().result().status();
    }

    /** If the store could not apply it, every replica would be stuck at that entry. */
    @Test
    void transactionExceedingTheStoreBatchLimitIsRejected() {
        try (Replica replica = open("one")) {
            String type = "t".repeat(255);
            apply(replica, 1, 1, new Put(KEY, new byte[1], type, Value.NEVER, Condition.NONE, false));
            List<Command> changes = Collections.nCopies(250_000, new SetExpiry(KEY, 9, SetExpiry.When.ALWAYS));
            Attempt<Outcome> response = replica.apply(
                    2, ByteBuffer.wrap(entry(2, new ServiceTransaction(changes, List.of(), false, null))));
            replica.commit();
            assertEquals(
                    Reason.VALUE_TOO_LONG,
                    assertThrows(ServiceException.class, response::get).reason());
            assertEquals(2, replica.applied());
            assertEquals(Value.NEVER, replica.get(KEY).expiry(), "no command should have been applied");
        }
    }

    @Test
    void clearingMaximumLengthKeysStaysWithinTheLogEntrySizeLimit() {
        List<Integer> entries = new ArrayList<>();
        TransactionLog log = deletes -> {
            entries.add(TransactionCodec.encode(deletes).length);
            return CompletableFuture.completedFuture(new Outcome(true, -1, List.of()));
        };
        try (Replica replica = new Replica(directory.resolve("one"), log, Runnable::run)) {
            for (int i = 1; i <= 100; i++) {
                byte[] key = new byte[NamespacedKey.MAX_LENGTH];
                key[0] = (byte) i;
                apply(replica, i, 1, new Put(NamespacedKey.of(Namespace.DEFAULT, key), new byte[0]));
            }
            long unused = replica.clear(Slots.ALL, Namespace.DEFAULT);
        }
        assertTrue(entries.stream().allMatch(length -> length <= 4 << 20), entries.toString());
    }

    /** If workers waited for each other, the pool could deadlock. */
    @Test
    void readingAChunkDoesNotNeedASecondWorkerThread() {
        Executor busy = task -> {
            throw new AssertionError("all workers are busy");
        };
        try (Replica replica = new Replica(directory.resolve("one"), unused -> new CompletableFuture<>(), busy)) {
            apply(replica, 1, 1, new AddChunk(KEY, 5, 0, new byte[] {1, 2, 3, 4}));
            Value value = Value.of(new Chunks(5, 4), null, 1, Value.NEVER, 1);
            assertArrayEquals(new byte[] {2, 3}, new ShardQuery.ReadChunk(value, 1, 2).execute(replica));
        }
    }

    @Test
    void responseEncodingRoundTrips() throws IOException {
        try (Replica replica = open("one")) {
            apply(replica, 1, 1, new Put(KEY, "v".getBytes(US_ASCII), "text/plain", 99, Condition.NONE, false));
            Attempt<Outcome> response = apply(replica, 2, 1, new Delete(KEY, Condition.NONE, true));
            byte[] encoded = OutcomeCodec.encode(response);
            Result result = OutcomeCodec.decode(new DataInputStream(new ByteArrayInputStream(encoded)))
                    .get()
                    .result();
            assertEquals(2, result.version());
            assertEquals(1, result.value().version());
            assertEquals("text/plain", result.value().contentType());
            Attempt<Outcome> error = Attempt.failed(new ServiceException(Reason.BUSY, "why"));
            ServiceException refused = assertThrows(
                    ServiceException.class,
                    OutcomeCodec.decode(new DataInputStream(new ByteArrayInputStream(OutcomeCodec.encode(error))))
                            ::get);
            assertEquals(Reason.BUSY, refused.reason());
            assertEquals("why", refused.getMessage());
        }
    }

    private static void assertMoved(Executable read) {
        assertEquals(Reason.MOVED, assertThrows(ServiceException.class, read).reason());
    }

    /** Otherwise a write acknowledged here would be lost, and a read would return stale data. */
    @Test
    void splitTransfersMovedKeysAndTheParentStopsServingThem() {
        NamespacedKey stays = IntStream.range(1, 100)
                .mapToObj(ReplicaTest::key)
                .filter(key -> Slots.of(key) > Slots.of(KEY))
                .findFirst()
                .orElseThrow();
        Path child = directory.resolve("child");
        try (Replica replica = open("one")) {
            apply(replica, 1, 1, new Put(KEY, new byte[1]));
            apply(replica, 2, 1, new AddChunk(KEY, 5, 0, new byte[4]));
            apply(replica, 3, 1, new AddChunk(stays, 6, 0, new byte[4]));
            Command split = new SplitShard(2, new Slots(0, Slots.of(KEY) + 1), List.of("a"));
            apply(replica, 4, 1, split);
            assertEquals(
                    Reason.MOVED,
                    assertThrows(ServiceException.class, apply(replica, 5, 1, new Put(KEY, new byte[2]))::get)
                            .reason());
            assertMoved(() -> replica.get(KEY));
            assertMoved(() -> replica.get(ServiceTransaction.of(new Get(KEY)), 0));
            assertMoved(() -> replica.count(Slots.ALL, Namespace.DEFAULT));
            assertMoved(() -> replica.clear(Slots.ALL, Namespace.DEFAULT));
            Slots own = replica.slots();
            assertEquals(
                    List.of(),
                    replica.list(own, Namespace.DEFAULT, new byte[0], null, 9, false)
                            .items());
            assertEquals(0, replica.count(own, Namespace.DEFAULT));
            assertEquals(List.of(), replica.namespaces(own));

            replica.deleteForeign(() -> {});
            replica.checkpoint(child);
            ReplicaState.inherit(child, replica.children().get(0));
            assertEquals(Status.DONE, status(replica, 6, split), "a repeated split is idempotent");
            assertEquals(Status.NOT_DONE, status(replica, 7, new SplitShard(3, Slots.ALL, List.of("a"))));
            apply(replica, 8, 1, new Delete(ChildShard.key(2)));
            replica.deleteForeign(() -> {});
            assertEquals(4, replica.readChunk(chunk(6), 0, 4).length, "the chunk belongs to an upload in progress");
            assertThrows(ServiceException.class, () -> replica.readChunk(chunk(5), 0, 4));
        }
        try (Replica next = open("child")) {
            assertEquals(1, next.get(KEY).length());
            assertEquals(4, next.readChunk(chunk(5), 0, 4).length);
        }
    }

    @Test
    void longKeysMovedByASplitAreDeletedInSizeLimitedBatches() {
        try (Replica replica = open("one")) {
            for (int i = 1; i <= 100; i++) {
                byte[] key = new byte[NamespacedKey.MAX_LENGTH];
                key[0] = (byte) i;
                apply(replica, i, 1, new Put(NamespacedKey.of(Namespace.DEFAULT, key), new byte[0]));
            }
            apply(replica, 101, 1, new SplitShard(2, new Slots(0, Slots.COUNT - 1), List.of("a")));
            apply(replica, 102, 1, new Delete(ChildShard.key(2)));
            AtomicInteger batches = new AtomicInteger();
            replica.deleteForeign(batches::incrementAndGet);
            assertEquals(3, batches.get(), "of 3 MiB each");
        }
    }

    private static Value chunk(long id) {
        return Value.of(new Chunks(id, 4), null, 1, Value.NEVER, 1);
    }
}
