package io.stave.server.cluster;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.StoreLockedException;
import io.stave.engine.repair.Repair;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.service.Command.Add;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.ServiceException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests the start of a node after {@code stave repair} has dropped a record from one of its stores. */
@Timeout(600)
class RepairedNodeTest extends TestNodes {

    private Path root(int node) {
        return NodeDirectory.of(directory.resolve("node" + node));
    }

    /** Damages the newest record that contains this text, in place, so that hard links are damaged too. */
    private static void lose(Path store, String text) throws IOException {
        try (Stream<Path> files = Files.list(store)) {
            for (Path segment : files.filter(file -> file.toString().endsWith(".seg"))
                    .sorted(Comparator.reverseOrder())
                    .toList()) {
                byte[] content = Files.readAllBytes(segment);
                int at = new String(content, ISO_8859_1).lastIndexOf(text);
                if (at >= 0) {
                    content[at + text.length()] ^= 1;
                    Files.write(segment, content);
                    break;
                }
            }
        }
        assertFalse(Repair.run(store, plan -> {}).isEmpty());
    }

    private void restartWithout(int node, String store, String text) throws IOException {
        nodes.get(node).close();
        lose(root(node).resolve(store), text);
        nodes.set(node, open(node));
        awaitReady(nodes);
    }

    /** Makes the snapshot share the segment of everything written so far. */
    private void snapshot(int node) {
        var home = nodes.get(node).shards().home();
        long before = home.context().snapshots().get();
        until(() -> {
            home.member().snapshot();
            return home.context().snapshots().get() > before;
        });
    }

    @Test
    void lostPositionAndLostValueAreRebuiltFromTheLog() throws Exception {
        useFreshCluster();
        long count = runOnce(0, new Add(key("counter"), 1));
        for (String text : new String[] {"applied", "counter"}) {
            restartWithout(0, "data", text);
            assertEquals(++count, runOnce(0, new Add(key("counter"), 1)));
        }
    }

    @Test
    void nodeWithoutPeersKeepsItsRepairedDataIfTheSnapshotIsDamagedToo() throws Exception {
        useFreshCluster();
        run(0, new Add(key("dropped"), 1));
        run(0, new Add(key("counter"), 1));
        snapshot(0);
        restartWithout(0, "data", "dropped");
        assertNull(nodes.get(0).get(key("dropped"), Consistency.QUORUM).join());
        assertEquals(2, runOnce(0, new Add(key("counter"), 1)));

        assertThrows(StoreLockedException.class, () -> open(0));
    }

    @Test
    void nodeWithoutPeersReplacesItsRepairedLog() throws Exception {
        useFreshCluster();
        run(0, new Add(key("counter"), 1));
        restartWithout(0, "log", "counter");
        assertEquals(2, runOnce(0, new Add(key("counter"), 1)));
        restart(0);
        awaitReady(nodes);
        assertEquals(3, runOnce(0, new Add(key("counter"), 1)));
    }

    @Test
    @Tag("long")
    void shardsAndNewNodesWorkAfterTheLogWasReplaced() throws Exception {
        useFreshCluster();
        splitInto(2);
        runOnce(0, new Add(key("counter"), 1));
        restartWithout(0, "log", "counter");
        assertEquals(2, runOnce(0, new Add(key("counter"), 1)));
        join();
        assertEquals(3, runOnce(1, new Add(key("counter"), 1)));
    }

    @Test
    @Tag("long")
    void nodeThatLacksRecordsDoesNotStartWithoutAMajorityOfPeers() throws Exception {
        String message = refusalOfTheLastNode(3);
        assertTrue(message.contains("2 of them respond, but 1 did. Start them first"), message);
    }

    @Test
    @Tag("long")
    void nodeOfTwoThatLacksRecordsNamesTheRecovery() throws Exception {
        String message = refusalOfTheLastNode(2);
        assertTrue(message.contains("'stave cluster recover' on the other node"), message);
    }

    /** Drops a record from the log of the last node, and starts it while only the first is running. */
    private String refusalOfTheLastNode(int size) throws Exception {
        useFreshCluster();
        grow(size);
        int last = size - 1;
        until(() -> nodes.get(last).member().voters().size() == size);
        run(last, new Add(key("dropped"), 1));
        nodes.get(last).get(key("dropped"), Consistency.QUORUM).join();
        while (nodes.size() > 1) {
            nodes.remove(nodes.size() - 1).close();
        }
        lose(root(last).resolve("log"), "dropped");
        return assertThrows(ServiceException.class, () -> open(last)).getMessage();
    }

    @Test
    @Tag("long")
    void nodeRejoinsIfOnlyItsPeersHaveTheRecord() throws Exception {
        useFreshCluster();
        grow(3);
        for (String store : new String[] {"data", "log"}) {
            until(() -> nodes.stream().allMatch(node -> node.member().voters().size() == 3));
            String name = "key-in-" + store;
            run(2, new Add(key(name), 1));
            nodes.get(2).get(key(name), Consistency.QUORUM).join();
            snapshot(2);
            PeerId before = nodes.get(2).member().self();
            restartWithout(2, store, name);
            assertNotEquals(before, nodes.get(2).member().self());
            until(() -> nodes.get(2).member().isVoter()
                    && nodes.get(2)
                            .member()
                            .replica()
                            .store()
                            .contains(key(name).stored()));
        }
    }
}
