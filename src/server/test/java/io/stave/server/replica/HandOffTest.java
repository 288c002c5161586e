package io.stave.server.replica;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.cluster.node.HandOffStore;
import io.stave.server.cluster.node.HandOffStore.Item;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.service.Attempt;
import io.stave.server.service.ChildShard;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.Get;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.Condition;
import io.stave.server.service.HandOff;
import io.stave.server.service.HandOff.Refusal;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Idempotency;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.ServiceTransaction.Requirement;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests which hand-offs are still applied when they arrive late, and how they are stored until then. */
class HandOffTest {

    private static final NamespacedKey KEY = NamespacedKey.of(Namespace.DEFAULT, "k".getBytes(US_ASCII));
    private static final NamespacedKey OTHER = NamespacedKey.of(Namespace.DEFAULT, "other".getBytes(US_ASCII));
    private static final long START = HandOff.DELETE_RETENTION_MILLIS;
    private static final int ALL = TransactionCodec.NOTES_CONDITIONS | TransactionCodec.NOTES_TIMES;

    @TempDir
    private Path directory;

    private Replica replica;
    private int notes = ALL;

    /** The latest version at each point in time. */
    private final TreeMap<Long, Long> versions = new TreeMap<>(Map.of(Long.MIN_VALUE, 0L));

    @BeforeEach
    void open() {
        replica = new Replica(directory.resolve("data"), unused -> new CompletableFuture<>(), Runnable::run);
    }

    @AfterEach
    void close() {
        replica.close();
    }

    /** Applies a transaction {@code time} milliseconds after the start. */
    private Attempt<Outcome> apply(long time, ServiceTransaction transaction) {
        byte[] entry = TransactionCodec.encode(transaction);
        TransactionCodec.stamp(entry, START + time, notes);
        Attempt<Outcome> response = replica.apply(replica.applied() + 1, ByteBuffer.wrap(entry));
        replica.commit();
        versions.put(time, replica.applied());
        return response;
    }

    private Result at(long time, ServiceTransaction transaction) {
        return apply(time, transaction).get().result();
    }

    private Result at(long time, Command command) {
        return at(time, ServiceTransaction.of(command));
    }

    private static Put put(String value, long expiry, Condition condition) {
        return new Put(KEY, value.getBytes(US_ASCII), null, expiry, condition, false);
    }

    private static Put put(String value) {
        return put(value, Value.NEVER, Condition.NONE);
    }

    /** A hand-off from a node that had seen all writes up to 10 ms earlier. */
    private HandOff handOff(long taken, Command write) {
        long known = versions.floorEntry(taken - 10).getValue();
        return new HandOff(write, START + taken, START + taken - 10, known);
    }

    private static void assertRejected(Refusal expected, Result result) {
        assertFalse(result.done());
        assertEquals(expected, Refusal.values()[(int) result.number()]);
    }

    private @Nullable String value() {
        Value value = replica.get(KEY);
        return value == null ? null : new String(value.bytes(), US_ASCII);
    }

    @Test
    void hintedHandOffIsAppliedOnlyIfNewerThanTheLastWrite() {
        at(10, put("log"));
        assertRejected(Refusal.OLDER, at(50, handOff(9, put("late"))));
        assertTrue(at(51, handOff(20, put("late"))).done());
        assertEquals("late", value());
        assertEquals(START + 20, replica.get(KEY).written());
        assertRejected(Refusal.OLDER, at(52, handOff(19, new Delete(KEY))));
        assertTrue(at(53, handOff(21, new Delete(KEY))).done());
        assertNull(value());
        assertRejected(Refusal.OLDER, at(54, handOff(20, put("later"))));
    }

    @Test
    void hintedHandOffOlderThanADeleteOrExpiryIsRejectedForADay() {
        at(1, put("log"));
        at(10, new Delete(KEY));
        assertRejected(Refusal.OLDER, at(20, handOff(9, put("late"))));
        at(21, new Delete(KEY));
        assertRejected(Refusal.OLDER, at(22, handOff(20, put("late"))));
        at(30, put("log", START + 40, Condition.NONE));
        assertRejected(Refusal.OLDER, at(50, handOff(29, put("late"))));
        at(60, put("log"));
        at(70, new SetExpiry(KEY, START + 80, SetExpiry.When.ALWAYS));
        assertRejected(Refusal.OLDER, at(90, handOff(69, put("late"))));
        at(92, new Put(OTHER, new byte[1]));
        at(95, new Command.Copy(OTHER, KEY, true, false));
        assertRejected(Refusal.OLDER, at(99, handOff(94, put("late"))));
        at(100, new Delete(KEY));
        long day = HandOff.DELETE_RETENTION_MILLIS;
        assertRejected(Refusal.OLDER, at(day + 98, handOff(99, put("late"))));
        assertRejected(Refusal.LATE, at(day + 101, handOff(101, put("late"))));
        assertTrue(at(day + 101, handOff(102, put("late"))).done());
    }

    @Test
    void hintedHandOffDoesNotOverwriteAnUnseenConditionalWrite() {
        at(10, put("lock", Value.NEVER, Condition.ABSENT));
        assertRejected(Refusal.CONDITIONAL, at(30, handOff(19, put("late"))));
        assertTrue(at(31, handOff(20, put("late"))).done(), "the node had seen the conditional write");
        ServiceTransaction checked = new ServiceTransaction(
                List.of(put("log")), List.of(new Requirement(KEY, Condition.PRESENT)), false, null);
        at(40, checked);
        assertRejected(Refusal.CONDITIONAL, at(50, handOff(45, new Delete(KEY))));
        at(51, put("log"));
        assertTrue(at(60, handOff(55, put("late"))).done(), "the conditional write was overwritten");
        at(70, put("lock", START + 80, Condition.PRESENT));
        at(71, new SetExpiry(KEY, START + 100, SetExpiry.When.ALWAYS));
        assertRejected(Refusal.CONDITIONAL, at(90, handOff(79, put("late"))));
    }

    @Test
    void hintedHandOffWithAFutureTimestampDoesNotBlockLaterOnes() {
        assertTrue(at(10, handOff(5_000, put("late"))).done());
        assertTrue(at(12, handOff(11, put("later"))).done());
        assertEquals("later", value());
    }

    @Test
    void hintedHandOffWhoseTtlHasPassedLeavesTheKeyAbsent() {
        at(10, put("log"));
        assertTrue(at(50, handOff(20, put("late", START + 30, Condition.NONE))).done());
        assertNull(value());
    }

    @Test
    void duplicateHintedHandOffIsAppliedOnce() {
        Item item = Item.of("a:1:2", handOff(10, put("late")));
        assertTrue(at(20, item.transaction()).done());
        at(30, put("log"));
        assertTrue(at(40, item.transaction()).done(), "a duplicate gets the original result");
        assertEquals("log", value());
    }

    /** A delete costs nothing extra while no node accepts hand-offs. */
    @Test
    void deletesLeaveNoTimestampRecordWhileHintedHandOffIsInactive() {
        notes = TransactionCodec.NOTES_CONDITIONS;
        at(1, put("log"));
        at(2, new Delete(KEY));
        at(3, new Delete(KEY));
        assertEquals(1, replica.stats().keys(), "only the applied index should be stored");
    }

    /** A child shard must not inherit records about moved keys, other keys or later requests. */
    @Test
    void childShardReplicasCreatedAtDifferentTimesAreIdentical() {
        int slot = Slots.of(KEY);
        Slots given = slot < Slots.COUNT / 2 ? new Slots(0, slot + 1) : new Slots(slot, Slots.COUNT);
        NamespacedKey stays = IntStream.range(0, 100)
                .mapToObj(number -> NamespacedKey.of(Namespace.DEFAULT, new byte[] {(byte) number}))
                .filter(key -> !given.has(key))
                .findFirst()
                .orElseThrow();
        at(1, put("log"));
        at(2, new Delete(KEY));
        at(3, new Command.SplitShard(7, given, List.of("a:1:2")));
        List<String> digests = new ArrayList<>();
        for (int time = 4; time < 6; time++) {
            Idempotency once = new Idempotency(Namespace.DEFAULT, new byte[] {(byte) time}, new byte[32]);
            at(time, new ServiceTransaction(List.of(new Delete(stays)), List.of(), false, once));
            Attempt<Outcome> noted = apply(time, ServiceTransaction.of(new Put(KEY.due(), new byte[] {(byte) time})));
            Path copy = directory.resolve("copy" + time);
            replica.checkpoint(copy);
            ReplicaState.inherit(copy, replica.children().get(0));
            try (Replica made = new Replica(copy, unused -> new CompletableFuture<>(), Runnable::run)) {
                digests.add(made.digest());
            }
        }
        assertEquals(digests.get(0), digests.get(1));
    }

    /** Log time stands still while a write is pending, so the next entry has the same time. */
    @Test
    void hintedHandOffLosesToAnUnseenWriteWithTheSameTimestamp() {
        at(10, put("known"));
        HandOff late = replica.handOff(put("late"), START + 10);
        HandOff other = replica.handOff(new Put(OTHER, new byte[1]), START + 10);
        at(10, put("next"));
        assertRejected(Refusal.OLDER, at(20, late));
        assertTrue(at(21, other).done());
        assertTrue(at(22, replica.handOff(put("later"), START + 21)).done(), "the node had seen all earlier writes");
    }

    /** Without a leader, the node's clock kept running while log time did not. */
    @Test
    void hintedHandOffWithAnUncertainTimeLosesToAllUnseenWrites() {
        at(10, put("known"));
        HandOff first = replica.handOff(put("first"), START + 30);
        HandOff uncertain = new HandOff(put("unsure"), START + 40, first.since(), first.known(), false);
        assertTrue(at(50, uncertain).done());
        assertRejected(Refusal.OLDER, at(51, first)); // a peer delivers its copy
        at(52, put("next"));
        assertRejected(
                Refusal.OLDER, at(60, new HandOff(put("late"), START + 55, first.since(), first.known(), false)));
        assertRejected(Refusal.LATE, at(11 + HandOff.DELETE_RETENTION_MILLIS, uncertain));
    }

    /** Replicas on the first release apply the same entry and must reach the same result. */
    @Test
    void oldFormatHintedHandOffIsResolvedByTimestampsAlone() {
        at(10, put("lock", Value.NEVER, Condition.ABSENT));
        assertRejected(Refusal.OLDER, at(20, new HandOff(put("late"), START + 10, START + 10, HandOff.NO_VERSION)));
        assertRejected(
                Refusal.CONDITIONAL, at(21, new HandOff(put("late"), START + 15, START + 9, HandOff.NO_VERSION)));
        assertTrue(at(22, new HandOff(put("late"), START + 15, START + 10, HandOff.NO_VERSION))
                .done());
        assertEquals(START + 15, replica.get(KEY).written());
    }

    @Test
    void oldFormatHintedHandOffLosesToALockWithTheSameTimestamp() {
        at(10, put("known"));
        HandOff late = replica.handOff(put("late"), START + 30).withoutVersion();
        at(10, put("lock", Value.NEVER, Condition.PRESENT));
        assertRejected(Refusal.CONDITIONAL, at(40, late));
    }

    /** Every upgrade is a restart, after which the times of all stored hand-offs are uncertain. */
    @Test
    void oldFormatHintedHandOffsAreOrderedByTheirOriginalTimestamps() {
        at(10, put("known"));
        HandOff older = replica.handOff(put("older"), START + 20).withoutVersion();
        HandOff newer =
                replica.handOff(put("newer"), START + 30).withoutVersion().at(START + 30, false);
        assertEquals(newer, newer.at(START + 30, true), "the old format cannot mark a time as uncertain");
        assertTrue(at(40, newer).done());
        assertRejected(Refusal.OLDER, at(41, older));
    }

    /** Otherwise it would lose to a conditional write that its node had seen. */
    @Test
    void hintedHandOffForAMovedKeyCarriesThePositionOfItsSplit() {
        int slot = Slots.of(KEY);
        at(10, put("lock", Value.NEVER, Condition.ABSENT));
        at(11, new Command.SplitShard(6, new Slots(slot + 1, Slots.COUNT), List.of("a:1:2")));
        long split = at(12, new Command.SplitShard(7, new Slots(slot, slot + 1), List.of("a:1:2")))
                .version();
        at(13, new Put(NamespacedKey.clusterRecord("later"), new byte[1]));
        HandOff late = replica.handOff(put("late"), START + 14);
        assertEquals(split, late.known());
        assertEquals(START + 12, late.since());
    }

    /** The key is in another shard, whose log time may be earlier. */
    @Test
    void hintedHandOffForAKeyMovedByAForgottenSplitCarriesNoKnownVersion() {
        at(10, put("known"));
        at(11, new Command.SplitShard(7, Slots.ALL, List.of("a:1:2")));
        at(11, new Delete(ChildShard.key(7)));
        HandOff late = replica.handOff(put("late"), START + 12);
        assertEquals(0, late.known());
        assertTrue(
                late.since() <= START - HandOff.DELETE_RETENTION_MILLIS / 4,
                "the node has seen no writes of the key since the split");
    }

    @Test
    void localReadSeesAPendingHintedHandOffOnlyIfItIsNewer() {
        at(10, put("log"));
        for (long taken = 9; taken <= 11; taken += 2) {
            ServiceTransaction reads =
                    new ServiceTransaction(List.of(handOff(taken, put("late")), new Get(KEY)), List.of(), false, null);
            Value seen = replica.get(reads, START + 20).results().get(1).value();
            assertEquals(taken < 10 ? "log" : "late", new String(seen.bytes(), US_ASCII));
            assertEquals("log", value());
        }
    }

    @Test
    void handOffStoreKeepsTheNewestWritePerKeyAndRejectedWrites() {
        Item first = Item.of("a:1:2", handOff(10, put("first")));
        Item second = Item.of("a:1:2", handOff(20, put("second")));
        try (HandOffStore store = new HandOffStore(directory.resolve("kept"))) {
            assertNull(store.get(KEY));
            store.add(second);
            store.add(first);
            assertEquals(second.id(), store.get(KEY).id());
            second = store.accept("a:1:2", second.write());
            assertEquals(
                    START + 21,
                    store.get(KEY).write().taken(),
                    "a later write gets a later timestamp, regardless of the clock");
            store.remove(first);
            assertEquals(1, store.waitingCount());
        }
        assertEquals(1, HandOffStore.read(directory.resolve("kept"), 9).size());
        try (HandOffStore store = new HandOffStore(directory.resolve("kept"))) {
            store.open();
            assertEquals(1, store.waitingCount());
            Item found = store.waiting(null, 9).get(0);
            assertEquals(List.of(), store.waiting(found, 9));
            store.refuse(found, "why");
            assertNull(store.get(KEY));
            assertEquals(0, store.waitingCount());
            Item refused = store.refused(null, 9).get(0);
            assertEquals("why", refused.refusal());
            assertEquals(second.id(), refused.id());
            store.remove(refused);
            assertEquals(0, store.refusedCount());
        }
    }

    @Test
    void handOffStoreRejectsWritesOverItsSizeLimit() {
        HandOff more = handOff(11, new Put(OTHER, new byte[600]));
        try (HandOffStore store = new HandOffStore(directory.resolve("kept"), 1_000)) {
            Item first = store.accept("a:1:2", handOff(10, put("x".repeat(600))));
            ServiceException error = assertThrows(ServiceException.class, () -> store.accept("a:1:2", more));
            assertEquals(Reason.DISK_FULL, error.reason());
            assertNull(store.get(OTHER));
            store.remove(first);
            assertEquals(more.taken(), store.accept("a:1:2", more).write().taken());
        }
    }

    @Test
    void corruptHintedHandOffDoesNotBlockTheOtherHandOffs() throws IOException {
        Path kept = directory.resolve("kept");
        byte[] damaged = "damaged".getBytes(US_ASCII);
        try (HandOffStore store = new HandOffStore(kept)) {
            assertTrue(store.isIntact(), "an empty store is intact");
            store.add(Item.of("a:1:2", handOff(10, new Put(KEY, damaged))));
            store.add(Item.of("a:1:2", handOff(10, new Put(OTHER, new byte[1]))));
        }
        try (DirectoryStream<Path> segments = Files.newDirectoryStream(kept, "*.seg")) {
            for (Path segment : segments) {
                String bytes = Files.readString(segment, ISO_8859_1);
                Files.writeString(segment, bytes.replace("damaged", "DAMAGED"), ISO_8859_1);
            }
        }
        try (HandOffStore store = new HandOffStore(kept)) {
            store.open();
            assertTrue(store.isLoaded());
            assertFalse(store.isIntact(), "a peer may still have a copy");
            List<Item> left = store.waiting(null, 9);
            assertEquals(
                    List.of(OTHER),
                    left.stream().map(item -> item.write().key()).toList());
        }
    }

    @Test
    void deliveryOfAPeersHintedHandOffIsRememberedAcrossRestarts() {
        Item copy = Item.of("b:1:2", handOff(10, put("copy")));
        try (HandOffStore store = new HandOffStore(directory.resolve("kept"))) {
            store.add(copy);
            store.finish(copy);
            assertNull(store.get(KEY));
            assertEquals(0, store.waitingCount() + store.refusedCount());
            assertEquals(copy.id(), store.done(null, 9).get(0).id());
        }
        try (HandOffStore store = new HandOffStore(directory.resolve("kept"))) {
            store.open();
            assertEquals(1, store.doneCount());
            store.remove(store.done(null, 9).get(0));
            assertEquals(0, store.doneCount());
        }
    }

    /** A node without a majority cannot evaluate a condition: two clients could hold the same lock. */
    @Test
    void onlySingleUnconditionalWritesAreEligibleForHintedHandOff() {
        byte[] value = new byte[1];
        assertTrue(HandOff.isEligible(ServiceTransaction.of(new Put(KEY, value))));
        assertTrue(HandOff.isEligible(ServiceTransaction.of(new Delete(KEY))));
        for (Command other : List.of(
                put("lock", Value.NEVER, Condition.ABSENT),
                put("lock", Value.NEVER, Condition.PRESENT),
                put("lock", Value.NEVER, Condition.version(1)),
                put("value", Command.KEEP_EXPIRY, Condition.NONE),
                new Put(KEY, value, null, Value.NEVER, Condition.NONE, true),
                new Put(KEY, value, new Value.Chunks(1, 9), null, Value.NEVER, Condition.NONE, false),
                new Delete(KEY, Condition.version(1), false),
                new Delete(KEY, Condition.NONE, true),
                new Command.Add(KEY, 1),
                new Put(KEY.lastWrite(), value))) {
            assertFalse(HandOff.isEligible(ServiceTransaction.of(other)), other::toString);
        }
        List<Command> one = List.of(new Put(KEY, value));
        Requirement required = new Requirement(OTHER, Condition.ABSENT);
        assertFalse(HandOff.isEligible(new ServiceTransaction(one, List.of(required), false, null)));
        ServiceTransaction.Idempotency once =
                new ServiceTransaction.Idempotency(Namespace.DEFAULT, value, new byte[32]);
        assertFalse(HandOff.isEligible(new ServiceTransaction(one, List.of(), false, once)));
        assertFalse(
                HandOff.isEligible(new ServiceTransaction(List.of(one.get(0), one.get(0)), List.of(), false, null)));
    }
}
