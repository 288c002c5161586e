package io.stave.crash.cluster;

import io.stave.crash.check.KeyHistory;
import io.stave.crash.check.KeyHistory.Kind;
import io.stave.crash.check.KeyHistory.Operation;
import io.stave.crash.check.SlotVersions;
import io.stave.crash.cluster.ClientWorkload.Connections;
import io.stave.crash.cluster.KeyReader.Found;
import io.stave.crash.support.ServerConnection;
import io.stave.crash.support.ServerConnection.Request;
import io.stave.crash.support.ServerConnection.Response;
import java.io.IOException;
import java.util.List;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/** Writes tracked keys through every available operation and records the outcomes in their histories. */
final class KeyWriter {

    private static final String ANY = "If-Match: *";
    private static final String NONE = "If-None-Match: *";

    private interface Call {
        Response run() throws IOException;
    }

    private final ClusterClients clients;
    private final String name;
    private final SplittableRandom random;
    private final KeyReader reader;

    KeyWriter(ClusterClients clients, String name, SplittableRandom random, KeyReader reader) {
        this.clients = clients;
        this.name = name;
        this.random = random;
        this.reader = reader;
    }

    /** Records a write and its response, and returns whether the node still accepts requests. */
    private boolean write(Kind kind, KeyHistory history, long expected, long value, int node, Call call)
            throws IOException {
        return write(kind, history, expected, value, node, System.nanoTime(), call);
    }

    /** Records a write that may also depend on the key's state since an earlier {@code start}. */
    private boolean write(Kind kind, KeyHistory history, long expected, long value, int node, long start, Call call)
            throws IOException {
        SlotVersions versions = clients.versions(history.key());
        long before = versions.highest();
        // Other clients may read this value, and be checked, before this client gets its response.
        Operation begun = new Operation(kind, expected, value, start, KeyHistory.NEVER, name + " at " + node, false);
        history.add(begun);
        Response response;
        try {
            response = call.run();
        } catch (IOException | RuntimeException | AssertionError e) {
            clients.withoutResponse.incrementAndGet();
            throw e;
        }
        Operation ended = ended(begun, response, System.nanoTime());
        history.end(begun, ended);
        if (response.isUnknown()) {
            clients.withoutResponse.incrementAndGet();
        } else if (ended != null && ended.kind().writes()) {
            clients.acknowledged(start);
            if (response.version() != 0) {
                versions.wrote(history.key(), value, response.version(), before);
            }
        }
        return !response.isRefused();
    }

    /** Completes an operation from its response, or returns null if it was rejected. */
    static @Nullable Operation ended(Operation begun, Response response, long now) {
        if (response.isUnknown()) {
            return begun.unknownSince(now);
        } else if (response.isUnmet() || response.isNothing()) {
            // A write that requires the key found it absent.
            Kind found = begun.kind() == Kind.CHANGE ? Kind.READ : Kind.MISMATCH;
            if (begun.kind() != Kind.CHANGE && begun.kind() != Kind.REPLACE) {
                throw new AssertionError("unexpected response to an unconditional write: " + response);
            }
            return new Operation(found, begun.expected(), 0, begun.start(), now, begun.by(), false);
        } else if (!response.isDone()) {
            return null;
        }
        long value = begun.kind() == Kind.ADD ? response.number() : begun.value();
        return new Operation(begun.kind(), begun.expected(), value, begun.start(), now, begun.by(), false);
    }

    boolean add(KeyHistory history, Connections at) throws IOException {
        return write(Kind.ADD, history, 0, 0, at.node(), () -> at.redis().call("INCR " + history.key()));
    }

    /** Writes two keys atomically, over the Redis protocol or over HTTP, where it may be conditional. */
    boolean writeTogether(KeyHistory history, Connections at) throws IOException {
        List<String> halves = KeyReader.halves(history.key());
        long value = clients.nextValue();
        Call call = () -> at.redis().call("MSET " + halves.get(0) + " " + value + " " + halves.get(1) + " " + value);
        switch (random.nextInt(4)) {
            case 0 ->
                call = () -> at.redis()
                        .transaction(
                                new Request("SET " + halves.get(0) + " " + value + "\r\n"),
                                new Request("SET " + halves.get(1) + " " + value + "\r\n"));
            case 1 -> call = () -> at.web().call(both(halves, value, ""));
            case 2 -> {
                Found found = reader.readOne(history, halves.get(0), at.web(), at.node());
                if (found == null) {
                    return false;
                }
                String condition = ",\"if\":" + (found.version() == 0 ? "\"absent\"" : found.version());
                return write(
                        Kind.REPLACE,
                        history,
                        found.value(),
                        value,
                        at.node(),
                        () -> at.web().call(both(halves, value, condition)));
            }
            default -> {
                // MSET
            }
        }
        Call chosen = call;
        long start = System.nanoTime();
        return write(Kind.WRITE, history, 0, value, at.node(), () -> {
            Response response = chosen.run();
            if (history.key().contains("span")) {
                clients.spanned(response, start);
            }
            return response;
        });
    }

    private static Request both(List<String> halves, long value, String condition) {
        String put = "{\"op\":\"put\",\"value\":\"" + value + "\",\"key\":\"";
        return Request.batch(put + halves.get(0) + "\"" + condition + "}," + put + halves.get(1) + "\"}");
    }

    boolean delete(KeyHistory history, Connections at) throws IOException {
        boolean overHttp = random.nextBoolean();
        return write(Kind.CHANGE, history, 0, KeyHistory.ABSENT, at.node(), () -> {
            if (overHttp) {
                return at.web().call(at.web().delete(history.key()));
            }
            Response count = at.redis().call("DEL " + history.key());
            return count.text().equals("0") ? new Response(404, null) : count;
        });
    }

    /** Writes a key. Occasionally such a write waits for all nodes. */
    boolean put(KeyHistory history, Connections at, boolean atAll) throws IOException {
        long value = clients.nextValue();
        byte[] bytes = ScenarioValues.bytes(value);
        if (!atAll) {
            ServerConnection server = random.nextBoolean() ? at.web() : at.redis();
            Request request = server.put(history.key(), bytes, Long.MAX_VALUE, random.nextBoolean());
            return write(Kind.WRITE, history, 0, value, at.node(), () -> server.call(request));
        }
        long[] everywhere = new long[1]; // the version that all nodes have
        boolean available = write(Kind.WRITE, history, 0, value, at.node(), () -> {
            Response response = at.web().call(Request.http("PUT", history.key(), bytes, "X-Consistency-Level: all"));
            everywhere[0] = response.version();
            boolean isWritten = response.isUnknown() && at.web().refusal().contains("\"written, but");
            return isWritten ? new Response(200, null) : response;
        });
        return available && (everywhere[0] == 0 || reader.readOld(history, at.web(), at.node(), everywhere[0]));
    }

    /** Writes a key with an idempotency key, retrying until there is a response. It must take effect once. */
    boolean putOnce(KeyHistory history, int node, RepeatedRequests repeated) throws IOException {
        long value = clients.nextValue();
        byte[] bytes = ScenarioValues.bytes(value);
        if (bytes.length > ScenarioValues.MAX_TRANSACTION_VALUE_LENGTH) {
            return true;
        }
        boolean deletes = random.nextInt(8) == 0;
        String once = "Idempotency-Key: " + value;
        Request request = deletes
                ? Request.http("DELETE", history.key(), "", once)
                : Request.http("PUT", history.key(), bytes, once);
        Kind kind = deletes ? Kind.CHANGE : Kind.WRITE;
        return write(kind, history, 0, deletes ? KeyHistory.ABSENT : value, node, () -> {
            Response response = clients.retryUntilResponse(request, random);
            repeated.add(request, response, random);
            return response;
        });
    }

    /** Conditionally writes or deletes a key. */
    boolean replace(KeyHistory history, Connections at) throws IOException {
        long value = clients.nextValue();
        byte[] bytes = ScenarioValues.bytes(value);
        int node = at.node();
        return switch (bytes.length > ScenarioValues.MAX_TRANSACTION_VALUE_LENGTH ? 2 : random.nextInt(7)) {
            case 0 ->
                write(
                        Kind.REPLACE,
                        history,
                        KeyHistory.ABSENT,
                        value,
                        node,
                        () -> at.redis().call(set(history.key(), bytes, "NX")));
            case 1 ->
                write(Kind.CHANGE, history, 0, value, node, () -> at.redis().call(set(history.key(), bytes, "XX")));
            case 2 ->
                write(
                        Kind.CHANGE,
                        history,
                        0,
                        value,
                        node,
                        () -> at.web().call(Request.http("PUT", history.key(), bytes, ANY)));
            case 3 -> replaceWatched(history, at, value, bytes);
            default -> replaceVersion(history, at, value, bytes);
        };
    }

    private static Request set(String key, byte[] value, String condition) {
        return new Request(
                "*4\r\n$3\r\nSET\r\n$" + key.length() + "\r\n" + key + "\r\n$" + value.length + "\r\n",
                value,
                "\r\n$2\r\n" + condition + "\r\n");
    }

    private boolean replaceVersion(KeyHistory history, Connections at, long value, byte[] bytes) throws IOException {
        Found found = reader.readOne(history, history.key(), at.web(), at.node());
        if (found == null) {
            return false;
        }
        String condition = found.version() == 0 ? NONE : "If-Match: \"" + found.version() + "\"";
        boolean deletes = found.version() != 0 && random.nextInt(4) == 0;
        Request request = deletes
                ? Request.http("DELETE", history.key(), "", condition)
                : Request.http("PUT", history.key(), bytes, condition);
        return write(
                Kind.REPLACE,
                history,
                found.value(),
                deletes ? KeyHistory.ABSENT : value,
                at.node(),
                () -> at.web().call(request));
    }

    private boolean replaceWatched(KeyHistory history, Connections at, long value, byte[] bytes) throws IOException {
        ServerConnection redis = at.redis();
        Found expected = reader.readOne(history, history.key(), redis, at.node());
        long start = System.nanoTime(); // The key may exist only while this request is in flight.
        Response watched = redis.call("WATCH " + history.key());
        Found now = expected == null || watched.isRefused()
                ? null
                : reader.readOne(history, history.key(), redis, at.node());
        if (now == null) {
            return false;
        }
        if (now.value() != expected.value()) {
            // WATCH may have seen the key as absent, which can become true again.
            return !redis.call("UNWATCH").isRefused();
        }
        Request set = redis.put(history.key(), bytes, Long.MAX_VALUE, false);
        return write(Kind.REPLACE, history, expected.value(), value, at.node(), start, () -> redis.transaction(set));
    }
}
