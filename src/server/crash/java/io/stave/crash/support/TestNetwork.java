package io.stave.crash.support;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/**
 * A virtual network for test nodes. Each node has its own network namespace and address, and a bridge connects them to
 * this process. Links can be cut in either direction.
 *
 * <p>Create it in a {@link Namespace#MACHINE}, so that it is invisible outside and disappears with this process.
 * Elsewhere the nodes use loopback addresses and links cannot be cut.
 */
public final class TestNetwork implements AutoCloseable {

    /** This process's host number; the nodes are 0, 1, 2 and so on. */
    static final int CLIENTS = 200;

    private static final String NET = "10.77.0.";
    private static final String UNUSED_MAC_ADDRESS = "02:00:00:00:00:ff";

    /** Idle processes that keep the network namespaces alive. */
    private final List<Process> machines = new ArrayList<>();

    private final String net;

    private TestNetwork(String net) {
        this.net = net;
    }

    /** Creates a network in which nodes can be partitioned. */
    public static TestNetwork isolated(int nodes) throws IOException {
        TestNetwork network = new TestNetwork(NET);
        run(
                List.of(),
                "ip link set lo up",
                "ip link add bridge type bridge",
                "ip link set bridge address " + hardware(CLIENTS) + " up",
                "ip addr add " + network.address(CLIENTS) + "/24 dev bridge");
        for (int node = 0; node < nodes; node++) {
            Process machine = new ProcessBuilder("unshare", "-n", "sh", "-c", "echo ready; exec sleep infinity")
                    .redirectErrorStream(true)
                    .start();
            network.machines.add(machine);
            String ready = new BufferedReader(
                            new InputStreamReader(machine.getInputStream(), StandardCharsets.US_ASCII))
                    .readLine();
            if (!"ready".equals(ready)) {
                throw new IOException("no network namespace: " + ready);
            }
            run(
                    List.of(),
                    "ip link add node" + node + " type veth peer name eth0 netns " + machine.pid(),
                    "ip link set node" + node + " master bridge up");
            run(
                    network.enter(node),
                    "ip link set lo up",
                    "ip link set eth0 address " + hardware(node) + " up",
                    "ip addr add " + network.address(node) + "/24 dev eth0");
        }
        for (int node = 0; node < nodes; node++) {
            network.heal(node);
        }
        return network;
    }

    /** Uses loopback addresses that other processes are unlikely to use. */
    public static TestNetwork loopback() {
        long pid = ProcessHandle.current().pid();
        return new TestNetwork("127." + (1 + pid / 250 % 250) + "." + pid % 250 + ".");
    }

    public String address(int node) {
        return net + (node + 1);
    }

    /** Returns the command prefix that runs a command in a node's network namespace. */
    public List<String> enter(int node) {
        return machines.isEmpty()
                ? List.of()
                : List.of(
                        "nsenter", "-n", "-t", String.valueOf(machines.get(node).pid()));
    }

    private static String hardware(int node) {
        return String.format("02:00:00:00:00:%02x", node + 1);
    }

    private String neighbour(int node, String hardware) {
        return "ip neigh replace " + address(node) + " lladdr " + hardware + " dev eth0 nud permanent";
    }

    /** Silently drops packets from one node to another, in that direction only. */
    public void cut(int from, int to) throws IOException {
        run(enter(from), neighbour(to, UNUSED_MAC_ADDRESS));
    }

    /** Limits a node's outgoing bandwidth. */
    public void slow(int node, int kilobits) throws IOException {
        run(enter(node), "tc qdisc replace dev eth0 root tbf rate " + kilobits + "kbit burst 16kb latency 400ms");
    }

    /** Delays a node's packets to some peers, as if they were in another region. Not every kernel supports this. */
    public void delay(int node, List<Integer> others, int millis) throws IOException {
        List<String> commands = new ArrayList<>(List.of(
                "tc qdisc replace dev eth0 root handle 1: prio bands 4",
                "tc qdisc add dev eth0 parent 1:4 netem limit 100000 delay " + millis + "ms"));
        others.forEach(other -> commands.add(
                "tc filter add dev eth0 parent 1: protocol ip u32 match ip dst " + address(other) + " flowid 1:4"));
        run(enter(node), commands.toArray(String[]::new));
    }

    /** Removes all partitions and limits on a node's outgoing traffic. */
    public void heal(int node) throws IOException {
        List<String> commands = new ArrayList<>(List.of("tc qdisc del dev eth0 root 2>&- || true"));
        for (int other = 0; other < machines.size(); other++) {
            commands.add(other == node ? "true" : neighbour(other, hardware(other)));
        }
        commands.add(neighbour(CLIENTS, hardware(CLIENTS)));
        run(enter(node), commands.toArray(String[]::new));
    }

    private static void run(List<String> prefix, String... commands) throws IOException {
        List<String> command = new ArrayList<>(prefix);
        command.addAll(List.of("sh", "-c", List.of(commands).stream().collect(Collectors.joining(" && "))));
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        try {
            if (process.waitFor() != 0) {
                throw new IOException(String.join("; ", commands) + ": " + output.strip());
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
    }

    @Override
    public void close() throws IOException {
        if (!machines.isEmpty()) { // immediately, since the next network reuses the names
            for (int node = 0; node < machines.size(); node++) {
                run(List.of(), "ip link del node" + node);
            }
            run(List.of(), "ip link del bridge");
        }
        machines.forEach(Process::destroyForcibly);
    }
}
