package io.stave.crash.cluster;

import io.stave.crash.cluster.TestCluster.NodeEvent;
import io.stave.crashtest.runner.Jvm;
import io.stave.server.cluster.ClusterClient;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.service.MemberState;
import io.stave.server.service.ServiceException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Runs {@code stave cluster} commands against a {@link TestCluster}, as an operator would. */
final class ClusterOperator {

    private static final int MAX_SHARDS = 5;

    /** The extra nodes that join and leave. */
    private static final List<Integer> MORE =
            IntStream.range(TestCluster.NODES, TestCluster.MAX_NODES).boxed().toList();

    private final TestCluster cluster;
    private volatile CompletableFuture<?> begun = CompletableFuture.completedFuture(null);
    private volatile String awaited = "";
    private volatile boolean shrinking;

    ClusterOperator(TestCluster cluster) {
        this.cluster = cluster;
    }

    /** Starts a long-running action, unless another is in progress. */
    void begin(Procedure.Action action) {
        if (isIdle()) {
            CompletableFuture<Void> done = new CompletableFuture<>();
            begun = done;
            Thread thread = new Thread(
                    () -> {
                        try {
                            new Procedure.Run(TestCluster.NO_NODE, TestCluster.NO_NODE, action).finish(cluster);
                            done.complete(null);
                        } catch (Throwable e) {
                            done.completeExceptionally(e);
                        }
                    },
                    "operator");
            thread.start();
        }
    }

    /**
     * Whether no action is in progress.
     *
     * @throws java.util.concurrent.CompletionException if the last action failed
     */
    boolean isIdle() {
        if (begun.isDone()) {
            begun.join();
        }
        return begun.isDone();
    }

    /** Waits for the current action to finish. */
    void finish() {
        begun.join();
    }

    /** Describes what the operator is waiting for and the cluster's state, to diagnose a stall. */
    String describeState() {
        List<String> lines = new ArrayList<>();
        lines.add(begun.isDone() ? "the operator is idle" : "the operator waits for " + awaited);
        cluster.members().forEach(node -> lines.add("node " + node + (cluster.isReady(node) ? "" : " not") + " ready"));
        try (ClusterClient client = cluster.client(TestCluster.NO_NODE)) {
            client.members().forEach(member -> lines.add(member.toString()));
            client.shards().forEach(shard -> lines.add(shard.toString()));
        } catch (IOException | ServiceException e) {
            lines.add("the cluster status is unavailable: " + e.getMessage());
        }
        return String.join("\n", lines) + "\n";
    }

    /** The first node that is not a member, or {@link TestCluster#NO_NODE}. */
    int spare() {
        return IntStream.range(0, TestCluster.MAX_NODES)
                .filter(node -> !cluster.members().contains(node))
                .findFirst()
                .orElse(TestCluster.NO_NODE);
    }

    int anyMember(SplittableRandom random) {
        List<Integer> all = List.copyOf(cluster.members());
        return all.get(random.nextInt(all.size()));
    }

    /** Picks a member other than {@code node}. Any value of {@code which} is valid. */
    int other(int node, int which) {
        List<Integer> others =
                cluster.members().stream().filter(one -> one != node).toList();
        return others.get(which % others.size());
    }

    /** Whether a node can be removed now. One that has lost data would rejoin automatically. */
    boolean mayLeave(int node) {
        return isIdle() && cluster.members().contains(node) && node != cluster.nodeWithDataLoss();
    }

    /** The number of shards. */
    int shards() throws IOException {
        try (ClusterClient client = cluster.client(TestCluster.NO_NODE)) {
            return client.shards().size();
        }
    }

    /** Requests more shards, up to a maximum, without waiting. */
    void splitFurther(int more) throws IOException {
        ask(Math.min(MAX_SHARDS, Math.max(1, shards()) + more));
    }

    /** Requests {@code count} shards and waits until they exist. */
    void split(int count) throws IOException, InterruptedException {
        ask(count);
        await(count + " shards", () -> shards() >= count);
    }

    private void ask(int count) throws IOException {
        try (ClusterClient client = cluster.client(TestCluster.NO_NODE)) {
            cluster.recordEvent(NodeEvent.SPLIT_SHARD);
            client.split(count);
        }
    }

    /**
     * Adds a node and waits until it is a member.
     *
     * @param replaced the address of the node that it replaces, or an empty string
     */
    void join(int which, String replaced) throws InterruptedException {
        TestNode node = cluster.node(which);
        node.replaces = replaced;
        cluster.add(which);
        await("node " + which + " as a member", () -> {
            cluster.startAgain(which);
            return cluster.isReady(which);
        });
        node.replaces = "";
    }

    /** Adds the extra nodes and lets clients use them, without waiting. */
    void grow() throws IOException {
        for (int node : MORE) {
            cluster.add(node);
            cluster.start(node);
        }
    }

    /** Starts removing the extra nodes. Does not wait, because they first hand over their shards. */
    void shrink() throws IOException {
        shrinking = true;
        try (ClusterClient client = cluster.client(TestCluster.NO_NODE)) {
            for (int node : MORE) {
                boolean unused = client.remove(cluster.name(node));
            }
        }
    }

    /** Waits until the extra nodes have left, and stops them. */
    void awaitShrunk() throws IOException, InterruptedException {
        for (int node : MORE) {
            remove(node);
        }
        for (int node : MORE) {
            retire(node);
        }
        shrinking = false;
    }

    /** Whether a node may have been removed already, after which it is never ready again. */
    boolean isLeaving(int node) {
        return shrinking && MORE.contains(node);
    }

    /** Removes a node from the cluster and waits for completion. */
    void remove(int which) throws InterruptedException {
        String name = cluster.name(which);
        cluster.recordEvent(NodeEvent.REMOVE);
        await("node " + which + " to be removed", () -> {
            try (ClusterClient client = cluster.client(which)) {
                return client.hasLeft(name) || client.remove(name);
            }
        });
    }

    /** Replaces a node and stops the old one. */
    void replace(int old, int next) throws IOException, InterruptedException {
        join(next, cluster.name(old));
        awaitLeft(old);
        retire(old);
    }

    /** Waits until the cluster has removed a node. */
    private void awaitLeft(int which) throws InterruptedException {
        await("node " + which + " to leave", () -> {
            try (ClusterClient client = cluster.client(which)) {
                return client.hasLeft(cluster.name(which));
            }
        });
    }

    /** Stops a removed node and deletes its data. */
    void retire(int which) throws IOException, InterruptedException {
        cluster.forget(which);
        cluster.kill(which);
        cluster.wipe(which);
        cluster.node(which).isLost = false;
        cluster.node(which).isLeaving = false;
    }

    /** Shuts a node down gracefully and restarts it. */
    void restart(int which) throws IOException, InterruptedException {
        TestNode node = cluster.node(which);
        Jvm last = node.runs() ? node.process : null;
        if (last != null) {
            last.terminate();
        }
        await("node " + which + " to exit", () -> last == null || !last.isAlive());
        join(which, "");
    }

    /** Starts a node that has lost data and waits until it has rejoined under a new id. */
    void rejoin(int which) throws IOException, InterruptedException {
        TestNode node = cluster.node(which);
        String before = node.name();
        await("node " + which + " as a new member", () -> {
            cluster.revive(which);
            return !node.name().equals(before) && cluster.isReady(which);
        });
    }

    /** Recovers the cluster from a single surviving node. */
    void recover(int which) throws InterruptedException {
        await("node " + which + " to recover alone", () -> {
            if (!cluster.node(which).isAlive() && !cluster.node(which).isLost) {
                cluster.start(which);
            }
            try (ClusterClient client = new ClusterClient(cluster.node(which).data())) {
                List<MemberState> members = client.members();
                if (members.size() == 1 && members.get(0).leads()) {
                    return true;
                }
                var unused = client.recover(true); // rejected for a few seconds, in case a leader appears
                return false;
            }
        });
    }

    /**
     * Bootstraps a second cluster on a non-member node and waits until it responds.
     *
     * @param backups backups of the first cluster to restore, or null to start empty
     */
    void found(int which, @Nullable Path backups) throws InterruptedException {
        TestNode node = cluster.node(which);
        String data = node.data().toString();
        await("a cluster on node " + which, () -> {
            if (!NodeDirectory.isNode(node.data())) {
                if (backups != null) {
                    int unused = cluster.run(which, "backup", "restore", backups.toString(), "--data", data);
                }
                int unused = cluster.run(
                        which, "cluster", "create", "--data", data, "--cluster-address", cluster.name(which));
            } else if (!node.isAlive() && !node.isLost) {
                cluster.start(which);
            }
            return cluster.isReady(which)
                    && (backups == null || cluster.probes.showsWitness(which) && cluster.probes.hasRestored(which));
        });
    }

    /** Adds a backup of the cluster to a directory, running the command in place of a stopped node. */
    void backUp(int which, Path backups) throws InterruptedException {
        await("a backup in " + backups, () -> {
            Path member = cluster.node(cluster.members().first()).data();
            return cluster.run(which, "backup", "create", backups.toString(), "--data", member.toString()) == 0;
        });
    }

    /** Waits for a condition, retrying if it throws. */
    private void await(String what, Callable<Boolean> condition) throws InterruptedException {
        long start = System.nanoTime();
        String why = "";
        awaited = what;
        while (true) {
            try {
                if (condition.call()) {
                    return;
                }
            } catch (InterruptedException e) {
                throw e;
            } catch (IOException | ServiceException e) {
                why = ", for " + e.getMessage();
            } catch (Exception e) {
                throw new AssertionError(what, e);
            }
            if (cluster.isOverdue(start)) {
                throw new AssertionError(
                        "timed out waiting for " + what + why + "\n" + describeState() + cluster.output());
            }
            TimeUnit.MILLISECONDS.sleep(100);
        }
    }
}
