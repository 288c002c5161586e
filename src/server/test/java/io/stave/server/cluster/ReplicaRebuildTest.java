package io.stave.server.cluster;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.StaveException;
import io.stave.server.cluster.group.ReplicaStateMachine;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.Rebuild;
import io.stave.server.service.Command.Add;
import io.stave.server.service.Command.Append;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Condition;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Download;
import io.stave.server.service.KeyValueService.Upload;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests what a cluster does when bits flip in the data of its replicas. */
@Tag("long")
class ReplicaRebuildTest extends TestNodes {

    private static final NamespacedKey KEY = key("key");
    private static final NamespacedKey COUNTER = key("counter");
    private static final byte[] VALUE = "a value that a disk is going to change".getBytes(ISO_8859_1);

    @BeforeEach
    void createThreeNodes() throws Exception {
        useFreshCluster();
        grow(3);
        until(() -> nodes.stream().allMatch(node -> node.member().voters().size() == 3));
    }

    @Test
    void followerIsRebuiltUnderItsNameWhileItsClientsAreServed() throws IOException {
        put(KEY, VALUE);
        ClusterService node = follower(0);
        LocalShard replica = node.shards().home();
        var members = node.member().members();
        flip(replica, VALUE);

        assertArrayEquals(VALUE, get(node));
        until(() -> replica.context().damage().isRebuilding() || holds(replica, VALUE));
        assertTrue(!node.health().ready() || holds(replica, VALUE));
        long writes = 0;
        do {
            assertEquals(++writes, runOnce(node, new Add(COUNTER, 1)));
            assertEquals(writes, number(node.get(COUNTER, Consistency.QUORUM).join()));
            assertArrayEquals(VALUE, get(node));
        } while (!holds(replica, VALUE));

        awaitHealthy();
        assertEquals(members, node.member().members());
        assertEquals(1, replica.context().node().rebuilds().get());
        assertEquals(writes, number(replica.upToDate().join().get(COUNTER)));
        until(() -> SnapshotsTest.snapshot(node));
    }

    @Test
    void leaderResignsAndIsRebuilt() throws IOException {
        put(KEY, VALUE);
        ClusterService node = leader();
        flip(node.shards().home(), VALUE);

        var page = node.list(Namespace.DEFAULT, new byte[0], null, 10, true, Consistency.QUORUM);
        assertEquals(1, page.join().items().size());

        until(() -> holds(node.shards().home(), VALUE));
        awaitHealthy();
    }

    @Test
    void replicaThatCannotApplyAWriteIsRebuilt() throws IOException {
        put(KEY, VALUE);
        LocalShard replica = follower(0).shards().home();
        flip(replica, VALUE);

        executeOnce(leader(), new Append(KEY, new byte[1]));

        until(() -> holds(replica, Arrays.copyOf(VALUE, VALUE.length + 1)));
        awaitHealthy();
    }

    @Test
    void replicaOfAShardIsRebuiltInPlace() throws IOException {
        splitInto(2);
        int number = nodes.get(0).shards().map().shards().stream()
                .filter(part -> part.slots().has(Slots.of(KEY)))
                .findFirst()
                .orElseThrow()
                .number();
        until(() -> nodes.stream().allMatch(node -> node.shards().local(number) != null));
        runOnce(0, new Add(COUNTER, 1));
        put(KEY, VALUE);
        ClusterService node = nodes.get(1);
        LocalShard replica = node.shards().local(number);
        flip(replica, VALUE);

        assertArrayEquals(VALUE, get(node));

        until(() -> holds(replica, VALUE));
        assertTrue(replica.member().voters().contains(replica.context().self()));
    }

    @Test
    void downloadContinuesOnAPeerAfterADamagedChunk() throws IOException {
        try (Upload upload = nodes.get(0).upload(KEY, Consistency.ALL)) {
            upload.add(new byte[Value.CHUNK_LENGTH]).join();
            upload.add(VALUE).join();
            upload.commit(null, Value.NEVER, Condition.NONE).join();
        }
        ClusterService node = follower(0);
        flip(node.shards().home(), VALUE);

        try (Download download = node.open(node.get(KEY, Consistency.QUORUM).join())) {
            assertArrayEquals(
                    VALUE, download.read(Value.CHUNK_LENGTH, VALUE.length).join());
        }
    }

    @Test
    void damagedReplicaKeepsRunningUntilTheOthersAreAMajority() throws IOException {
        put(KEY, VALUE);
        ClusterService node = follower(0);
        LocalShard replica = node.shards().home();
        int away = nodes.indexOf(follower(1));
        nodes.get(away).close();
        until(() -> node.members().stream().anyMatch(member -> !member.answers()));
        flip(replica, VALUE);

        assertArrayEquals(VALUE, get(node));
        until(() -> problemOf(node).contains("Start the nodes that are down"));
        assertEquals(Rebuild.WAITING, replica.supervisor().rebuild());
        assertEquals(1, runOnce(node, new Add(COUNTER, 1)), "the damaged replica completes the quorum");
        assertFalse(holds(replica, VALUE));

        nodes.set(away, open(away));
        until(() -> holds(replica, VALUE));
        awaitHealthy();
    }

    @Test
    void twoDamagedReplicasAreRebuiltInTurnAndTheFirstKeepsItsFiles() throws IOException {
        put(KEY, VALUE);
        List<LocalShard> damaged =
                List.of(leader().shards().home(), follower(0).shards().home());
        int away = nodes.indexOf(follower(1));
        nodes.get(away).close();
        until(() -> leader().members().stream().anyMatch(member -> !member.answers()));
        for (LocalShard replica : damaged) {
            flip(replica, VALUE);
            assertFalse(holds(replica, VALUE));
        }
        until(() -> leader().members().stream()
                        .filter(member -> member.problem().contains("Start the nodes"))
                        .count()
                == 2);

        nodes.set(away, open(away));

        until(() -> damaged.stream().allMatch(replica -> holds(replica, VALUE)));
        awaitHealthy();
        assertTrue(damaged.stream()
                .anyMatch(replica -> Files.exists(replica.context().root().resolve("data.damaged/MANIFEST"))));
    }

    @Test
    void damagedNodeOfTwoCanBeRemoved() throws IOException {
        put(KEY, VALUE);
        ClusterService node = follower(0);
        ClusterService stays = leader();
        try (ClusterClient client = new ClusterClient(directory.resolve("node" + nodes.indexOf(stays)))) {
            String third = address(follower(1));
            retryUntilAccepted(() -> client.remove(third));
            until(() -> node.member().voters().size() == 2);
            flip(node.shards().home(), VALUE);
            assertArrayEquals(VALUE, get(node));
            until(() -> problemOf(node).contains("replace this node"));

            retryUntilAccepted(() -> client.remove(address(node)));
        }

        until(() -> stays.member().voters().size() == 1);
        assertArrayEquals(VALUE, get(stays));
    }

    @Test
    void valueThatEveryReplicaHasLostIsReportedAsDamagedUntilItIsPutAgain() throws IOException {
        put(KEY, VALUE);
        for (ClusterService node : nodes) {
            flip(node.shards().home(), VALUE);
        }

        Throwable failure =
                assertThrows(CompletionException.class, () -> get(nodes.get(0))).getCause();

        assertEquals(Reason.DAMAGED, ServiceException.refusal(failure).reason());
        until(() -> nodes.stream().allMatch(node -> problemOf(node).contains("put the damaged keys again")));
        assertEquals(1, runOnce(0, new Add(COUNTER, 1)));

        put(KEY, new byte[1]);
        until(() -> nodes.get(0).member().replica().health().problems().isEmpty());
        restart(0);
        awaitHealthy();
        assertArrayEquals(new byte[1], get(nodes.get(1)));
    }

    @Test
    void replicaWhoseDiskKeepsFailingIsStopped() {
        LocalShard replica = follower(0).shards().home();
        int rebuilds = -1;
        while (!replica.supervisor().isStopped()) {
            rebuilds++;
            assertTrue(rebuilds <= 3);
            replica.context().damage().foundInData("a flipped bit");
            until(() -> replica.supervisor().damage().isEmpty()
                    || replica.supervisor().isStopped());
        }
        assertEquals(3, rebuilds);
        assertTrue(replica.supervisor().problem().contains("empty its directory"));
    }

    private void put(NamespacedKey key, byte[] value) {
        retryUntilAccepted(() -> {
            try {
                nodes.get(0)
                        .execute(ServiceTransaction.of(new Put(key, value)), Consistency.ALL)
                        .join();
            } catch (CompletionException e) {
                throw ServiceException.refusal(e.getCause());
            }
        });
    }

    private static byte[] get(ClusterService node) {
        return node.get(KEY, Consistency.QUORUM).join().bytes();
    }

    private static long number(Value counter) {
        return Long.parseLong(new String(counter.bytes(), ISO_8859_1));
    }

    private ClusterService follower(int number) {
        ClusterService leader = leader();
        return nodes.stream().filter(node -> !node.equals(leader)).toList().get(number);
    }

    private static String problemOf(ClusterService node) {
        return node.shards().home().supervisor().reportedProblem();
    }

    private void awaitHealthy() {
        until(() -> nodes.stream().allMatch(node -> problemOf(node).isEmpty()));
        awaitReady(nodes);
    }

    /** Whether the replica's own store returns this value. */
    private static boolean holds(LocalShard replica, byte[] value) {
        try {
            return Arrays.equals(value, replica.replica().get(KEY).bytes());
        } catch (ServiceException | StaveException damagedOrBeingReplaced) {
            return false;
        }
    }

    /** Flips a bit of the newest copy of these bytes in each segment, in place, so that hard links are damaged too. */
    private static void flip(LocalShard replica, byte[] bytes) throws IOException {
        int flipped = 0;
        Path data = ReplicaStateMachine.data(replica.context().root());
        try (DirectoryStream<Path> segments = Files.newDirectoryStream(data, "*.seg")) {
            for (Path segment : segments) {
                int place = Files.readString(segment, ISO_8859_1).lastIndexOf(new String(bytes, ISO_8859_1));
                if (place >= 0) {
                    try (FileChannel file = FileChannel.open(segment, StandardOpenOption.WRITE)) {
                        flipped += file.write(ByteBuffer.wrap(new byte[] {(byte) (bytes[0] ^ 1)}), place);
                    }
                }
            }
        }
        assertTrue(flipped > 0, "the value is in a segment");
    }
}
