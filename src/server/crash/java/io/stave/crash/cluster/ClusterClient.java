package io.stave.crash.cluster;

import io.stave.crash.check.KeyHistory;
import io.stave.crash.cluster.ClientWorkload.Connections;
import io.stave.crash.support.ServerConnection;
import java.io.IOException;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** A cluster client that uses one node until a request fails, then switches to another. */
final class ClusterClient {

    /** One call in this many waits for all nodes. Only one client does so at a time. */
    private static final int CONSISTENCY_ALL_ONE_IN = 200;

    /** One call in this many writes at {@code one}. */
    private static final int PLAIN = 40;

    /** One put in this many is resent without waiting for the response. */
    private static final int LOST_RESPONSE = 10;

    /** One call in this many lists keys. */
    private static final int LIST = 30;

    private final ClusterClients clients;
    private final String name;
    private final SplittableRandom random;
    private final KeyReader reader;
    private final KeyWriter writer;
    private final RepeatedRequests repeated = new RepeatedRequests();
    private final List<ClientWorkload> workloads;
    private int node;

    ClusterClient(ClusterClients clients, int number, int node, SplittableRandom random) {
        this.clients = clients;
        this.name = "client " + number;
        this.node = node;
        this.random = random;
        this.reader = new KeyReader(clients, name, false);
        this.writer = new KeyWriter(clients, name, random, reader);
        this.workloads = List.of(
                clients.expiring(number),
                clients.lock(number, name),
                clients.limiter(),
                new Pipeline("own-" + number),
                clients.follower(number),
                repeated);
    }

    void run() {
        while (!clients.isClosed()) {
            try (Connections at = clients.connect(node)) {
                while (!clients.isClosed() && act(at)) {
                    LockSupport.parkNanos(1_000L * random.nextInt(clients.longestPauseMicros()));
                }
            } catch (IOException e) {
                // Try the next node.
            } catch (AssertionError | RuntimeException e) {
                clients.reportViolation(name + " at node " + node + ": " + e);
            }
            node = clients.anyNode(random);
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(10));
        }
    }

    /** Returns false if the node rejected the request. */
    private boolean act(Connections at) throws IOException {
        clients.activity().lock();
        try {
            boolean available = step(at);
            if (!available && !clients.isClosed()) { // a write that a node accepts even without a leader
                boolean unused = writePlain(at);
            }
            return available;
        } finally {
            clients.activity().unlock();
        }
    }

    private boolean step(Connections at) throws IOException {
        for (ClientWorkload errand : workloads) {
            if (!errand.run(at, random)) {
                return false;
            }
        }
        if (random.nextInt(PLAIN) == 0 && !writePlain(at)) {
            return false;
        }
        if (random.nextInt(LIST) == 0) {
            List<KeyHistory> listed = List.of(clients.history("value-1"), clients.history("value-2"));
            String first = listed.get(0).key();
            return reader.list(listed, first.substring(0, first.length() - 1), at, random);
        }
        String key = ClusterClients.KEYS.get(random.nextInt(ClusterClients.KEYS.size()));
        KeyHistory history = clients.history(key);
        int what = random.nextInt(20);
        if (what < 8) {
            return read(history, at, what);
        } else if (key.startsWith("count")) {
            return writer.add(history, at);
        } else if (!KeyReader.halves(history.key()).isEmpty()) {
            return writer.writeTogether(history, at);
        } else if (what < 10) {
            return writer.delete(history, at);
        } else if (what < 14) {
            return writer.replace(history, at);
        } else if (random.nextInt(clients.dropsResponses() ? 1 : LOST_RESPONSE) == 0) {
            return writer.putOnce(history, node, repeated);
        }
        boolean atAll = random.nextInt(CONSISTENCY_ALL_ONE_IN / 10) == 0
                && clients.waitsForAll().tryAcquire();
        try {
            return writer.put(history, at, atAll);
        } finally {
            if (atAll) {
                clients.waitsForAll().release();
            }
        }
    }

    private boolean writePlain(Connections at) throws IOException {
        return clients.plain()
                .write(
                        at.web(),
                        at.node(),
                        random.nextInt(4) == 0,
                        request -> clients.retryUntilResponse(request, random));
    }

    private boolean read(KeyHistory history, Connections at, int how) throws IOException {
        if (how == 0) {
            return reader.readOld(history, at.web(), node, 0);
        } else if (how == 1 && KeyReader.halves(history.key()).isEmpty()) {
            return reader.readOnly(history, at.redis(), node);
        }
        ServerConnection server = random.nextBoolean() ? at.web() : at.redis();
        List<String> halves = KeyReader.halves(history.key());
        return halves.isEmpty() || random.nextBoolean()
                ? reader.read(history, server, at.redis(), node) != null
                : reader.readOne(history, halves.get(random.nextInt(2)), server, node) != null;
    }
}
