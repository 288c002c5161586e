package io.stave.server.cluster;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Options;
import io.stave.Stave;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.service.Command;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Idempotency;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;
import org.junit.jupiter.api.io.TempDir;

/**
 * Base class for tests of an in-process cluster, which starts with one node. The tests of a class share the nodes, so
 * each must leave them running and healthy and use its own keys. A test that cannot must call {@link #useFreshCluster}
 * first.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
public abstract class TestNodes {

    private Path tempRoot;

    /** The parent of the data directories {@code node0}, {@code node1} and so on. */
    public Path directory;

    public final List<ClusterService> nodes = new ArrayList<>();
    String invitation;
    private boolean isNew;
    private boolean discardAfterTest;

    /** The offset added to every node's wall clock. */
    volatile long wallClockOffsetMillis;

    /** The offset added to every node's monotonic clock. */
    public volatile long monotonicOffsetNanos;

    /** Discards the cluster after a failed test, so that the next test does not inherit its state. */
    @RegisterExtension
    final TestExecutionExceptionHandler failures = (context, failure) -> {
        discardAfterTest = true;
        throw failure;
    };

    @BeforeAll
    void setTempRoot(@TempDir Path tempRoot) {
        this.tempRoot = tempRoot;
    }

    @BeforeEach
    void createOrAwaitCluster() throws Exception {
        isNew = nodes.isEmpty();
        if (isNew) {
            createCluster();
        } else {
            awaitReady(nodes);
        }
    }

    private void createCluster() throws Exception {
        directory = Files.createTempDirectory(tempRoot, "cluster");
        wallClockOffsetMillis = 0;
        monotonicOffsetNanos = 0;
        invitation = ClusterBootstrap.create(directory.resolve("node0"), "127.0.0.1:" + NetworkTest.freePort());
        nodes.add(open(0));
    }

    /** Gives this test a fresh single-node cluster. */
    void useFreshCluster() throws Exception {
        if (!isNew) {
            close();
            createCluster();
        }
        discardAfterTest = true;
    }

    /** A node's region; empty unless the test uses several. */
    String region(int node) {
        return "";
    }

    Map<Namespace, Long> quotas() {
        return Map.of();
    }

    Stave openStore(Path path, Options options) {
        return Stave.open(path, options);
    }

    ClusterService open(int node) throws IOException {
        Path data = directory.resolve("node" + node);
        NodeHost real = NodeHost.of(data);
        NodeHost host = new NodeHost() {
            @Override
            public long millis() {
                return real.millis() + wallClockOffsetMillis;
            }

            @Override
            public long nanos() {
                return System.nanoTime() + monotonicOffsetNanos;
            }

            @Override
            public long usableBytes() throws IOException {
                return real.usableBytes();
            }

            @Override
            public long totalBytes() throws IOException {
                return real.totalBytes();
            }

            @Override
            public Stave openReplica(Path path, Options options) {
                return openStore(path, options);
            }
        };
        return ClusterService.open(data, host, quotas(), region(node));
    }

    void restart(int node) throws IOException {
        nodes.get(node).close();
        nodes.set(node, open(node));
    }

    void join() throws IOException {
        int node = nodes.size();
        ClusterBootstrap.join(directory.resolve("node" + node), invitation, "127.0.0.1:" + NetworkTest.freePort());
        ClusterService joining = open(node);
        nodes.add(joining);
        until(() -> joining.health().ready());
    }

    /** Adds nodes until there are {@code count}. */
    void grow(int count) throws IOException {
        while (nodes.size() < count) {
            join();
        }
    }

    @AfterEach
    void closeIfDiscarded() {
        if (discardAfterTest) {
            close();
        }
    }

    @AfterAll
    void close() {
        nodes.forEach(ClusterService::close);
        nodes.clear();
        discardAfterTest = false;
    }

    static String address(ClusterService node) {
        return node.member().self().getEndpoint().toString();
    }

    ClusterService leader() {
        List<ClusterService> found = new ArrayList<>();
        until(() -> found.addAll(
                nodes.stream().filter(node -> node.member().isLeader()).toList()));
        return found.get(0);
    }

    /** Advances log time. This loops, because log time ignores a clock jump during a write, even an internal one. */
    void advanceLogTime(long hours) {
        long due = leader().shards().logTime(GroupContext.HOME) + TimeUnit.HOURS.toMillis(hours) * 9 / 10;
        until(() -> {
            boolean reached = leader().shards().logTime(GroupContext.HOME) >= due;
            monotonicOffsetNanos += reached ? 0 : TimeUnit.HOURS.toNanos(hours);
            return reached;
        });
    }

    /** A request waits ten seconds for an election, but only two on a node that has long been without a leader. */
    static void awaitReady(Collection<ClusterService> nodes) {
        until(() -> nodes.stream().allMatch(node -> node.health().ready()));
    }

    /** Waits until every node reports {@code count} unreachable members. */
    void awaitUnreachable(int count) {
        until(() -> nodes.stream()
                .allMatch(node -> node.members().stream()
                                .filter(member -> !member.answers())
                                .count()
                        == count));
    }

    /** Times out before the test does, so that the build summary shows the line that was waiting. */
    public static void until(BooleanSupplier condition) {
        long end = System.nanoTime() + TimeUnit.MINUTES.toNanos(4);
        try {
            while (!condition.getAsBoolean()) {
                assertTrue(System.nanoTime() - end < 0, "timed out waiting for the condition");
                TimeUnit.MILLISECONDS.sleep(10);
            }
        } catch (InterruptedException e) {
            throw new AssertionError("timed out waiting for the condition", e);
        }
    }

    public static NamespacedKey key(String name) {
        return NamespacedKey.of(Namespace.DEFAULT, name.getBytes(US_ASCII));
    }

    long run(int node, Command command) {
        return nodes.get(node % nodes.size())
                .execute(ServiceTransaction.of(command), Consistency.QUORUM)
                .join()
                .result()
                .number();
    }

    /**
     * Executes exactly once across leader changes: for long loops, and right after elections, splits and recoveries.
     */
    long runOnce(int node, Command command) {
        return runOnce(nodes.get(node % nodes.size()), command);
    }

    static long runOnce(KeyValueService node, Command command) {
        return executeOnce(node, command).number();
    }

    /** Uses an idempotency key, so that the write is retried on the next leader. */
    static Result executeOnce(KeyValueService node, Command command) {
        byte[] id = UUID.randomUUID().toString().getBytes(US_ASCII);
        Idempotency once = new Idempotency(Namespace.DEFAULT, id, new byte[32]);
        return node.execute(new ServiceTransaction(List.of(command), List.of(), false, once), Consistency.QUORUM)
                .join()
                .result();
    }

    void requestSplit(int count) throws IOException {
        try (ClusterClient client = new ClusterClient(directory.resolve("node0"))) {
            retryUntilAccepted(() -> client.split(count));
        }
    }

    /** Retries an admin request while it is rejected, as happens during leader changes. */
    public static void retryUntilAccepted(Runnable request) {
        List<ServiceException> errors = new ArrayList<>();
        try {
            until(() -> {
                try {
                    request.run();
                    return true;
                } catch (ServiceException error) {
                    errors.add(error);
                    return false;
                }
            });
        } catch (AssertionError e) {
            throw errors.isEmpty() ? e : new AssertionError(errors.get(errors.size() - 1));
        }
    }

    void splitInto(int count) throws IOException {
        requestSplit(count);
        awaitShards(nodes, count);
    }

    /** Waits until all nodes know of {@code count} shards and none is still being created. */
    static void awaitShards(List<ClusterService> nodes, int count) {
        until(() -> nodes.stream().allMatch(node -> {
            List<Part> parts = node.shards().map().shards();
            return parts.size() == count
                    && parts.stream()
                            .allMatch(part ->
                                    part.number() != GroupContext.HOME && part.parent() == 0 && part.into() == 0);
        }));
    }
}
