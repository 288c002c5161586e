package io.stave.server.cluster;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.node.HandOffStore;
import io.stave.server.cluster.node.HandOffStore.Item;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Condition;
import io.stave.server.service.HandOff;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.MemberState;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.Result.Status;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.MethodOrderer.OrderAnnotation;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;

/** Tests hand-offs: unconditional writes accepted by a node that cannot reach a leader. */
@Tag("long")
@Timeout(600)
@TestMethodOrder(OrderAnnotation.class)
class HandOffsTest extends TestNodes {

    private Result executeAtOne(int node, Command command) {
        return nodes.get(node)
                .execute(ServiceTransaction.of(command), Consistency.ONE)
                .join()
                .result();
    }

    private static Put put(String key, String value) {
        return new Put(key(key), value.getBytes(US_ASCII));
    }

    private @Nullable String get(int node, String key, Consistency consistency) {
        Value value = nodes.get(node).get(key(key), consistency).join();
        return value == null ? null : new String(value.bytes(), US_ASCII);
    }

    private HandOffStore store(int node) {
        return nodes.get(node).handOffs();
    }

    /** A lower bound for the time of later entries. The wall clock may be far ahead of it after slow writes. */
    private long logTime() {
        return nodes.get(0).member().replica().time();
    }

    private void growUntilHandOffsAreAccepted(int count) throws IOException {
        grow(count);
        until(() -> nodes.stream().allMatch(ClusterService::acceptsHandOffs));
    }

    /** Waits until each node has polled its peers and knows how long they have been unreachable. */
    private void awaitPeersPolled() {
        until(() -> nodes.stream()
                .allMatch(node ->
                        node.acceptsHandOffs() && node.members().stream().allMatch(MemberState::answers)));
    }

    /** Makes all groups appear unreachable for a long time, until the next poll. */
    private void simulateLongOutage() {
        monotonicOffsetNanos += TimeUnit.MINUTES.toNanos(1);
    }

    @Test
    void writesAcceptedWithoutAQuorumAreReplicatedWhenItReturns() throws IOException {
        growUntilHandOffsAreAccepted(2);
        run(0, put("changed", "old"));
        run(0, put("deleted", "old"));
        // Entries that the follower has not applied yet would count as newer than its hand-offs.
        assertEquals("old", get(0, "deleted", Consistency.QUORUM));
        nodes.remove(1).close();
        simulateLongOutage();
        Result accepted = executeAtOne(0, put("changed", "new"));
        assertEquals(Status.HANDED_OFF, accepted.status());
        assertEquals(1, accepted.number());
        assertEquals(
                Status.HANDED_OFF, executeAtOne(0, new Delete(key("deleted"))).status());
        Put lock = new Put(key("lock"), new byte[1], null, Value.NEVER, Condition.ABSENT, false);
        assertThrows(CompletionException.class, () -> executeAtOne(0, lock), "another node may have granted the lock");
        assertEquals("new", get(0, "changed", Consistency.ONE));
        nodes.remove(0).close();
        assertRemovedNodeListsHandOffs(directory.resolve("node0"));
        nodes.add(open(0));
        assertEquals("new", get(0, "changed", Consistency.ONE), "the hand-off should survive the restart");
        assertNull(get(0, "deleted", Consistency.ONE));
        nodes.add(open(1));
        until(() -> store(0).waitingCount() == 0);
        assertEquals("new", get(1, "changed", Consistency.QUORUM));
        assertNull(get(1, "deleted", Consistency.QUORUM));
        assertEquals(0, store(0).refusedCount());
    }

    /** Log time stood still without a leader, while the isolated node's clock kept running. */
    @Test
    void staleHintedHandOffDoesNotOverwriteAWriteMadeAfterAnOutage() throws IOException {
        growUntilHandOffsAreAccepted(3);
        int refused = store(0).refusedCount();
        run(0, put("k", "first"));
        nodes.remove(2).close();
        nodes.remove(1).close();
        simulateLongOutage();
        assertEquals(Status.HANDED_OFF, executeAtOne(0, put("k", "older")).status());
        nodes.remove(0).close();
        nodes.add(open(1));
        nodes.add(open(2));
        awaitReady(nodes);
        runOnce(0, put("k", "newer"));
        ClusterService alone = open(0);
        nodes.add(0, alone);
        until(() -> store(0).waitingCount() == 0);
        assertEquals("newer", get(1, "k", Consistency.QUORUM));
        assertEquals(refused + 1, store(0).refusedCount());
    }

    private static void assertRemovedNodeListsHandOffs(Path data) throws IOException {
        assertNull(ClusterClient.handOffsOfRemoved(data), "the node is still a member");
        Path root = NodeDirectory.of(data);
        NodeFile file = NodeFile.read(root);
        file.with(file.members(), NodeFile.State.REMOVED).write(root);
        assertEquals(
                List.of(key("changed"), key("deleted")),
                ClusterClient.handOffsOfRemoved(data).stream()
                        .map(item -> item.write().key())
                        .toList());
        file.write(root);
    }

    @Test
    void peerKeepsACopyOfAHintedHandOffUntilItIsDelivered() throws IOException {
        growUntilHandOffsAreAccepted(2);
        Result accepted;
        do { // retry if a leader was just polled or the other node is slow
            simulateLongOutage();
            accepted = executeAtOne(0, put("copied", "v"));
        } while (accepted.status() != Status.HANDED_OFF || accepted.number() != 2);
        until(() -> store(0).waitingCount() == 0 && store(1).waitingCount() == 0);
        assertEquals("v", get(1, "copied", Consistency.QUORUM));
        assertEquals(Status.DONE, executeAtOne(0, put("copied", "next")).status(), "a leader is reachable");
    }

    @Test
    void laterWriteThroughTheSameNodeDiscardsAPendingHintedHandOff() throws IOException {
        until(() -> nodes.get(0).acceptsHandOffs());
        Item before = store(0).accept("a:1:2", new HandOff(put("k", "kept"), logTime(), 0, 0));
        run(0, put("k", "next"));
        assertEquals(0, store(0).waitingCount());
        assertFalse(store(0).refuse(before, "it came later"));
        assertEquals("next", get(0, "k", Consistency.QUORUM)); // A follower may have only just applied it.
        assertEquals("next", get(0, "k", Consistency.ONE));
    }

    /** The cluster has committed the write, regardless of what happens to earlier hand-offs. */
    @Test
    @Order(Integer.MAX_VALUE) // Earlier hand-offs remain on disk.
    void quorumWriteSucceedsEvenIfTheHintedHandOffStoreIsClosed() {
        until(() -> nodes.get(0).acceptsHandOffs());
        Item unused = store(0).accept("a:1:2", new HandOff(put("k", "kept"), logTime(), 0, 0));
        CompletableFuture<Outcome> next =
                nodes.get(0).execute(ServiceTransaction.of(put("k", "next")), Consistency.QUORUM);
        store(0).close();
        assertTrue(next.join().applied());
        run(0, put("k", "last"));
        assertEquals("last", get(0, "k", Consistency.QUORUM));
    }

    @Test
    @Order(Integer.MAX_VALUE - 1) // The other tests need two nodes.
    void conflictingHintedHandOffIsKeptUntilTheOperatorResolvesIt() throws IOException {
        growUntilHandOffsAreAccepted(3);
        awaitPeersPolled();
        run(0, put("k", "old"));
        NamespacedKey key = key("k");
        nodes.get(2).network().close();
        // Otherwise the leader would not record the delete, because no node accepts hand-offs this early.
        until(() -> nodes.subList(0, 2).stream()
                .allMatch(node -> node.members().stream().anyMatch(member -> !member.answers())));
        until(() -> nodes.subList(0, 2).stream().anyMatch(node -> node.member().isLeader()));
        simulateLongOutage();
        assertEquals(Status.HANDED_OFF, executeAtOne(2, put("k", "late")).status());
        assertFalse(nodes.get(0)
                        .execute(ServiceTransaction.of(new Delete(key)), Consistency.QUORUM)
                        .join()
                        .result()
                        .version()
                == 0);
        restart(2);
        until(() -> store(2).refusedCount() == 1 && store(2).waitingCount() == 0);
        assertNull(get(2, "k", Consistency.QUORUM));
        assertNull(get(2, "k", Consistency.ONE));
        assertNull(get(0, "k", Consistency.QUORUM));
        try (ClusterClient client = new ClusterClient(directory.resolve("node0"))) {
            String node = nodes.get(2).member().self().getEndpoint().toString();
            Item late = client.handOffs(node).get(0);
            assertTrue(late.refusal().contains("later"), late.refusal());
            // Other tests may have left hand-offs on other nodes.
            until(() -> client.members().stream()
                    .anyMatch(member -> member.node().equals(node) && member.refusedHandOffs() == 1));
            assertTrue(client.decide(node, late, true));
            assertFalse(client.decide(node, late, false), "the hand-off is already resolved");
            assertEquals(0, store(2).refusedCount());
        }
        assertEquals("late", get(0, "k", Consistency.QUORUM));
    }

    /** Each hand-off is on two disks, and the node that accepted them is down when a leader returns. */
    @Test
    void peerDeliversItsCopiesOfADownNodesHintedHandOffs() throws Exception {
        useFreshCluster();
        growUntilHandOffsAreAccepted(3);
        ClusterService origin = nodes.remove(2);
        String name = origin.member().self().toString();
        origin.close();
        long now = logTime();
        List<Item> accepted = List.of(
                Item.of(name, new HandOff(put("a", "late"), now, now, 0)),
                Item.of(name, new HandOff(put("b", "late"), now, now, 0)));
        run(0, put("b", "next"));
        awaitUnreachable(1); // While it counts as alive, its last report of no hand-offs applies.
        accepted.forEach(store(0)::add);
        until(() -> store(0).waitingCount() == 0);
        assertEquals("late", get(0, "a", Consistency.QUORUM));
        assertEquals("next", get(0, "b", Consistency.QUORUM));
        assertEquals(1, store(0).refusedCount());
        try (ClusterClient client = new ClusterClient(directory.resolve("node0"))) {
            String node = nodes.get(0).member().self().getEndpoint().toString();
            assertTrue(client.decide(node, client.handOffs(node).get(0), true));
        }
        assertEquals("late", get(0, "b", Consistency.QUORUM));
        run(0, put("b", "last"));

        try (HandOffStore kept = new HandOffStore(NodeContext.handOffs(NodeDirectory.of(directory.resolve("node2"))))) {
            accepted.forEach(kept::add);
        }
        nodes.add(open(2));
        until(() -> store(0).doneCount() == 0);
        assertEquals(0, store(2).waitingCount());
        assertEquals(0, store(2).refusedCount(), "the operator has already resolved the conflict");
        assertEquals("last", get(2, "b", Consistency.QUORUM));
    }

    @Test
    void rejectedHintedHandOffIsListedOnlyOnTheNodeThatAcceptedIt() throws Exception {
        useFreshCluster();
        growUntilHandOffsAreAccepted(3);
        long now = logTime();
        run(0, put("k", "next"));
        ClusterService origin = nodes.remove(2);
        Item late = Item.of(origin.member().self().toString(), new HandOff(put("k", "late"), now, now, 0));
        origin.close();
        awaitUnreachable(1);
        store(0).add(late);
        until(() -> store(0).refusedCount() == 1);
        try (HandOffStore kept = new HandOffStore(NodeContext.handOffs(NodeDirectory.of(directory.resolve("node2"))))) {
            kept.add(late);
        }
        nodes.add(open(2));
        until(() -> store(0).refusedCount() == 0);
        assertEquals(1, store(2).refusedCount());
    }

    @Test
    void noHintedHandOffIsLostDuringAShardSplit() throws Exception {
        useFreshCluster();
        growUntilHandOffsAreAccepted(2);
        nodes.remove(1).close();
        simulateLongOutage();
        for (int i = 0; i < 100; i++) {
            assertEquals(Status.HANDED_OFF, executeAtOne(0, put("k" + i, "v")).status());
        }
        nodes.add(open(1));
        until(() -> nodes.get(0).leader() != null);
        splitInto(2);
        until(() -> store(0).waitingCount() == 0);
        for (int i = 0; i < 100; i++) {
            assertEquals("v", get(1, "k" + i, Consistency.QUORUM));
        }
        assertEquals(0, store(0).refusedCount());
    }
}
