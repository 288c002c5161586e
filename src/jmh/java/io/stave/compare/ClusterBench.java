package io.stave.compare;

import com.google.protobuf.ByteString;
import io.stave.server.cluster.ClusterBootstrap;
import io.stave.server.cluster.ClusterClient;
import io.stave.server.service.MemberState;
import io.stave.server.service.ServiceException;
import io.vertx.core.Future;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisException;

/**
 * Compares a three-node Stave cluster with a three-node etcd cluster on this machine, measured alternately. This
 * program runs closed-loop clients spread over all nodes, using Jedis for Stave and gRPC for etcd. Traffic between
 * Stave nodes is encrypted; traffic between etcd nodes is not.
 */
final class ClusterBench implements AutoCloseable {

    private static final int NODES = 3;
    private static final int KEYS = 100_000;
    private static final int TURN_SECONDS = 3;
    private static final int STEP_SECONDS = 5;
    private static final int FIRST_STEPS = 12;
    private static final int IDLE_SECONDS = 15;
    private static final int ETCD_CONNECTIONS = 4;

    private static final byte[] VALUE = Feed.VALUE.toByteArray();

    /** The load that clients generate until it is stopped. */
    private static final class Load {
        private final boolean put;
        private final AtomicLong answered = new AtomicLong();
        private volatile boolean stopped;

        Load(boolean put) {
            this.put = put;
        }
    }

    /** Starts a client of the node at a port. */
    private interface Starter {
        void start(int port, Load load);
    }

    private final Grpc grpc = new Grpc(ETCD_CONNECTIONS, 100);
    private final Servers programs = new Servers();
    private final List<Integer> staves = new ArrayList<>();
    private final List<Integer> etcds = new ArrayList<>();
    private final List<Process> nodes = new ArrayList<>();
    private final int turns;

    private ClusterBench(int turns) throws IOException {
        this.turns = turns;
    }

    /** Runs the benchmark and prints a table. The optional argument is the number of rounds. */
    static void run(List<String> words) throws Exception {
        Servers.require("etcd");
        try (ClusterBench bench = new ClusterBench(words.isEmpty() ? 5 : Integer.parseInt(words.get(0)))) {
            bench.startStaves();
            bench.firstMinute();
            bench.startEtcds();
            System.out.println("| work | Stave, k/s | etcd, k/s | Stave / etcd |\n|---|--:|--:|--:|");
            for (int clients : new int[] {1, 64, 256}) {
                bench.compare(true, clients);
            }
            bench.compare(false, 64);
            bench.idle();
        }
    }

    private void startStaves() throws Exception {
        Path first = Path.of(programs.directory("node-0"));
        String word = ClusterBootstrap.create(first, "127.0.0.1:" + Servers.freePort());
        for (int i = 0; i < NODES; i++) {
            int port = Servers.freePort();
            List<String> command = new ArrayList<>(List.of(
                    "serve", "--data", programs.directory("node-" + i), "--http-port", "0", "--redis-port", "" + port));
            if (i > 0) {
                command.addAll(List.of("--join", word));
            }
            nodes.add(programs.startStave(command.toArray(String[]::new)));
            staves.add(port);
        }
        try (ClusterClient cluster = new ClusterClient(first)) {
            while (!isWhole(cluster) || !staves.stream().allMatch(ClusterBench::takesPuts)) {
                TimeUnit.MILLISECONDS.sleep(100);
            }
        }
    }

    /** Shows the cost of a put during JIT compilation, which also warms up the nodes. */
    private void firstMinute() throws InterruptedException {
        System.out.println("| until second | puts, k/s | CPU time of all nodes, ms per put |\n|--:|--:|--:|");
        for (int step = 1; step <= FIRST_STEPS; step++) {
            long before = Servers.processorNanos(nodes);
            double rate = measure(staves, this::stave, true, 64, STEP_SECONDS);
            double millis = (Servers.processorNanos(nodes) - before) / 1e6 / (rate * STEP_SECONDS);
            System.out.printf(Locale.ROOT, "| %d | %.1f | %.2f |%n", step * STEP_SECONDS, rate / 1_000, millis);
        }
        System.out.println();
    }

    private void idle() throws InterruptedException {
        TimeUnit.SECONDS.sleep(IDLE_SECONDS); // let merges and JIT compilation finish
        long before = Servers.processorNanos(nodes);
        TimeUnit.SECONDS.sleep(IDLE_SECONDS);
        double share = (Servers.processorNanos(nodes) - before) / 1e9 / NODES / IDLE_SECONDS;
        System.out.printf(Locale.ROOT, "%nEach idle Stave node uses %.1f%% of a CPU.%n", 100 * share);
    }

    private static boolean takesPuts(int port) {
        try (Jedis jedis = new Jedis("127.0.0.1", port)) {
            return jedis.set("first", "put") != null;
        } catch (JedisException e) {
            return false; // it is still joining
        }
    }

    private static boolean isWhole(ClusterClient cluster) {
        try {
            List<MemberState> members = cluster.members();
            return members.size() == NODES && members.stream().allMatch(MemberState::answers);
        } catch (ServiceException e) {
            return false; // the first node is not up yet
        }
    }

    private void startEtcds() throws Exception {
        List<Integer> peers = new ArrayList<>();
        for (int i = 0; i < NODES; i++) {
            peers.add(Servers.freePort());
            etcds.add(Servers.freePort());
        }
        for (int i = 0; i < NODES; i++) {
            Process unused = programs.startEtcd(i, etcds.get(i), peers);
        }
        TimeUnit.SECONDS.sleep(5); // they elect a leader within two seconds
    }

    private void compare(boolean put, int clients) throws Exception {
        double[] ours = new double[turns];
        double[] theirs = new double[turns];
        double unusedWarmUp = measure(staves, this::stave, put, clients, 2 * STEP_SECONDS);
        double unusedToo = measure(etcds, this::etcd, put, clients, TURN_SECONDS);
        for (int turn = 0; turn < turns; turn++) {
            ours[turn] = turn(staves, this::stave, put, clients);
            theirs[turn] = turn(etcds, this::etcd, put, clients);
        }
        double[] ratios = new double[turns];
        for (int turn = 0; turn < turns; turn++) {
            ratios[turn] = ours[turn] / theirs[turn];
        }
        System.out.printf(
                Locale.ROOT,
                "| %s, %d client%s | %.2f | %.2f | %.2f |%n",
                put ? "put of 100 B" : "linearizable get",
                clients,
                clients == 1 ? "" : "s",
                ServerBench.median(ours) / 1_000,
                ServerBench.median(theirs) / 1_000,
                ServerBench.median(ratios));
    }

    /** A single client spends equal time on each node, so that it does not matter which one leads. */
    private double turn(List<Integer> ports, Starter client, boolean put, int clients) throws InterruptedException {
        if (clients > 1) {
            return measure(ports, client, put, clients, TURN_SECONDS);
        }
        double sum = 0;
        for (int port : ports) {
            sum += measure(List.of(port), client, put, 1, TURN_SECONDS / NODES);
        }
        return sum / NODES;
    }

    /** Returns completed requests per second. */
    private double measure(List<Integer> ports, Starter client, boolean put, int clients, int seconds)
            throws InterruptedException {
        Load load = new Load(put);
        for (int i = 0; i < clients; i++) {
            client.start(ports.get(i % ports.size()), load);
        }
        long before = load.answered.get();
        long began = System.nanoTime();
        TimeUnit.SECONDS.sleep(seconds);
        double rate = (load.answered.get() - before) * 1e9 / (System.nanoTime() - began);
        load.stopped = true;
        if (rate == 0) {
            throw new IllegalStateException("no request completed");
        }
        return rate;
    }

    private static String key(Random random) {
        return String.format(Locale.ROOT, "key:%012d", random.nextInt(KEYS));
    }

    private void stave(int port, Load load) {
        Thread client = new Thread(() -> {
            try (Jedis jedis = new Jedis("127.0.0.1", port)) {
                Random random = new Random();
                while (!load.stopped) {
                    byte[] key = key(random).getBytes(StandardCharsets.US_ASCII);
                    Object unused = load.put ? jedis.set(key, VALUE) : jedis.get(key);
                    long unusedCount = load.answered.incrementAndGet();
                }
            }
        });
        client.start();
    }

    private void etcd(int port, Load load) {
        callEtcd(new EtcdFeed(port), new Random(), load);
    }

    private void callEtcd(EtcdFeed etcd, Random random, Load load) {
        ByteString key = ByteString.copyFromUtf8(key(random));
        Future<?> answer = load.put ? etcd.put(grpc, key) : etcd.get(grpc, key);
        var unused = answer.onComplete(
                result -> {
                    long unusedCount = load.answered.incrementAndGet();
                    if (!load.stopped) {
                        callEtcd(etcd, random, load);
                    }
                },
                failure -> System.err.println("etcd client failed: " + failure));
    }

    @Override
    public void close() throws Exception {
        grpc.close();
        programs.close();
    }
}
