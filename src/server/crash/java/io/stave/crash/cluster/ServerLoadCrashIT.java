package io.stave.crash.cluster;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.TestDepth;
import io.stave.crash.support.ServerConnection;
import io.stave.crash.support.ServerConnection.Request;
import io.stave.crash.support.ServerConnection.Response;
import io.stave.crashtest.runner.Jvm;
import io.stave.crashtest.runner.Scratch;
import io.stave.server.Main;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Runs HTTP and Redis clients that put, read and delete values of all sizes and disconnect mid-request, against a
 * server that has little memory and is killed occasionally. Each key must match its last response, and the server's
 * memory use must not grow.
 */
@Tag("long")
@Tag("proof")
class ServerLoadCrashIT {

    private static final int CLIENTS = 8;
    private static final int KEYS = 5;
    private static final int MAX_VALUE_LENGTH = 20_000_000;
    private static final Pattern PORTS = Pattern.compile("127.0.0.1:(\\d+)/kv(?s:.*)redis-cli -p (\\d+)");

    private final int kills = TestDepth.of(2, 10, 200);
    private final int maxRequests = TestDepth.of(1_000, 20_000, 20_000);
    private final long seed = Long.getLong("stave.crash.seed", System.nanoTime());
    private final SplittableRandom random = new SplittableRandom(seed);

    private final Semaphore responses = new Semaphore(0);
    private final AtomicReference<Throwable> failure = new AtomicReference<>();
    private volatile boolean enough;

    /** The increments of the shared counter that were acknowledged, and those with an unknown outcome. */
    private final AtomicLong counted = new AtomicLong();

    private final AtomicLong indeterminate = new AtomicLong();

    /** A possible state of a key. A negative length means absent. */
    private record Content(long number, int length, long expiry) {
        static final Content NOTHING = new Content(0, -1, Long.MAX_VALUE);

        byte[] bytes() {
            byte[] bytes = new byte[length];
            new SplittableRandom(number).nextBytes(bytes);
            return bytes;
        }

        boolean explains(Response found, long before, long after) {
            return found.value() == null
                    ? length < 0 || expiry <= after
                    : length == found.value().length && expiry > before && Arrays.equals(bytes(), found.value());
        }
    }

    /** A client with its own keys. */
    private final class Client {
        private final int number;
        private final SplittableRandom choice;
        private Content[] known = new Content[KEYS];

        /** The states that unanswered requests may still give each key. */
        private final List<List<Content>> possible = new ArrayList<>();

        private ServerConnection http;
        private ServerConnection redis;

        Client(int number) {
            this.number = number;
            this.choice = random.split();
            Arrays.fill(known, Content.NOTHING);
            for (int i = 0; i < KEYS; i++) {
                possible.add(new ArrayList<>());
            }
        }

        void run(int httpPort, int redisPort) {
            try {
                http = new ServerConnection(httpPort, true);
                redis = new ServerConnection(redisPort, false);
                for (int key = 0; key < KEYS; key++) {
                    while (!read(key, key % 2 == 0 ? http : redis)) {
                        Thread.yield(); // Only a response shows which unanswered writes took effect.
                    }
                    possible.get(key).clear();
                }
                while (!enough) {
                    step(choice.nextInt(KEYS), choice.nextBoolean() ? http : redis);
                    responses.release();
                }
            } catch (IOException e) {
                // The server was killed.
            } catch (Throwable e) {
                failure.compareAndSet(null, e);
                responses.release(maxRequests);
            }
        }

        private void step(int key, ServerConnection server) throws IOException {
            int what = choice.nextInt(10);
            if (what < 4) {
                boolean unused = read(key, server);
            } else if (what == 4) {
                count();
            } else {
                write(key, server, what < 9 ? content(server) : Content.NOTHING);
            }
        }

        private Content content(ServerConnection server) {
            int length = Math.min(MAX_VALUE_LENGTH, choice.nextInt(1 << choice.nextInt(choice.nextInt(1, 26))));
            boolean expires = !server.isHttp() && choice.nextInt(10) == 0;
            return new Content(
                    choice.nextLong(),
                    length,
                    expires ? System.currentTimeMillis() + choice.nextInt(1, 100) : Long.MAX_VALUE);
        }

        /** Returns false if the read was rejected. */
        private boolean read(int key, ServerConnection server) throws IOException {
            long before = System.currentTimeMillis();
            Response found = server.call(server.get(name(key)));
            long after = System.currentTimeMillis();
            if (found.isRefused()) {
                return false;
            }
            if (!known[key].explains(found, before, after)) {
                known[key] = possible.get(key).stream()
                        .filter(content -> content.explains(found, before, after))
                        .findAny()
                        .orElseThrow(() -> new AssertionError(name(key) + " should be " + known[key] + " or "
                                + possible.get(key) + " but is " + found));
            }
            return true;
        }

        private void write(int key, ServerConnection server, Content next) throws IOException {
            Request request = next.length < 0
                    ? server.delete(name(key))
                    : server.put(name(key), next.bytes(), next.expiry, choice.nextBoolean());
            if (choice.nextInt(10) == 0) {
                boolean whole = choice.nextInt(4) == 0;
                if (whole) {
                    possible.get(key).add(next);
                }
                server.disconnectAfter(request, whole ? request.length() : choice.nextLong(request.length()), choice);
                return;
            }
            possible.get(key).add(next);
            Response response = server.call(request);
            if (!response.isUnknown()) {
                possible.get(key).remove(next);
            }
            if (response.isDone()) {
                known[key] = next;
            }
        }

        private String name(int key) {
            return "key-" + number + "-" + key;
        }

        /** Increments the shared counter, with or without a transaction. */
        private void count() throws IOException {
            indeterminate.incrementAndGet();
            Response response;
            if (choice.nextBoolean()) {
                response = redis.call("INCR count");
            } else {
                redis.call("WATCH count");
                Response found = redis.call("GET count");
                redis.call("MULTI");
                redis.call("SET count " + (found.number() + 1));
                response = redis.call(found.isRefused() ? "DISCARD" : "EXEC");
                if (found.isRefused()) {
                    indeterminate.decrementAndGet();
                    return;
                }
            }
            if (response.isDone() && !response.isNothing()) {
                counted.incrementAndGet();
            }
            if (!response.isUnknown()) {
                indeterminate.decrementAndGet();
            }
        }
    }

    @Test
    void keysMatchAcknowledgedWritesUnderLoadAndKills() throws Exception {
        Scratch scratch = Scratch.create("server-load");
        List<Client> clients = new ArrayList<>();
        for (int i = 0; i < CLIENTS; i++) {
            clients.add(new Client(i));
        }
        try {
            for (int cycle = 0; cycle <= kills; cycle++) {
                serve(scratch.resolve("data"), clients, cycle < kills);
            }
        } catch (AssertionError | RuntimeException e) {
            throw scratch.failed("Seed " + seed, e);
        }
        scratch.delete();
    }

    @Test
    void pipelineSucceedsEvenIfItsRepliesExceedTheHeap() throws Exception {
        Scratch scratch = Scratch.create("server-pipeline");
        try (Jvm server = start(scratch.resolve("data"));
                ServerConnection redis =
                        new ServerConnection(Integer.parseInt(ports(server).group(2)), false)) {
            int length = 1_000_000;
            int count = 60;
            assertTrue(redis.call(redis.put("large", new byte[length], Long.MAX_VALUE, false))
                    .isDone());
            assertTrue(redis.call("SET small 1" + "\r\nGET large".repeat(count)).isDone());
            for (int i = 0; i < count; i++) {
                assertEquals(length, redis.read().value().length);
            }
            assertFalse(server.output().contains("OutOfMemoryError"), server::output);
        }
        scratch.delete();
    }

    private static Jvm start(Path data) throws IOException, InterruptedException {
        List<String> arguments = List.of("serve", "--data", data.toString(), "--http-port", "0", "--redis-port", "0");
        Jvm server = Jvm.start(Main.class, List.of("-Xmx64m"), arguments);
        server.await("  redis-cli");
        return server;
    }

    /** Finds the HTTP and Redis ports. */
    private static Matcher ports(Jvm server) {
        Matcher ports = PORTS.matcher(server.output());
        assertTrue(ports.find(), server::output);
        return ports;
    }

    private void serve(Path data, List<Client> clients, boolean killed) throws Exception {
        try (Jvm server = start(data)) {
            Matcher ports = ports(server);
            int http = Integer.parseInt(ports.group(1));
            int redis = Integer.parseInt(ports.group(2));
            try (ServerConnection connection = new ServerConnection(redis, false)) {
                long found = connection.call("GET count").number();
                assertTrue(
                        found >= counted.get() && found <= counted.get() + indeterminate.get(),
                        found + " increments found, " + counted + " acknowledged, " + indeterminate
                                + " with unknown outcome");
                counted.set(found);
                indeterminate.set(0);
            }
            enough = false;
            responses.drainPermits();
            List<Thread> threads = new ArrayList<>();
            for (Client client : clients) {
                Thread thread = new Thread(() -> client.run(http, redis), "client-" + client.number);
                thread.start();
                threads.add(thread);
            }
            responses.acquire(random.nextInt(10, maxRequests));
            if (killed) {
                assertEquals(Jvm.KILLED, server.kill(), server::output);
            }
            enough = true;
            for (Thread thread : threads) {
                thread.join();
            }
            if (failure.get() != null) {
                throw new AssertionError(server.output(), failure.get());
            }
            assertFalse(server.output().contains("OutOfMemoryError"), server::output);
            if (!killed) {
                awaitIdle(http);
            }
        }
    }

    /** Waits until requests no longer hold any memory. */
    private static void awaitIdle(int port) throws IOException {
        long deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
        String metrics = "";
        try (ServerConnection connection = new ServerConnection(port, true)) {
            while (!metrics.contains("stave_server_request_memory 0.0\n")) {
                assertTrue(System.nanoTime() < deadline, metrics);
                metrics = new String(
                        connection
                                .call(new Request("GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n"))
                                .value(),
                        ISO_8859_1);
            }
        }
    }
}
