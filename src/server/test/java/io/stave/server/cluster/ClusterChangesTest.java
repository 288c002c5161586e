package io.stave.server.cluster;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.ChangesLostException;
import io.stave.Durability;
import io.stave.server.replica.feed.FeedPosition;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.ChangedKeys;
import io.stave.server.service.ChangedKeys.ChangedKey;
import io.stave.server.service.ChangedKeys.Query;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.Put;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceTransaction;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests that clients can follow a cluster's changes through any node, across restarts and shard splits. */
@Tag("long")
@Timeout(300)
class ClusterChangesTest extends TestNodes {

    /** As long as the test timeout, because one request waits through an entire split. */
    private static final int WAIT_MILLIS = 300_000;

    private static final long TIMEOUT_NANOS = 60_000_000_000L;

    private CompletableFuture<ChangedKeys> poll(int node, String prefix, @Nullable String after, int wait) {
        return nodes.get(node).changes(new Query(Namespace.DEFAULT, prefix.getBytes(US_ASCII), after, 3, wait));
    }

    /** Collects all changes after a cursor: the latest version of each key, negated if it was deleted. */
    private String follow(int node, String prefix, String after, Map<String, Long> into) {
        String cursor = after;
        ChangedKeys found;
        do {
            found = poll(node, prefix, cursor, 0).join();
            cursor = found.cursor();
            for (ChangedKey change : found.changes()) {
                Long before = into.put(
                        new String(change.key(), US_ASCII), change.deleted() ? -change.version() : change.version());
                assertTrue(before == null || Math.abs(before) <= change.version());
            }
        } while (found.more());
        return cursor;
    }

    private void until(int node, String prefix, String after, Map<String, Long> expected) {
        Map<String, Long> found = new TreeMap<>();
        String cursor = after;
        long began = System.nanoTime();
        while (!found.entrySet().containsAll(expected.entrySet()) && System.nanoTime() - began < TIMEOUT_NANOS) {
            cursor = follow(node, prefix, cursor, found);
        }
        found.keySet().retainAll(expected.keySet()); // the cursor may slightly predate the request for it
        assertEquals(expected, found);
    }

    private long put(int node, String key) {
        return executeOnce(nodes.get(node), new Put(key(key), new byte[1])).version();
    }

    private long delete(int node, String key) {
        return executeOnce(nodes.get(node), new Delete(key(key))).version();
    }

    private void awaitChangeFeedSupport() {
        until(() -> {
            try {
                return IntStream.range(0, nodes.size())
                        .allMatch(node -> poll(node, "", null, 0).join() != null);
            } catch (CompletionException e) {
                return false;
            }
        });
    }

    @Test
    void changeFeedCursorIsValidOnAnyNodeAfterRestartsAndSplits() throws Exception {
        grow(3);
        awaitChangeFeedSupport();
        for (int i = 0; i < 20; i++) {
            put(i % 3, "old" + i);
        }
        String first = poll(0, "", null, 0).join().cursor();
        CompletableFuture<ChangedKeys> waiting = poll(1, "new", first, WAIT_MILLIS);
        assertFalse(waiting.isDone());
        Map<String, Long> expected = new TreeMap<>();
        expected.put("new", put(2, "new"));
        assertEquals("new", new String(waiting.join().changes().get(0).key(), US_ASCII));
        Query values = new Query(Namespace.DEFAULT, "new".getBytes(US_ASCII), first, 3, 0).withValues(1 << 20);
        assertEquals(
                1, nodes.get(1).changes(values).join().changes().get(0).value().length());
        for (int i = 0; i < 10; i++) {
            expected.put("old" + i, -delete(i % 3, "old" + i));
            expected.put("key" + i, put(i % 3, "key" + i));
        }
        until(2, "", first, expected);
        restart(1);
        until(1, "", first, expected);

        String second = follow(0, "", first, new TreeMap<>());
        waiting = poll(0, "later", second, WAIT_MILLIS);
        splitInto(2);
        for (int i = 0; i < 20; i++) {
            expected.put("key" + i, put(i % 3, "key" + i));
        }
        for (int i = 10; i < 20; i++) {
            expected.put("old" + i, -delete(i % 3, "old" + i));
        }
        for (int node = 0; node < 3; node++) {
            until(node, "", first, expected);
        }
        put(1, "later0");
        put(1, "later1");
        // The other change may have arrived by now.
        assertEquals("later0", new String(waiting.join().changes().get(0).key(), US_ASCII));
        expected.keySet().removeIf(key -> !key.startsWith("key"));
        restart(2);
        until(2, "key", second, expected);
    }

    @Test
    void changeFeedPollReturnsAllAcknowledgedWritesOrReportsLag() throws Exception {
        useFreshCluster();
        grow(3);
        awaitChangeFeedSupport();
        String cursor = poll(0, "", null, 0).join().cursor();
        int confirmed = 0;
        for (int i = 0; confirmed < 30; i++) {
            long version = put(i % 3, "polled" + i);
            ChangedKeys page = poll((i + i / 3) % 3, "polled" + i, cursor, 0).join();
            if (page.lagMillis() == 0 && !page.more()) {
                assertEquals(
                        List.of(version),
                        page.changes().stream().map(ChangedKey::version).toList());
                confirmed++;
            }
            cursor = page.cursor();
        }

        nodes.remove(2).close();
        nodes.remove(1).close();
        String last = cursor;
        until(() -> poll(0, "", last, 0).join().lagMillis() > 0);
        assertTrue(poll(0, "silent", last, 300).join().lagMillis() >= 300);
        nodes.add(open(1));
        until(() -> poll(0, "", last, 0).join().lagMillis() == 0);
    }

    @Test
    void changeFeedCursorStaysValidWhenAServerBecomesACluster(@TempDir Path temporary) throws Exception {
        Path standalone = Files.createDirectory(temporary.resolve("data")); // A node writes a file next to it.
        String cursor;
        try (StandaloneService server =
                StandaloneService.open(standalone.resolve("store"), Durability.SYNC, Map.of())) {
            write(server, new Put(key("before"), new byte[1]));
            write(server, new Put(key("gone"), new byte[1]));
            cursor = server.changes(new Query(Namespace.DEFAULT, new byte[0], null, 1, 0))
                    .join()
                    .cursor();
            write(server, new Delete(key("gone")));
            write(server, new Put(key("new"), new byte[1]));
        }
        String unused = ClusterBootstrap.create(standalone, "127.0.0.1:" + NetworkTest.freePort());
        try (ClusterService cluster = ClusterService.open(standalone, Map.of())) {
            List<String> found = new ArrayList<>();
            until(() -> {
                try {
                    cluster.changes(new Query(Namespace.DEFAULT, new byte[0], cursor, 9, 0))
                            .join()
                            .changes()
                            .forEach(change ->
                                    found.add((change.deleted() ? "-" : "") + new String(change.key(), US_ASCII)));
                    return true;
                } catch (CompletionException e) {
                    assertInstanceOf(ServiceException.class, e.getCause()); // not all nodes have reported yet
                    return false;
                }
            });
            assertEquals(List.of("new", "-gone"), found);
        }
    }

    private static void write(StandaloneService server, Command command) {
        assertTrue(server.execute(ServiceTransaction.of(command), Consistency.QUORUM)
                .join()
                .applied());
    }

    @Test
    void changeFeedCursorFromAnotherStoreIsRejected() {
        awaitChangeFeedSupport();
        String cursor = FeedPosition.of(4711, 5).encode();
        CompletionException error = assertThrows(
                CompletionException.class, () -> poll(0, "", cursor, 0).join());
        assertInstanceOf(ChangesLostException.class, error.getCause());
    }
}
