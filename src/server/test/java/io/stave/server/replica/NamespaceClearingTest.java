package io.stave.server.replica;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.StoreListener;
import io.stave.server.replica.ReplicaChanges.Found;
import io.stave.server.replica.ReplicaChanges.Wanted;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.service.Attempt;
import io.stave.server.service.ChildShard;
import io.stave.server.service.ClearCommand.Clear;
import io.stave.server.service.ClearCommand.ReportDeletes;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Command.SplitShard;
import io.stave.server.service.Condition;
import io.stave.server.service.HandOff;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Slots;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class NamespaceClearingTest {

    private static final long NOW = 1_800_000_000_000L;
    private static final int MANY = 2 * NamespaceClearing.PAGE_KEYS + 500;
    private static final Namespace CLEARED = Namespace.of("cleared");
    private static final NamespacedKey OTHER = NamespacedKey.of(Namespace.of("other"), new byte[1]);
    private static final Clear CLEAR = new Clear(CLEARED, Slots.ALL);
    private static final Slots LOWER = new Slots(0, Slots.COUNT / 2);
    private static final Slots UPPER = new Slots(Slots.COUNT / 2, Slots.COUNT);
    private static final SplitShard SPLIT = new SplitShard(2, UPPER, List.of("a"));

    @TempDir
    private Path directory;

    private final List<byte[]> log = new ArrayList<>();
    private Replica replica;

    @BeforeEach
    void openReplica() {
        replica = open("replica");
    }

    @AfterEach
    void closeReplica() {
        replica.close();
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 3, NamespaceClearing.PAGE_KEYS, NamespaceClearing.PAGE_KEYS + 1})
    void oneEntryEmptiesTheNamespaceAndItsCounts(int keys) {
        fill(keys);
        execute(new Put(OTHER, new byte[1]));
        assertEquals(keys, replica.count(Slots.ALL, CLEARED));

        assertTrue(execute(CLEAR).done());

        assertEquals(0L, ReplicaState.usage(replica.store()).totalBytes());
        assertEquals(0, replica.estimateCount(Slots.ALL, CLEARED));
        assertEquals(0, replica.count(Slots.ALL, CLEARED));
        assertEquals(List.of(OTHER.namespace()), replica.namespaces(Slots.ALL));
    }

    @Test
    void outcomeDoesNotDependOnHowEntriesAreBatched() {
        follow();
        fill(MANY);
        execute(CLEAR);
        assertTrue(execute(new Put(key(1), new byte[1], null, 0, Condition.ABSENT, false))
                .done());
        execute(new ReportDeletes());

        try (Replica late = open("late")) {
            for (int i = 0; i < log.size(); i++) {
                var unused = late.apply(i + 1, ByteBuffer.wrap(log.get(i)));
            }
            late.commit();
            assertEquals(replica.digest(), late.digest());
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void feedReportsEachKeyThatIsStillAbsentInPagesOfLimitedSize(boolean fromMemory) {
        follow();
        fill(MANY);
        long reached = replica.state().version();
        if (fromMemory) {
            assertTrue(changesAfter(-1).isKnown());
        }
        assertEquals(3, execute(CLEAR).number());
        execute(new Put(key(7), new byte[1]));
        assertEquals(2, execute(new ReportDeletes()).number());
        if (!fromMemory) {
            replica.close();
            openReplica();
        }
        assertEquals(1, execute(new ReportDeletes()).number());
        assertEquals(0, execute(new ReportDeletes()).number());
        assertEquals(0, execute(new ReportDeletes()).number());

        Set<NamespacedKey> copy = new HashSet<>(keys(MANY));
        while (reached < replica.state().version()) {
            Found found = changesAfter(reached);
            assertTrue(found.changes().size() <= NamespaceClearing.PAGE_KEYS);
            found.changes().forEach(change -> assertTrue(!change.deleted() || copy.remove(change.key())));
            reached = found.reached();
        }
        assertEquals(Set.of(key(7)), copy);
        assertEquals(
                2,
                replica.store().prefix(NamespacedKey.clusterRecord("").stored()).count(),
                "the mark and the drop");
    }

    @Test
    void neitherTheFeedNorARetryIsCompleteBeforeTheLastPage() {
        follow();
        fill(MANY);
        execute(CLEAR);
        assertEquals(3, execute(CLEAR).number());
        for (int pages = 3; pages >= 0; pages--) {
            Found found = changesAfter(replica.state().version());
            assertEquals(pages > 0, found.whole() > found.reached());
            execute(new ReportDeletes());
        }
    }

    @Test
    void otherEntriesDoNotCompleteTheFeed() {
        follow();
        fill(MANY);
        execute(CLEAR);
        for (int entries = 0; entries < 5; entries++) {
            execute(CLEAR); // finds nothing to drop, and reports no page
        }
        Found found = changesAfter(replica.state().version());
        assertEquals(found.reached() + 3, found.whole());
    }

    @Test
    void secondDropKeepsTheUnreportedKeysOfTheFirst() {
        follow();
        fill(MANY);
        execute(CLEAR);
        fill(NamespaceClearing.PAGE_KEYS + 1);
        assertEquals(5, execute(CLEAR).number());
    }

    @Test
    void keysAreListedOnlyForAFeedAndUpToALimit() {
        int length = NamespacedKey.MAX_LENGTH;
        for (int i = 0; i <= NamespaceClearing.MAX_LISTED_BYTES / length; i++) {
            execute(new Put(
                    NamespacedKey.of(
                            Namespace.DEFAULT,
                            ByteBuffer.allocate(length).putInt(i).array()),
                    new byte[0]));
        }
        Clear clear = new Clear(Namespace.DEFAULT, Slots.ALL);
        var unused = replica.checkpoint(directory.resolve("unfollowed"));
        try (Replica unfollowed = open("unfollowed")) {
            Result result =
                    apply(unfollowed, ServiceTransaction.of(clear)).get().result();
            assertTrue(result.done());
            assertEquals(0, result.number());
        }
        follow();
        assertFalse(execute(clear).done());
        assertEquals(List.of(Namespace.DEFAULT), replica.namespaces(Slots.ALL));
    }

    @Test
    void parentKeepsTheKeysOfAChildThatMayStillBeCreated() {
        fill(MANY);
        execute(SPLIT);
        Clear clear = new Clear(CLEARED, LOWER);

        assertTrue(apply(replica, ServiceTransaction.of(CLEAR)).failedWith(Reason.MOVED));
        assertFalse(execute(clear).done());
        execute(ServiceTransaction.clearing(keys(1_500).stream()
                .filter(LOWER::has)
                .<Command>map(Delete::new)
                .toList()));
        assertTrue(execute(clear).done(), "a few keys are deleted singly");

        assertEquals(0, replica.count(LOWER, CLEARED));
        try (Replica child = child()) {
            assertEquals(keys(MANY).stream().filter(UPPER::has).count(), child.count(UPPER, CLEARED));
        }
    }

    @Test
    void parentDropsOnceItsChildIsComplete() {
        fill(MANY);
        execute(SPLIT);
        execute(new Delete(ChildShard.key(2)));
        assertTrue(execute(new Clear(CLEARED, LOWER)).done());
        assertEquals(0, replica.count(LOWER, CLEARED));
    }

    @Test
    void splitWaitsUntilTheFeedHasAllDeletes() {
        follow();
        fill(NamespaceClearing.PAGE_KEYS + 1);
        execute(CLEAR);
        execute(new ReportDeletes());
        assertTrue(apply(replica, ServiceTransaction.of(SPLIT)).failedWith(Reason.UNAVAILABLE));
        execute(new ReportDeletes());
        assertTrue(execute(SPLIT).done());
    }

    @Test
    void handOffFromBeforeADropIsRefusedAlsoByAChildShard() {
        fill(MANY);
        NamespacedKey moved = keys(MANY).stream().filter(UPPER::has).findFirst().orElseThrow();
        HandOff early = replica.handOff(new Put(moved, new byte[1]), NOW - 1);
        execute(CLEAR);
        assertFalse(execute(early).done());
        execute(SPLIT);

        try (Replica child = child()) {
            assertFalse(
                    apply(child, ServiceTransaction.of(early)).get().result().done());
            assertNull(child.get(moved));
            var unused = apply(child, ServiceTransaction.of(child.handOff(early.write(), NOW)));
            assertNotNull(child.get(moved));
        }
    }

    private Replica open(String name) {
        return new Replica(
                directory.resolve(name),
                unused -> new CompletableFuture<>(),
                Runnable::run,
                StoreListener.NONE,
                Map.of(CLEARED, 1L << 30));
    }

    private Replica child() {
        var unused = replica.checkpoint(directory.resolve("child"));
        ReplicaState.inherit(directory.resolve("child"), replica.children().get(0));
        return open("child");
    }

    private static NamespacedKey key(int number) {
        return NamespacedKey.of(CLEARED, Integer.toString(number).getBytes(US_ASCII));
    }

    private static List<NamespacedKey> keys(int count) {
        return IntStream.range(0, count).mapToObj(NamespaceClearingTest::key).toList();
    }

    private void fill(int count) {
        List<Command> puts = keys(count).stream()
                .<Command>map(key -> new Put(key, new byte[1]))
                .toList();
        execute(new ServiceTransaction(puts, List.of(), false, null));
    }

    private void follow() {
        execute(ReplicaChanges.mark());
    }

    private Found changesAfter(long version) {
        return replica.changes()
                .find(new Wanted(Slots.ALL, new byte[0], version, 1, 0), Runnable::run)
                .join();
    }

    private Result execute(Command command) {
        return execute(ServiceTransaction.of(command)).result();
    }

    private Outcome execute(ServiceTransaction transaction) {
        return apply(replica, transaction).get();
    }

    private Attempt<Outcome> apply(Replica to, ServiceTransaction transaction) {
        byte[] entry = TransactionCodec.encode(transaction.at(to.state().times(NOW)));
        TransactionCodec.stamp(entry, NOW);
        log.add(entry);
        Attempt<Outcome> attempt = to.apply(to.applied() + 1, ByteBuffer.wrap(entry));
        to.commit();
        return attempt;
    }
}
