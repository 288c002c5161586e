package io.stave.server.cluster;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.ShardClient;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.cluster.route.ShardQuery;
import io.stave.server.cluster.route.ShardService;
import io.stave.server.cluster.route.Shards;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Add;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Condition;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Download;
import io.stave.server.service.KeyValueService.Page;
import io.stave.server.service.KeyValueService.Upload;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ShardInfo;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.MethodOrderer.OrderAnnotation;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;

/** Tests sharding a cluster of in-process nodes while clients use it. */
@Tag("long")
@Timeout(600)
@TestMethodOrder(OrderAnnotation.class)
class ShardsTest extends TestNodes {

    private static final int COUNTERS = 20;

    /** Increments counters on all nodes during a step. Each value must be returned exactly once and persist. */
    private void whileCounting(Step step) throws Exception {
        AtomicBoolean stop = new AtomicBoolean();
        List<CompletableFuture<Long>> clients = new ArrayList<>();
        for (int i = 0; i < COUNTERS; i++) {
            NamespacedKey counter = key("counter" + i);
            int client = i;
            long before = run(i, new Add(counter, 0));
            clients.add(CompletableFuture.supplyAsync(() -> {
                long sum = before;
                while (!stop.get()) {
                    assertEquals(++sum, run(client + (int) sum, new Add(counter, 1)));
                }
                return sum;
            }));
        }
        try {
            step.run();
        } finally {
            stop.set(true);
        }
        for (int i = 0; i < COUNTERS; i++) {
            long sum = clients.get(i).join();
            for (int node = 0; node < nodes.size(); node++) {
                Value value = nodes.get(node)
                        .get(key("counter" + i), Consistency.QUORUM)
                        .join();
                assertEquals(Long.toString(sum), new String(value.bytes(), US_ASCII));
            }
        }
    }

    private interface Step {
        void run() throws Exception;
    }

    /** The threads that serve peers also read the chunks. */
    @Test
    @Order(1) // while the home group holds the data
    void concurrentChunkReadsFromPeersDoNotDeadlock() throws Exception {
        upload(key("pieces"), new byte[2 * Value.CHUNK_LENGTH]);
        Value found = nodes.get(0).get(key("pieces"), Consistency.QUORUM).join();
        ByteBuffer header = ByteBuffer.allocate(7)
                .put(ShardClient.HEADER_TAG)
                .putInt(GroupContext.HOME)
                .put(ShardClient.QUERY)
                .put((byte) Consistency.ONE.ordinal())
                .flip();
        ByteString request = ByteString.copyFrom(header)
                .concat(ByteString.copyFrom(new ShardQuery.ReadChunk(found, Value.CHUNK_LENGTH, 5).encode()));
        Shards shards = nodes.get(0).shards();
        ShardService service = new ShardService(shards.home(), shards::local, shards.messenger());
        List<CompletableFuture<ByteString>> pieces = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            pieces.add(service.reply(request));
        }
        for (CompletableFuture<ByteString> piece : pieces) {
            assertEquals(1 + Integer.BYTES + 5, piece.get(1, TimeUnit.MINUTES).size());
        }
        assertTrue(run(0, new Delete(key("pieces"))) >= 0);
    }

    @Test
    @Order(2)
    void readsAndWritesContinueDuringAShardSplit() throws Exception {
        byte[] value = new byte[2 * Value.CHUNK_LENGTH];
        new Random(1).nextBytes(value);
        upload(key("long"), value);
        int total = value.length + 100_000;
        for (int i = 0; i < 100; i++) {
            run(0, new Put(key("key" + i), new byte[1_000]));
        }
        Download begun = nodes.get(0)
                .open(nodes.get(0).get(key("long"), Consistency.QUORUM).join());
        assertArrayEquals(Arrays.copyOf(value, 5), begun.read(0, 5).join());
        whileCounting(() -> splitInto(2));
        assertEquals(
                List.of(new Slots(0, 8192), new Slots(8192, Slots.COUNT)),
                nodes.get(0).shards().map().shards().stream()
                        .map(Part::slots)
                        .sorted((a, b) -> a.from() - b.from())
                        .toList());
        nodes.get(0).member().replica().deleteForeign(() -> {});
        try (begun) {
            byte[] rest = begun.read(Value.CHUNK_LENGTH, Value.CHUNK_LENGTH).join();
            assertArrayEquals(Arrays.copyOfRange(value, Value.CHUNK_LENGTH, value.length), rest);
        }
        // Keys that a shard has handed over must not count towards its size, or it would be split repeatedly.
        for (LocalShard shard : nodes.get(0).shards().here()) {
            assertTrue(shard.measure() > total, "a child shard starts with all of its parent's data");
            assertEquals(0, shard.bytes());
            shard.deleteForeign(() -> {});
            assertTrue(shard.bytes() > 0 && shard.bytes() < total, shard.bytes() + " bytes");
        }
    }

    private void ensureSharded() throws IOException {
        if (nodes.get(0).shards().map().shards().size() < 2) {
            splitInto(2);
        }
    }

    @Test
    void countersInAShardedClusterKeepTheirValuesAcrossARestart() throws Exception {
        ensureSharded();
        whileCounting(() -> {});
        long count = nodes.get(0).count(Namespace.DEFAULT, Consistency.QUORUM).join();
        restart(0);
        whileCounting(() -> assertTrue(run(0, new Add(key("again"), 1)) > 0));
        assertEquals(
                count + 1,
                nodes.get(0).count(Namespace.DEFAULT, Consistency.QUORUM).join());
    }

    @Test
    void listAndClearSpanShardsButCrossShardTransactionsFail() throws Exception {
        ensureSharded();
        List<String> names = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            names.add("name" + i);
            run(0, new Put(key("name" + i), new byte[] {1}));
        }
        assertTrue(nodes.get(0).stats().keys() >= names.size(), "the key count should cover all shards");
        byte[] value = new byte[2 * Value.CHUNK_LENGTH + 5];
        new Random(1).nextBytes(value);
        for (NamespacedKey key : List.of(key("long"), key("longer"))) { // in different shards
            upload(key, value);
            Value found = nodes.get(0).get(key, Consistency.QUORUM).join();
            try (Download download = nodes.get(0).open(found)) {
                assertArrayEquals(
                        Arrays.copyOfRange(value, 2 * Value.CHUNK_LENGTH, value.length),
                        download.read(2L * Value.CHUNK_LENGTH, 5).join());
            }
        }
        List<String> listed = new ArrayList<>();
        byte[] after = null;
        do {
            Page page = nodes.get(0)
                    .list(Namespace.DEFAULT, "name".getBytes(US_ASCII), after, 7, false, Consistency.QUORUM)
                    .join();
            page.items().forEach(item -> listed.add(new String(item.key(), US_ASCII)));
            after = page.next();
        } while (after != null);
        assertEquals(names.stream().sorted().toList(), listed);

        ServiceTransaction together = new ServiceTransaction(
                List.of(new Put(key("{a}1"), new byte[1]), new Put(key("{a}2"), new byte[1])), List.of(), false, null);
        assertTrue(nodes.get(0).execute(together, Consistency.QUORUM).join().applied());
        ServiceTransaction apart = new ServiceTransaction(
                List.of(new Put(key("{a}1"), new byte[1]), new Put(key("{b}2"), new byte[1])), List.of(), false, null);
        ServiceException error = (ServiceException) assertThrows(
                        CompletionException.class,
                        () -> nodes.get(0).execute(apart, Consistency.QUORUM).join())
                .getCause();
        assertEquals(Reason.CROSS_SLOT, error.reason());
        assertEquals(List.of(Namespace.DEFAULT), nodes.get(0).namespaces().join());
        long count = nodes.get(0).count(Namespace.DEFAULT, Consistency.QUORUM).join();
        assertTrue(count >= 104);
        assertTrue(nodes.get(0).clear(Namespace.DEFAULT).join());
    }

    @Test
    void nonAtomicBatchMaySpanShards() throws Exception {
        ensureSharded();
        List<Command> adds = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            adds.add(new Add(key("each" + i), i));
        }
        List<Result> sums =
                nodes.get(0).executeEach(adds, Consistency.QUORUM).join().results();
        for (int i = 0; i < 100; i++) {
            assertEquals(i, sums.get(i).number());
            assertEquals(i + 1, run(0, new Add(key("each" + i), 1)));
        }
    }

    private void upload(NamespacedKey key, byte[] value) {
        try (Upload upload = nodes.get(0).upload(key, Consistency.QUORUM)) {
            for (int from = 0; from < value.length; from += Value.CHUNK_LENGTH) {
                upload.add(Arrays.copyOfRange(value, from, Math.min(value.length, from + Value.CHUNK_LENGTH)))
                        .join();
            }
            assertTrue(upload.commit(null, Value.NEVER, Condition.NONE).join().done());
        }
    }

    @Test
    void noIncrementIsLostWhileNodesJoinAndLeave() throws Exception {
        useFreshCluster();
        join();
        join();
        whileCounting(() -> {
            splitInto(2);
            join();
            String last = nodes.get(3).member().self().getEndpoint().toString();
            until(() -> nodes.get(3).shards().here().size() > 0 && isSettled(4));
            // Send the request through the leaving node, which keeps incrementing.
            try (ClusterClient client = new ClusterClient(directory.resolve("node3"))) {
                assertFalse(client.remove(last));
                until(() -> client.hasLeft(last));
            }
            until(() -> isSettled(3));
            try (ClusterService removed = nodes.remove(3)) {
                until(() -> rejectsRequests(removed));
            }
        });
    }

    /** A removed node does not forward requests. */
    private static boolean rejectsRequests(ClusterService node) {
        try {
            Value unused = node.get(key("a"), Consistency.QUORUM).join();
            return false;
        } catch (CompletionException | ServiceException e) {
            return true;
        }
    }

    /** Whether each shard has three replicas, spread over {@code count} nodes. */
    private boolean isSettled(int count) {
        List<ShardInfo> shards = nodes.get(0).shardList();
        return shards.stream().allMatch(shard -> shard.isLed() && shard.nodes().size() == 3)
                && shards.stream()
                                .flatMap(shard -> shard.nodes().stream())
                                .distinct()
                                .count()
                        == count;
    }
}
