package io.stave.server.cluster.control;

import static io.stave.server.cluster.group.GroupContext.HOME;

import io.stave.server.cluster.group.FeatureVersions;
import java.util.List;
import java.util.function.BooleanSupplier;

/**
 * The operator procedures that the simulation runs with the real planners and steps. With several shards, every
 * procedure that adds or removes nodes also moves replicas and transfers leadership.
 */
enum SimulatedProcedure {
    /** Two nodes join the first one at once. */
    FOUND(1, 0) {
        @Override
        BooleanSupplier begin(SimulatedOperator operator) {
            List<BooleanSupplier> both =
                    List.of(operator.join(operator.newNode(), null), operator.join(operator.newNode(), null));
            return () -> both.stream().filter(BooleanSupplier::getAsBoolean).count() == both.size();
        }
    },
    ADD(3, 0) {
        @Override
        BooleanSupplier begin(SimulatedOperator operator) {
            return operator.join(operator.newNode(), null);
        }
    },
    /** A member has lost its disk, and joins at the same address. */
    REJOIN(3, 0) {
        @Override
        BooleanSupplier begin(SimulatedOperator operator) {
            return operator.join(operator.follower(HOME), null);
        }
    },
    REMOVE(4, 0) {
        @Override
        BooleanSupplier begin(SimulatedOperator operator) {
            SimulatedNode node = operator.follower(HOME);
            return () -> operator.remove(node);
        }
    },
    /** The node hands over the lead first. */
    REMOVE_LEADER(4, 0) {
        @Override
        BooleanSupplier begin(SimulatedOperator operator) {
            SimulatedNode node = operator.leader(HOME);
            return () -> operator.remove(node);
        }
    },
    REMOVE_TO_TWO(3, 0) {
        @Override
        BooleanSupplier begin(SimulatedOperator operator) {
            return REMOVE.begin(operator);
        }
    },
    REMOVE_LEADER_TO_TWO(3, 0) {
        @Override
        BooleanSupplier begin(SimulatedOperator operator) {
            return REMOVE_LEADER.begin(operator);
        }
    },
    REPLACE_LEADER(3, 0) {
        @Override
        BooleanSupplier begin(SimulatedOperator operator) {
            return operator.join(operator.newNode(), operator.leader(HOME));
        }
    },
    REPLACE_LOST(3, 0) {
        @Override
        BooleanSupplier begin(SimulatedOperator operator) {
            SimulatedNode node = operator.follower(HOME);
            operator.lose(node);
            return operator.join(operator.newNode(), node);
        }
    },
    /** The primary region is lost, and the other one goes on. */
    RECOVER(3, 2) {
        @Override
        BooleanSupplier begin(SimulatedOperator operator) {
            operator.nodes().stream().filter(node -> node.region.equals(NEAR)).forEach(operator::lose);
            return () -> true; // The operator recovers whenever a majority is lost.
        }
    },
    PRIMARY(3, 3) {
        @Override
        BooleanSupplier begin(SimulatedOperator operator) {
            return () -> operator.makePrimary(FAR);
        }
    },
    PRIMARY_TO_TWO(3, 2) {
        @Override
        BooleanSupplier begin(SimulatedOperator operator) {
            return PRIMARY.begin(operator);
        }
    },
    /** One shard more. */
    DIVIDE(3, 0) {
        @Override
        BooleanSupplier begin(SimulatedOperator operator) {
            int shards = operator.map().shards().size() + 1;
            return () -> operator.divide(shards);
        }
    },
    /** The replica of a shard is damaged, and the controller makes another one. */
    REPAIR(3, 0) {
        @Override
        BooleanSupplier begin(SimulatedOperator operator) {
            int shard = operator.map().shards().get(0).number();
            operator.follower(shard).replica(shard).damage();
            return () -> true; // No cluster is at rest with a damaged replica.
        }
    },
    /** One node after the other is stopped by {@code SIGTERM}, hands over what it leads, and is started again. */
    RESTART(3, 0) {
        @Override
        BooleanSupplier begin(SimulatedOperator operator) {
            return operator::restart;
        }
    },
    UPGRADE(3, 0) {
        @Override
        BooleanSupplier begin(SimulatedOperator operator) {
            return operator::upgrade;
        }
    };

    private static final String NEAR = "us";
    private static final String FAR = "eu";

    private final int near;
    private final int far;

    /** Begins with so many nodes in the primary region, and in another one. */
    SimulatedProcedure(int near, int far) {
        this.near = near;
        this.far = far;
    }

    /** Makes the nodes with which it begins. */
    List<SimulatedNode> nodes(SimulatedOperator operator) {
        for (int i = 0; i < near + far; i++) {
            SimulatedNode node = operator.newNode();
            node.region = far == 0 ? "" : i < near ? NEAR : FAR;
            node.forms = this == UPGRADE ? FeatureVersions.FIRST : FeatureVersions.LATEST;
        }
        return operator.nodes();
    }

    /** Whether the cluster that it begins with is as wanted; asked once a second. */
    boolean prepare(SimulatedOperator operator, int shards) {
        return (far == 0 || operator.makePrimary(NEAR)) && (shards == 1 || operator.divide(shards));
    }

    /** Whether it has cases with so many shards. */
    boolean isPlayed(int shards) {
        return switch (this) {
            case REPAIR -> shards > 1; // The group of all nodes repairs itself, without the controller.
            case PRIMARY -> shards > 1; // The costliest one; home takes the same steps as with one shard.
            case PRIMARY_TO_TWO -> shards == 1; // Shards change regions in PRIMARY, and go to two in REMOVE_TO_TWO.
            default -> true;
        };
    }

    /** Whether some data is on one node alone when it begins, and so is lost with that node. */
    boolean beginsWithOneCopy() {
        return this == FOUND || this == RECOVER;
    }

    /** Begins it. The result is asked once a second, repeats commands if needed, and says whether all is done. */
    abstract BooleanSupplier begin(SimulatedOperator operator);
}
