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
    /** Two nodes join the first one concurrently. */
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
    /** A member loses its disk and rejoins at the same address. */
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
    /** The node transfers leadership first. */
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
    /** The primary region is lost and the other one takes over. */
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
    /** Adds one shard. */
    DIVIDE(3, 0) {
        @Override
        BooleanSupplier begin(SimulatedOperator operator) {
            int shards = operator.map().shards().size() + 1;
            return () -> operator.split(shards);
        }
    },
    /** A shard replica is damaged and the controller replaces it. */
    REPAIR(3, 0) {
        @Override
        BooleanSupplier begin(SimulatedOperator operator) {
            int shard = operator.map().shards().get(0).number();
            operator.follower(shard).replica(shard).damage();
            return () -> true; // The cluster cannot settle while a replica is damaged.
        }
    },
    /** A rolling restart: each node gets {@code SIGTERM}, transfers its leaderships and is started again. */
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

    /** Starts with {@code near} nodes in the primary region and {@code far} in another. */
    SimulatedProcedure(int near, int far) {
        this.near = near;
        this.far = far;
    }

    /** Creates the initial nodes. */
    List<SimulatedNode> nodes(SimulatedOperator operator) {
        for (int i = 0; i < near + far; i++) {
            SimulatedNode node = operator.newNode();
            node.region = far == 0 ? "" : i < near ? NEAR : FAR;
            node.featureVersion = this == UPGRADE ? FeatureVersions.FIRST : FeatureVersions.LATEST;
        }
        return operator.nodes();
    }

    /** Whether the initial cluster is ready. Polled once per second. */
    boolean prepare(SimulatedOperator operator, int shards) {
        return (far == 0 || operator.makePrimary(NEAR)) && (shards == 1 || operator.split(shards));
    }

    /** Whether the procedure is run with this number of shards. */
    boolean isRunWith(int shards) {
        return switch (this) {
            case REPAIR -> shards > 1; // The home group repairs itself without the controller.
            case PRIMARY -> shards > 1; // The costliest; the home group takes the same steps as with one shard.
            case PRIMARY_TO_TWO -> shards == 1; // For shards, PRIMARY and REMOVE_TO_TWO cover this.
            default -> true;
        };
    }

    /** Whether some data initially has a single copy, which is lost with its node. */
    boolean beginsWithOneCopy() {
        return this == FOUND || this == RECOVER;
    }

    /** Starts the procedure. The result is polled once per second; it retries commands and reports completion. */
    abstract BooleanSupplier begin(SimulatedOperator operator);
}
