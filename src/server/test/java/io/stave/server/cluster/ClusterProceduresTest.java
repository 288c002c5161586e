package io.stave.server.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.service.Command.Get;
import io.stave.server.service.Command.Put;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Procedure.Call;
import io.stave.server.service.ProcedureContract;
import io.stave.server.service.Value;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.ClassOrderer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestClassOrder;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs the procedure contract on three nodes, first with one shard and then with several. Requests go to the nodes
 * round-robin.
 */
@Tag("long")
@TestClassOrder(ClassOrderer.OrderAnnotation.class)
class ClusterProceduresTest {

    @TempDir
    private static Path directory;

    private static final List<ClusterService> NODES = new ArrayList<>();
    private static int requests;

    @BeforeAll
    static void createCluster() throws Exception {
        String invitation = ClusterBootstrap.create(directory.resolve("node0"), "127.0.0.1:" + NetworkTest.freePort());
        for (int i = 0; i < 3; i++) {
            Path data = directory.resolve("node" + i);
            if (i > 0) {
                ClusterBootstrap.join(data, invitation, "127.0.0.1:" + NetworkTest.freePort());
            }
            ClusterService node = ClusterService.open(data, Map.of());
            node.serve(ProcedureContract.PROCEDURE);
            NODES.add(node);
            TestNodes.until(() -> node.health().ready());
        }
    }

    @AfterAll
    static void close() {
        NODES.forEach(ClusterService::close);
        NODES.clear();
    }

    private static KeyValueService next() {
        return NODES.get(requests++ % NODES.size());
    }

    @Nested
    @Order(1)
    class OneShard extends ProcedureContract {
        @Override
        protected KeyValueService service() {
            return next();
        }

        /** A new leader does not know the procedure locks of its predecessor. */
        @Test
        void scriptIncrementsApplyAtMostOnceAcrossLeaderChanges() {
            NamespacedKey counter = NamespacedKey.of(Namespace.DEFAULT, "{lead}counter".getBytes(UTF_8));
            Call call = ProcedureContract.call(List.of(counter), data -> {
                Value value = data.execute(List.of(new Get(counter))).result().value();
                long number = value == null ? 0 : Long.parseLong(new String(value.bytes(), UTF_8));
                var unused = data.execute(
                        List.of(new Put(counter, Long.toString(number + 1).getBytes(UTF_8))));
                return Long.toString(number + 1);
            });
            List<CompletableFuture<List<byte[]>>> all = new ArrayList<>();
            for (int i = 0; i < 300; i++) {
                all.add(next().call(List.of(call)));
                if (i % 100 == 50) {
                    NODES.stream()
                            .filter(node -> node.member().isLeader())
                            .forEach(node -> node.member()
                                    .transferLeadership(
                                            com.alipay.sofa.jraft.entity.PeerId.ANY_PEER, "requested by the test"));
                }
            }
            long acknowledged = all.stream()
                    .filter(response ->
                            response.handle((found, failure) -> failure == null).join())
                    .map(response -> new String(response.join().get(0), UTF_8))
                    .distinct()
                    .count();
            Value last = next().get(counter, Consistency.QUORUM).join();
            long counted = Long.parseLong(new String(last.bytes(), UTF_8));
            assertTrue(
                    acknowledged <= counted && counted <= 300, acknowledged + " acknowledged, " + counted + " counted");
            assertEquals(
                    acknowledged,
                    all.stream()
                            .filter(response -> !response.isCompletedExceptionally())
                            .count(),
                    "two calls returned the same counter value");
        }
    }

    @Nested
    @Order(2)
    class SeveralShards extends ProcedureContract {
        @BeforeAll
        static void splitInto() throws IOException {
            try (ClusterClient client = new ClusterClient(directory.resolve("node0"))) {
                TestNodes.retryUntilAccepted(() -> client.split(3));
            }
            TestNodes.awaitShards(NODES, 3);
        }

        @Override
        protected KeyValueService service() {
            return next();
        }
    }
}
