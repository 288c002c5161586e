package io.stave.crash;

import io.stave.service.ServiceException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;

/** What whoever runs a cluster does to it. Each can be repeated if it was interrupted, and then ends well. */
enum Procedure {
    /** Another cluster begins, with the data of a backup or none. */
    FOUND(true, "create", "restore") {
        @Override
        boolean isPossible(TestCluster cluster) {
            return cluster.operator.spare() != TestCluster.NOBODY;
        }

        @Override
        Run begin(TestCluster cluster, SplittableRandom random) throws InterruptedException {
            int node = cluster.operator.spare();
            Path backups =
                    random.nextBoolean() ? null : cluster.node(node).directory.resolve("backups");
            if (backups != null) {
                cluster.operator.backUp(node, backups);
            }
            return new Run(node, () -> {
                cluster.operator.found(node, backups);
                cluster.operator.retire(node);
            });
        }
    },
    JOIN(true, "add") {
        @Override
        boolean isPossible(TestCluster cluster) {
            return cluster.members().size() < TestCluster.MOST_NODES;
        }

        @Override
        Run begin(TestCluster cluster, SplittableRandom random) {
            int node = cluster.operator.spare();
            return new Run(node, () -> cluster.operator.join(node, ""));
        }
    },
    REMOVE(true, "remove") {
        @Override
        boolean isPossible(TestCluster cluster) {
            return cluster.members().size() > TestCluster.NODES;
        }

        @Override
        Run begin(TestCluster cluster, SplittableRandom random) {
            int node = cluster.operator.anyMember(random);
            return new Run(node, () -> {
                cluster.operator.remove(node);
                cluster.operator.retire(node);
            });
        }
    },
    /** The old node runs, or is lost before. */
    REPLACE(true, "replace") {
        @Override
        boolean isPossible(TestCluster cluster) {
            return cluster.members().size() == TestCluster.NODES;
        }

        @Override
        Run begin(TestCluster cluster, SplittableRandom random) throws InterruptedException {
            int old = cluster.operator.anyMember(random);
            int node = cluster.operator.spare();
            if (random.nextBoolean()) {
                cluster.lose(old);
            }
            return new Run(node, () -> {
                cluster.operator.join(node, cluster.name(old));
                cluster.operator.awaitLeft(old);
                cluster.operator.retire(old);
            });
        }
    },
    DIVIDE(true, "shards") {
        private static final int MOST = 12;

        @Override
        boolean isPossible(TestCluster cluster) throws IOException {
            return cluster.operator.shards() < MOST;
        }

        @Override
        Run begin(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            int count = Math.max(1, cluster.operator.shards()) + 1;
            return new Run(cluster.leader(), () -> cluster.operator.divide(count));
        }
    },
    /** The node that leads stops as it is asked to, and comes back. */
    RESTART(true) {
        @Override
        Run begin(TestCluster cluster, SplittableRandom random) throws InterruptedException {
            int node = cluster.leader();
            return new Run(node, () -> cluster.operator.restart(node));
        }
    },
    /** All nodes are lost but the one that leads; the cluster goes on with that one, and new ones join. */
    RECOVER(false, "recover") {
        @Override
        boolean isPossible(TestCluster cluster) {
            return cluster.members().size() == TestCluster.NODES;
        }

        @Override
        Run begin(TestCluster cluster, SplittableRandom random) throws InterruptedException {
            int node = cluster.leader();
            List<Integer> lost =
                    cluster.members().stream().filter(other -> other != node).toList();
            for (int other : lost) {
                cluster.lose(other);
            }
            return new Run(node, () -> {
                cluster.operator.recover(node);
                for (int other : lost) {
                    cluster.operator.retire(other);
                }
                for (int other : lost) {
                    cluster.operator.join(other, "");
                }
            });
        }
    };

    /** Whether clients are answered meanwhile. */
    final boolean writesGoOn;

    /** The commands of {@code stave cluster} and {@code stave backup} that it stands for. */
    final List<String> commands;

    Procedure(boolean writesGoOn, String... commands) {
        this.writesGoOn = writesGoOn;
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
     */
    record Run(int subject, Action action) {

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

    boolean isPossible(TestCluster cluster) throws IOException {
        return true;
    }

    abstract Run begin(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException;
}
