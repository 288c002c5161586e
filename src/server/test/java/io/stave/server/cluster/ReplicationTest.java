package io.stave.server.cluster;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.service.Command;
import io.stave.server.service.Command.Add;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Condition;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Download;
import io.stave.server.service.KeyValueService.Upload;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Idempotency;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests three in-process nodes connected over loopback. Each test must leave all of them running. */
@Tag("long")
@Timeout(600)
class ReplicationTest {

    private static final int NODES = 3;

    @TempDir
    private static Path directory;

    private static final Map<Integer, ClusterService> OPEN = new TreeMap<>();
    private static final Map<Namespace, Long> QUOTAS = Map.of(Namespace.of("small"), 10_000L);
    private static String invitation;

    private String test;
    private NamespacedKey counter;

    @BeforeAll
    static void createCluster() throws Exception {
        invitation = ClusterBootstrap.create(directory.resolve("node0"), address());
        open(0);
        for (int node = 1; node < NODES; node++) {
            join(node);
        }
    }

    private static String address() {
        return "127.0.0.1:" + NetworkTest.freePort();
    }

    private static void open(int node) throws IOException {
        OPEN.put(node, ClusterService.open(directory.resolve("node" + node), QUOTAS));
    }

    private static void join(int node) throws IOException {
        ClusterBootstrap.join(directory.resolve("node" + node), invitation, address());
        open(node);
        TestNodes.until(() -> OPEN.get(node).health().ready());
    }

    @AfterAll
    static void close() {
        OPEN.values().forEach(ClusterService::close);
        OPEN.clear();
    }

    @BeforeEach
    void begin(TestInfo info) {
        test = info.getTestMethod().orElseThrow().getName();
        counter = key("counter");
    }

    /** After every test, all replicas must hold the same data. */
    @AfterEach
    void replicasAreEqual() {
        OPEN.get(0)
                .execute(ServiceTransaction.of(new Add(counter, 0)), Consistency.ALL)
                .join();
        List<String> digests;
        do { // a node may be one entry ahead, because the cluster also writes internal entries
            digests = OPEN.values().stream()
                    .map(node -> node.member().replica().digest())
                    .distinct()
                    .toList();
        } while (digests.stream().map(digest -> digest.split(" ")[0]).distinct().count() > 1);
        assertEquals(1, digests.size(), digests::toString);
    }

    private NamespacedKey key(String name) {
        return NamespacedKey.of(Namespace.of(test), bytes(name));
    }

    private static byte[] bytes(String text) {
        return text.getBytes(US_ASCII);
    }

    private static Result run(int node, Command command) {
        return OPEN.get(node)
                .execute(ServiceTransaction.of(command), Consistency.QUORUM)
                .join()
                .result();
    }

    /** For long loops, in which a stall may cause a leader change. */
    private static Result once(int node, Command command) {
        return TestNodes.executeOnce(OPEN.get(node), command);
    }

    private static String text(int node, NamespacedKey key) {
        Value value = OPEN.get(node).get(key, Consistency.QUORUM).join();
        return value == null ? null : new String(value.bytes(), US_ASCII);
    }

    private int leader() {
        run(0, new Command.Get(counter));
        return IntStream.range(0, NODES)
                .filter(node -> OPEN.get(node)
                        .member()
                        .self()
                        .toString()
                        .equals(OPEN.get(node).leader()))
                .findFirst()
                .orElseThrow();
    }

    @Test
    void anyNodeAcceptsWritesAndReadsAreNeverStale() {
        for (int i = 1; i <= 150; i++) {
            assertEquals(i, once(i % NODES, new Add(counter, 1)).number());
            assertEquals(Integer.toString(i), text((i + 1) % NODES, counter));
        }
        assertEquals(
                1, OPEN.get(0).count(Namespace.of(test), Consistency.QUORUM).join());
        assertTrue(OPEN.get(1).clear(Namespace.of(test)).join());
        assertNull(text(2, counter));
    }

    @Test
    void conditionalPutsAndIncrementsApplyExactlyOnceAcrossNodes() {
        List<CompletableFuture<Outcome>> sums = new ArrayList<>();
        List<CompletableFuture<Outcome>> firsts = new ArrayList<>();
        for (int i = 0; i < 600; i++) {
            ClusterService node = OPEN.get(i % NODES);
            sums.add(node.execute(ServiceTransaction.of(new Add(counter, 1)), Consistency.QUORUM));
            Put first = new Put(key("k" + i / NODES), bytes("v"), null, Value.NEVER, Condition.ABSENT, false);
            firsts.add(node.execute(ServiceTransaction.of(first), Consistency.QUORUM));
        }
        long[] seen = sums.stream()
                .mapToLong(sum -> sum.join().result().number())
                .sorted()
                .toArray();
        assertArrayEquals(IntStream.rangeClosed(1, 600).asLongStream().toArray(), seen);
        assertEquals(
                200, firsts.stream().filter(put -> put.join().result().done()).count());

        ServiceTransaction once = new ServiceTransaction(
                List.of(new Add(counter, 1)),
                List.of(),
                false,
                new Idempotency(Namespace.of(test), bytes("id"), new byte[32]));
        Result first = OPEN.get(0).execute(once, Consistency.QUORUM).join().result();
        Result again = OPEN.get(1).execute(once, Consistency.QUORUM).join().result();
        assertEquals(601, again.number());
        assertEquals(first.version(), again.version());
        assertEquals(
                first.version(),
                OPEN.get(2).get(counter, Consistency.QUORUM).join().version());
    }

    @Test
    void acknowledgedWritesSurviveLeaderLossAndFullRestart() throws IOException {
        int leader = leader();
        int other = (leader + 1) % NODES;
        List<NamespacedKey> written = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            written.add(key("before" + i));
            assertTrue(once(i % NODES, new Put(written.get(i), bytes("v"))).done());
            assertEquals(i + 1, once(i % NODES, new Add(counter, 1)).number());
        }
        AtomicBoolean closed = new AtomicBoolean();
        CompletableFuture<Void> others = CompletableFuture.runAsync(() -> {
            for (int i = 0; i < 100 || !closed.get(); i++) {
                written.add(key("after" + i));
                assertTrue(run(other, new Put(written.get(100 + i), bytes("v"))).done());
            }
        });
        OPEN.remove(leader).close();
        closed.set(true);
        others.join(); // must not throw
        close();
        for (int node = 0; node < NODES; node++) {
            open(node);
        }
        TestNodes.awaitReady(OPEN.values());
        for (NamespacedKey key : written) {
            assertEquals("v", text(leader, key));
        }
        assertEquals("100", text(leader, counter), "no entry is applied twice");
    }

    @Test
    void partitionedLeaderServesNoStaleReads() throws IOException {
        int leader = leader();
        int other = (leader + 1) % NODES;
        run(other, new Put(counter, bytes("1")));
        List<CompletableFuture<Outcome>> adds = new ArrayList<>();
        for (int i = 0; i < 300; i++) {
            Idempotency once = new Idempotency(Namespace.of(test), bytes("id" + i), new byte[32]);
            ServiceTransaction add = new ServiceTransaction(List.of(new Add(key("adds"), 1)), List.of(), false, once);
            adds.add(OPEN.get(other).execute(add, Consistency.QUORUM));
        }
        OPEN.get(leader).network().close();
        long cut = System.nanoTime();
        adds.forEach(CompletableFuture::join); // must not throw
        assertEquals("300", text(other, key("adds")));
        run(other, new Put(counter, bytes("2")));
        ClusterService oldLeader = OPEN.get(leader);
        assertThrows(
                CompletionException.class, () -> oldLeader.member().upToDate().join());
        assertEquals(
                "1", new String(oldLeader.get(counter, Consistency.ONE).join().bytes(), US_ASCII));
        assertTrue(oldLeader.count(Namespace.of(test), Consistency.ONE).join() > 0);
        ServiceTransaction reads = new ServiceTransaction(
                List.of(new Command.Get(counter), new Command.Get(key("none"))), List.of(), false, null);
        List<Result> results = oldLeader.execute(reads, Consistency.ONE).join().results();
        assertEquals("1", new String(results.get(0).value().bytes(), US_ASCII));
        assertEquals(Result.Status.ABSENT, results.get(1).status());
        long since = (System.nanoTime() - cut) / 1_000_000;
        assertTrue(oldLeader.lag() >= since, "the lag should cover the time since the partition");
        oldLeader.close();
        open(leader);
        assertEquals("2", text(leader, counter));
    }

    @Test
    void replicationLagOfANodeRestartedAloneIncludesItsDowntime() throws IOException {
        close();
        long end = System.nanoTime();
        open(0);
        long since = (System.nanoTime() - end) / 1_000_000;
        assertTrue(OPEN.get(0).lag() >= since, "the lag should cover the downtime");
        for (int node = 1; node < NODES; node++) {
            open(node);
        }
        TestNodes.awaitReady(OPEN.values());
    }

    @Test
    void followerWithAFailedStoreRecoversWithoutServingStaleReads() {
        int follower = (leader() + 1) % NODES;
        run(follower, new Put(counter, bytes("1")));
        OPEN.get(follower).member().replica().close();
        for (int i = 2; i < 50; i++) {
            once((follower + 1) % NODES, new Put(counter, bytes("" + i)));
        }
        assertEquals("49", text(follower, counter), "the read should wait for the follower to catch up");
    }

    @Test
    void writeAtConsistencyAllFailsAndNamesTheUnreachableReplica() throws IOException {
        int down = (leader() + 1) % NODES;
        ClusterService node = OPEN.get((down + 1) % NODES);
        assertEquals(3, node.replicas(3, 60_000).join());
        String address = OPEN.get(down).member().self().getEndpoint().toString();
        OPEN.remove(down).close();
        CompletableFuture<Outcome> all = node.execute(ServiceTransaction.of(new Add(counter, 1)), Consistency.ALL);
        assertEquals(2, node.replicas(2, 60_000).join());
        assertEquals(2, node.replicas(3, 100).join());
        ServiceException missing = (ServiceException)
                assertThrows(CompletionException.class, all::join).getCause();
        assertEquals(Reason.OUTCOME_UNKNOWN, missing.reason());
        assertEquals("written, but " + address + " has not confirmed it", missing.getMessage());
        open(down);
        assertEquals("1", text(down, counter));
    }

    @Test
    void namespaceQuotaIsEnforcedOnEveryNode() {
        NamespacedKey first = NamespacedKey.of(Namespace.of("small"), bytes("first"));
        run(0, new Put(first, new byte[6_000]));
        run(1, new Put(first, new byte[7_000]));
        Put second = new Put(NamespacedKey.of(Namespace.of("small"), bytes("second")), new byte[6_000]);
        for (int node = 0; node < NODES; node++) {
            int target = node;
            ServiceException error =
                    (ServiceException) assertThrows(CompletionException.class, () -> run(target, second))
                            .getCause();
            assertEquals(Reason.QUOTA_EXCEEDED, error.reason());
        }
        assertTrue(run(1, new Command.Delete(first)).done());
        assertTrue(run(2, second).done());
    }

    @Test
    void chunkedValuesAreReplicated() {
        byte[] value = new byte[2 * Value.CHUNK_LENGTH + 5];
        new Random(1).nextBytes(value);
        NamespacedKey key = key("long");
        try (Upload upload = OPEN.get(0).upload(key, Consistency.ALL)) {
            for (int from = 0; from < value.length; from += Value.CHUNK_LENGTH) {
                int to = Math.min(value.length, from + Value.CHUNK_LENGTH);
                upload.add(Arrays.copyOfRange(value, from, to)).join();
            }
            assertTrue(upload.commit(null, Value.NEVER, Condition.NONE).join().done());
        }
        Value found = OPEN.get(1).get(key, Consistency.QUORUM).join();
        assertEquals(value.length, found.length());
        try (Download download = OPEN.get(1).open(found)) {
            byte[] part = download.read(2L * Value.CHUNK_LENGTH, 5).join();
            assertArrayEquals(Arrays.copyOfRange(value, 2 * Value.CHUNK_LENGTH, value.length), part);
        }
    }

    @Test
    void keysExpireInAClusterThatReceivesNoWrites() {
        NamespacedKey expiring = key("passing");
        long before = System.nanoTime();
        run(0, new Put(expiring, bytes("v"), null, Command.in(1_000), Condition.NONE, false));
        var unused = OPEN.get(0).get(expiring, Consistency.QUORUM).join(); // now this node has applied the write
        TestNodes.until(() -> OPEN.get(0).get(expiring, Consistency.ONE).join() == null);
        assertTrue(System.nanoTime() - before >= TimeUnit.SECONDS.toNanos(1));
        TestNodes.until(() -> text(0, expiring) == null); // the read advances log time
        assertNull(text(2, expiring));
    }

    @Test
    void readOnlyTransactionsAppendNoLogEntry() {
        ServiceTransaction reads = new ServiceTransaction(
                List.of(new Command.Get(counter), new Command.Get(key("none"))), List.of(), false, null);
        Set<String> values = new HashSet<>();
        for (int i = 0; i < 10; i++) {
            run(0, new Put(counter, bytes("" + i)));
            for (ClusterService node : OPEN.values()) {
                // Retry if the cluster has appended an internal entry in the meantime.
                TestNodes.until(() -> {
                    long before = node.member().replica().applied();
                    Outcome outcome = node.execute(reads, Consistency.QUORUM).join();
                    assertEquals(Result.Status.ABSENT, outcome.results().get(1).status());
                    values.add(new String(outcome.result().value().bytes(), US_ASCII));
                    return node.member().replica().applied() == before;
                });
            }
            assertEquals(Set.of("" + i), values);
            values.clear();
        }
    }

    @Test
    void newNodeCatchesUpFromASnapshotAfterLogCompaction() throws IOException {
        int leader = leader();
        for (int i = 0; i < 2; i++) {
            // The second snapshot truncates the log up to the first.
            run(leader, new Add(counter, 1));
            TestNodes.until(() -> SnapshotsTest.snapshot(OPEN.get(leader))); // An automatic one may be running.
        }
        join(NODES);
        assertEquals("2", text(NODES, counter));
        replicasAreEqual();
        OPEN.get(leader).member().remove(OPEN.get(NODES).member().self()).join();
        OPEN.remove(NODES).close();
        // Nodes recount once per second, and the next test relies on the count.
        TestNodes.until(() -> OPEN.values().stream().allMatch(node -> node.replicas(Consistency.ALL) == NODES));
    }
}
