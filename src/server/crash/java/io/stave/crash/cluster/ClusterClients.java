package io.stave.crash.cluster;

import io.stave.crash.check.KeyHistory;
import io.stave.crash.check.KeyHistory.Kind;
import io.stave.crash.check.KeyHistory.Operation;
import io.stave.crash.check.LockHistory;
import io.stave.crash.check.RateLimitHistory;
import io.stave.crash.check.SlotVersions;
import io.stave.crash.cluster.ClientWorkload.Connections;
import io.stave.crash.support.ServerConnection;
import io.stave.crash.support.ServerConnection.Request;
import io.stave.crash.support.ServerConnection.Response;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.stream.IntStream;

/**
 * A set of HTTP and Redis clients that share a few keys and record their histories. They periodically move to new keys
 * to keep histories short. Violations that they detect themselves are in {@link #clientViolations}.
 */
final class ClusterClients implements AutoCloseable {

    private static final int CLIENTS = 6;

    /**
     * Plain keys, of which the twins share a slot; key pairs that are written together, in one slot and in two; and
     * counters.
     */
    static final List<String> KEYS =
            List.of("value-1", "value-2", "{twins}1", "{twins}2", "pair-1", "span-1", "count-1", "count-2");

    /** Longer than any response takes, except that to a write at {@code all}. */
    private static final int TIMEOUT_MILLIS = 25_000;

    /** This long after one node rejects a cross-slot request, all nodes must. */
    private static final long SPREAD_NANOS = TimeUnit.SECONDS.toNanos(10);

    private static final int LOCKS = 2;
    private static final String EXPIRING = "expiring-";

    private final List<InetSocketAddress> http;
    private final List<InetSocketAddress> redis;
    private final ConcurrentMap<String, KeyHistory> histories = new ConcurrentHashMap<>();
    private final ConcurrentMap<String, SlotVersions> versions = new ConcurrentHashMap<>();
    private final ConcurrentMap<String, Long> clientViolations = new ConcurrentHashMap<>();
    private final List<LockHistory> locks = List.of(new LockHistory(), new LockHistory());
    private final ConcurrentMap<Integer, RateLimitHistory> allowances = new ConcurrentHashMap<>();
    private final boolean scripts;
    private final TestCluster cluster;
    private final PlainWrites plain = new PlainWrites();
    private final Set<String> expired = ConcurrentHashMap.newKeySet();
    private final List<Thread> threads = new ArrayList<>();
    private final List<ResponseTimeMonitor> watches = new ArrayList<>();
    private final AtomicLong values = new AtomicLong();
    private final Semaphore waitsForAll = new Semaphore(1);
    private final long beginning = System.nanoTime();
    final AtomicLong reads = new AtomicLong();
    final AtomicLong writes = new AtomicLong();
    final AtomicLong withoutResponse = new AtomicLong();

    /** Each client holds the read lock during an operation. */
    private final ReadWriteLock activity = new ReentrantReadWriteLock(true);

    private volatile List<Integer> nodes = List.of(0, 1, 2);

    /** Whether a quorum recovery has happened, after which missing changes cannot be detected. */
    private volatile boolean wereRecovered;

    private volatile int generation;

    /** When a node first rejected a cross-slot request. */
    private volatile long divided = KeyHistory.NEVER;

    /** Whether these clients are the only load on the cluster. */
    private volatile boolean alone = true;

    private volatile boolean throttled;
    private volatile boolean dropsResponses;
    private volatile boolean closed;

    /** The latest start time of any acknowledged write. Guarded by this. */
    private long latest;

    /**
     * Creates the clients.
     *
     * @param release the nodes' initial class path; an earlier release has no scripts and no change feed
     */
    ClusterClients(TestCluster cluster, String release, SplittableRandom random) {
        this.scripts = !TestCluster.isOld(release);
        this.cluster = cluster;
        this.http = cluster.http();
        this.redis = cluster.redis();
        for (int i = 0; i < http.size(); i++) {
            watches.add(new ResponseTimeMonitor(i, http.get(i)));
        }
        for (int i = 0; i < CLIENTS; i++) {
            ClusterClient client = new ClusterClient(this, i, i % TestCluster.NODES, random.split());
            threads.add(new Thread(client::run, "client-" + i));
        }
    }

    void start() {
        watches.forEach(ResponseTimeMonitor::start);
        threads.forEach(Thread::start);
    }

    /** Sets the nodes that clients connect to. */
    void nodes(Collection<Integer> members) {
        nodes = List.copyOf(members);
    }

    int anyNode(SplittableRandom random) {
        List<Integer> now = nodes;
        return now.get(random.nextInt(now.size()));
    }

    /** The lock that a client must hold during an operation. */
    Lock activity() {
        return activity.readLock();
    }

    /**
     * Loses a majority of the nodes while all clients are idle, so that the survivor can have every acknowledged write.
     */
    void loseMajority(Procedure.Action loss) throws IOException, InterruptedException {
        activity.writeLock().lock();
        try {
            loss.run();
            nodes.forEach(plain::loseHandedOff);
            wereRecovered = true;
        } finally {
            activity.writeLock().unlock();
        }
    }

    /** Leaves capacity for another load: clients pause longer and write no large values. */
    void slowDown() {
        alone = false;
    }

    /** Turns throttling on or off. It leaves the CPUs to nodes that are starting. */
    void throttle(boolean now) {
        throttled = now;
    }

    /** The maximum pause between two requests of a client. */
    int longestPauseMicros() {
        return throttled ? 200_000 : alone ? 4_000 : 50_000;
    }

    /** Sets whether clients often disconnect before the response and resend the request. */
    void dropResponses(boolean often) {
        dropsResponses = often;
    }

    boolean dropsResponses() {
        return dropsResponses;
    }

    /** A node without a replica forwards reads and does not report the other node's lag. */
    boolean isLagWhole() {
        return cluster.isFullyReplicated();
    }

    /** A write at {@code all} does not wait for a replica that was just dropped but may still serve reads. */
    boolean keepsReplicas(int node) {
        return cluster.isFullyReplicated() && !cluster.node(node).isLeaving;
    }

    boolean isClosed() {
        return closed;
    }

    /** When the clients started. */
    long beginning() {
        return beginning;
    }

    long nextValue() {
        long value = values.incrementAndGet();
        return alone || !ScenarioValues.isLong(value) ? value : nextValue();
    }

    /** Decodes the number from a value that was read. */
    static long value(byte[] bytes) {
        return ScenarioValues.value(bytes);
    }

    Connections connect(int node) throws IOException {
        ServerConnection web = connect(node, true);
        try {
            return new Connections(node, web, connect(node, false));
        } catch (IOException e) {
            web.close();
            throw e;
        }
    }

    private ServerConnection connect(int node, boolean overHttp) throws IOException {
        ServerConnection connection =
                new ServerConnection((overHttp ? http : redis).get(node), overHttp, TIMEOUT_MILLIS);
        connection.listener(watches.get(node)::check);
        return connection.logIn(cluster.token());
    }

    PlainWrites plain() {
        return plain;
    }

    /** Held by the client that waits for all nodes, which takes long if one is down. */
    Semaphore waitsForAll() {
        return waitsForAll;
    }

    /** When the TTL of a just-acknowledged write starts. With an earlier release, it starts at the request. */
    private long ttlStart(long asked) {
        long arrived = scripts ? StallDetector.earliestArrival(asked) : asked;
        // Any node may have been the leader that the write was forwarded to.
        return IntStream.range(0, http.size())
                .mapToLong(node -> cluster.node(node).pauses.ttlStart(asked, arrived))
                .min()
                .orElse(arrived);
    }

    ClientWorkload expiring(int client) {
        return new ExpiringKey.Writer(EXPIRING + client + "-", expired::add, this::ttlStart);
    }

    ClientWorkload lock(int client, String name) {
        int which = client % LOCKS;
        return new LockWorkload("{lock-" + which + "}", locks.get(which), name, scripts, this::ttlStart);
    }

    ClientWorkload follower(int client) {
        return scripts ? new ChangesWorkload("{followed-" + client + "}", () -> wereRecovered) : (at, random) -> true;
    }

    ClientWorkload limiter() {
        return scripts
                ? new ScriptWorkload(number -> allowances.computeIfAbsent(number, unused -> new RateLimitHistory()))
                : (at, random) -> true;
    }

    /** Retries a request on random nodes until it gets a response. */
    Response retryUntilResponse(Request request, SplittableRandom random) throws IOException {
        while (!closed) {
            int node = anyNode(random);
            try (ServerConnection server = connect(node, true)) {
                if (random.nextBoolean()) {
                    server.disconnectAfter(request, request.length(), random);
                } else {
                    Response response = server.call(request);
                    if (response.isDone() || response.isUnmet()) {
                        return response;
                    }
                }
            } catch (IOException e) {
                // The next node may know the outcome.
            }
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(20));
        }
        throw new IOException("given up");
    }

    /** Checks the response to a cross-slot request: once the data is sharded, all nodes must reject it. */
    void spanned(Response response, long start) {
        if (response.isCrossSlot()) {
            divided = Math.min(divided, System.nanoTime());
        } else if (response.status() == 200 && divided != KeyHistory.NEVER && start - divided > SPREAD_NANOS) {
            throw new AssertionError("a cross-slot write succeeded although there are several shards");
        }
    }

    /** Starts uploading a value of up to 40 MB to a node. */
    Thread upload(int node, SplittableRandom random) {
        KeyHistory history = history("upload");
        long value = -values.incrementAndGet();
        byte[] bytes = ScenarioValues.bytes(value);
        Thread thread = new Thread(
                () -> {
                    long start = System.nanoTime();
                    Operation begun =
                            new Operation(Kind.WRITE, 0, value, start, KeyHistory.NEVER, "uploader at " + node, false);
                    history.add(begun);
                    try (ServerConnection server =
                            new ServerConnection(http.get(node), true, TIMEOUT_MILLIS).logIn(cluster.token())) {
                        Response response =
                                server.call(server.put(history.key(), bytes, Long.MAX_VALUE, random.nextBoolean()));
                        history.end(begun, KeyWriter.ended(begun, response, System.nanoTime()));
                    } catch (IOException e) {
                        withoutResponse.incrementAndGet(); // The outcome is unknown.
                    }
                },
                "uploader");
        thread.start();
        return thread;
    }

    private String prefix() {
        return "g" + generation + "-";
    }

    /** The history of a key of the current generation. */
    KeyHistory history(String name) {
        return histories.computeIfAbsent(prefix() + name, KeyHistory::new);
    }

    /** The versions seen in the slot of a tracked key. */
    SlotVersions versions(String key) {
        int brace = key.indexOf('}');
        return versions.computeIfAbsent(brace < 0 ? key : key.substring(0, brace), slot -> new SlotVersions());
    }

    /** The histories of the keys that clients use now. */
    List<KeyHistory> present() {
        String present = prefix();
        return histories.values().stream()
                .filter(history -> history.key().startsWith(present))
                .toList();
    }

    /** Switches the clients to new keys and returns the histories of the current ones. */
    List<KeyHistory> turn() {
        List<KeyHistory> present = present();
        String before = "g" + (generation - 1) + "-";
        versions.keySet().removeIf(slot -> slot.startsWith(before));
        plain.turn();
        generation++;
        return present;
    }

    List<KeyHistory> all() {
        return List.copyOf(histories.values());
    }

    void reportViolation(String what) {
        clientViolations.merge(what, 1L, Long::sum);
    }

    /** The incorrect server behaviour that clients have observed. */
    Map<String, Long> clientViolations() {
        return clientViolations;
    }

    /** Waits for an acknowledged write that started after the given time. Returns false on timeout. */
    synchronized boolean awaitWrite(long after, long timeoutMillis) throws InterruptedException {
        long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(timeoutMillis);
        while (latest < after) {
            long left = deadline - System.nanoTime();
            if (left <= 0) {
                return false;
            }
            TimeUnit.NANOSECONDS.timedWait(this, left);
        }
        return true;
    }

    synchronized void acknowledged(long start) {
        writes.incrementAndGet();
        if (start > latest) {
            latest = start;
            notifyAll();
        }
    }

    /** Does the final reads on a node, retrying until it responds. */
    void readAll(int node, List<KeyHistory> keys) throws InterruptedException {
        KeyReader reader = new KeyReader(this, "final read, node " + node, true);
        int found = 0;
        boolean plainToo = false;
        long deadline = System.nanoTime() + TestCluster.TIMEOUT.toNanos();
        String why = "";
        while (found < keys.size() || !plainToo) {
            try (Connections at = connect(node)) {
                while (found < keys.size()) {
                    if (reader.read(keys.get(found), at.redis(), at.redis(), node) == null) {
                        why = at.redis().refusal();
                        break;
                    }
                    found++;
                }
                if (found == keys.size()) {
                    ExpiringKey.requireGone(Set.copyOf(expired), PlainWrites.list(at.web(), EXPIRING));
                    plain.check(at.web(), cluster.probes::refusedHandOffs, deadline - System.nanoTime());
                    plainToo = true;
                }
            } catch (AssertionError e) { // a finding, but the run continues
                reportViolation("final read, node " + node + ": " + e.getMessage());
                plainToo = found == keys.size();
                found = Math.min(found + 1, keys.size());
            } catch (IOException e) {
                why = e.toString(); // retry
            }
            if (System.nanoTime() > deadline) {
                throw new AssertionError("node " + node + " does not respond: " + why);
            }
            TimeUnit.MILLISECONDS.sleep(10);
        }
    }

    /** Stops the clients and waits for their last responses. */
    @Override
    public void close() {
        boolean isFirst = !closed;
        closed = true;
        for (Thread thread : threads) {
            try {
                thread.join();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
        watches.forEach(ResponseTimeMonitor::close);
        if (isFirst) {
            System.out.println(plain);
        }
    }
}
