package io.stave.crash.cluster;

import java.io.IOException;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;

/**
 * The faults injected into a three-node cluster under client load. {@link TestCluster#heal} ends each one as an
 * operator would, by restarting whatever is down.
 */
enum ClusterFault {
    KILL_LEADER(true, false) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            cluster.kill(cluster.leader());
        }
    },
    KILL_FOLLOWER(true, false) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            cluster.kill(follower(cluster, random));
        }
    },
    KILL_MAJORITY(false, false) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            cluster.kill(cluster.leader(), follower(cluster, random));
        }
    },
    KILL_ALL(false, false) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            cluster.kill(0, 1, 2);
        }
    },
    /** The leader is paused until another is elected, and resumes with requests queued. */
    PAUSE_LEADER(true, false) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            cluster.pause(cluster.leader());
        }
    },
    PAUSE_FOLLOWER(true, false) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            cluster.pause(follower(cluster, random));
        }
    },
    /** The leader is partitioned from both peers but not from its clients. */
    CUT_OFF_LEADER(true, true) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            cluster.isolate(cluster.leader());
        }
    },
    /** Each node reaches a majority, but no two reach the same one. */
    CUT_ONE_LINK(true, true) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            int leader = cluster.leader();
            int other = follower(cluster, random);
            cluster.cut(leader, other);
            cluster.cut(other, leader);
        }
    },
    /** A partitioned node accepts plain writes as hand-offs and delivers them later, even after a kill. */
    HAND_OFF(true, true) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            int node = random.nextInt(TestCluster.NODES);
            String key = "handed-off-" + random.nextInt(Integer.MAX_VALUE);
            cluster.isolate(node);
            cluster.await(() -> cluster.probes.handsOff(node, key));
            if (random.nextBoolean()) {
                cluster.kill(node);
            }
            cluster.heal();
            cluster.awaitKey(key);
        }
    },
    /** A one-way partition between the leader and one or both peers, in either direction. */
    CUT_ONE_WAY(true, true) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            int leader = cluster.leader();
            boolean sends = random.nextBoolean();
            for (int i = 1 + random.nextInt(2); i < TestCluster.NODES; i++) {
                int other = (leader + i) % TestCluster.NODES;
                cluster.cut(sends ? leader : other, sends ? other : leader);
            }
        }
    },
    FLAPPING_NETWORK(true, true) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            for (int i = 0; i < 5; i++) {
                cluster.isolate(random.nextInt(TestCluster.NODES));
                TimeUnit.MILLISECONDS.sleep(random.nextInt(50, 600));
                cluster.healNetwork();
                TimeUnit.MILLISECONDS.sleep(random.nextInt(50, 300));
            }
        }
    },
    SLOW_NETWORK(true, true) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            cluster.slowNetwork(cluster.leader(), random.nextInt(500, 5_000));
        }
    },
    /** A node loses its unsynced data. */
    POWER_CUT_OF_ONE(true, true) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            cluster.cutPower(random.nextInt(TestCluster.NODES));
        }
    },
    POWER_CUT_OF_ALL(false, true) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            cluster.cutPower(0, 1, 2);
        }
    },
    /** The node with the newest data is paused while another loses its unsynced data. */
    POWER_CUT_DURING_PAUSE(false, true) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            int leader = cluster.leader();
            int other = follower(cluster, random);
            boolean first = random.nextBoolean();
            cluster.pause(first ? leader : other);
            cluster.cutPower(first ? other : leader);
            cluster.start(first ? other : leader);
        }
    },
    /**
     * All nodes stop, and two restart and accept writes. One of those is then replaced by the third, which must get the
     * writes from the other.
     */
    START_IN_ANY_ORDER(true, false) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            int late = random.nextInt(TestCluster.NODES);
            cluster.kill(0, 1, 2);
            int first = (late + 1) % TestCluster.NODES;
            int second = (late + 2) % TestCluster.NODES;
            cluster.start(first);
            cluster.start(second);
            cluster.awaitWrite();
            cluster.kill(random.nextBoolean() ? first : second);
            cluster.start(late);
        }
    },
    /** Each node in turn shuts down gracefully and restarts. */
    ROLLING_RESTART(true, false) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            for (int node = 0; node < TestCluster.NODES; node++) {
                cluster.stop(node);
                cluster.heal();
                cluster.awaitMembers();
            }
        }
    },
    /**
     * Each node in turn restarts with the release under test, while another one dies. If the scenario started with an
     * earlier release, this runs a mixed-version cluster.
     */
    UPGRADE(true, false) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            for (int node = 0; node < TestCluster.NODES; node++) {
                cluster.stop(node);
                cluster.upgrade(node);
                cluster.heal();
                cluster.awaitMembers();
                cluster.awaitWrites(200);
                cluster.kill(cluster.leader());
                cluster.awaitWrite();
                cluster.heal();
                cluster.awaitMembers();
            }
        }
    },
    /** A node returns at its old address with an empty disk. */
    EMPTY_DISK(true, false) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            int node = follower(cluster, random);
            cluster.kill(node);
            cluster.wipe(node);
            cluster.start(node);
        }
    },
    /** A shard is split, and a node dies before, during or after the split. */
    SPLIT_SHARD(true, false) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            cluster.operator.splitFurther(1);
            TimeUnit.MILLISECONDS.sleep(random.nextInt(5_000));
            cluster.kill(random.nextInt(TestCluster.NODES));
        }
    },
    /** A node is removed and rejoins with an empty disk. */
    REMOVE_AND_ADD(true, false) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            int node = random.nextInt(TestCluster.NODES);
            cluster.operator.remove(node);
            cluster.kill(node);
            cluster.wipe(node);
            cluster.awaitWrite();
            cluster.start(node);
        }
    },
    /** Two more nodes join and are removed again, while others are partitioned, paused or killed. */
    GROW_AND_SHRINK(true, true) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            cluster.operator.grow();
            injectIntoAnother(cluster, random);
            cluster.awaitMembers();
            injectIntoAnother(cluster, random);
            cluster.awaitMembers();
            cluster.operator.shrink();
            injectIntoAnother(cluster, random);
            cluster.operator.awaitShrunk();
        }

        private void injectIntoAnother(TestCluster cluster, SplittableRandom random)
                throws IOException, InterruptedException {
            TimeUnit.MILLISECONDS.sleep(random.nextInt(5_000));
            List<ClusterFault> others =
                    List.of(KILL_LEADER, KILL_FOLLOWER, PAUSE_LEADER, CUT_OFF_LEADER, POWER_CUT_OF_ONE);
            others.get(random.nextInt(others.size())).inject(cluster, random);
            cluster.awaitWrite();
            cluster.heal();
        }
    },
    /** A node joins with an empty disk, and the leader dies during the snapshot transfer. */
    KILL_DURING_SNAPSHOT(false, false) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            int leader = cluster.leader();
            int node = (leader + random.nextInt(1, TestCluster.NODES)) % TestCluster.NODES;
            cluster.kill(node);
            cluster.wipe(node);
            cluster.start(node);
            cluster.await(node, "installing a snapshot", "taking over the data"); // the latter in 0.3.0
            cluster.kill(leader);
        }
    },
    /**
     * A bit flips in a stopped node's log, data or vote. Whether or not the node notices, no client may get a wrong
     * response before it is replaced.
     */
    DAMAGED_FILE(true, false) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            int node = random.nextInt(TestCluster.NODES);
            cluster.kill(node);
            cluster.damage(node, random);
            cluster.start(node);
            cluster.awaitStartOrEnd(node);
            cluster.awaitWrites(200);
            cluster.kill(node);
            cluster.wipe(node);
        }
    },
    FULL_DISK(true, true) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            cluster.fill(random.nextInt(TestCluster.NODES));
        }
    },
    /** Clients disconnect before the response and resend the request, while the leader dies. */
    LOST_RESPONSES(true, false) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            cluster.dropResponses();
            cluster.awaitWrite();
            cluster.kill(cluster.leader());
        }
    },
    /** The leader dies during the upload of a multi-megabyte value. */
    LARGE_UPLOAD(true, false) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            int leader = cluster.leader();
            Thread upload = cluster.upload(random.nextInt(TestCluster.NODES), random.split());
            TimeUnit.MILLISECONDS.sleep(random.nextInt(800));
            cluster.kill(leader);
            upload.join();
        }
    },
    /** A node takes a backup while another one dies. */
    BACKUP(true, false) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            int node = random.nextInt(TestCluster.NODES);
            cluster.kill((node + random.nextInt(1, TestCluster.NODES)) % TestCluster.NODES);
            cluster.backUp(node);
        }
    },
    /** One node's clock, often the leader's, jumps forward or back by hours. */
    CLOCK_JUMP(true, false) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            int node = random.nextBoolean() ? cluster.leader() : random.nextInt(TestCluster.NODES);
            cluster.turnOn(node, FaultSwitches.CLOCK, random.nextInt(-10_000_000, 10_000_000));
        }
    },
    /** Every fsync on the leader takes seconds, until another node becomes leader. */
    SLOW_DISK(true, false) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            int leader = cluster.leader();
            cluster.turnOn(leader, FaultSwitches.SLOW_DISK, random.nextInt(4_000, 10_000));
            cluster.awaitLeaderOtherThan(leader);
        }
    },
    /** An fsync fails on the leader, and the unsynced data is lost. */
    FAILING_DISK(true, true) {
        @Override
        void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException {
            int leader = cluster.leader();
            cluster.turnOn(leader, FaultSwitches.FAILING_DISK, 1);
            cluster.awaitWrite();
            cluster.cutPower(leader);
        }
    };

    /** Whether writes must keep succeeding. */
    final boolean writesContinue;

    /** Whether the fault needs the test's own disks and network. */
    final boolean needsNamespaces;

    ClusterFault(boolean writesContinue, boolean needsNamespaces) {
        this.writesContinue = writesContinue;
        this.needsNamespaces = needsNamespaces;
    }

    abstract void inject(TestCluster cluster, SplittableRandom random) throws IOException, InterruptedException;

    private static int follower(TestCluster cluster, SplittableRandom random) throws InterruptedException {
        return (cluster.leader() + random.nextInt(1, TestCluster.NODES)) % TestCluster.NODES;
    }
}
