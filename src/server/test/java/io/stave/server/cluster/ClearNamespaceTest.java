package io.stave.server.cluster;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.service.ChangedKeys;
import io.stave.server.service.ChildShard;
import io.stave.server.service.ClearCommand;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Put;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.Slots;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests how a cluster of two shards empties a namespace that is large enough for a drop. */
@Tag("long")
class ClearNamespaceTest extends TestNodes {

    private static final int KEYS = 6_000;

    @BeforeEach
    void createShards() throws IOException {
        grow(3);
        splitInto(2);
        until(() -> nodes.stream().allMatch(node -> featureVersions(node).has(FeatureVersions.DROPS)));
        until(() -> nodes.stream()
                .allMatch(node -> node.shards().here().stream()
                        .allMatch(shard -> shard.replica().children().isEmpty())));
    }

    @Test
    void concurrentTransactionIsRemovedWholeOrNotAtAll() {
        Namespace namespace = fill("atomic");
        CompletableFuture<Boolean> clear = nodes.get(0).clear(namespace);
        int pairs = 0;
        do {
            List<Command> pair = List.of(put(namespace, "a{" + pairs + "}"), put(namespace, "z{" + pairs++ + "}"));
            nodes.get(1)
                    .execute(new ServiceTransaction(pair, List.of(), false, null), Consistency.QUORUM)
                    .join();
        } while (!clear.isDone());

        assertTrue(clear.join());
        int left = 0;
        for (int i = 0; i < pairs; i++) {
            assertEquals(has(namespace, "a{" + i + "}"), has(namespace, "z{" + i + "}"));
            left += has(namespace, "a{" + i + "}") ? 2 : 0;
        }
        assertEquals(left, count(namespace));
        assertTrue(wasDropped(namespace));
    }

    @Test
    void feedHasEveryDeleteWhenTheClientGetsItsResponse() {
        Namespace namespace = fill("followed");
        String cursor = changes(namespace, null).cursor();
        nodes.get(0).clear(namespace).join();
        assertTrue(wasDropped(namespace));
        assertEquals(KEYS, deletesAfter(namespace, cursor));
    }

    @Test
    void leaderReportsTheDeletesOfAnAbandonedRequest() {
        Namespace namespace = fill("abandoned");
        String cursor = changes(namespace, null).cursor();
        for (Part part : parts()) {
            assertTrue(execute(part, new ClearCommand.Clear(namespace, part.slots())) > 0);
        }
        until(() -> deletesAfter(namespace, cursor) == KEYS);
    }

    @Test
    void shardThatCannotDropDeletesInBatches() {
        Namespace namespace = fill("parent");
        Part parent = parts().get(0);
        execute(parent, new Put(ChildShard.key(99), new Slots(0, 0).encode()));
        nodes.get(0).clear(namespace).join();
        execute(parent, new Command.Delete(ChildShard.key(99)));
        assertEquals(0, count(namespace));
    }

    @Test
    void clusterWithAnOlderNodeDeletesInBatches() {
        Namespace namespace = fill("older");
        featureVersions(nodes.get(0)).agreed(FeatureVersions.DROPS - 1);
        assertTrue(nodes.get(0).clear(namespace).join());
        assertEquals(0, count(namespace));
        parts().forEach(part -> assertNull(lastDrop(part, namespace)));
    }

    private static FeatureVersions featureVersions(ClusterService node) {
        return node.shards().home().context().node().featureVersions();
    }

    private List<Part> parts() {
        return nodes.get(0).shards().map().shards();
    }

    private long execute(Part part, Command command) {
        return nodes.get(0)
                .shards()
                .shard(part.number())
                .execute(ServiceTransaction.of(command), Consistency.QUORUM)
                .join()
                .result()
                .number();
    }

    private Object lastDrop(Part part, Namespace namespace) {
        return nodes.get(0)
                .shards()
                .shard(part.number())
                .execute(ServiceTransaction.of(new Command.Get(ClearCommand.lastDrop(namespace))), Consistency.QUORUM)
                .join()
                .result()
                .value();
    }

    private boolean wasDropped(Namespace namespace) {
        return parts().stream().allMatch(part -> lastDrop(part, namespace) != null);
    }

    private Namespace fill(String name) {
        Namespace namespace = Namespace.of(name);
        List<Command> puts = IntStream.range(0, KEYS)
                .mapToObj(i -> put(namespace, "key" + i))
                .toList();
        nodes.get(0).executeEach(puts, Consistency.QUORUM).join();
        return namespace;
    }

    private static Command put(Namespace namespace, String name) {
        return new Put(NamespacedKey.of(namespace, name.getBytes(US_ASCII)), new byte[1]);
    }

    private boolean has(Namespace namespace, String name) {
        return nodes.get(2).get(put(namespace, name).key(), Consistency.QUORUM).join() != null;
    }

    private long count(Namespace namespace) {
        return nodes.get(2).count(namespace, Consistency.QUORUM).join();
    }

    private ChangedKeys changes(Namespace namespace, String cursor) {
        return nodes.get(2)
                .changes(new ChangedKeys.Query(namespace, new byte[0], cursor, 1_000, 0))
                .join();
    }

    private long deletesAfter(Namespace namespace, String cursor) {
        long deletes = 0;
        ChangedKeys page = null;
        do {
            page = changes(namespace, page == null ? cursor : page.cursor());
            deletes +=
                    page.changes().stream().filter(change -> change.deleted()).count();
        } while (page.more());
        return deletes;
    }
}
