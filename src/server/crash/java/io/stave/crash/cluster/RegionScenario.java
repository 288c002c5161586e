package io.stave.crash.cluster;

import io.stave.crash.support.Namespace;
import io.stave.crash.support.ServerConnection;
import io.stave.crash.support.ServerConnection.Response;
import io.stave.crash.support.TestNetwork;
import io.stave.crashtest.runner.Jvm;
import io.stave.crashtest.runner.Scratch;
import io.stave.server.Main;
import io.stave.server.cluster.ClusterBootstrap;
import io.stave.server.cluster.ClusterClient;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.service.MemberState;
import io.stave.server.service.ServiceException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Runs three nodes in one region and two in another, 40 ms apart, and partitions the first region while clients write
 * to it. The second takes over, and then the first returns. Runs in a {@link Namespace#MACHINE} and takes a directory
 * as its argument.
 */
public final class RegionScenario {

    private static final int NODES = 5;
    private static final List<Integer> US = List.of(0, 1, 2);
    private static final List<Integer> EU = List.of(3, 4);
    private static final int DELAY_MILLIS = 40;
    private static final Duration TIMEOUT = Duration.ofMinutes(3);
    private static final Pattern VERSION = Pattern.compile("\"version\":(\\d+)");

    private final Path directory;
    private final TestNetwork network = TestNetwork.isolated(NODES);
    private final List<@Nullable Jvm> nodes = new ArrayList<>();

    /** The written keys and when each was acknowledged. */
    private final Map<Integer, Long> written = new ConcurrentSkipListMap<>();

    private final AtomicInteger failed = new AtomicInteger();
    private volatile long highest;
    private volatile boolean over;

    private RegionScenario(Path directory) throws IOException {
        this.directory = directory;
    }

    /** Exits with 0 on success. */
    public static void main(String[] arguments) {
        int exit = 1;
        try {
            new RegionScenario(Path.of(arguments[0])).run();
            exit = 0;
        } catch (Throwable e) {
            e.printStackTrace(System.out);
        }
        System.exit(exit);
    }

    private Path data(int node) {
        return directory.resolve("node" + node);
    }

    private Jvm start(int node) throws IOException {
        List<String> arguments =
                new ArrayList<>(List.of("serve", "--data", data(node).toString()));
        arguments.addAll(List.of("--host", network.address(node), "--insecure"));
        arguments.addAll(List.of("--region", US.contains(node) ? "us" : "eu"));
        if (!NodeDirectory.isNode(data(node))) {
            try (ClusterClient client = new ClusterClient(data(node == 0 ? 3 : 0))) {
                arguments.addAll(List.of("--join", client.invite()));
            }
        }
        return Jvm.start(network.enter(node), Main.class, List.of(), arguments);
    }

    private static void until(String what, Callable<Boolean> condition) throws Exception {
        until(TIMEOUT, what, condition);
    }

    /** Waits for a condition and prints how long it took. */
    static void until(Duration timeout, String what, Callable<Boolean> condition) throws Exception {
        long start = System.nanoTime();
        while (!condition.call()) {
            if (System.nanoTime() - start > timeout.toNanos()) {
                throw new AssertionError("timed out waiting until " + what);
            }
            TimeUnit.MILLISECONDS.sleep(50);
        }
        System.out.println(what + ": " + (System.nanoTime() - start) / 1_000_000 + " ms");
    }

    private ServerConnection connect(int node) throws IOException {
        return new ServerConnection(new InetSocketAddress(network.address(node), 7379), true, 15_000);
    }

    private Response send(int node, String request) throws IOException {
        try (ServerConnection connection = connect(node)) {
            return connection.call(new ServerConnection.Request(request + " HTTP/1.1\r\nHost: localhost\r\n\r\n"));
        }
    }

    private boolean isReady(int node) {
        try {
            return send(node, "GET /readyz").status() == 200;
        } catch (IOException e) {
            return false;
        }
    }

    private long put(ServerConnection connection, String key) throws IOException {
        Response response = connection.call(connection.put(key, new byte[100], Long.MAX_VALUE, false));
        Matcher version = VERSION.matcher(response.text());
        if (!response.isDone() || !version.find()) {
            throw new IOException("status " + response.status());
        }
        return Long.parseLong(version.group(1));
    }

    /** Retries a write during leader changes. */
    private long put(int node, String key) throws Exception {
        long[] version = {0};
        until("'" + key + "' is written", () -> {
            try (ServerConnection connection = connect(node)) {
                version[0] = put(connection, key);
                return true;
            } catch (IOException e) {
                return false;
            }
        });
        return version[0];
    }

    /** Writes consecutive keys to a node until the scenario ends. */
    private void write(int node) {
        for (int key = node; !over; key += NODES) {
            try (ServerConnection connection = connect(node)) {
                for (; !over; key += NODES) {
                    long version = put(connection, "key" + key);
                    written.put(key, System.nanoTime());
                    synchronized (this) {
                        highest = Math.max(highest, version);
                    }
                }
            } catch (IOException e) {
                System.out.println("a write to node " + node + " has failed: " + e);
                failed.incrementAndGet();
            }
        }
    }

    private long term() throws IOException {
        try (ClusterClient client = new ClusterClient(data(0))) {
            return client.members().stream().mapToLong(MemberState::term).max().orElseThrow();
        }
    }

    /** Whether a write has reached all nodes, which implies that all earlier writes have. */
    private boolean reachesAll() {
        try (ServerConnection connection = connect(0)) {
            return connection
                            .call(ServerConnection.Request.http("PUT", "mark", "x", "X-Consistency-Level: all"))
                            .status()
                    == 200;
        } catch (IOException e) {
            return false;
        }
    }

    /** The longest gap between acknowledged writes since the given time, in milliseconds. */
    private long longestPause(long since) {
        long[] times = written.values().stream()
                .mapToLong(time -> time - since)
                .filter(time -> time >= 0)
                .sorted()
                .toArray();
        return IntStream.range(1, times.length)
                        .mapToLong(i -> times[i] - times[i - 1])
                        .max()
                        .orElse(0)
                / 1_000_000;
    }

    /** The median read latency of a node, in microseconds. */
    private long measure(int node, String level) throws IOException {
        try (ServerConnection connection = connect(node)) {
            return IntStream.range(0, 21)
                    .mapToLong(i -> {
                        long start = System.nanoTime();
                        try {
                            Response unused = connection.call(new ServerConnection.Request(
                                    "GET /kv/first HTTP/1.1\r\nHost: localhost\r\nX-Consistency-Level: " + level
                                            + "\r\n\r\n"));
                        } catch (IOException e) {
                            throw new AssertionError(e);
                        }
                        return (System.nanoTime() - start) / 1_000;
                    })
                    .sorted()
                    .toArray()[10];
        }
    }

    /** Runs a {@code stave cluster} command on a node and returns its output. */
    private String stave(int node, String... words) throws IOException, InterruptedException {
        List<String> arguments = new ArrayList<>(List.of("cluster"));
        arguments.addAll(List.of(words));
        arguments.addAll(List.of("--data", data(node).toString()));
        try (Jvm command = Jvm.start(network.enter(node), Main.class, List.of(), arguments)) {
            int exit = command.join(TIMEOUT);
            System.out.println(String.join(" ", arguments) + " exited with " + exit + ":\n" + command.output());
            return command.output();
        }
    }

    private boolean votes(int asked, List<Integer> voters, int count) throws IOException {
        try (ClusterClient client = new ClusterClient(data(asked))) {
            List<String> names = voters.stream()
                    .map(node -> network.address(node) + ":" + ClusterBootstrap.PORT)
                    .toList();
            List<MemberState> members = client.members();
            return members.size() == count
                    && members.stream().allMatch(member -> member.votes() == names.contains(member.node()))
                    && members.stream().anyMatch(MemberState::leads);
        } catch (ServiceException e) {
            return false;
        }
    }

    /** Returns whether this machine supports injecting latency. */
    private boolean delay() {
        try {
            for (int far : EU) {
                network.delay(far, US, DELAY_MILLIS);
            }
            return true;
        } catch (IOException e) {
            System.out.println("SKIPPED: a delay between the regions, because " + e.getMessage());
            return false;
        }
    }

    private void run() throws Exception {
        Path first = Files.createDirectories(data(0));
        String unused = ClusterBootstrap.create(first, network.address(0) + ":" + ClusterBootstrap.PORT);
        boolean isFar = delay();
        for (int node = 0; node < NODES; node++) {
            int started = node;
            nodes.add(start(node));
            until("node " + node + " is ready", () -> isReady(started));
        }
        until("the nodes in us are voters", () -> votes(0, US, NODES));
        check(put(0, "first") < put(3, "first"), "versions increase");
        String unusedStatus = stave(3, "status");
        long atOne = measure(3, "one");
        long atQuorum = measure(3, "quorum");
        System.out.println("a read in eu takes " + atOne + " us at 'one', and " + atQuorum + " at 'quorum'");
        check(
                !isFar || atQuorum > DELAY_MILLIS * 1_000 && atOne < DELAY_MILLIS * 1_000,
                "a read at 'one' avoids the cross-region round trip");

        List<Thread> clients =
                US.stream().map(node -> new Thread(() -> write(node))).toList();
        long term = term();
        clients.forEach(Thread::start);
        until("clients write", () -> written.size() > 2_000);
        for (String region : List.of("eu", "us")) {
            long start = System.nanoTime();
            until(region + " votes", () -> stave(3, "primary", region).contains("vote and lead"));
            System.out.println("that took " + (System.nanoTime() - start) / 1_000_000
                    + " ms, and the longest time without a" + " write " + longestPause(start) + " ms");
        }
        // Each change takes one term. An extra election, after the machine stalls, may leave a write unanswered.
        boolean allResponded = failed.get() == 0;
        until("each write has a response", () -> allResponded || term() > term + 2);
        Set<Integer> arrived = Set.copyOf(written.keySet());
        until("a write reaches all nodes", this::reachesAll);
        for (int far : EU) {
            for (int near : US) {
                network.cut(far, near);
                network.cut(near, far);
            }
        }
        long cut = System.nanoTime();
        int before = written.size();
        until("us continues alone", () -> written.size() > before + 500);
        over = true;
        for (Thread client : clients) {
            client.join();
        }
        failOver(cut, arrived);
        failBack();
        nodes.forEach(Jvm::close);
        network.close();
    }

    private static void check(boolean holds, String what) {
        if (!holds) {
            throw new AssertionError("check failed: " + what);
        }
    }

    private void failOver(long cut, Set<Integer> arrived) throws Exception {
        until("eu reports that there is no leader", () -> stave(3, "recover").contains("Nothing was done"));
        until("eu has recovered", () -> stave(3, "recover", "--confirm").contains("The cluster has recovered"));
        until("the nodes in eu are voters", () -> votes(4, EU, EU.size()));
        check(put(4, "after") > highest, "new versions exceed all those assigned in us");
        try (ServerConnection connection = connect(4)) {
            int lost = 0;
            long last = 0;
            for (Map.Entry<Integer, Long> one : written.entrySet()) {
                Response found = connection.call(connection.get("key" + one.getKey()));
                long earlier = (cut - one.getValue()) / 1_000_000;
                if (found.isNothing()) {
                    check(!arrived.contains(one.getKey()), "replicated writes are present");
                    lost++;
                    last = Math.max(last, earlier);
                }
            }
            System.out.println(lost + " of " + written.size() + " writes are lost, the first of them acknowledged "
                    + last + " ms before the cut");
            check(lost > 0, "writes made after the partition are lost");
        }
    }

    /** The nodes in "us" kept running, and one of them is still their leader. */
    private void failBack() throws Exception {
        until("us is ready, unaware of the recovery", () -> isReady(0));
        for (int node = 0; node < NODES; node++) {
            network.heal(node);
        }
        for (int node : US) {
            until(
                    "node " + node + " stays out",
                    () -> send(node, "GET /kv/first").status() == 503);
            Jvm process = nodes.get(node);
            until(
                    "the node logs the reason",
                    () -> process.output().contains("the cluster was recovered without this node"));
        }
        try (ServerConnection connection = connect(3)) {
            check(connection.call(connection.get("after")).isDone(), "eu has kept its data");
        }
        long unused = put(3, "later");
        nodes.get(0).close();
        Scratch.deleteAll(data(0));
        nodes.set(0, start(0));
        until("node 0 is back", () -> isReady(0) && votes(3, EU, EU.size() + 1));
        check(send(0, "GET /kv/later").value() != null, "the rejoined node has the writes that it missed");
    }
}
