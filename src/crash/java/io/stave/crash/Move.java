package io.stave.crash;

import java.io.IOException;

/** What a {@link Schedule} does to a {@link TestCluster}. Each can be done at any time, and does not wait for long. */
enum Move {
    KILL(6) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws InterruptedException {
            cluster.kill(node);
        }
    },
    START(10) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.startAgain(node);
        }
    },
    PAUSE(5) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException, InterruptedException {
            cluster.pause(node);
        }
    },
    RESUME(8) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException, InterruptedException {
            cluster.node(node).resume();
        }
    },
    /** Loses what one node sends to another, but not what that one answers. */
    CUT(6) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.cut(node, (node + 1 + amount % (TestCluster.NODES - 1)) % TestCluster.NODES);
        }
    },
    ISOLATE(4) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.isolate(node);
        }
    },
    SLOW_LINK(2) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.slowNetwork(node, 500 + amount % 4_500);
        }
    },
    HEAL_NETWORK(8) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.healNetwork();
        }
    },
    POWER_CUT(4) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException, InterruptedException {
            cluster.cutPower(node);
        }
    },
    POWER_CUT_OF_ALL(1) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException, InterruptedException {
            cluster.cutPower(0, 1, 2);
        }
    },
    /** The clock of a node is ahead or behind from now on, by a little or by hours. */
    CLOCK(5) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.turnOn(node, Switches.CLOCK, amount % 2 == 0 ? amount % 2_000 - 1_000 : amount * 10L - 5_000_000);
        }
    },
    CLOCK_STANDS(2) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.turnOn(node, Switches.STILL_CLOCK, 1);
        }
    },
    CLOCK_IS_RIGHT(4) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.node(node).turnOff(Switches.CLOCK, Switches.STILL_CLOCK);
        }
    },
    SLOW_DISK(2) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.turnOn(node, Switches.SLOW_DISK, amount % 3_000);
        }
    },
    FAILING_DISK(1) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.turnOn(node, Switches.FAILING_DISK, 1);
        }
    },
    FULL_DISK(1) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.fill(node);
        }
    },
    DISK_IS_WELL(4) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.node(node).turnOff(Switches.SLOW_DISK, Switches.FAILING_DISK);
            cluster.node(node).empty();
        }
    },
    /** The node loses all that it has, and joins again. */
    WIPE(2) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException, InterruptedException {
            if (cluster.spoil(node)) {
                cluster.kill(node);
                cluster.wipe(node);
                cluster.startAgain(node);
            }
        }
    },
    /** The disk of the node is as it was when the schedule began. */
    OLD_COPY(2) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException, InterruptedException {
            if (cluster.node(node).hasCopy() && cluster.spoil(node)) {
                cluster.kill(node);
                cluster.node(node).putBack();
                cluster.startAgain(node);
            }
        }
    },
    RESTART(3) {
        @Override
        void make(TestCluster cluster, int node, int amount) {
            cluster.operator.begin(() -> cluster.operator.restart(node));
        }
    },
    ADD(2) {
        @Override
        void make(TestCluster cluster, int node, int amount) {
            int spare = cluster.operator.spare();
            if (spare >= 0) {
                cluster.operator.begin(() -> cluster.operator.join(spare, ""));
            }
        }
    },
    REMOVE(2) {
        @Override
        void make(TestCluster cluster, int node, int amount) {
            if (cluster.members().size() > TestCluster.NODES) {
                cluster.operator.begin(() -> {
                    cluster.operator.remove(node);
                    cluster.operator.retire(node);
                });
            }
        }
    },
    DIVIDE(1) {
        @Override
        void make(TestCluster cluster, int node, int amount) {
            cluster.operator.begin(cluster.operator::divide);
        }
    },
    BACKUP(2) {
        @Override
        void make(TestCluster cluster, int node, int amount) {
            cluster.operator.begin(() -> cluster.backUp(node));
        }
    },
    LOSE_ANSWERS(2) {
        @Override
        void make(TestCluster cluster, int node, int amount) {
            cluster.loseAnswers();
        }
    };

    /** How often it is drawn, beside the others. */
    final int weight;

    Move(int weight) {
        this.weight = weight;
    }

    /** Does it. What cannot be done now is left out. */
    abstract void make(TestCluster cluster, int node, int amount) throws IOException, InterruptedException;
}
