package io.stave.server.commands;

import io.stave.server.runtime.DaemonThreads;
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

/** Clients that each write one new key after the other, to another node when theirs does not answer. */
final class TourClients implements AutoCloseable {

    private static final int CLIENTS = 8;
    private static final int CONNECT_MILLIS = 1_000;
    private static final int ANSWER_MILLIS = 15_000;

    private final List<TourNode> nodes;
    private final List<Thread> threads = new ArrayList<>();

    /** Which of its keys each client was told to be written. */
    private final List<BitSet> written = new ArrayList<>();

    private final AtomicLong acknowledged = new AtomicLong();
    private volatile boolean stopped;
    private volatile long marked;
    private volatile long atMark;
    private final AtomicLong firstAfter = new AtomicLong();

    /** Nodes may be replaced in the list meanwhile. */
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
                node++; // nobody knows whether it was written
            }
        }
    }

    private static String value(int client, int number) {
        return "value " + number + " of client " + client;
    }

    /** Puts a value or, without one, gets it; null if the answer is no success. */
    private static @Nullable String request(TourNode node, int client, int number, @Nullable String value)
            throws IOException {
        URI uri = URI.create("http://127.0.0.1:" + node.httpPort() + "/kv/" + client + "/" + number);
        HttpURLConnection connection = (HttpURLConnection) uri.toURL().openConnection();
        connection.setConnectTimeout(CONNECT_MILLIS);
        connection.setReadTimeout(ANSWER_MILLIS);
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
        // To its end, so that the connection is used again.
        try (InputStream in = done ? connection.getInputStream() : connection.getErrorStream()) {
            String answer = new String(in.readAllBytes(), StandardCharsets.UTF_8);
            return done ? answer : null;
        }
    }

    long acknowledged() {
        return acknowledged.get();
    }

    /** Begins to measure how long nobody is told that something was written. */
    void mark() {
        atMark = acknowledged();
        marked = System.nanoTime();
    }

    long sinceMark() {
        return acknowledged() - atMark;
    }

    /** How long it took from the mark until a write was acknowledged that had begun after it. */
    Duration gap() {
        return Duration.ofNanos(firstAfter.get() - marked);
    }

    void stop() throws InterruptedException {
        stopped = true;
        for (Thread thread : threads) {
            thread.join();
        }
    }

    /** Counts the acknowledged writes that the replica of a node has, with their values. */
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
                    // It is not found, then.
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
