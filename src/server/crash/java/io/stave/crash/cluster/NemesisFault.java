package io.stave.crash.cluster;

import io.stave.crash.cluster.TestCluster.NodeEvent;
import java.io.Closeable;
import java.io.IOException;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * The faults and actions that a {@link Schedule} applies to a {@link TestCluster}. Each is valid in any cluster state.
 */
enum NemesisFault {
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
    /** Drops the packets from one node to another, but not those in the opposite direction. */
    CUT(6) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.cut(node, cluster.operator.other(node, amount));
        }
    },
    ISOLATE(4) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.isolate(node);
        }
    },
    /** Partitions two nodes from all others. */
    SPLIT(2) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.isolate(node, cluster.operator.other(node, amount));
        }
    },
    /** Briefly partitions the node three times. */
    FLAP(1) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException, InterruptedException {
            for (int i = 0; i < 3; i++) {
                cluster.isolate(node);
                TimeUnit.MILLISECONDS.sleep(amount % 600);
                cluster.healNetwork();
                TimeUnit.MILLISECONDS.sleep(amount % 299);
            }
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
            cluster.cutPower(
                    cluster.members().stream().mapToInt(member -> member).toArray());
        }
    },
    /** Steps a node's clock forward or back, by a little or by hours. */
    CLOCK(5) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.turnOn(
                    node, FaultSwitches.CLOCK, amount % 2 == 0 ? amount % 2_000 - 1_000 : amount * 10L - 5_000_000);
        }
    },
    /** A node's clock stands still or runs at up to twice the normal speed. */
    CLOCK_DRIFTS(3) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.turnOn(node, FaultSwitches.DRIFT, drift(amount));
        }
    },
    HEAL_CLOCK(4) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.node(node).turnOff(FaultSwitches.CLOCK, FaultSwitches.DRIFT);
        }
    },
    SLOW_DISK(2) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.turnOn(node, FaultSwitches.SLOW_DISK, amount % 3_000);
        }
    },
    FAILING_DISK(2) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.turnOn(node, FaultSwitches.FAILING_DISK, 1);
        }
    },
    /**
     * The disk fails twice, with a few seconds for the node to recover in between. Both transitions are read from its
     * log, because readiness also depends on other faults.
     */
    FLAKY_DISK(2) {
        private static final String OUT = "has temporarily stopped participating in the cluster";
        private static final String BACK = "is participating in the cluster again";

        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException, InterruptedException {
            TestNode flaky = cluster.node(node);
            for (int i = 0; i < 2; i++) {
                long before = flaky.timesLogged(OUT);
                FAILING_DISK.make(cluster, node, amount);
                within(4, () -> !flaky.runs() || flaky.timesLogged(OUT) > before);
                flaky.turnOff(FaultSwitches.FAILING_DISK);
                within(i == 0 ? 8 : 0, () -> !flaky.runs() || flaky.timesLogged(BACK) >= flaky.timesLogged(OUT));
            }
        }
    },
    FULL_DISK(1) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.fill(node);
        }
    },
    /**
     * Fsyncs are skipped briefly, and then the power is cut. The node returns only after its peers have made progress
     * without it: no protocol can keep a write that every live node has lost or never had.
     */
    LYING_DISK(1) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException, InterruptedException {
            if (cluster.node(node).runs() && cluster.allowDataLoss(node)) {
                cluster.node(node).isLost = true;
                cluster.node(node).hadBadDisk = true;
                cluster.turnOn(node, FaultSwitches.LYING_DISK, 1);
                TimeUnit.MILLISECONDS.sleep(amount % 3_000);
                cluster.cutPower(node);
                cluster.recordDataLoss(node);
            }
        }
    },
    /** A bit of a value flips on disk, and a client reads the value. */
    BIT_ROT(1) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            if (cluster.node(node).isMember() && cluster.allowDataLoss(node)) {
                cluster.recordEvent(NodeEvent.DAMAGE);
                cluster.node(node).rot(Probes.WITNESS_VALUE);
                boolean unused = cluster.probes.showsWitness(node);
            }
        }
    },
    HEAL_DISK(4) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.node(node).turnOff(FaultSwitches.SLOW_DISK, FaultSwitches.FAILING_DISK);
            cluster.node(node).empty();
        }
    },
    /** The node loses all its data and rejoins. */
    WIPE(2) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException, InterruptedException {
            if (cluster.allowDataLoss(node)) {
                cluster.kill(node);
                cluster.wipe(node);
                cluster.startAgain(node);
            }
        }
    },
    /** The node's disk is rolled back to the start of this round or an earlier one. */
    OLD_COPY(2) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException, InterruptedException {
            if (cluster.node(node).hasCopy() && cluster.allowDataLoss(node)) {
                cluster.kill(node);
                cluster.putBack(node);
                cluster.startAgain(node);
            }
        }
    },
    /** Restarts the node, upgrading it if it ran an earlier release. */
    RESTART(3) {
        @Override
        void make(TestCluster cluster, int node, int amount) {
            cluster.upgrade(node);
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
            if (cluster.members().size() > TestCluster.NODES && cluster.operator.mayLeave(node)) {
                cluster.node(node).isLeaving = true;
                cluster.operator.begin(() -> {
                    cluster.operator.remove(node);
                    cluster.operator.retire(node);
                });
            }
        }
    },
    REPLACE(1) {
        @Override
        void make(TestCluster cluster, int node, int amount) {
            int spare = cluster.operator.spare();
            if (spare >= 0 && cluster.operator.mayLeave(node)) {
                cluster.node(node).isLeaving = true;
                cluster.operator.begin(() -> cluster.operator.replace(node, spare));
            }
        }
    },
    SPLIT_SHARD(1) {
        @Override
        void make(TestCluster cluster, int node, int amount) {
            cluster.operator.begin(() -> cluster.operator.splitFurther(1 + amount % 3));
        }
    },
    CREATE_TOKEN(2) {
        @Override
        void make(TestCluster cluster, int node, int amount) {
            cluster.tokens.make(node);
        }
    },
    DELETE_TOKEN(2) {
        @Override
        void make(TestCluster cluster, int node, int amount) {
            cluster.tokens.delete(node, amount);
        }
    },
    /** All nodes truncate their logs often, as under heavy load, so that even a brief outage requires a snapshot. */
    SNAPSHOTS(3) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            for (int member : cluster.members()) {
                cluster.turnOn(member, FaultSwitches.SNAPSHOTS, 1);
            }
        }
    },
    BACKUP(2) {
        @Override
        void make(TestCluster cluster, int node, int amount) {
            cluster.operator.begin(() -> cluster.backUp(node));
        }
    },
    DROP_RESPONSES(2) {
        @Override
        void make(TestCluster cluster, int node, int amount) {
            cluster.dropResponses();
        }
    },
    /** Heals everything except one node. The cluster must make progress without it. */
    RUN_WITHOUT_ONE_NODE(0) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException, InterruptedException {
            int away = cluster.nodeWithDataLoss() == TestCluster.NO_NODE ? node : cluster.nodeWithDataLoss();
            cluster.healAllBut(away);
            cluster.node(away).isLost = true;
            List.of(KILL, PAUSE, ISOLATE).get(amount % 3).make(cluster, away, amount);
            cluster.probes.awaitService(other -> other == away);
            cluster.probes.awaitDelivery(other -> other == away);
        }
    },
    /**
     * Heals everything, and flips a bit of a value in the data of the leader, of one node, or of two. All nodes must
     * return the value, and the cluster must mend itself.
     */
    RUN_WITH_FLIPPED_BITS(0) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException, InterruptedException {
            heal(cluster, node, amount);
            int first = amount % 3 == 0 ? cluster.leader() : node;
            int second = cluster.operator.other(first, amount / 3);
            if (cluster.members().size() < 3 || !cluster.members().containsAll(List.of(first, second))) {
                return;
            }
            cluster.recordEvent(NodeEvent.DAMAGE);
            try (Closeable unused = cluster.node(first).rotData(Probes.WITNESS_VALUE);
                    Closeable unusedToo = amount % 3 == 2 ? cluster.node(second).rotData(Probes.WITNESS_VALUE) : null) {
                cluster.heal(() -> cluster.probes.allShowWitness() && cluster.probes.noneReportsDamage());
            }
        }
    },
    /** Heals everything and cuts one of the leader's links, one way or both. All nodes must keep serving. */
    RUN_WITHOUT_ONE_LINK(0) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException, InterruptedException {
            heal(cluster, node, amount);
            int leader = cluster.leader();
            int other = cluster.operator.other(leader, amount / 3); // The remainder chooses the direction.
            if (amount % 3 != 0) {
                cluster.cut(leader, other);
            }
            if (amount % 3 != 1) {
                cluster.cut(other, leader);
            }
            cluster.probes.awaitService(any -> false);
        }
    },
    /**
     * Heals everything and then disrupts two nodes. With three nodes, one stays down, as does one that joins in the
     * meantime. With more, two are partitioned until they accept hand-offs, and one of them stays down.
     */
    RUN_AFTER_TWO_FAILURES(0) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException, InterruptedException {
            heal(cluster, node, amount);
            // The node may have left by now. The fault and the two nodes each use different digits of the amount.
            int first = cluster.operator.other(TestCluster.NO_NODE, amount / 3);
            int size = cluster.members().size();
            if (size > TestCluster.NODES) {
                SPLIT.make(cluster, first, amount / 3 / size);
                within(15, () -> cluster.probes.handsOff(first, "probe-alone"));
                RUN_WITHOUT_ONE_NODE.make(cluster, first, amount);
            } else {
                RUN_WITHOUT_ONE_NODE.make(cluster, first, amount);
                int newcomer = cluster.operator.spare();
                cluster.add(newcomer);
                // With shards it does not report ready, because that would signal that another node may be stopped.
                cluster.await(() -> {
                    cluster.startAgain(newcomer);
                    return cluster.node(newcomer).isMember();
                });
                cluster.lose(newcomer);
                cluster.probes.awaitService(any -> false);
            }
        }
    };

    /** A round ends with one of these. */
    static final List<NemesisFault> ENDINGS = List.of(
            RUN_WITH_FLIPPED_BITS,
            RUN_WITHOUT_ONE_NODE,
            RUN_WITHOUT_ONE_NODE,
            RUN_WITHOUT_ONE_LINK,
            RUN_AFTER_TWO_FAILURES);

    /** Every round includes these, so that the cluster can make progress. */
    static final Set<NemesisFault> REPAIRS = EnumSet.of(START, RESUME, HEAL_NETWORK, HEAL_CLOCK, HEAL_DISK);

    /**
     * The faults allowed during an upgrade. The first release does not survive clock errors, one-way partitions, disks
     * that lose data or a failing new node, and those failures would mask all others.
     */
    static final Set<NemesisFault> DURING_UPGRADES = EnumSet.of(
            KILL,
            PAUSE,
            ISOLATE,
            SPLIT,
            POWER_CUT,
            POWER_CUT_OF_ALL,
            SLOW_DISK,
            RESTART,
            ADD,
            REMOVE,
            SPLIT_SHARD,
            CREATE_TOKEN,
            DELETE_TOKEN,
            SNAPSHOTS,
            BACKUP,
            DROP_RESPONSES);

    /** The relative probability of being drawn; 0 for faults that end a round. */
    final int weight;

    NemesisFault(int weight) {
        this.weight = weight;
    }

    /** Maps any amount to a value of {@link FaultSwitches#DRIFT}. Even amounts stop the clock. */
    static int drift(int amount) {
        return amount % 2 == 0 ? -1_000 : amount % 2_000 - 1_000;
    }

    private static void heal(TestCluster cluster, int node, int amount) throws IOException, InterruptedException {
        if (cluster.nodeWithDataLoss() != TestCluster.NO_NODE) {
            RUN_WITHOUT_ONE_NODE.make(cluster, node, amount);
        }
        cluster.heal(cluster.probes::allShowWitness);
    }

    /** Waits a limited time for a condition that other faults may prevent. */
    private static void within(int seconds, BooleanSupplier condition) throws InterruptedException {
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
        while (System.nanoTime() - end < 0 && !condition.getAsBoolean()) {
            TimeUnit.MILLISECONDS.sleep(50);
        }
    }

    /** Injects the fault, skipping whatever is not possible right now. */
    abstract void make(TestCluster cluster, int node, int amount) throws IOException, InterruptedException;
}
