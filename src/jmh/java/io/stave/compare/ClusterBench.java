package io.stave.compare;

import com.google.protobuf.ByteString;
import io.stave.server.cluster.ClusterBootstrap;
import io.stave.server.cluster.ClusterClient;
import io.stave.server.grpc.v1.GetRequest;
import io.stave.server.grpc.v1.PutRequest;
import io.stave.server.service.MemberState;
import io.stave.server.service.ServiceException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisException;

/**
 * Compares a three-node Stave cluster with a three-node etcd cluster on this machine, measured alternately. Both get
 * the same gRPC load from {@link H2load}, spread over all nodes. Traffic between Stave nodes is encrypted; traffic
 * between etcd nodes is not. The cost of JIT compilation is measured first, over the Redis protocol.
 */
final class ClusterBench implements AutoCloseable {

    private static final int NODES = 3;
    private static final int KEYS = 100_000;
    private static final int TURN_SECONDS = 6;
    private static final int STEP_SECONDS = 5;
    private static final int FIRST_STEPS = 12;
    private static final int IDLE_SECONDS = 15;
    private static final int GRPC_WARM_UP_SECONDS = 60;

    private static final byte[] VALUE = Feed.VALUE.toByteArray();

    /** The load that clients generate until it is stopped. */
    private static final class Load {
        private final AtomicLong answered = new AtomicLong();
        private volatile boolean stopped;
    }

    /** Loads some of a cluster's nodes, and returns requests per second. */
    private interface Driver {
        double measure(List<Integer> ports, boolean put, int clients, int seconds) throws Exception;
    }

    private final Grpc grpc = new Grpc(1, 1);
    private final Servers programs = new Servers();
    private final List<Integer> staves = new ArrayList<>();
    private final List<Integer> staveGrpcs = new ArrayList<>();
    private final List<Integer> etcds = new ArrayList<>();
    private final List<Process> nodes = new ArrayList<>();
    private final int turns;

    private ClusterBench(int turns) throws IOException {
        this.turns = turns;
    }

    /** Runs the benchmark and prints a table. The optional argument is the number of rounds. */
    static void run(List<String> words) throws Exception {
        Servers.require("etcd", "h2load");
        try (ClusterBench bench = new ClusterBench(words.isEmpty() ? 3 : Integer.parseInt(words.get(0)))) {
            bench.startStaves();
            bench.firstMinute();
            bench.startEtcds();
            double unusedWarmUp = bench.staveGrpc(bench.staveGrpcs, true, 64, GRPC_WARM_UP_SECONDS);
            System.out.println("| k/s | Stave | etcd | Stave / etcd |\n|---|--:|--:|--:|");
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
            staveGrpcs.add(Servers.freePort());
            List<String> command = new ArrayList<>(List.of(
                    "serve",
                    "--data",
                    programs.directory("node-" + i),
                    "--http-port",
                    "" + staveGrpcs.get(i),
                    "--redis-port",
                    "" + port));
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
            double rate = redisPuts(64, STEP_SECONDS);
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
        double[] ratios = new double[turns];
        double unusedWarmUp = staveGrpc(staveGrpcs, put, Math.max(NODES, clients), 2 * STEP_SECONDS)
                + etcd(etcds, put, Math.max(NODES, clients), TURN_SECONDS);
        for (int turn = 0; turn < turns; turn++) {
            ours[turn] = turn(staveGrpcs, this::staveGrpc, put, clients);
            theirs[turn] = turn(etcds, this::etcd, put, clients);
            ratios[turn] = ours[turn] / theirs[turn];
        }
        Arrays.sort(ratios);
        System.out.printf(
                Locale.ROOT,
                "| %s, %d client%s | %.2f | %.2f | %.2f (%.2f–%.2f) |%n",
                put ? "put" : "linearizable get",
                clients,
                clients == 1 ? "" : "s",
                ServerBench.median(ours) / 1_000,
                ServerBench.median(theirs) / 1_000,
                ServerBench.median(ratios),
                ratios[0],
                ratios[turns - 1]);
    }

    /** A single client spends equal time on each node, so that it does not matter which one leads. */
    private double turn(List<Integer> ports, Driver driver, boolean put, int clients) throws Exception {
        if (clients > 1) {
            return driver.measure(ports, put, clients, TURN_SECONDS);
        }
        double sum = 0;
        for (int port : ports) {
            sum += driver.measure(List.of(port), put, 1, TURN_SECONDS / NODES);
        }
        return sum / NODES;
    }

    private double staveGrpc(List<Integer> ports, boolean put, int clients, int seconds) throws Exception {
        Function<ByteString, ByteString> request = put
                ? key -> PutRequest.newBuilder()
                        .setKey(key)
                        .setValue(Feed.VALUE)
                        .build()
                        .toByteString()
                : key -> GetRequest.newBuilder().setKey(key).build().toByteString();
        return h2load(ports, "/stave.v1.Store/" + (put ? "Put" : "Get"), request, clients, seconds);
    }

    private double etcd(List<Integer> ports, boolean put, int clients, int seconds) throws Exception {
        Function<ByteString, ByteString> request = put ? EtcdFeed::putRequest : EtcdFeed::getRequest;
        return h2load(ports, "/etcdserverpb.KV/" + (put ? "Put" : "Range"), request, clients, seconds);
    }

    /** Each node gets its own key. The puts run first, so the gets find it. */
    private double h2load(
            List<Integer> ports, String method, Function<ByteString, ByteString> request, int clients, int seconds)
            throws Exception {
        List<H2load.Call> calls = new ArrayList<>();
        for (int port : ports) {
            ByteString message = request.apply(ByteString.copyFrom(key(port)));
            ByteString response = grpc.call(port, method, message).await();
            calls.add(new H2load.Call(port, method, message, response.size()));
        }
        return H2load.run(programs, calls, clients, seconds);
    }

    private double redisPuts(int clients, int seconds) throws InterruptedException {
        Load load = new Load();
        for (int i = 0; i < clients; i++) {
            startJedis(staves.get(i % NODES), load);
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

    private static byte[] key(int number) {
        return String.format(Locale.ROOT, "key:%012d", number).getBytes(StandardCharsets.US_ASCII);
    }

    private static void startJedis(int port, Load load) {
        Thread client = new Thread(() -> {
            try (Jedis jedis = new Jedis("127.0.0.1", port)) {
                Random random = new Random();
                while (!load.stopped) {
                    byte[] key = key(random.nextInt(KEYS));
                    Object unused = jedis.set(key, VALUE);
                    long unusedCount = load.answered.incrementAndGet();
                }
            }
        });
        client.start();
    }

    @Override
    public void close() throws Exception {
        grpc.close();
        programs.close();
    }
}
