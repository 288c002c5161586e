package io.stave.crash.cluster;

import io.stave.crash.support.Namespace;
import io.stave.crash.support.ServerConnection;
import io.stave.crash.support.TestNetwork;
import io.stave.crash.support.Volume;
import io.stave.crashtest.runner.Jvm;
import io.stave.crashtest.runner.Rule;
import io.stave.server.Main;
import io.stave.server.access.AccessControl;
import io.stave.server.access.Grant;
import io.stave.server.access.Grant.Right;
import io.stave.server.cluster.ClusterBootstrap;
import io.stave.server.cluster.ClusterClient;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.service.ServiceException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A cluster of server processes with fault injection. {@link #heal} undoes all faults. */
final class TestCluster implements AutoCloseable {

    /** Longer than anything that a cluster does automatically. */
    static final Duration TIMEOUT = Duration.ofSeconds(Integer.getInteger("stave.crash.patience", 120));

    /** Numbered from 0. */
    static final int NODES = 3;

    /** Includes the nodes that run only during certain faults. */
    static final int MAX_NODES = 5;

    static final int NO_NODE = -1;

    private static final int HTTP = 7379;
    private static final int REDIS = 6379;
    private static final String READY = "  redis-cli";

    /** Matches a node's own entry, which comes first in its status. */
    private static final Pattern LEADS = Pattern.compile("\"cluster\":\\[\\{[^}]*\"leads\":true");

    private static final long VOLUME_BYTES = 1L << 30;

    /** After this many writes, all nodes have exchanged their log positions. */
    private static final int WRITES_AFTER_COPY = 60;

    /** The actions on nodes, counted for the report. */
    enum NodeEvent {
        KILL,
        PAUSE,
        STOP,
        POWER_CUT,
        WIPE,
        DAMAGE,
        REMOVE,
        BACKUP,
        BACKUP_OF_SHARDS,
        UPLOAD,
        CUT_LINK,
        SLOW_LINK,
        FULL_DISK,
        SWITCH,
        SPLIT_SHARD,
        UPGRADE,
        TOKEN
    }

    private final TestNetwork network;
    private final List<String> options;
    private final List<TestNode> nodes = new ArrayList<>();
    private @Nullable ClusterClients clients;

    /** The nodes that should be running. */
    private final SortedSet<Integer> members = new ConcurrentSkipListSet<>(List.of(0, 1, 2));

    /** The node that has lost data, or {@link #NO_NODE}. */
    private volatile int nodeWithDataLoss = NO_NODE;

    private volatile boolean neededIntervention;

    /** A token with all rights, or an empty string if none is needed. */
    private String token = "";

    private volatile long calmSince = System.nanoTime();

    final StepMonitor steps = new StepMonitor(nodes);
    final ClusterOperator operator = new ClusterOperator(this);
    final Probes probes = new Probes(this);
    final Tokens tokens = new Tokens(this);
    private final Map<NodeEvent, Integer> events = new ConcurrentSkipListMap<>();

    /**
     * Creates the hosts.
     *
     * @param isolated whether this process runs in a {@link Namespace#MACHINE}
     * @param options the nodes' JVM options
     * @param release the class path of the release that the nodes start with
     */
    TestCluster(Path scratch, boolean isolated, List<String> options, String release)
            throws IOException, InterruptedException {
        this.network = isolated ? TestNetwork.isolated(MAX_NODES) : TestNetwork.loopback();
        this.options = options;
        for (int i = 0; i < MAX_NODES; i++) {
            Path directory = Files.createDirectories(scratch.resolve("node" + i));
            Files.createDirectory(directory.resolve("switches"));
            Volume volume = isolated ? Volume.formatUnsafe("ext4", directory, VOLUME_BYTES) : null;
            nodes.add(new TestNode(directory, volume, release));
        }
    }

    /**
     * Bootstraps and starts the cluster.
     *
     * @param guarded whether clients need a {@link #token}
     */
    void found(boolean guarded) throws IOException, InterruptedException {
        Path first = Files.createDirectories(nodes.get(0).data());
        String unused = ClusterBootstrap.create(first, name(0));
        if (guarded) {
            token = new AccessControl(first).create(new Grant("clients", Right.ADMIN, null));
        }
        start(0);
        nodes.get(0).process.await(READY);
        awaitWhole(() -> true);
    }

    String token() {
        return token;
    }

    /** Waits until all nodes are members and report ready. */
    void awaitMembers() throws InterruptedException {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        for (int node : members) {
            while (!isReady(node)) {
                if (System.nanoTime() > deadline) {
                    throw new AssertionError("node " + node + " did not become ready\n" + output());
                }
                TimeUnit.MILLISECONDS.sleep(50);
            }
        }
    }

    /** Whether a node is a member and reports ready. */
    boolean isReady(int node) {
        return !ask(node, "/readyz").isEmpty();
    }

    /** Returns a node's response to an HTTP GET, or an empty string if it does not respond. */
    private String ask(int node, String path) {
        return ask(node, "GET", path);
    }

    String ask(int node, String method, String path) {
        try (ServerConnection connection =
                new ServerConnection(http().get(node), true, 5_000).logIn(path.equals("/readyz") ? "" : token)) {
            String head = method + " " + path + " HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n";
            byte[] output = connection.call(new ServerConnection.Request(head)).value();
            return output == null ? "" : new String(output, StandardCharsets.UTF_8);
        } catch (IOException e) {
            return "";
        }
    }

    /** Waits until all nodes have a key. */
    void awaitKey(String key) throws InterruptedException {
        for (int i = 0; i < NODES; i++) {
            int node = i;
            await(() -> ask(node, "/api/v1/keys/" + key).contains("\"version\""));
        }
    }

    void await(BooleanSupplier condition) throws InterruptedException {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (!condition.getAsBoolean()) {
            if (System.nanoTime() > deadline) {
                throw new AssertionError("timed out waiting for a condition\n" + operator.describeState() + output());
            }
            TimeUnit.MILLISECONDS.sleep(50);
        }
    }

    /** Starts a period of faults. Until {@link #endFaults}, no progress is required. */
    void beginFaults() {
        calmSince = Long.MAX_VALUE;
    }

    /** Ends the period of faults. */
    void endFaults() {
        calmSince = System.nanoTime();
    }

    /** Whether an action that started at the given {@link System#nanoTime} should have finished by now. */
    boolean isOverdue(long begun) {
        long calm = calmSince;
        return calm != Long.MAX_VALUE && System.nanoTime() - Math.max(begun, calm) > TIMEOUT.toNanos();
    }

    /** Sets the clients that {@link #awaitWrite} observes. */
    void clients(ClusterClients writers) {
        clients = writers;
    }

    /** Waits for an acknowledged write that started after this call. */
    void awaitWrite() throws InterruptedException {
        if (!clients.awaitWrite(System.nanoTime(), TIMEOUT.toMillis())) {
            throw new AssertionError("no write was acknowledged for " + TIMEOUT.toSeconds() + " s");
        }
    }

    /** Waits until {@code count} more writes are acknowledged. */
    void awaitWrites(int count) throws InterruptedException {
        long enough = clients.writes.get() + count;
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (clients.writes.get() < enough) {
            if (System.nanoTime() > deadline) {
                throw new AssertionError("too few writes were acknowledged");
            }
            TimeUnit.MILLISECONDS.sleep(5);
        }
    }

    List<InetSocketAddress> http() {
        return addresses(HTTP);
    }

    List<InetSocketAddress> redis() {
        return addresses(REDIS);
    }

    private List<InetSocketAddress> addresses(int port) {
        return IntStream.range(0, MAX_NODES)
                .mapToObj(node -> new InetSocketAddress(network.address(node), port))
                .toList();
    }

    Map<NodeEvent, Integer> events() {
        return events;
    }

    TestNode node(int which) {
        return nodes.get(which);
    }

    /** Counts an event for the report. */
    void recordEvent(NodeEvent event) {
        events.merge(event, 1, Integer::sum);
    }

    private TestNode recordEvent(NodeEvent event, int node) {
        recordEvent(event);
        return nodes.get(node);
    }

    /** Whether every node has had a replica of all data so far. */
    boolean isFullyReplicated() {
        return !events.containsKey(NodeEvent.SPLIT_SHARD)
                || nodes.get(NODES).process == null && nodes.stream().allMatch(node -> node.losses.get() == 0);
    }

    /** The nodes that should be running. */
    SortedSet<Integer> members() {
        return members;
    }

    /** Adds a node to those that run and that clients use. */
    void add(int node) {
        if (!members.contains(node)) {
            upgrade(node); // By the time it asks to join, the cluster may no longer accept an earlier release.
        }
        members.add(node);
        clients.nodes(members);
    }

    /** Removes a node from those that should be running. */
    void forget(int node) {
        members.remove(node);
        clients.nodes(members);
    }

    /** The node that currently claims to be leader, or {@code otherwise}. */
    int leaderNow(int otherwise) {
        return members.stream().filter(this::leads).findFirst().orElse(otherwise);
    }

    private boolean leads(int node) {
        return nodes.get(node).runs()
                && LEADS.matcher(ask(node, "/api/v1/status")).find();
    }

    /** Waits for a leader and returns it. */
    int leader() throws InterruptedException {
        return awaitLeaderOtherThan(-1);
    }

    int awaitLeaderOtherThan(int former) throws InterruptedException {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (System.nanoTime() < deadline) {
            for (int i : members) {
                if (i != former && leads(i)) {
                    return i;
                }
            }
            TimeUnit.MILLISECONDS.sleep(20);
        }
        throw new AssertionError("no leader other than node " + former + "\n" + output());
    }

    void kill(int... which) throws InterruptedException {
        for (int i : which) {
            TestNode node = recordEvent(NodeEvent.KILL, i);
            if (node.process != null) {
                int unused = node.process.kill();
            }
        }
    }

    /** Sends SIGTERM and waits for a clean exit. */
    void stop(int which) throws IOException, InterruptedException {
        TestNode node = recordEvent(NodeEvent.STOP, which);
        node.process.terminate();
        int exit = node.process.join(TIMEOUT);
        if (exit != 0) {
            throw new AssertionError("Exit " + exit + " after SIGTERM:\n" + node.process.output());
        }
    }

    /** Switches a node to the release under test at its next start. */
    void upgrade(int which) {
        if (isOld(which)) {
            recordEvent(NodeEvent.UPGRADE, which).classPath = System.getProperty("java.class.path");
        }
    }

    /** Whether a node runs an earlier release. */
    boolean isOld(int which) {
        return isOld(nodes.get(which).classPath);
    }

    /** Whether a class path holds an earlier release. A seeded bug only prepends a class to the release under test. */
    static boolean isOld(String classPath) {
        return !classPath.endsWith(System.getProperty("java.class.path"));
    }

    /** Starts a stopped node, if possible. */
    void startAgain(int which) {
        try {
            if (members.contains(which) && !nodes.get(which).isLost) {
                start(which);
            }
        } catch (IOException | ServiceException e) {
            // It needs to join, but no other node is running to invite it.
        }
    }

    /**
     * Whether a node may lose its data, which requires that no other node has lost any since the cluster was last
     * healthy. Data lost by a majority is unrecoverable.
     */
    boolean allowDataLoss(int which) {
        if (nodes.get(which).isLeaving) {
            return false;
        }
        if (nodeWithDataLoss == NO_NODE) {
            nodeWithDataLoss = which;
        }
        return nodeWithDataLoss == which;
    }

    /** Records that a stopped node has lost the data that only it had. */
    void recordDataLoss(int which) {
        nodes.get(which).losses.incrementAndGet();
        clients.plain().loseHandedOff(which);
    }

    /** Rolls a stopped node back to its copy. */
    void putBack(int which) throws IOException {
        recordDataLoss(which);
        nodes.get(which).putBack();
    }

    /** The node that has lost data since the cluster was last healthy, or {@link #NO_NODE}. */
    int nodeWithDataLoss() {
        return nodeWithDataLoss;
    }

    /** Loses all nodes but one, at a moment when the survivor has every acknowledged write. */
    void loseAllBut(int survivor) throws IOException, InterruptedException {
        clients.loseMajority(() -> {
            probes.awaitEqual();
            for (int other : members) {
                if (other != survivor) {
                    lose(other);
                }
            }
        });
    }

    /** Stops a node and copies its data. */
    void copy(int which) throws IOException, InterruptedException {
        stop(which);
        nodes.get(which).copy();
        heal();
        awaitWrites(WRITES_AFTER_COPY);
    }

    /** Deletes all data of a stopped node. */
    void wipe(int which) throws IOException {
        recordDataLoss(which);
        recordEvent(NodeEvent.WIPE, which).wipe();
    }

    /** Flips a bit in a file of a stopped node. */
    void damage(int which, SplittableRandom random) throws IOException {
        recordEvent(NodeEvent.DAMAGE, which).damage(random);
    }

    /** Runs a backup on a node while clients write, and checks it against their responses. */
    void backUp(int which) throws IOException, InterruptedException {
        new ClusterBackup(this, clients).make(which);
    }

    /** Starts uploading a large value to a node. */
    Thread upload(int which, SplittableRandom random) {
        TestNode unused = recordEvent(NodeEvent.UPLOAD, which);
        return clients.upload(which, random);
    }

    /** Makes clients disconnect before the response and resend the request. */
    void dropResponses() {
        clients.dropResponses(true);
    }

    /** Waits until a node serves clients or has failed to start. */
    void awaitStartOrEnd(int which) throws InterruptedException {
        Jvm process = nodes.get(which).process;
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (process.isAlive() && !process.printed(READY)) {
            if (System.nanoTime() > deadline) {
                throw new AssertionError("node " + which + " neither started nor exited\n" + process.output());
            }
            TimeUnit.MILLISECONDS.sleep(20);
        }
    }

    /** Waits until a node has logged a message. Pass the current wording, and that of 0.3.0 if it differs. */
    void await(int which, String... messages) throws InterruptedException {
        Jvm process = nodes.get(which).process;
        process.await(TIMEOUT, () -> Stream.of(messages).anyMatch(process.output()::contains), messages[0]);
    }

    void pause(int which) throws IOException, InterruptedException {
        recordEvent(NodeEvent.PAUSE, which).pause();
    }

    /** Simultaneously kills some nodes and discards their unsynced data. */
    synchronized void cutPower(int... which) throws IOException, InterruptedException {
        for (int i : which) {
            // An fsync interrupted by the power cut reports success, so the node must not run afterwards.
            TestNode node = recordEvent(NodeEvent.POWER_CUT, i);
            if (node.runs()) {
                node.process.pause();
            }
        }
        for (int i : which) {
            long unused = nodes.get(i).volume.cut();
        }
        for (int i : which) {
            TestNode node = nodes.get(i);
            if (node.process != null) {
                int unused = node.process.kill();
            }
            node.volume.unmount();
            node.volume.mount();
        }
    }

    /** Drops all packets from one node to another. */
    void cut(int from, int to) throws IOException {
        TestNode unused = recordEvent(NodeEvent.CUT_LINK, from);
        network.cut(from, to);
    }

    /** Partitions some nodes from the rest, but not from each other or from the clients. */
    void isolate(Integer... some) throws IOException {
        for (int node : some) {
            for (int other = 0; other < MAX_NODES; other++) {
                if (!List.of(some).contains(other)) {
                    cut(node, other);
                    cut(other, node);
                }
            }
        }
    }

    void slowNetwork(int node, int kilobits) throws IOException {
        TestNode unused = recordEvent(NodeEvent.SLOW_LINK, node);
        network.slow(node, kilobits);
    }

    void healNetwork() throws IOException {
        for (int node = 0; node < MAX_NODES; node++) {
            network.heal(node);
        }
    }

    /** Fills a node's disk. */
    void fill(int node) throws IOException {
        recordEvent(NodeEvent.FULL_DISK, node).fill();
    }

    /** Activates a {@code cluster.btm} rule on a node; see {@link FaultSwitches}. */
    void turnOn(int node, String name, long value) throws IOException {
        recordEvent(NodeEvent.SWITCH, node).turnOn(name, value);
    }

    /** Kills a node and keeps it down until {@link #heal}. */
    void lose(int which) throws InterruptedException {
        nodes.get(which).isLost = true;
        kill(which);
    }

    /**
     * Ends all faults and starts the stopped nodes. Waits until all are members and the operator's action has finished.
     */
    void heal() throws IOException, InterruptedException {
        heal(() -> true);
    }

    /** Heals the cluster and also waits for an additional condition. */
    void heal(BooleanSupplier more) throws IOException, InterruptedException {
        healAllBut(NO_NODE);
        endFaults();
        awaitWhole(more);
        if (nodeWithDataLoss != NO_NODE && nodes.get(nodeWithDataLoss).hasBitRot) {
            // Old copies of a value are corrupt too, and the node could hit them while another node has a fault.
            kill(nodeWithDataLoss);
            wipe(nodeWithDataLoss);
            awaitWhole(more);
        }
        if (nodeWithDataLoss != NO_NODE) {
            // A rejoining node abandons the hand-offs that it accepted before it noticed its data loss.
            clients.plain().loseHandedOff(nodeWithDataLoss);
        }
        for (int node : members) {
            nodes.get(node).requireNoLoss();
        }
        nodeWithDataLoss = NO_NODE;
        neededIntervention = false;
    }

    /** Ends all faults of the network and of all nodes but one. Starts no node. */
    void healAllBut(int left) throws IOException, InterruptedException {
        healNetwork();
        if (clients != null) {
            clients.dropResponses(false);
        }
        for (int i = 0; i < MAX_NODES; i++) {
            if (i != left) {
                nodes.get(i).heal();
            }
        }
    }

    private void awaitWhole(BooleanSupplier more) throws InterruptedException {
        await(() -> {
            members.forEach(this::revive);
            return operator.isIdle()
                    && members.stream().allMatch(node -> operator.isLeaving(node) || isReady(node))
                    && more.getAsBoolean();
        });
    }

    /**
     * Starts a stopped node and follows the advice of one that has lost data. A node asks for a restart if it notices
     * the loss only while running, and for an empty directory if its own is damaged.
     */
    synchronized void revive(int which) {
        TestNode node = nodes.get(which);
        node.requireNoDifference();
        try {
            if (which == nodeWithDataLoss && node.hasLogged("empty its directory")) {
                kill(which);
                wipe(which);
                neededIntervention = true;
            } else if ((which == nodeWithDataLoss || nodeWithDataLoss == NO_NODE && node.losses.get() > 0)
                    && node.isAlive()
                    && node.hasLogged("Restart it, and it will rejoin", "Restart it: then it joins")) {
                kill(which);
                clients.plain().loseHandedOff(which);
                neededIntervention = true;
            }
        } catch (IOException | InterruptedException e) {
            throw new AssertionError("node " + which + " cannot be repaired", e);
        }
        startAgain(which);
    }

    /** Whether a node has asked for such help since the cluster was last healthy. */
    boolean neededIntervention() {
        return neededIntervention;
    }

    /** Ends all faults and starts the stopped nodes, except the lost ones. */
    synchronized void repair() throws IOException, InterruptedException {
        healNetwork();
        for (TestNode node : nodes) {
            node.resume();
        }
        members.forEach(this::startAgain);
    }

    synchronized void start(int which) throws IOException {
        TestNode node = nodes.get(which);
        if (node.isAlive()) {
            return;
        }
        List<String> arguments =
                new ArrayList<>(List.of("serve", "--data", node.data().toString()));
        arguments.addAll(List.of("--host", network.address(which), "--insecure", "--slow-millis", "1000000"));
        if (!NodeDirectory.isNode(node.data())) {
            arguments.addAll(List.of("--join", invitation(which)));
        }
        launch(which, arguments);
    }

    /** Runs a command in place of a stopped node, where it can be interrupted like a node. Returns the exit code. */
    int run(int which, String... arguments) throws IOException, InterruptedException {
        launch(which, List.of(arguments));
        return nodes.get(which).process.join(TIMEOUT);
    }

    private void launch(int which, List<String> arguments) throws IOException {
        TestNode node = nodes.get(which);
        if (node.process != null) {
            node.requireNoDifference();
            node.keepOutput();
        }
        List<String> all = new ArrayList<>(options);
        all.add("-Dstave.crash.switches=" + node.switches());
        node.started(Jvm.start(network.enter(which), node.classPath, Main.class.getName(), all, arguments));
    }

    /** Gets an invitation for a node from any other running node. */
    private String invitation(int which) throws IOException {
        try (ClusterClient client = client(which)) {
            String replaces = nodes.get(which).replaces;
            return replaces.isEmpty() || client.hasLeft(replaces)
                    ? client.invite()
                    : client.inviteReplacement(replaces);
        }
    }

    /**
     * Returns an admin client for any node but {@code notThis}. A lost node is the last choice, as it may be
     * partitioned.
     */
    ClusterClient client(int notThis) throws IOException {
        TestNode chosen = null;
        for (int which : members) {
            TestNode node = nodes.get(which);
            if (which != notThis && node.runs() && (chosen == null || chosen.isLost) && node.isMember()) {
                chosen = node;
            }
        }
        if (chosen == null) {
            throw new IOException("no other node runs");
        }
        return new ClusterClient(chosen.data());
    }

    /** A node's address in the cluster. */
    String name(int node) {
        return network.address(node) + ":" + ClusterBootstrap.PORT;
    }

    /** The output of all processes since they started. */
    String output() {
        StringBuilder text = new StringBuilder();
        for (int i = 0; i < MAX_NODES; i++) {
            TestNode node = nodes.get(i);
            text.append("node ")
                    .append(i)
                    .append(node.runs() ? "" : ", which does not run")
                    .append(":\n");
            text.append(node.process == null ? "" : node.process.output()).append('\n');
        }
        return text.toString();
    }

    /** Whether a Byteman rule has fired on any node. */
    boolean fired(String rule) {
        return nodes.stream().anyMatch(node -> node.process != null && node.process.printed(Rule.FIRED + rule));
    }

    @Override
    public void close() throws IOException {
        for (TestNode node : nodes) {
            if (node.process != null) {
                try {
                    int unused = node.process.kill();
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                }
                node.keepOutput();
            }
        }
        for (TestNode node : nodes) {
            if (node.volume != null) {
                node.volume.close();
            }
        }
        network.close();
    }
}
