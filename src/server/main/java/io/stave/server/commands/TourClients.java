package io.stave.server.commands;

import io.stave.server.jvm.DaemonThreads;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The write load of the failover demo, {@code stave cluster tour}. Each client writes new keys in sequence and fails
 * over to another node on error.
 */
final class TourClients implements AutoCloseable {

    private static final int CLIENTS = 8;
    private static final int CONNECT_TIMEOUT_MILLIS = 1_000;
    private static final int READ_TIMEOUT_MILLIS = 15_000;

    private final List<TourNode> nodes;
    private final List<Thread> threads = new ArrayList<>();

    /** The acknowledged keys of each client. */
    private final List<BitSet> written = new ArrayList<>();

    private final AtomicLong acknowledged = new AtomicLong();
    private volatile boolean stopped;
    private volatile long marked;
    private volatile long atMark;
    private final AtomicLong firstAfter = new AtomicLong();

    /** Nodes in the list may be replaced while the clients run. */
    TourClients(List<TourNode> nodes) {
        this.nodes = nodes;
        for (int i = 0; i < CLIENTS; i++) {
            written.add(new BitSet());
        }
    }

    void start() {
        for (int i = 0; i < CLIENTS; i++) {
            int client = i;
            Thread thread = DaemonThreads.create("client-" + i, () -> write(client));
            thread.start();
            threads.add(thread);
        }
    }

    private void write(int client) {
        int node = client;
        for (int number = 0; !stopped; number++) {
            long began = System.nanoTime();
            try {
                if (request(nodes.get(node % nodes.size()), client, number, value(client, number)) != null) {
                    written.get(client).set(number);
                    if (marked != 0 && began - marked > 0) {
                        boolean unused = firstAfter.compareAndSet(0, System.nanoTime());
                    }
                    long unused = acknowledged.incrementAndGet();
                } else {
                    node++;
                }
            } catch (IOException e) {
                node++; // the outcome is unknown
            }
        }
    }

    private static String value(int client, int number) {
        return "value " + number + " of client " + client;
    }

    /** Puts a value, or gets one if {@code value} is null. Returns null on an error response. */
    private static @Nullable String request(TourNode node, int client, int number, @Nullable String value)
            throws IOException {
        URI uri = URI.create("http://127.0.0.1:" + node.httpPort() + "/kv/" + client + "/" + number);
        HttpURLConnection connection = (HttpURLConnection) uri.toURL().openConnection();
        connection.setConnectTimeout(CONNECT_TIMEOUT_MILLIS);
        connection.setReadTimeout(READ_TIMEOUT_MILLIS);
        if (value == null) {
            connection.setRequestProperty("X-Consistency-Level", "one");
        } else {
            connection.setRequestMethod("PUT");
            connection.setDoOutput(true);
            try (OutputStream out = connection.getOutputStream()) {
                out.write(value.getBytes(StandardCharsets.UTF_8));
            }
        }
        boolean done = connection.getResponseCode() == HttpURLConnection.HTTP_OK;
        // Drain the response so that the connection can be reused.
        try (InputStream in = done ? connection.getInputStream() : connection.getErrorStream()) {
            String response = new String(in.readAllBytes(), StandardCharsets.UTF_8);
            return done ? response : null;
        }
    }

    long acknowledged() {
        return acknowledged.get();
    }

    /** Starts measuring the write outage. */
    void mark() {
        atMark = acknowledged();
        marked = System.nanoTime();
    }

    long sinceMark() {
        return acknowledged() - atMark;
    }

    /** The time from the mark until the first acknowledgement of a write started after it. */
    Duration gap() {
        return Duration.ofNanos(firstAfter.get() - marked);
    }

    void stop() throws InterruptedException {
        stopped = true;
        for (Thread thread : threads) {
            thread.join();
        }
    }

    /** Counts the acknowledged writes that a node's own replica holds with the right value. */
    long found(TourNode node) throws InterruptedException {
        AtomicLong found = new AtomicLong();
        List<Thread> readers = new ArrayList<>();
        for (int i = 0; i < CLIENTS; i++) {
            int client = i;
            Thread reader = new Thread(() -> written.get(client).stream().forEach(number -> {
                try {
                    if (value(client, number).equals(request(node, client, number, null))) {
                        long unused = found.incrementAndGet();
                    }
                } catch (IOException e) {
                    // Counts as not found.
                }
            }));
            reader.start();
            readers.add(reader);
        }
        for (Thread reader : readers) {
            reader.join();
        }
        return found.get();
    }

    @Override
    public void close() {
        stopped = true;
    }
}
