package io.stave.crash.cluster;

import static io.stave.crash.cluster.TestCluster.NO_NODE;

import io.stave.server.service.ServiceException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;

/** The operator procedures. Each must succeed when retried after an interruption. */
enum Procedure {
    /** Bootstraps another cluster, either empty or from a backup. */
    BOOTSTRAP("create", "restore") {
        private static final int WRITES_IN_BACKUP = 50;

        @Override
        Run begin(TestCluster cluster, SplittableRandom random) throws InterruptedException {
            int node = cluster.operator.spare();
            Path backups = cluster.node(node).directory.resolve("backups");
            if (!Files.exists(backups)) {
                cluster.awaitWrites(WRITES_IN_BACKUP);
                cluster.operator.backUp(node, backups);
            }
            return new Run(node, NO_NODE, () -> {
                cluster.operator.found(node, null);
                cluster.operator.retire(node);
                cluster.operator.found(node, backups);
                cluster.operator.retire(node);
            });
        }
    },
    JOIN("add") {
        @Override
        Run begin(TestCluster cluster, SplittableRandom random) {
            int node = cluster.operator.spare();
            return new Run(node, NO_NODE, () -> cluster.operator.join(node, ""));
        }
    },
    REMOVE("remove") {
        @Override
        int nodes() {
            return TestCluster.NODES + 1;
        }

        @Override
        Run begin(TestCluster cluster, SplittableRandom random) throws InterruptedException {
            int node = random.nextBoolean() ? cluster.leader() : cluster.operator.anyMember(random);
            cluster.node(node).isLeaving = true;
            return new Run(node, NO_NODE, () -> {
                cluster.operator.remove(node);
                cluster.operator.retire(node);
            });
        }
    },
    /** The old node is either running or already lost. */
    REPLACE("replace") {
        @Override
        Run begin(TestCluster cluster, SplittableRandom random) throws InterruptedException {
            int old = cluster.operator.anyMember(random);
            int node = cluster.operator.spare();
            boolean isLost = random.nextBoolean();
            cluster.node(old).isLeaving = true;
            if (isLost) {
                cluster.lose(old);
            }
            return new Run(node, isLost ? old : NO_NODE, () -> cluster.operator.replace(old, node));
        }
    },
    /** Two splits in quick succession. */
    SPLIT_SHARD("shards") {
        private static final int MOST = 8;

        @Override
        boolean isPossible(TestCluster cluster) throws IOException {
            return cluster.operator.shards() < MOST;
        }

        @Override
        Run begin(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            int count = Math.max(1, cluster.operator.shards()) + 2;
            return new Run(cluster.leader(), NO_NODE, () -> cluster.operator.split(count));
        }
    },
    /** The leader shuts down gracefully, transferring leadership, and restarts. */
    RESTART {
        @Override
        Run begin(TestCluster cluster, SplittableRandom random) throws InterruptedException {
            int node = cluster.leader();
            return new Run(node, node, () -> cluster.operator.restart(node));
        }
    },
    /** Upgrades the last node on an earlier release, which enables the new features. */
    UPGRADE {
        @Override
        boolean isPossible(TestCluster cluster) {
            return cluster.members().stream().allMatch(cluster::isOld);
        }

        @Override
        Run begin(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            int last = cluster.operator.anyMember(random);
            for (int node : cluster.members()) {
                cluster.upgrade(node);
                if (node != last) {
                    cluster.operator.restart(node);
                }
            }
            return new Run(last, last, () -> cluster.operator.restart(last));
        }
    },
    /** A node starts from an older copy of its directory and rejoins automatically. */
    ROLL_BACK_DISK {
        @Override
        Run begin(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            int node = cluster.operator.anyMember(random);
            cluster.copy(node);
            boolean unused = cluster.allowDataLoss(node);
            cluster.kill(node);
            cluster.putBack(node);
            return new Run(node, node, () -> cluster.operator.rejoin(node));
        }
    },
    /** All nodes but the leader are lost. The cluster is recovered from it, and new nodes join. */
    RECOVER("recover") {
        @Override
        Run begin(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            int node = cluster.leader();
            List<Integer> lost =
                    cluster.members().stream().filter(other -> other != node).toList();
            cluster.loseAllBut(node);
            return new Run(node, lost.get(0), () -> {
                cluster.operator.recover(node);
                for (int other : lost) {
                    cluster.kill(other);
                    cluster.wipe(other);
                    cluster.node(other).isLost = false;
                    cluster.operator.join(other, "");
                }
            });
        }
    };

    /** The {@code stave cluster} and {@code stave backup} commands that the procedure covers. */
    final List<String> commands;

    Procedure(String... commands) {
        this.commands = List.of(commands);
    }

    /** An action that is retried if it fails. */
    interface Action {
        void run() throws IOException, InterruptedException;
    }

    /**
     * A procedure that is about to start.
     *
     * @param subject the node that it operates on
     * @param absent a voter that is down or without its data during it, or {@link TestCluster#NO_NODE}
     */
    record Run(int subject, int absent, Action action) {

        /** Runs the action, retrying until it succeeds. */
        void finish(TestCluster cluster) throws InterruptedException {
            long begun = System.nanoTime();
            while (true) {
                try {
                    action.run();
                    return;
                } catch (IOException | ServiceException e) {
                    if (cluster.isOverdue(begun)) {
                        throw new AssertionError("the procedure can be neither finished nor retried", e);
                    }
                    TimeUnit.MILLISECONDS.sleep(100);
                }
            }
        }
    }

    /** The initial number of nodes. */
    int nodes() {
        return TestCluster.NODES;
    }

    /** Whether the procedure can run again on this cluster. If not, it needs a new one. */
    boolean isPossible(TestCluster cluster) throws IOException {
        return true;
    }

    abstract Run begin(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException;
}
