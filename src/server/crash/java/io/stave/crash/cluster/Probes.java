package io.stave.crash.cluster;

import io.stave.crash.support.ServerConnection;
import io.stave.crash.support.ServerConnection.Request;
import io.stave.crash.support.ServerConnection.Response;
import io.stave.server.cluster.ClusterClient;
import io.stave.server.cluster.node.HandOffStore.Item;
import io.stave.server.service.ServiceException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/**
 * Checks that every node of a {@link TestCluster} serves requests. Clients fail over to working nodes, so they would
 * not notice a stuck node or shard.
 */
final class Probes {

    /** Enough to cover every shard. */
    private static final int KEYS = 16;

    private static final int TIMEOUT_MILLIS = 2_000;

    /** The maximum number of superseded hand-offs that a node lists. */
    private static final int MAX_LISTED = 1_000;

    /** A value that is written once and may be corrupted on disk. */
    private static final String WITNESS = "witness";

    static final byte[] WITNESS_VALUE = "what no disk may change unnoticed".getBytes(StandardCharsets.US_ASCII);

    /** Matches a node's own entry, which comes first in its status. */
    private static final Pattern NO_PENDING_HAND_OFFS = Pattern.compile("\"cluster\":\\[\\{[^}]*\"hand_offs\":0");

    private static final Response NONE = new Response(503, null);

    private static final Pattern VERSION = Pattern.compile("\"version\":(\\d+)");

    private final TestCluster cluster;
    private volatile Set<String> witnesses = Set.of();
    private String restored = "";

    Probes(TestCluster cluster) {
        this.cluster = cluster;
    }

    /** Sends a request with a token. Returns a rejection if the node does not respond. */
    Response ask(int node, String token, Request request) {
        try (ServerConnection web = new ServerConnection(cluster.http().get(node), true, TIMEOUT_MILLIS)) {
            return web.logIn(token).call(request);
        } catch (IOException e) {
            return NONE;
        }
    }

    private Response ask(int node, Request request) {
        return ask(node, cluster.token(), request);
    }

    /** Waits until each member has written and read in all shards, except excused, joining, removed and lost ones. */
    void awaitService(IntPredicate excused) throws InterruptedException {
        Set<Integer> done = new HashSet<>();
        awaitEach(excused, node -> done.contains(node) || serves(node) && done.add(node));
    }

    /** Waits until none of those members has an undelivered write at {@code one}. */
    void awaitDelivery(IntPredicate excused) throws InterruptedException {
        Request status = new Request("GET /api/v1/status HTTP/1.1\r\nHost: localhost\r\n\r\n");
        awaitEach(
                excused,
                node -> NO_PENDING_HAND_OFFS.matcher(ask(node, status).text()).find());
    }

    private void awaitEach(IntPredicate excused, IntPredicate condition) throws InterruptedException {
        cluster.await(() -> {
            int[] asked = cluster.members().stream()
                    .mapToInt(node -> node)
                    .filter(node -> !excused.test(node) && !cluster.node(node).isLost)
                    .toArray();
            IntStream.of(asked).forEach(cluster::startAgain);
            return IntStream.of(asked).allMatch(node -> !cluster.node(node).isMember() || condition.test(node));
        });
    }

    private boolean serves(int node) {
        return respondsToAll(node, key -> Request.http("PUT", key, "value"))
                && respondsToAll(node, key -> Request.http("GET", key, ""));
    }

    /** Requests all keys concurrently, so that it takes no longer than a client would wait. */
    private boolean respondsToAll(int node, Function<String, Request> request) {
        List<CompletableFuture<Response>> responses = IntStream.range(0, KEYS)
                .mapToObj(key -> CompletableFuture.supplyAsync(
                        () -> ask(node, request.apply("probe-" + key)), task -> new Thread(task, "probe").start()))
                .toList();
        return responses.stream()
                        .map(CompletableFuture::join)
                        .filter(response -> response.status() == 200)
                        .count()
                == KEYS;
    }

    /** Whether a node accepts a write as a hand-off because it cannot reach a leader. */
    boolean handsOff(int node, String key) {
        return ask(node, Request.http("PUT", key, "value", PlainWrites.ONE)).isHandedOff();
    }

    /** The keys for which reachable members list a superseded hand-off; all keys if a list is truncated. */
    Predicate<String> refusedHandOffs() {
        Set<String> keys = new HashSet<>();
        try (ClusterClient client = cluster.client(TestCluster.NO_NODE)) {
            for (int node : cluster.members()) {
                List<Item> items = client.handOffs(cluster.name(node));
                if (items.size() >= MAX_LISTED) {
                    return key -> true;
                }
                items.forEach(item -> keys.add(new String(item.write().key().bytes(), StandardCharsets.UTF_8)));
            }
        } catch (IOException | ServiceException e) {
            // The caller retries if a key is missing.
        }
        return keys::contains;
    }

    /** Waits until all replicas have all writes so far. */
    void awaitEqual() throws InterruptedException {
        cluster.await(() -> respondsToAll(
                cluster.members().first(), key -> Request.http("PUT", key, "value", "X-Consistency-Level: all")));
    }

    void putWitness() throws InterruptedException {
        cluster.await(() -> ask(cluster.members().first(), Request.http("PUT", WITNESS, WITNESS_VALUE))
                .isDone());
        witnesses = Set.of(WITNESS);
    }

    /** The witness key, if it was written. */
    Set<String> witnesses() {
        return witnesses;
    }

    /**
     * Checks a node that was bootstrapped from a backup. It must have the same keys and versions as the first,
     * undisturbed restore, and assign higher versions. Returns whether the node responded.
     */
    boolean hasRestored(int node) {
        Response list =
                ask(node, new Request("GET /api/v1/keys?values=true&prefix=g HTTP/1.1\r\nHost: localhost\r\n\r\n"));
        Response put = ask(node, Request.http("PUT", "after-restore", "value"));
        if (list.status() != 200 || put.status() != 200) {
            return false;
        }
        restored = restored.isEmpty() ? list.text() : restored;
        if (!list.text().equals(restored)) {
            throw new AssertionError("one backup was restored as " + restored + ", and as " + list.text());
        }
        long highest = VERSION.matcher(restored)
                .results()
                .mapToLong(found -> Long.parseLong(found.group(1)))
                .max()
                .orElseThrow(() -> new AssertionError("a backup has none of the clients' keys"));
        if (put.version() <= highest) {
            throw new AssertionError(
                    "version " + put.version() + " was assigned after restoring a backup with version " + highest);
        }
        return true;
    }

    boolean allShowWitness() {
        return cluster.members().stream().allMatch(this::showsWitness);
    }

    /** Whether every member responds, and knows of no damaged replica. */
    boolean noneReportsDamage() {
        return cluster.members().stream()
                .map(node -> cluster.ask(node, "GET", "/api/v1/status"))
                .allMatch(status -> !status.isEmpty() && !status.contains("damaged data"));
    }

    /** Whether a node returns the witness from its own disk. It may fail the read but not return another value. */
    boolean showsWitness(int node) {
        Response response;
        try {
            response = ask(node, Request.http("GET", WITNESS, "", PlainWrites.ONE));
        } catch (AssertionError e) {
            if (node == cluster.nodeWithDataLoss()
                    || String.valueOf(e.getMessage()).contains("DAMAGED")) {
                return false; // also on a node that forwarded to the damaged one
            }
            throw e;
        }
        if (response.status() == 200 && !response.text().equals(new String(WITNESS_VALUE, StandardCharsets.US_ASCII))) {
            throw new AssertionError("node " + node + " returned a corrupt value: " + response.text());
        }
        return response.status() == 200;
    }
}
