package io.stave.crash.cluster;

import io.stave.crash.check.KeyHistory;
import io.stave.crash.check.KeyHistory.Kind;
import io.stave.crash.check.KeyHistory.Operation;
import io.stave.crash.check.SlotVersions;
import io.stave.crash.cluster.ClientWorkload.Connections;
import io.stave.crash.support.ServerConnection;
import io.stave.crash.support.ServerConnection.Request;
import io.stave.crash.support.ServerConnection.Response;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Reads tracked keys through every available operation and records the results in their histories. */
final class KeyReader {

    /** The tolerated error of the lag header. */
    private static final int LAG_DIFFERS_MILLIS = 250;

    private static final Pattern LISTED = Pattern.compile("\"key\":\"([^\"]*)\"");

    /** A key's value and its version, which is 0 if it was not reported. */
    record Found(long value, long version) {}

    private final ClusterClients clients;
    private final String name;

    /** Whether these are the final reads. */
    private final boolean last;

    KeyReader(ClusterClients clients, String name, boolean last) {
        this.clients = clients;
        this.name = name;
        this.last = last;
    }

    /** If the history is that of a pair, its two keys, which are in one slot or in two. */
    static List<String> halves(String key) {
        return key.contains("pair")
                ? List.of("{" + key + "}a", "{" + key + "}b")
                : key.contains("span") ? List.of(key + "-a", key + "-b") : List.of();
    }

    private void add(KeyHistory history, Kind kind, long expected, long value, long start, int node) {
        clients.reads.incrementAndGet();
        history.add(new Operation(kind, expected, value, start, System.nanoTime(), name + " at " + node, last));
    }

    /** Reads a key or both keys of a pair. Returns null if the read was rejected. */
    @Nullable
    Found read(KeyHistory history, ServerConnection server, ServerConnection redis, int node) throws IOException {
        List<String> halves = halves(history.key());
        if (halves.isEmpty()) {
            return readOne(history, history.key(), server, node);
        }
        long start = System.nanoTime();
        Response both = redis.call("MGET " + String.join(" ", halves));
        if (both.isCrossSlot()) {
            Found first = readOne(history, halves.get(0), server, node);
            return first == null ? null : readOne(history, halves.get(1), server, node);
        } else if (!both.isDone()) {
            return null;
        }
        long value = both.elements().get(0).number();
        long other = both.elements().get(1).number();
        if (value != other) {
            throw new AssertionError("read a partial transaction: " + value + " and " + other);
        }
        add(history, Kind.READ, 0, value, start, node);
        return new Found(value, 0);
    }

    /** Reads a single key, which may be half of a pair. */
    @Nullable
    Found readOne(KeyHistory history, String key, ServerConnection server, int node) throws IOException {
        SlotVersions versions = clients.versions(history.key());
        long before = versions.highest(history.key());
        long start = System.nanoTime();
        Response response = server.call(server.get(key));
        if (!response.isDone()) {
            return null;
        }
        Found found = found(history, response);
        add(history, Kind.READ, 0, found.value, start, node);
        if (found.version != 0) {
            versions.read(history.key(), found.value, found.version, before);
        }
        return found;
    }

    private static Found found(KeyHistory history, Response response) {
        boolean isNumber =
                history.key().contains("count") || !halves(history.key()).isEmpty();
        long value = response.value() == null
                ? KeyHistory.ABSENT
                : isNumber ? response.number() : ScenarioValues.value(response.value());
        return new Found(value, response.version());
    }

    /**
     * Reads the node's local data, which may be as stale as the node reports.
     *
     * @param least the minimum version of the key that the node must have, or 0 if unknown
     */
    boolean readOld(KeyHistory history, ServerConnection web, int node, long least) throws IOException {
        List<String> halves = halves(history.key());
        long start = System.nanoTime();
        Response response =
                web.call(Request.http("GET", halves.isEmpty() ? history.key() : halves.get(0), "", PlainWrites.ONE));
        if (response.isDone()) {
            long lag = Long.parseLong(response.headers().get("stave-lag")) + 1;
            long oldest = clients.isLagWhole()
                    ? start - TimeUnit.MILLISECONDS.toNanos(lag + LAG_DIFFERS_MILLIS)
                    : clients.beginning();
            Found found = found(history, response);
            add(history, Kind.OLD_READ, 0, found.value, oldest, node);
            if (found.version != 0) {
                long known = clients.keepsReplicas(node) ? least : 0;
                clients.versions(history.key()).read(history.key(), found.value, found.version, known);
            }
        }
        return !response.isRefused();
    }

    /** Reads over a {@code READONLY} connection, which may return any past value. */
    boolean readOnly(KeyHistory history, ServerConnection redis, int node) throws IOException {
        Response unused = redis.call("READONLY");
        Response response = redis.call("GET " + history.key());
        if (response.isDone()) {
            add(history, Kind.OLD_READ, 0, found(history, response).value, clients.beginning(), node);
        }
        return !redis.call("READWRITE").isRefused() && !response.isRefused();
    }

    /** Lists a few keys. Each must appear if it existed when the scan reached it. */
    boolean list(List<KeyHistory> histories, String prefix, Connections at, SplittableRandom random)
            throws IOException {
        long start = System.nanoTime();
        List<String> names = new ArrayList<>();
        if (random.nextBoolean()) {
            Response response = at.redis().call("SCAN 0 MATCH " + prefix + "* COUNT 100");
            if (!response.isDone()) {
                return !response.isRefused();
            }
            response.elements().get(1).elements().forEach(name -> names.add(name.text()));
        } else {
            Response response = at.web()
                    .call(new Request("GET /api/v1/keys?prefix=" + prefix + " HTTP/1.1\r\nHost: localhost\r\n\r\n"));
            if (!response.isDone()) {
                return !response.isRefused();
            }
            Matcher name = LISTED.matcher(response.text());
            while (name.find()) {
                names.add(name.group(1));
            }
        }
        if (!names.equals(names.stream().distinct().sorted().toList())) {
            throw new AssertionError("a listing is not sorted: " + names);
        }
        for (KeyHistory history : histories) {
            boolean isThere = names.contains(history.key());
            add(history, isThere ? Kind.MISMATCH : Kind.READ, KeyHistory.ABSENT, KeyHistory.ABSENT, start, at.node());
        }
        return true;
    }
}
