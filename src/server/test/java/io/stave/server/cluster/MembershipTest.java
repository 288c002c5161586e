package io.stave.server.cluster;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.Struct;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.machine.Directories;
import io.stave.server.cluster.members.LocalMembership;
import io.stave.server.cluster.members.StateProtocol.Introduction;
import io.stave.server.cluster.node.Epochs;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.wire.ControlPlane;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.service.Command.Add;
import io.stave.server.service.Command.Put;
import io.stave.server.service.KeyValueService.Consistency;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.MethodOrderer.OrderAnnotation;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;

/** Tests nodes that leave, are lost or return in situations that could endanger the quorum or the data. */
@Tag("long")
@Timeout(600)
@TestMethodOrder(OrderAnnotation.class)
class MembershipTest extends TestNodes {

    static Struct send(ClusterService by, ClusterService node, String requestName, Struct fields) {
        return new ControlPlane(by.network())
                .ask(node.member().self().getEndpoint(), requestName, fields)
                .join();
    }

    /** Otherwise the new node would know no member to ask for admission. */
    @Test
    @Order(1) // needs a single node
    void invitationFromAJoiningNodePointsToTheExistingMembers() throws IOException {
        PeerId member = nodes.get(0).member().self();
        Path joining = directory.resolve("node1");
        try (ClusterClient client = new ClusterClient(directory.resolve("node0"))) {
            ClusterBootstrap.join(joining, client.invite(), "127.0.0.1:" + NetworkTest.freePort());
        }
        nodes.get(0).close();
        nodes.add(open(1));
        Path next = directory.resolve("next");
        try (ClusterClient client = new ClusterClient(joining)) {
            ClusterBootstrap.join(next, client.invite(), "127.0.0.1:" + NetworkTest.freePort());
        }
        assertEquals(List.of(member), NodeFile.read(NodeDirectory.of(next)).members());
        nodes.set(0, open(0));
        until(() -> nodes.get(1).health().ready());
    }

    /** The shard coordinator may repeat its request for a replica that has just been added. */
    @Test
    void addingAnExistingMemberDoesNotBlockLogCompaction() throws IOException {
        grow(2);
        ClusterService leader = leader();
        for (ClusterService node : nodes) {
            CompletableFuture<?> added = leader.member().add(node.member().self());
            assertThrows(CompletionException.class, added::join);
        }
        assertFalse(leader.member().isAdding(), "a pending membership change would block snapshots");
    }

    /** The step was planned while the other node still responded or did not yet count as unreachable. */
    @Test
    @Order(Integer.MAX_VALUE - 2) // needs three nodes
    void voterRemovalIsRejectedIfAnotherOfThreeVotersJustFailed() throws IOException {
        grow(3);
        ClusterService leader = leader();
        int failed = (nodes.indexOf(leader) + 1) % 3;
        PeerId leaving = nodes.get((failed + 1) % 3).member().self();
        until(() -> leader.member().voters().size() == 3 && !leader.member().isAdding());
        nodes.get(failed).member().stop(); // Only its Raft member stops; the node still responds.
        CompletionException error =
                assertThrows(CompletionException.class, leader.member().remove(leaving)::join);
        String why = String.valueOf(error.getCause().getMessage());
        assertTrue(why.contains(address(nodes.get(failed)) + " does not answer"), why);
        assertEquals(1, runOnce(leader, new Add(key("after"), 1)));
        restart(failed);
        awaitReady(nodes);
    }

    /** The operator may run the command on a node that is down. */
    @Test
    void invitationPointsToALiveNodeThatIsNotBeingReplaced() throws IOException {
        grow(2);
        String stays = address(nodes.get(0));
        String leaves = address(nodes.get(1));
        try (ClusterClient client = new ClusterClient(directory.resolve("node1"))) {
            until(() -> client.invite().startsWith(leaves + "/"));
            assertTrue(client.inviteReplacement(leaves).startsWith(stays + "/"));
            nodes.get(1).close();
            assertTrue(client.invite().startsWith(stays + "/"));
            nodes.get(0).close();
            assertTrue(
                    client.invite().startsWith(leaves + "/"), "falls back to the local node when all nodes are down");
        }
        nodes.set(0, open(0));
        nodes.set(1, open(1));
    }

    /** For example, a command line copied from a member's machine still has that member's address. */
    @Test
    void joinWithTheAddressOfALiveMemberIsRejected() throws IOException {
        grow(2);
        awaitUnreachable(0);
        for (ClusterService node : nodes) {
            Struct sameAddress = Fields.concat(
                    FeatureVersions.encode(FeatureVersions.LATEST), Fields.of("name", address(node) + ":5"));
            assertThrows(CompletionException.class, () -> send(nodes.get(0), node, "add", sameAddress));
        }
        assertEquals(nodes.size(), nodes.get(0).member().members().size());
    }

    /** A node that is told it was removed stops permanently. */
    @Test
    void leaderWithoutAQuorumDoesNotAnswerMembershipQueries() throws IOException {
        grow(2);
        ClusterService leader = leader();
        Struct nonMember = Fields.of("name", "127.0.0.1:1:5");
        assertTrue(send(leader, leader, "is-member", nonMember).containsFields("member"));
        assertFalse(Fields.isTrue(send(leader, leader, "is-member", nonMember), "member"));
        int other = leader == nodes.get(0) ? 1 : 0;
        nodes.get(other).close();
        assertThrows(RuntimeException.class, () -> send(leader, leader, "is-member", nonMember));
        nodes.set(other, open(other));
    }

    /** All connection threads process peer reports. */
    @Test
    void peerEpochCheckDoesNotBlockWhileTheMemberListIsSaved() throws Exception {
        PeerId self = new PeerId("127.0.0.1", 1, 5);
        LocalMembership membership = new LocalMembership(
                directory,
                new NodeFile(self, List.of(self), "", NodeFile.State.MEMBER),
                "",
                new ControlPlane(nodes.get(0).network()),
                () -> nodes.get(0).member(),
                Runnable::run);
        synchronized (membership) {
            assertTrue(CompletableFuture.supplyAsync(
                            () -> membership.checkEpoch(Introduction.decode(Fields.of("epoch", 0))))
                    .get(1, TimeUnit.MINUTES));
        }
    }

    /** A survivor's response to the membership query may arrive before its epoch does. */
    @Test
    void removedNodeIsFencedIfARecoveryDroppedIt() throws IOException {
        PeerId self = new PeerId("127.0.0.1", 1, 5);
        LocalMembership membership = new LocalMembership(
                Files.createDirectory(directory.resolve("removed")),
                new NodeFile(self, List.of(self), "", NodeFile.State.REMOVED),
                "",
                new ControlPlane(nodes.get(0).network()),
                () -> nodes.get(0).member(),
                Runnable::run);

        assertFalse(membership.checkEpoch(survivorThatLost("127.0.0.1:2:6")));
        assertEquals(NodeFile.State.REMOVED.reason(), membership.problem());

        assertFalse(membership.checkEpoch(survivorThatLost(self.toString())));
        assertEquals(NodeFile.State.LEFT_BEHIND.reason(), membership.problem());
    }

    private static Introduction survivorThatLost(String lost) {
        String name = "127.0.0.1:3:7";
        return new Introduction(
                name,
                List.of(name),
                false,
                Epochs.NONE.with(1, List.of(lost)).withLeader().info());
    }

    @Test
    @Order(Integer.MAX_VALUE - 1) // needs three nodes
    void nodeRestoredFromAnOldDiskCopyRejoinsAndCatchesUp() throws IOException {
        grow(3);
        Path data = directory.resolve("node2");
        Path copy = directory.resolve("copy");
        PeerId before = nodes.get(2).member().self();
        nodes.get(2).close();
        copy(data, copy);
        nodes.set(2, open(2));
        until(() -> nodes.get(2).health().ready());
        long unused = run(0, new Put(key("back"), "new".getBytes(US_ASCII)));
        // A starting node waits only two seconds for its peers, which may be too short under load.
        for (int i = 0; i < 3 && before.equals(nodes.get(2).member().self()); i++) {
            nodes.get(2).close();
            Directories.delete(data);
            copy(copy, data);
            nodes.set(2, open(2));
        }
        assertNotEquals(before, nodes.get(2).member().self());
        until(() -> nodes.get(2).health().ready());
        assertArrayEquals(
                "new".getBytes(US_ASCII),
                Objects.requireNonNull(
                                nodes.get(2).get(key("back"), Consistency.ONE).join())
                        .bytes());
        until(() -> !Files.exists(NodeDirectory.of(data).resolve("old")));
        assertFalse(NodeDirectory.hasLostState(NodeDirectory.of(data)));
    }

    /** Otherwise the quorum would grow from two of three to three of four nodes, one of them new. */
    @Test
    @Order(Integer.MAX_VALUE) // It changes the membership.
    void newNodeStaysALearnerUntilTheDownVoterIsRemoved() throws IOException {
        grow(3);
        until(() -> nodes.stream().allMatch(node -> node.members().size() == 3));
        awaitUnreachable(0);
        ClusterService down = nodes.remove(1);
        PeerId lost = down.member().self();
        down.close();
        until(() -> nodes.stream()
                .flatMap(node -> node.members().stream())
                .noneMatch(member -> member.node().equals(lost.getEndpoint().toString()) && member.answers()));
        try (ClusterClient client = new ClusterClient(directory.resolve("node0"))) {
            ClusterBootstrap.join(directory.resolve("node3"), client.invite(), "127.0.0.1:" + NetworkTest.freePort());
            ClusterService added = open(3);
            nodes.add(added);
            until(() -> added.health().ready());
            assertEquals(1, runOnce(2, new Add(key("k"), 1)));
            for (ClusterService node : nodes) {
                assertEquals(3, node.member().voters().size());
                assertEquals(List.of(added.member().self()), node.member().learners());
            }
            assertTrue(client.remove(lost.getEndpoint().toString()));
            until(() -> nodes.stream()
                    .allMatch(node ->
                            node.member().voters().contains(added.member().self())));
            String replacementInvitation = client.inviteReplacement(address(nodes.get(1)));
            ClusterBootstrap.join(
                    directory.resolve("node4"), replacementInvitation, "127.0.0.1:" + NetworkTest.freePort());
        }
        ClusterService next = open(4);
        nodes.add(next);
        until(() -> next.health().ready());
        // The peers form a majority for the removal. A quorum read ensures that this node has applied it.
        assertNotNull(next.get(key("k"), Consistency.QUORUM).join());
        assertEquals(3, next.member().voters().size());
        assertEquals(2, runOnce(3, new Add(key("k"), 1)));
    }

    /** The leader steps down when the second node is busy writing and responds late, and must be re-elected. */
    @Test
    void secondNodeJoinsEvenIfCatchingUpIsSlow() throws Exception {
        useFreshCluster();
        Random random = new Random(1);
        for (int i = 0; i < 40; i++) {
            byte[] value = new byte[1 << 20];
            random.nextBytes(value);
            run(0, new Put(key("k" + i), value));
        }
        join();
    }

    private static void copy(Path from, Path to) throws IOException {
        List<Path> all;
        try (Stream<Path> found = Files.walk(from)) {
            all = found.toList();
        }
        for (Path one : all) {
            Path unused = Files.copy(one, to.resolve(from.relativize(one)));
        }
    }
}
