package io.stave.server.cluster;

import io.stave.server.service.Command;
import io.stave.server.service.HashCommand.AddToField;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceContract;
import io.stave.server.service.ServiceTransaction;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.ClassOrderer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestClassOrder;
import org.junit.jupiter.api.io.TempDir;

/** Runs the service contract on a growing cluster. Requests go to the nodes round-robin. */
@Tag("long")
@TestClassOrder(ClassOrderer.OrderAnnotation.class)
class ClusterServiceTest {

    @TempDir
    private static Path directory;

    private static final List<ClusterService> NODES = new ArrayList<>();
    private static String invitation;
    private static int requests;

    @BeforeAll
    static void createCluster() throws Exception {
        invitation = ClusterBootstrap.create(directory.resolve("node0"), "127.0.0.1:" + NetworkTest.freePort());
        NODES.add(ClusterService.open(directory.resolve("node0"), Map.of()));
        TestNodes.until(() -> hasHashes(0));
    }

    /** A node supports only strings until it knows that all nodes can read hashes. */
    private static boolean hasHashes(int node) {
        Command change = new AddToField(NamespacedKey.of(Namespace.DEFAULT, new byte[1]), new byte[0], 1);
        try {
            return NODES.get(node)
                    .execute(ServiceTransaction.of(change), Consistency.QUORUM)
                    .join()
                    .result()
                    .done();
        } catch (CompletionException e) {
            return false;
        }
    }

    private static void join(int node) throws IOException {
        Path data = directory.resolve("node" + node);
        ClusterBootstrap.join(data, invitation, "127.0.0.1:" + NetworkTest.freePort());
        ClusterService joining = ClusterService.open(data, Map.of());
        NODES.add(joining);
        TestNodes.until(() -> joining.health().ready() && hasHashes(node));
    }

    @AfterAll
    static void close() {
        NODES.forEach(ClusterService::close);
        NODES.clear();
    }

    /** The tests shared by all cluster sizes. */
    abstract static class Contract extends ServiceContract {
        @Override
        protected KeyValueService service() {
            return NODES.get(requests++ % NODES.size());
        }
    }

    @Nested
    @Order(1)
    class OneNode extends Contract {}

    @Nested
    @Order(2)
    class ThreeNodes extends Contract {
        @BeforeAll
        static void grow() throws IOException {
            join(1);
            join(2);
        }
    }

    @Nested
    @Order(3)
    class SeveralShards extends Contract {
        @BeforeAll
        static void splitInto() throws IOException {
            try (ClusterClient client = new ClusterClient(directory.resolve("node0"))) {
                TestNodes.retryUntilAccepted(() -> client.split(3));
            }
            TestNodes.awaitShards(NODES, 3);
        }
    }
}
