package io.stave.crash.cluster;

import io.stave.crash.cluster.TestCluster.NodeEvent;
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
    /** Loses what one node sends to another, but not what that one answers. */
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
    /** Two nodes reach each other, and no third one. */
    SPLIT(2) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.isolate(node, cluster.operator.other(node, amount));
        }
    },
    /** The node is cut off three times, for a moment. */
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
    /** The clock of a node is ahead or behind from now on, by a little or by hours. */
    CLOCK(5) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.turnOn(
                    node, FaultSwitches.CLOCK, amount % 2 == 0 ? amount % 2_000 - 1_000 : amount * 10L - 5_000_000);
        }
    },
    /** It stands still, or runs up to twice as fast as it should. */
    CLOCK_DRIFTS(3) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.turnOn(node, FaultSwitches.DRIFT, drift(amount));
        }
    },
    CLOCK_IS_RIGHT(4) {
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
     * The disk fails twice, and the node has some seconds to come back in between. Its log tells both: whether it is
     * ready depends on other faults too.
     */
    FLAKY_DISK(2) {
        private static final String OUT = "takes no part in the cluster for now";
        private static final String BACK = "takes part in the cluster again";

        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException, InterruptedException {
            TestNode flaky = cluster.node(node);
            for (int i = 0; i < 2; i++) {
                long before = flaky.timesSaid(OUT);
                FAILING_DISK.make(cluster, node, amount);
                within(4, () -> !flaky.runs() || flaky.timesSaid(OUT) > before);
                flaky.turnOff(FaultSwitches.FAILING_DISK);
                within(i == 0 ? 8 : 0, () -> !flaky.runs() || flaky.timesSaid(BACK) >= flaky.timesSaid(OUT));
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
     * Forces are left out for a moment, and then the power is cut. The node comes back when the others have gone on
     * without it: no protocol keeps a write that all who are up have forgotten or never had.
     */
    LYING_DISK(1) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException, InterruptedException {
            if (cluster.node(node).runs() && cluster.spoil(node)) {
                cluster.node(node).isLost = true;
                cluster.node(node).hadBadDisk = true;
                cluster.turnOn(node, FaultSwitches.LYING_DISK, 1);
                TimeUnit.MILLISECONDS.sleep(amount % 3_000);
                cluster.cutPower(node);
                cluster.hasForgotten(node);
            }
        }
    },
    /** A bit of a value changes on the disk, and somebody reads the value. */
    ROT(1) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            if (cluster.node(node).isMember() && cluster.spoil(node)) {
                cluster.did(NodeEvent.DAMAGE);
                cluster.node(node).rot(Probes.WITNESS_VALUE);
                boolean unused = cluster.probes.showsWitness(node);
            }
        }
    },
    DISK_IS_WELL(4) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException {
            cluster.node(node).turnOff(FaultSwitches.SLOW_DISK, FaultSwitches.FAILING_DISK);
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
    /** The disk of the node is as it was when this round or an earlier one began. */
    OLD_COPY(2) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException, InterruptedException {
            if (cluster.node(node).hasCopy() && cluster.spoil(node)) {
                cluster.kill(node);
                cluster.putBack(node);
                cluster.startAgain(node);
            }
        }
    },
    /** With the release that is tested, if it ran an earlier one. */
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
    DIVIDE(1) {
        @Override
        void make(TestCluster cluster, int node, int amount) {
            cluster.operator.begin(() -> cluster.operator.divideFurther(1 + amount % 3));
        }
    },
    MAKE_TOKEN(2) {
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
    /** All nodes cut their logs often from now on, as under a heavy load: who is away for a moment needs a snapshot. */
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
    LOSE_ANSWERS(2) {
        @Override
        void make(TestCluster cluster, int node, int amount) {
            cluster.loseAnswers();
        }
    },
    /** All is healed but one node, which stays away: the others have to do without it. */
    GO_ON_WITHOUT(0) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException, InterruptedException {
            int away = cluster.spoilt() == TestCluster.NO_NODE ? node : cluster.spoilt();
            cluster.healAllBut(away);
            cluster.node(away).isLost = true;
            List.of(KILL, PAUSE, ISOLATE).get(amount % 3).make(cluster, away, amount);
            cluster.probes.awaitService(other -> other == away);
            cluster.probes.awaitDelivery(other -> other == away);
        }
    },
    /** All is healed, and a link of the leader is cut, in one direction or both: all nodes have to do without it. */
    GO_AROUND(0) {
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
     * All is healed, and two nodes are in trouble. Of three one stays away, and so does one that joins meanwhile. Of
     * more, two are cut off until they take writes by themselves, and one of them stays away.
     */
    GO_ON_AFTER_TWO(0) {
        @Override
        void make(TestCluster cluster, int node, int amount) throws IOException, InterruptedException {
            heal(cluster, node, amount);
            // The node may have left by now. The fault, the first node and the second each take their own digits.
            int first = cluster.operator.other(TestCluster.NO_NODE, amount / 3);
            int size = cluster.members().size();
            if (size > TestCluster.NODES) {
                SPLIT.make(cluster, first, amount / 3 / size);
                within(15, () -> cluster.probes.handsOff(first, "probe-alone"));
                GO_ON_WITHOUT.make(cluster, first, amount);
            } else {
                GO_ON_WITHOUT.make(cluster, first, amount);
                int newcomer = cluster.operator.spare();
                cluster.add(newcomer);
                // With shards it is not ready, for that would say that another node may be stopped.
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
    static final List<NemesisFault> ENDINGS = List.of(GO_ON_WITHOUT, GO_ON_WITHOUT, GO_AROUND, GO_ON_AFTER_TWO);

    /** Each round has these, so that something goes on. */
    static final Set<NemesisFault> REPAIRS = EnumSet.of(START, RESUME, HEAL_NETWORK, CLOCK_IS_RIGHT, DISK_IS_WELL);

    /**
     * What may happen during an upgrade. The first release does not survive wrong clocks, links that are cut one way,
     * disks that forget, or a newcomer that fails, and would be all that a run finds.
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
            DIVIDE,
            MAKE_TOKEN,
            DELETE_TOKEN,
            SNAPSHOTS,
            BACKUP,
            LOSE_ANSWERS);

    /** How often it is drawn, beside the others; 0 for those with which a round ends. */
    final int weight;

    NemesisFault(int weight) {
        this.weight = weight;
    }

    /** A value of {@link FaultSwitches#DRIFT} for any amount: with every second one the clock stands still. */
    static int drift(int amount) {
        return amount % 2 == 0 ? -1_000 : amount % 2_000 - 1_000;
    }

    private static void heal(TestCluster cluster, int node, int amount) throws IOException, InterruptedException {
        if (cluster.spoilt() != TestCluster.NO_NODE) {
            GO_ON_WITHOUT.make(cluster, node, amount);
        }
        cluster.heal(cluster.probes::allShowWitness);
    }

    /** Waits for something that other faults may prevent. */
    private static void within(int seconds, BooleanSupplier condition) throws InterruptedException {
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
        while (System.nanoTime() - end < 0 && !condition.getAsBoolean()) {
            TimeUnit.MILLISECONDS.sleep(50);
        }
    }

    /** Does it. What cannot be done now is left out. */
    abstract void make(TestCluster cluster, int node, int amount) throws IOException, InterruptedException;
}
