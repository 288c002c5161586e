package io.stave.server.cluster.simulation;

import io.stave.server.cluster.simulation.Schedule.Step;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Runs a schedule, and shrinks a failing one to the events that matter. */
final class Simulation {

    /** All replicas must have converged after this long without faults. */
    private static final int CONVERGENCE_MILLIS = 15_000;

    private final Schedule schedule;
    private final World world;
    final Cluster cluster;
    final Clients clients;

    Simulation(Schedule schedule) {
        this.schedule = schedule;
        this.world = new World(schedule.seed());
        this.cluster = new Cluster(world, schedule.nodes(), schedule.latencyMillis());
        this.clients = new Clients(cluster);
    }

    /** Runs a schedule and returns its failure, or null. */
    static @Nullable Throwable run(Schedule schedule) {
        return new Simulation(schedule).run();
    }

    @Nullable
    Throwable run() {
        try {
            runAll();
            return null;
        } catch (RuntimeException | AssertionError e) {
            return e;
        } finally {
            close();
        }
    }

    private void runAll() {
        int last = 0;
        for (Step step : schedule.steps()) {
            world.runUntil(step.millis());
            last = step.millis();
            take(step, new Random(step.seed()));
        }
        world.runUntil(last + 5_000);
        cluster.heal();
        for (int node = 0; node < schedule.nodes(); node++) {
            cluster.start(node);
        }
        world.runUntil(last + CONVERGENCE_MILLIS - 1_000);
        clients.readAll();
        // A node that keeps a copy of a peer's hand-off checks only every few seconds whether it was delivered.
        world.runUntil(last + CONVERGENCE_MILLIS + (clients.haveHandedOff() ? CONVERGENCE_MILLIS : 0));
        for (int more = 0; more < 50 && !hasConverged(); more++) {
            world.runUntil(world.millis() + 100);
        }
        cluster.logs()
                .forEach((group, log) -> cluster.members(group).forEach(member -> {
                    Process process = Objects.requireNonNull(cluster.process(member.getEndpoint()));
                    if (!process.has(group) || process.raft(group).getLastAppliedLogIndex() < log.last()) {
                        throw new Violation(member + " has not caught up in group " + group);
                    }
                    log.compare(process.replica(group).digest());
                }));
        for (int node = 0; node < schedule.nodes(); node++) {
            List<String> waiting =
                    clients.haveHandedOff() ? cluster.simulatedHost(node).waiting() : List.of();
            if (!waiting.isEmpty()) {
                throw new Violation(cluster.members.get(node) + " still holds undelivered hand-offs: " + waiting);
            }
        }
        History history = new History(cluster);
        new ResponseChecker(clients, history, schedule.isCalm()).check();
        new HandOffChecker(cluster, clients, history).check();
        new ReadChecker(cluster, clients, history, schedule.isQuick()).check();
    }

    /** Whether all replicas have caught up. An entry that advances log time may still be in flight. */
    private boolean hasConverged() {
        return cluster.logs().entrySet().stream()
                .allMatch(log -> cluster.members(log.getKey()).stream()
                        .map(member -> Objects.requireNonNull(cluster.process(member.getEndpoint())))
                        .allMatch(process -> process.has(log.getKey())
                                && process.raft(log.getKey()).getLastAppliedLogIndex()
                                        >= log.getValue().last()));
    }

    private void take(Step step, Random random) {
        int node = random.nextInt(schedule.nodes());
        int other = (node + 1 + random.nextInt(schedule.nodes() - 1)) % schedule.nodes();
        // Nodes start accepting hand-offs after six seconds.
        int millis = random.nextInt(4) == 0
                ? 6_000 + random.nextInt(8_000)
                : 50 + (int) (8_000 * Math.pow(random.nextDouble(), 3));
        switch (step.kind()) {
            case REQUEST -> clients.act(random);
            case KILL, POWER_CUT -> end(node, step.kind() == Schedule.Kind.POWER_CUT, millis);
            case POWER_CUT_OF_ALL -> {
                for (int each = 0; each < schedule.nodes(); each++) {
                    end(each, true, millis + random.nextInt(500));
                }
            }
            case PAUSE -> cluster.simulatedHost(node).pause(millis);
            case CUT_OFF -> part(Set.of(node), millis);
            case CUT_IN_TWO -> part(schedule.nodes() == 3 ? Set.of(node) : Set.of(node, other), millis);
            case CUT_ONE_WAY -> {
                cluster.cut(node, other);
                after(millis, () -> cluster.connect(node, other));
            }
            case SLOW_NETWORK -> {
                cluster.slowestMillis = 10 + random.nextInt(400);
                after(millis, cluster::speedUp);
            }
            case SLOW_DISK -> {
                cluster.slowDown(node);
                after(millis, cluster::speedUp);
            }
            case FAILING_DISK -> cluster.simulatedHost(node).failDisk(random);
            case FULL_DISK -> cluster.simulatedHost(node).fillDisk(millis);
            case EMPTY_DISK -> {
                if (cluster.loseDisk(node)) {
                    after(millis, () -> cluster.start(node));
                }
            }
            case CLOCK_JUMP -> cluster.setClocks(Set.of(node), random.nextInt(20_000) - 10_000);
            case CLOCKS_JUMP -> {
                Set<Integer> all = IntStream.range(0, schedule.nodes()).boxed().collect(Collectors.toSet());
                int jump = random.nextInt(20_000) - 10_000;
                cluster.setClocks(all, jump);
                after(millis, () -> cluster.setClocks(all, -jump));
            }
            case SNAPSHOT ->
                on(
                        node,
                        process -> cluster.logs().keySet().stream()
                                .filter(process::has)
                                .forEach(process::snapshot));
            case ELECTION ->
                on(
                        node,
                        process -> cluster.logs().keySet().stream()
                                .filter(process::has)
                                .forEach(group -> process.raft(group).startElection(true)));
            case SPLIT -> cluster.split(node);
            case FLUSH -> on(node, process -> NamespaceFlush.run(process, world, random));
            case CLEANING -> on(node, Process::clean);
        }
    }

    private void on(int node, Consumer<Process> action) {
        Process process = cluster.process(node);
        if (process != null) {
            process.after(0, () -> action.accept(process));
        }
    }

    /** Temporarily partitions these nodes from the rest. */
    private void part(Set<Integer> some, int millis) {
        for (int node : some) {
            for (int other = 0; other < schedule.nodes(); other++) {
                int there = other;
                if (!some.contains(other)) {
                    cluster.cut(node, other);
                    cluster.cut(other, node);
                    after(millis, () -> {
                        cluster.connect(node, there);
                        cluster.connect(there, node);
                    });
                }
            }
        }
    }

    private void after(int millis, Runnable action) {
        world.after(TimeUnit.MILLISECONDS.toNanos(millis), action);
    }

    private void end(int node, boolean power, int millis) {
        cluster.end(node, power);
        after(millis, () -> cluster.start(node));
    }

    private void close() {
        for (int node = 0; node < schedule.nodes(); node++) {
            cluster.end(node, false);
        }
    }

    private static List<StackTraceElement> place(Throwable failure) {
        return List.of(failure.getStackTrace()).stream().limit(2).toList();
    }

    /** Whether two runs failed at the same place. */
    private static boolean isAlike(Throwable failure, @Nullable Throwable other) {
        return other != null && place(failure).equals(place(other));
    }

    /** Shrinks a schedule to the steps needed for its failure. */
    static Schedule shorten(Schedule failing, Throwable failure) {
        return failing.with(Shrinker.shrink(failing.steps(), fewer -> isAlike(failure, run(failing.with(fewer)))));
    }
}
