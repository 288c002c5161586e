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
    private static final long FOR_EVER_MILLIS = 10 * SETTLE_MILLIS;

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
            SimulatedProcedure procedure, int shards, @Nullable Interruption interruption, boolean tells) {
        this.procedure = procedure;
        this.shards = shards;
        this.interruption = interruption;
        this.isOver = interruption == null;
        this.simulation = new Simulation(0, tells);
        this.clients = new SimulatedClients(simulation);
        this.operator = new SimulatedOperator(simulation, clients);
    }

    static InterruptionRun undisturbed(SimulatedProcedure procedure, int shards) {
        return new InterruptionRun(procedure, shards, null, true).play();
    }

    static InterruptionRun of(Interruption interruption, boolean tells) {
        return new InterruptionRun(interruption.procedure(), interruption.shards(), interruption, tells).play();
    }

    List<String> story() {
        return simulation.story();
    }

    /** Whether the run ended early because the only copy of some data was on the permanently lost node. */
    boolean hasLostOnlyCopy() {
        return procedure.beginsWithOneCopy() && operator.hasLostAllCopies();
    }

    boolean hasWaitedForOneOfTwo() {
        return clients.hasWaitedForOneOfTwo();
    }

    private InterruptionRun play() {
        try {
            simulation.isCalm = true;
            simulation.found(procedure.nodes(operator));
            settle(() -> simulation.checks.acknowledged(GroupContext.HOME) != null && prepare(), 2);
            simulation.tell("operator", procedure + " begins");
            simulation.interrupter = this::reach;
            BooleanSupplier isDone = procedure.begin(operator);
            settle(() -> isFinished(isDone), SimulationSchedule.SECONDS_IDLE);
            return this;
        } catch (Violation e) {
            e.story = simulation.story();
            throw e;
        }
    }

    private boolean prepare() {
        return procedure.prepare(operator, shards);
    }

    private boolean isFinished(BooleanSupplier isDone) {
        boolean isTidy = operator.tidy();
        return isDone.getAsBoolean() && isTidy && isOver;
    }

    /** Advances time until the operator is done, the goal state is reached and the controller is idle. */
    private void settle(BooleanSupplier isContent, int idleSeconds) {
        long end = simulation.now() + SETTLE_MILLIS;
        boolean content = false;
        while (simulation.now() < end) {
            content = isContent.getAsBoolean();
            boolean isIdle = simulation.now() - simulation.lastStep > 1_000L * idleSeconds;
            if (hasLostOnlyCopy() || content && isIdle && missing().isEmpty()) {
                return;
            }
            simulation.run(simulation.now() + 1_000);
        }
        String why = content ? "the controller goes on taking steps" : "the commands have no effect";
        throw new Violation("it does not finish: " + (missing().isEmpty() ? why : missing()));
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
                throw new Violation(moment.node() + " ends as a leader, though nothing has failed");
            }
            note(number, moment);
        } else if (interruption.moment() == number) {
            simulation.tell(interruption.fault() + " of node " + interruption.node(), moment);
            strike(operator.nodes().get(interruption.node() - 1), interruption.fault(), interruption.comesBack());
        }
    }

    /** Every running node is involved: it votes, may become leader, or is the subject of the procedure. */
    private void note(int number, Moment moment) {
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

    private void strike(SimulatedNode node, Fault fault, boolean comesBack) {
        clients.expectOutage();
        switch (fault) {
            case KILL -> node.stop();
            case PAUSE -> node.pause(comesBack ? AWAY_MILLIS : FOR_EVER_MILLIS);
            case CUT_OFF -> node.cutOff(1);
        }
        simulation.after(AWAY_MILLIS, () -> {
            isOver = true;
            simulation.lastStep = simulation.now(); // Keep checking after the node returns.
            if (comesBack) {
                simulation.tell(node, "is back");
                node.cutOff(0);
                node.start();
            } else {
                operator.giveUp(node);
            }
        });
    }
}
