package io.stave.server.cluster.control;

import io.stave.server.cluster.control.Interruption.Fault;
import io.stave.server.cluster.control.Simulation.Moment;
import io.stave.server.cluster.control.Simulation.Violation;
import io.stave.server.cluster.group.GroupContext;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs one procedure on an idle cluster, with or without an {@link Interruption}. The network is otherwise reliable, so
 * a run with a fault is identical to the fault-free run up to that point.
 */
final class InterruptionRun {

    /** Longer than the outage that clients tolerate, so the cluster must make progress without the node. */
    private static final int AWAY_MILLIS = SimulatedClients.OUTAGE_MILLIS + 2_000;

    private static final long SETTLE_MILLIS = 1_000L * SimulationSchedule.SECONDS_TO_SETTLE;
    private static final long FOREVER_MILLIS = 10 * SETTLE_MILLIS;

    /** The interruptions that are possible at the moments of this run. */
    final List<Interruption> cases = new ArrayList<>();

    /** The step types to which those moments belong. */
    final Set<Class<?>> kinds = new HashSet<>();

    private final SimulatedProcedure procedure;
    private final int shards;
    private final @Nullable Interruption interruption;
    private final Simulation simulation;
    private final SimulatedClients clients;
    private final SimulatedOperator operator;
    private int moments;

    /** Whether the interrupted node, if any, has returned or been abandoned. */
    private boolean isOver;

    private InterruptionRun(
            SimulatedProcedure procedure, int shards, @Nullable Interruption interruption, boolean recordsTrace) {
        this.procedure = procedure;
        this.shards = shards;
        this.interruption = interruption;
        this.isOver = interruption == null;
        this.simulation = new Simulation(0, recordsTrace);
        this.clients = new SimulatedClients(simulation);
        this.operator = new SimulatedOperator(simulation, clients);
    }

    static InterruptionRun withoutFault(SimulatedProcedure procedure, int shards) {
        return new InterruptionRun(procedure, shards, null, true).run();
    }

    static InterruptionRun of(Interruption interruption, boolean recordsTrace) {
        return new InterruptionRun(interruption.procedure(), interruption.shards(), interruption, recordsTrace).run();
    }

    List<String> eventLog() {
        return simulation.eventLog();
    }

    /** Whether the run ended early because the only copy of some data was on the permanently lost node. */
    boolean hasLostOnlyCopy() {
        return procedure.beginsWithOneCopy() && operator.hasLostAllCopies();
    }

    boolean hasWaitedForOneOfTwo() {
        return clients.hasWaitedForOneOfTwo();
    }

    private InterruptionRun run() {
        try {
            simulation.faultsEnded = true;
            simulation.bootstrap(procedure.nodes(operator));
            settle(() -> simulation.checks.acknowledged(GroupContext.HOME) != null && prepare(), 2);
            simulation.log("operator", procedure + " begins");
            simulation.interrupter = this::reach;
            BooleanSupplier isDone = procedure.begin(operator);
            settle(() -> isFinished(isDone), SimulationSchedule.SECONDS_IDLE);
            return this;
        } catch (Violation e) {
            e.eventLog = simulation.eventLog();
            throw e;
        }
    }

    private boolean prepare() {
        return procedure.prepare(operator, shards);
    }

    private boolean isFinished(BooleanSupplier isDone) {
        boolean isTidy = operator.removeDeadNodes();
        return isDone.getAsBoolean() && isTidy && isOver;
    }

    /** Advances time until the operator is done, the goal state is reached and the controller is idle. */
    private void settle(BooleanSupplier isOperatorDone, int idleSeconds) {
        long end = simulation.now() + SETTLE_MILLIS;
        boolean operatorDone = false;
        while (simulation.now() < end) {
            operatorDone = isOperatorDone.getAsBoolean();
            boolean isIdle = simulation.now() - simulation.lastStep > 1_000L * idleSeconds;
            if (hasLostOnlyCopy() || operatorDone && isIdle && missing().isEmpty()) {
                return;
            }
            simulation.run(simulation.now() + 1_000);
        }
        String why = operatorDone ? "the controller keeps executing steps" : "the commands have no effect";
        throw new Violation("the procedure does not finish: " + (missing().isEmpty() ? why : missing()));
    }

    private String missing() {
        return SimulationGoal.missing(simulation, Set.of());
    }

    private void reach(Moment moment) {
        if (moment.what().equals(SimulatedRecovery.NEW_EPOCH) && !moment.isAfter()) {
            clients.expectOutage();
        }
        int number = moments++;
        if (interruption == null) {
            if (moment.what().equals(SimulatedShutdown.END) && moment.node().leadsAny()) {
                throw new Violation(moment.node() + " exits as a leader although nothing has failed");
            }
            recordCases(number, moment);
        } else if (interruption.moment() == number) {
            simulation.log(interruption.fault() + " of node " + interruption.node(), moment);
            injectFault(operator.nodes().get(interruption.node() - 1), interruption.fault(), interruption.comesBack());
        }
    }

    /** Every running node is involved: it votes, may become leader, or is the subject of the procedure. */
    private void recordCases(int number, Moment moment) {
        if (moment.what() instanceof Step step) {
            Simulation.kinds(step).forEach(kinds::add);
        }
        for (SimulatedNode node : operator.nodes()) {
            if (node.isReachable()) {
                for (Fault fault : Fault.values()) {
                    cases.add(new Interruption(procedure, shards, number, node.number, fault, true));
                    cases.add(new Interruption(procedure, shards, number, node.number, fault, false));
                }
            }
        }
    }

    private void injectFault(SimulatedNode node, Fault fault, boolean comesBack) {
        clients.expectOutage();
        switch (fault) {
            case KILL -> node.stop();
            case PAUSE -> node.pause(comesBack ? AWAY_MILLIS : FOREVER_MILLIS);
            case CUT_OFF -> node.cutOff(1);
        }
        simulation.after(AWAY_MILLIS, () -> {
            isOver = true;
            simulation.lastStep = simulation.now(); // Keep checking after the node returns.
            if (comesBack) {
                simulation.log(node, "is back");
                node.cutOff(0);
                node.start();
            } else {
                operator.abandon(node);
            }
        });
    }
}
