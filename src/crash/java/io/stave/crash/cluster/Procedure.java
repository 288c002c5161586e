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
    /** Another cluster begins, with the data of a backup or none. */
    FOUND("create", "restore") {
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
    /** The old node runs, or is lost before. */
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
    /** Two shards more, one right after the other. */
    DIVIDE("shards") {
        private static final int MOST = 8;

        @Override
        boolean isPossible(TestCluster cluster) throws IOException {
            return cluster.operator.shards() < MOST;
        }

        @Override
        Run begin(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            int count = Math.max(1, cluster.operator.shards()) + 2;
            return new Run(cluster.leader(), NO_NODE, () -> cluster.operator.divide(count));
        }
    },
    /** The node that leads stops as it is asked to, for which it hands over the lead, and comes back. */
    RESTART {
        @Override
        Run begin(TestCluster cluster, SplittableRandom random) throws InterruptedException {
            int node = cluster.leader();
            return new Run(node, node, () -> cluster.operator.restart(node));
        }
    },
    /** The last node with an earlier release gets the tested one, and so all may use what is new. */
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
    /** A node starts with an older copy of its directory, and joins again by itself. */
    PUT_BACK {
        @Override
        Run begin(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            int node = cluster.operator.anyMember(random);
            cluster.copy(node);
            boolean unused = cluster.spoil(node);
            cluster.kill(node);
            cluster.putBack(node);
            return new Run(node, node, () -> cluster.operator.rejoin(node));
        }
    },
    /** All nodes are lost but the one that leads; the cluster goes on with that one, and new ones join. */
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

    /** The commands of {@code stave cluster} and {@code stave backup} that it stands for. */
    final List<String> commands;

    Procedure(String... commands) {
        this.commands = List.of(commands);
    }

    /** Something to be done, and again if it fails. */
    interface Action {
        void run() throws IOException, InterruptedException;
    }

    /**
     * A procedure that is about to begin.
     *
     * @param subject the node that it is about
     * @param absent a voter that is away meanwhile, or without its data; {@link TestCluster#NO_NODE} if none is
     */
    record Run(int subject, int absent, Action action) {

        /** Does it, as often as it takes. */
        void finish(TestCluster cluster) throws InterruptedException {
            long begun = System.nanoTime();
            while (true) {
                try {
                    action.run();
                    return;
                } catch (IOException | ServiceException e) {
                    if (cluster.isOverdue(begun)) {
                        throw new AssertionError("it can be neither finished nor repeated", e);
                    }
                    TimeUnit.MILLISECONDS.sleep(100);
                }
            }
        }
    }

    /** With how many it begins. */
    int nodes() {
        return TestCluster.NODES;
    }

    /** Whether it can be done once more with a cluster; else it takes a new one. */
    boolean isPossible(TestCluster cluster) throws IOException {
        return true;
    }

    abstract Run begin(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException;
}
