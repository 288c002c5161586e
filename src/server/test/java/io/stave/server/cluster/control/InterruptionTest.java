package io.stave.server.cluster.control;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.fail;

import io.stave.TestDepth;
import io.stave.server.cluster.control.Simulation.Violation;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Interrupts each {@link SimulatedProcedure} before and after each of its steps, with every fault on every node.
 * {@link SimulationChecks} and {@link SimulatedClients} check invariants throughout, and the cluster must end up in the
 * {@link SimulationGoal}.
 *
 * <p>{@code -Dstave.interruption=ADD/2/7/3/KILL/never} runs a single case and prints a trace. The value names the
 * procedure, the shard count, the point and the node. A regular expression such as {@code ADD/.*} selects several
 * cases.
 */
@Tag("long")
@Tag("proof")
class InterruptionTest {

    private static final String CHOSEN = System.getProperty("stave.interruption");
    private static final List<Integer> SHARDS = List.of(1, 2);

    /** The sampling stride: a prime above the number of nodes and of faults, so that a sample covers them all. */
    private static final int STRIDE = TestDepth.of(19, 7, 1);

    private static final int FAILURES_SHOWN = 30;

    private static final List<Interruption> CASES = new ArrayList<>();
    private static final Set<Class<?>> KINDS = new HashSet<>();

    @BeforeAll
    static void enumerateCases() {
        CASES.clear();
        for (SimulatedProcedure procedure : SimulatedProcedure.values()) {
            SHARDS.stream().filter(procedure::isRunWith).forEach(shards -> addCases(procedure, shards));
        }
    }

    private static void addCases(SimulatedProcedure procedure, int shards) {
        try {
            InterruptionRun run = InterruptionRun.withoutFault(procedure, shards);
            CASES.addAll(run.cases);
            KINDS.addAll(run.kinds);
        } catch (Violation e) {
            fail(procedure + "/" + shards + " fails without any fault: " + e.getMessage() + "\n" + eventLog(e), e);
        }
    }

    private static String eventLog(Violation violation) {
        return String.join("\n", violation.eventLog);
    }

    @Test
    void adminOperationsCompleteDespiteANodeFaultAtAnyStep() {
        List<Interruption> chosen = CHOSEN == null
                ? TestDepth.every(STRIDE, CASES)
                : CASES.stream().filter(one -> one.toString().matches(CHOSEN)).toList();
        if (chosen.isEmpty()) {
            fail("no case matches " + CHOSEN);
        }
        if (chosen.size() == 1) {
            System.out.println(eventLog(chosen.get(0)));
        }
        Map<Interruption, Throwable> failures = new ConcurrentHashMap<>();
        AtomicInteger lost = new AtomicInteger();
        AtomicInteger waits = new AtomicInteger();
        chosen.parallelStream().forEach(one -> {
            try {
                InterruptionRun run = InterruptionRun.of(one, false);
                lost.addAndGet(run.hasLostOnlyCopy() ? 1 : 0);
                waits.addAndGet(run.hasWaitedForOneOfTwo() ? 1 : 0);
            } catch (Violation | RuntimeException e) {
                failures.put(one, e);
            }
        });
        System.out.printf(
                "%d of %d interruptions; in %d the only copy of some data is lost with its node, in %d one of two voters%n",
                chosen.size(), CASES.size(), lost.get(), waits.get());
        List<Interruption> failed =
                chosen.stream().filter(failures::containsKey).toList();
        if (!failed.isEmpty()) {
            fail(explain(failed, failures), failures.get(failed.get(0)));
        }
    }

    private static String explain(List<Interruption> failed, Map<Interruption, Throwable> failures) {
        String list = failed.stream()
                .limit(FAILURES_SHOWN)
                .map(one -> "-Dstave.interruption=" + one + "  " + failures.get(one))
                .collect(Collectors.joining("\n"));
        return failed.size() + " cases failed. To rerun one:\n" + list + "\n\nTrace of the first failure:\n"
                + eventLog(failed.get(0));
    }

    private static String eventLog(Interruption one) {
        try {
            return String.join("\n", InterruptionRun.of(one, true).eventLog());
        } catch (Violation e) {
            return eventLog(e);
        } catch (RuntimeException e) {
            return e.toString();
        }
    }

    /** If this fails, add a {@link SimulatedProcedure} that exercises the new step. */
    @Test
    void faultInjectionCasesCoverEveryControllerStepType() {
        assertEquals(Simulation.allKinds(), KINDS);
    }

    @Test
    void numberOfFaultInjectionCasesPerOperationIsUnchanged() {
        List<String> table = new ArrayList<>();
        for (SimulatedProcedure procedure : SimulatedProcedure.values()) {
            String name = procedure.name().toLowerCase(Locale.ROOT).replace('_', ' ');
            table.add(row(name, one -> one.procedure() == procedure));
        }
        table.add(row("all", one -> true));
        assertEquals("""
                | found | 252 | 828 |
                | add | 168 | 528 |
                | rejoin | 180 | 648 |
                | remove | 48 | 720 |
                | remove leader | 96 | 816 |
                | remove to two | 54 | 270 |
                | remove leader to two | 90 | 342 |
                | replace leader | 264 | 936 |
                | replace lost | 180 | 648 |
                | recover | 132 | 276 |
                | primary | 0 | 3,528 |
                | primary to two | 960 | 0 |
                | divide | 324 | 180 |
                | repair | 0 | 252 |
                | restart | 414 | 666 |
                | upgrade | 450 | 702 |
                | all | 3,612 | 11,340 |
                """.lines().toList(), table);
    }

    private static String row(String name, Predicate<Interruption> isCounted) {
        return SHARDS.stream()
                .map(shards -> CASES.stream()
                        .filter(one -> one.shards() == shards && isCounted.test(one))
                        .count())
                .map(count -> String.format(Locale.ROOT, "%,d", count))
                .collect(Collectors.joining(" | ", "| " + name + " | ", " |"));
    }
}
