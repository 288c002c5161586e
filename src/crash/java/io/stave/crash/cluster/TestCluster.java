package io.stave.crash.cluster;

import io.stave.crash.byteman.Rule;
import io.stave.crash.support.Jvm;
import io.stave.crash.support.Namespace;
import io.stave.crash.support.ServerConnection;
import io.stave.crash.support.TestNetwork;
import io.stave.crash.support.Volume;
import io.stave.server.Main;
import io.stave.server.cluster.ClusterBootstrap;
import io.stave.server.cluster.ClusterClient;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.service.ServiceException;
import io.stave.server.util.AccessControl;
import io.stave.server.util.Grant;
import io.stave.server.util.Grant.Right;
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

    /** Nothing that a cluster does by itself takes so long. */
    static final Duration TIMEOUT = Duration.ofSeconds(Integer.getInteger("stave.crash.patience", 120));

    /** Numbered from 0. */
    static final int NODES = 3;

    /** With those that only run while a fault wants them to. */
    static final int MAX_NODES = 5;

    static final int NO_NODE = -1;

    private static final int HTTP = 7379;
    private static final int REDIS = 6379;
    private static final String READY = "  redis-cli";

    /** In the status of a node, which names itself before the others. */
    private static final Pattern LEADS = Pattern.compile("\"cluster\":\\[\\{[^}]*\"leads\":true");

    private static final long VOLUME_BYTES = 1L << 30;

    /** By then all nodes have heard of each other how far they are. */
    private static final int WRITES_AFTER_COPY = 60;

    /** What was done to nodes, for the report. */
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
        DIVIDE,
        UPGRADE,
        TOKEN
    }

    private final TestNetwork network;
    private final List<String> options;
    private final List<TestNode> nodes = new ArrayList<>();
    private @Nullable ClusterClients clients;

    /** Those that are to run. */
    private final SortedSet<Integer> members = new ConcurrentSkipListSet<>(List.of(0, 1, 2));

    /** The one that has lost something, or {@link #NO_NODE}. */
    private volatile int spoilt = NO_NODE;

    private volatile boolean wasHelped;

    /** Allows everything; empty if none is needed. */
    private String token = "";

    private volatile long calmSince = System.nanoTime();

    final StepMonitor steps = new StepMonitor(nodes);
    final ClusterOperator operator = new ClusterOperator(this);
    final Probes probes = new Probes(this);
    final Tokens tokens = new Tokens(this);
    private final Map<NodeEvent, Integer> deeds = new ConcurrentSkipListMap<>();

    /**
     * Makes the machines.
     *
     * @param isolated whether this process runs in a {@link Namespace#MACHINE}
     * @param options of the JVMs of the nodes
     * @param release the class path of the release that the nodes begin with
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
     * Founds the cluster and starts it.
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

    /** Waits until all nodes are members, and say that they may be asked. */
    void awaitMembers() throws InterruptedException {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        for (int node : members) {
            while (!isReady(node)) {
                if (System.nanoTime() > deadline) {
                    throw new AssertionError("node " + node + " does not get ready\n" + output());
                }
                TimeUnit.MILLISECONDS.sleep(50);
            }
        }
    }

    /** Whether a node is a member, and may be asked. */
    boolean isReady(int node) {
        return !ask(node, "/readyz").isEmpty();
    }

    /** What a node says under a path of HTTP; empty if it does not answer. */
    private String ask(int node, String path) {
        return ask(node, "GET", path);
    }

    String ask(int node, String method, String path) {
        try (ServerConnection connection =
                new ServerConnection(http().get(node), true, 5_000).logIn(path.equals("/readyz") ? "" : token)) {
            String head = method + " " + path + " HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n";
            byte[] said = connection.call(new ServerConnection.Request(head)).value();
            return said == null ? "" : new String(said, StandardCharsets.UTF_8);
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
                throw new AssertionError("it does not come about\n" + operator.sees() + output());
            }
            TimeUnit.MILLISECONDS.sleep(50);
        }
    }

    /** Says that anything may go wrong until {@link #calm}, so that nothing has to come about meanwhile. */
    void disturb() {
        calmSince = Long.MAX_VALUE;
    }

    /** Says that nothing more goes wrong. */
    void calm() {
        calmSince = System.nanoTime();
    }

    /** Whether something that began at a time of {@link System#nanoTime} should be done by now. */
    boolean isOverdue(long begun) {
        long calm = calmSince;
        return calm != Long.MAX_VALUE && System.nanoTime() - Math.max(begun, calm) > TIMEOUT.toNanos();
    }

    /** Names those who write, so that {@link #awaitWrite} can ask them. */
    void clients(ClusterClients writers) {
        clients = writers;
    }

    /** Waits until a write is acknowledged that begins after this call. */
    void awaitWrite() throws InterruptedException {
        if (!clients.awaitWrite(System.nanoTime(), TIMEOUT.toMillis())) {
            throw new AssertionError("no write was acknowledged for " + TIMEOUT.toSeconds() + " s");
        }
    }

    /** Waits until so many writes were acknowledged. */
    void awaitWrites(int count) throws InterruptedException {
        long enough = clients.writes.get() + count;
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (clients.writes.get() < enough) {
            if (System.nanoTime() > deadline) {
                throw new AssertionError("hardly any write is acknowledged");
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

    Map<NodeEvent, Integer> deeds() {
        return deeds;
    }

    TestNode node(int which) {
        return nodes.get(which);
    }

    /** Notes that something is done. */
    void did(NodeEvent deed) {
        deeds.merge(deed, 1, Integer::sum);
    }

    private TestNode did(NodeEvent deed, int node) {
        did(deed);
        return nodes.get(node);
    }

    /** Whether each node has had a replica of all data so far. */
    boolean hasAllEverywhere() {
        return !deeds.containsKey(NodeEvent.DIVIDE)
                || nodes.get(NODES).process == null && nodes.stream().allMatch(node -> node.losses.get() == 0);
    }

    /** The nodes that are to run. */
    SortedSet<Integer> members() {
        return members;
    }

    /** Has a node run from now on, and clients speak to it. */
    void add(int node) {
        if (!members.contains(node)) {
            upgrade(node); // An earlier release may be too late to join by the time that it asks.
        }
        members.add(node);
        clients.nodes(members);
    }

    /** Has a node run no more. */
    void forget(int node) {
        members.remove(node);
        clients.nodes(members);
    }

    /** The node that says now that it leads, or another one. */
    int leaderNow(int otherwise) {
        return members.stream().filter(this::leads).findFirst().orElse(otherwise);
    }

    private boolean leads(int node) {
        return nodes.get(node).runs()
                && LEADS.matcher(ask(node, "/api/v1/status")).find();
    }

    /** The node that leads; waits until one does. */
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
        throw new AssertionError("no node leads, or still node " + former + "\n" + output());
    }

    void kill(int... which) throws InterruptedException {
        for (int i : which) {
            TestNode node = did(NodeEvent.KILL, i);
            if (node.process != null) {
                int unused = node.process.kill();
            }
        }
    }

    /** SIGTERM; waits for a good end. */
    void stop(int which) throws IOException, InterruptedException {
        TestNode node = did(NodeEvent.STOP, which);
        node.process.terminate();
        int exit = node.process.join(TIMEOUT);
        if (exit != 0) {
            throw new AssertionError("Exit " + exit + " after SIGTERM:\n" + node.process.output());
        }
    }

    /** Has a node run the release that is tested, from its next start on. */
    void upgrade(int which) {
        if (isOld(which)) {
            did(NodeEvent.UPGRADE, which).classPath = System.getProperty("java.class.path");
        }
    }

    /** Whether a node runs an earlier release. */
    boolean isOld(int which) {
        return isOld(nodes.get(which).classPath);
    }

    /** Whether a class path has an earlier release. The class with a seeded bug only stands before the tested one. */
    static boolean isOld(String classPath) {
        return !classPath.endsWith(System.getProperty("java.class.path"));
    }

    /** Starts a node that does not run, if it can be. */
    void startAgain(int which) {
        try {
            if (members.contains(which) && !nodes.get(which).isLost) {
                start(which);
            }
        } catch (IOException | ServiceException e) {
            // It is to join, and no other node runs that could invite it.
        }
    }

    /**
     * Whether a node may lose what it has, because no other one has lost something since all were well. What most of
     * the nodes have forgotten is gone.
     */
    boolean spoil(int which) {
        if (nodes.get(which).isLeaving) {
            return false;
        }
        if (spoilt == NO_NODE) {
            spoilt = which;
        }
        return spoilt == which;
    }

    /** Notes that a node which does not run has lost what it alone had. */
    void hasForgotten(int which) {
        nodes.get(which).losses.incrementAndGet();
        clients.plain().loseHandedOff(which);
    }

    /** Has a node go back to its copy; it does not run. */
    void putBack(int which) throws IOException {
        hasForgotten(which);
        nodes.get(which).putBack();
    }

    /** The node that has lost something since all were well, or {@link #NO_NODE}. */
    int spoilt() {
        return spoilt;
    }

    /** Has all nodes but one be lost, at a moment when that one has all that clients were told. */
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

    /** Has a node keep a copy of all that it has; it stops for that. */
    void copy(int which) throws IOException, InterruptedException {
        stop(which);
        nodes.get(which).copy();
        heal();
        awaitWrites(WRITES_AFTER_COPY);
    }

    /** Deletes all that a node has; it does not run. */
    void wipe(int which) throws IOException {
        hasForgotten(which);
        did(NodeEvent.WIPE, which).wipe();
    }

    /** Changes a bit in a file of a node, which does not run. */
    void damage(int which, SplittableRandom random) throws IOException {
        did(NodeEvent.DAMAGE, which).damage(random);
    }

    /** Has a node take a backup while clients write, and compares it with what they were answered. */
    void backUp(int which) throws IOException, InterruptedException {
        new ClusterBackup(this, clients).make(which);
    }

    /** Begins to upload a long value to a node. */
    Thread upload(int which, SplittableRandom random) {
        TestNode unused = did(NodeEvent.UPLOAD, which);
        return clients.upload(which, random);
    }

    /** Has clients leave before they are answered, and send the same again. */
    void loseAnswers() {
        clients.loseAnswers(true);
    }

    /** Waits until a node serves clients, or has found that it cannot. */
    void awaitStartOrEnd(int which) throws InterruptedException {
        Jvm process = nodes.get(which).process;
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (process.isAlive() && !process.printed(READY)) {
            if (System.nanoTime() > deadline) {
                throw new AssertionError("node " + which + " neither starts nor ends\n" + process.output());
            }
            TimeUnit.MILLISECONDS.sleep(20);
        }
    }

    /** Waits until a node has logged a message. Pass the current wording, and that of 0.3.0 if it differs. */
    void await(int which, String... wordings) throws InterruptedException {
        Jvm process = nodes.get(which).process;
        process.await(TIMEOUT, () -> Stream.of(wordings).anyMatch(process.output()::contains), wordings[0]);
    }

    void pause(int which) throws IOException, InterruptedException {
        did(NodeEvent.PAUSE, which).pause();
    }

    /** Takes what was not forced from the disks of some nodes, all at once, and ends them. */
    synchronized void cutPower(int... which) throws IOException, InterruptedException {
        for (int i : which) {
            // A force that the cut interrupts succeeds, which nobody must live to see.
            TestNode node = did(NodeEvent.POWER_CUT, i);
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

    /** Loses what one node sends to another. */
    void cut(int from, int to) throws IOException {
        TestNode unused = did(NodeEvent.CUT_LINK, from);
        network.cut(from, to);
    }

    /** Cuts some nodes off from the others, but not from each other, nor from the clients. */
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
        TestNode unused = did(NodeEvent.SLOW_LINK, node);
        network.slow(node, kilobits);
    }

    void healNetwork() throws IOException {
        for (int node = 0; node < MAX_NODES; node++) {
            network.heal(node);
        }
    }

    /** Takes all the space that a node's disk has left. */
    void fill(int node) throws IOException {
        did(NodeEvent.FULL_DISK, node).fill();
    }

    /** Has a rule of {@code cluster.btm} strike at a node; see {@link FaultSwitches}. */
    void turnOn(int node, String name, long value) throws IOException {
        did(NodeEvent.SWITCH, node).turnOn(name, value);
    }

    /** Has a node be lost: nobody starts it before {@link #heal}. */
    void lose(int which) throws InterruptedException {
        nodes.get(which).isLost = true;
        kill(which);
    }

    /**
     * Ends whatever was done to the nodes, and starts those that do not run, until all are members and what the
     * operator has begun is done.
     */
    void heal() throws IOException, InterruptedException {
        heal(() -> true);
    }

    /** The same, and until something more is so. */
    void heal(BooleanSupplier more) throws IOException, InterruptedException {
        healAllBut(NO_NODE);
        calm();
        awaitWhole(more);
        if (spoilt != NO_NODE && nodes.get(spoilt).hasRotted) {
            // Old copies of a value have rotted too, and the node would meet them when another one is in trouble.
            kill(spoilt);
            wipe(spoilt);
            awaitWhole(more);
        }
        if (spoilt != NO_NODE) {
            // A node that joins anew leaves behind what it took alone before it knew that it had forgotten something.
            clients.plain().loseHandedOff(spoilt);
        }
        for (int node : members) {
            nodes.get(node).requireNoLoss();
        }
        spoilt = NO_NODE;
        wasHelped = false;
    }

    /** Ends whatever was done to the network, and to all nodes but one; starts none. */
    void healAllBut(int left) throws IOException, InterruptedException {
        healNetwork();
        if (clients != null) {
            clients.loseAnswers(false);
        }
        for (int i = 0; i < MAX_NODES; i++) {
            if (i != left) {
                nodes.get(i).heal();
            }
        }
    }

    private void awaitWhole(BooleanSupplier more) throws InterruptedException {
        await(() -> {
            members.forEach(this::tend);
            return operator.isIdle() && members.stream().allMatch(this::isReady) && more.getAsBoolean();
        });
    }

    /**
     * Starts a node that does not run, and does what one asks for that has lost something. It asks for a restart if it
     * finds out only while it runs that it has forgotten something, and for an empty directory if that is damaged.
     */
    synchronized void tend(int which) {
        TestNode node = nodes.get(which);
        node.requireNoDifference();
        try {
            if (which == spoilt && node.hasSaid("empty its directory")) {
                kill(which);
                wipe(which);
                wasHelped = true;
            } else if ((which == spoilt || spoilt == NO_NODE && node.losses.get() > 0)
                    && node.isAlive()
                    && node.hasSaid("Restart it, and it will rejoin", "Restart it: then it joins")) {
                kill(which);
                clients.plain().loseHandedOff(which);
                wasHelped = true;
            }
        } catch (IOException | InterruptedException e) {
            throw new AssertionError("node " + which + " cannot be helped", e);
        }
        startAgain(which);
    }

    /** Whether a node has asked for that since all were well. */
    boolean wasHelped() {
        return wasHelped;
    }

    /** Ends whatever was done to the nodes, and starts those that do not run, but for those that are lost. */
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

    /**
     * Runs a command in the place of a node that is off, where it may be interrupted as a node may; returns the exit.
     */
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

    /** What a node needs to join, from any other that runs. */
    private String invitation(int which) throws IOException {
        try (ClusterClient client = client(which)) {
            String replaces = nodes.get(which).replaces;
            return replaces.isEmpty() || client.hasLeft(replaces)
                    ? client.invite()
                    : client.inviteReplacement(replaces);
        }
    }

    /** Speaks to the cluster, but not in the name of one node. A lost node comes last, for it may be cut off. */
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

    /** How the cluster calls a node. */
    String name(int node) {
        return network.address(node) + ":" + ClusterBootstrap.PORT;
    }

    /** What the processes have said since their start. */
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

    /** Whether a rule of Byteman has struck anywhere. */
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
