package io.stave.crash;

import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;

import io.stave.crash.Procedure.Run;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;

/**
 * Changes a cluster while clients use it, and has something go wrong at each step of each {@link Procedure}: the node
 * that comes to the step is held there, and it or another one is killed, paused or cut off. Runs in a
 * {@link Namespace#MACHINE}.
 */
public final class ProcedureTrial {

    /** What is done to a node. */
    private enum Damage {
        KILL,
        PAUSE,
        CUT
    }

    /** To which node. */
    private enum Victim {
        /** The one that came to the step. */
        HELD,
        LEADER,
        /** The one that the procedure is about. */
        SUBJECT,
        ANOTHER
    }

    private record Case(Procedure procedure, String step, Victim victim, Damage damage) {
        String place() {
            return procedure + " " + step;
        }
    }

    private static final int TIMES = 3;
    private static final int MOST_WRITES = 100;

    /** Ten seconds are promised to users, but all nodes and clients share this machine. */
    private static final long LONGEST_NANOS = TimeUnit.SECONDS.toNanos(30);

    private final Map<String, String> settings;
    private final SplittableRandom random;
    private final Map<Procedure, Integer> tried = new EnumMap<>(Procedure.class);
    private final Map<Procedure, Integer> missed = new EnumMap<>(Procedure.class);
    private long longest;

    private ProcedureTrial(String[] arguments) {
        this.settings = Trials.settings(arguments);
        this.random = new SplittableRandom(Long.parseLong(settings.get("seed")));
    }

    /**
     * Arguments, each as {@code name=value}: {@code directory}, {@code seed}, {@code minutes}, or {@code cases} if less
     * are to be tried, and {@code procedures} by their names.
     */
    public static void main(String[] arguments) {
        int exit = 1;
        try {
            exit = new ProcedureTrial(arguments).run();
        } catch (Throwable e) {
            e.printStackTrace(System.out);
        }
        System.exit(exit);
    }

    private int run() throws Exception {
        Path directory = Path.of(settings.get("directory"));
        String names = settings.get("procedures");
        List<Procedure> procedures = names == null
                ? List.of(Procedure.values())
                : Arrays.stream(names.split(",")).map(Procedure::valueOf).toList();
        long end =
                System.nanoTime() + TimeUnit.MINUTES.toNanos(Long.parseLong(settings.getOrDefault("minutes", "1000")));
        int most = Integer.parseInt(settings.getOrDefault("cases", String.valueOf(Integer.MAX_VALUE)));
        List<String> rules = Rules.options(Rules.STEPS, "step", 1, directory);
        String release = System.getProperty("java.class.path");
        try (JudgedCluster judged = new JudgedCluster(directory, rules, release, random.split())) {
            boolean survived = judged.survives(() -> {
                List<Case> cases = cases(judged.cluster, procedures);
                int count = cases.size();
                Case next = next(judged.cluster, cases);
                for (int i = 0; next != null && i < most && System.nanoTime() < end; i++) {
                    attempt(judged.cluster, next);
                    next = judged.judge() ? next(judged.cluster, cases) : null;
                }
                System.out.println(count + " cases, of which " + cases.size() + " are left. Tried: " + tried
                        + "; never came to the step again: " + missed + "; at most " + longest / 1_000_000
                        + " ms without an acknowledged write");
            });
            return survived ? 0 : ClusterTrial.CONVICTED;
        }
    }

    /** Does each procedure undisturbed to learn its steps, and combines them with all that may go wrong. */
    private List<Case> cases(TestCluster cluster, List<Procedure> procedures) throws Exception {
        List<Case> cases = new ArrayList<>();
        List<Procedure> left = new ArrayList<>(procedures);
        while (!left.isEmpty()) {
            Procedure procedure = possible(cluster, left);
            left.remove(procedure);
            cluster.steps.begin();
            procedure.begin(cluster, random).finish(cluster);
            cluster.awaitMembers();
            cluster.awaitWrite();
            Set<String> steps = cluster.steps.end();
            System.out.println(procedure + ": " + steps.size() + " steps: " + String.join(", ", steps));
            for (String step : steps) {
                for (Victim victim : Victim.values()) {
                    for (Damage damage : Damage.values()) {
                        cases.add(new Case(procedure, step, victim, damage));
                    }
                }
            }
        }
        return cases;
    }

    /** One that can be done now; if there is none, another one makes it possible. */
    private static Procedure possible(TestCluster cluster, List<Procedure> wanted) throws Exception {
        for (Procedure procedure : wanted) {
            if (procedure.isPossible(cluster)) {
                return procedure;
            }
        }
        throw new AssertionError("none of " + wanted + " is possible");
    }

    /** Takes one of those out that are possible now, of a step that was tried least; null if none is. */
    private Case next(TestCluster cluster, List<Case> cases) throws IOException {
        Map<Procedure, Boolean> possible = new EnumMap<>(Procedure.class);
        for (Procedure procedure : Procedure.values()) {
            possible.put(procedure, procedure.isPossible(cluster));
        }
        List<Case> now =
                cases.stream().filter(one -> possible.get(one.procedure)).toList();
        if (now.isEmpty()) {
            return null;
        }
        Map<String, Long> left = now.stream().collect(groupingBy(Case::place, counting()));
        long most = Collections.max(left.values());
        List<Case> untried =
                now.stream().filter(one -> left.get(one.place()) == most).toList();
        Case chosen = untried.get(random.nextInt(untried.size()));
        cases.remove(chosen);
        return chosen;
    }

    private void attempt(TestCluster cluster, Case now) throws Exception {
        cluster.awaitWrites(random.nextInt(MOST_WRITES)); // that there is something to lose
        int leader = cluster.leader();
        System.out.printf("%-8s %-40s %-8s %-6s", now.procedure, now.step, now.victim, now.damage);
        System.out.flush();
        Run run = now.procedure.begin(cluster, random);
        cluster.steps.hold(now.step, 1 + random.nextInt(TIMES));
        cluster.operator.begin(run.action());
        int held = cluster.steps.held();
        while (held < 0 && !cluster.operator.isIdle()) {
            TimeUnit.MILLISECONDS.sleep(2);
            held = cluster.steps.held();
        }
        if (held < 0) {
            missed.merge(now.procedure, 1, Integer::sum);
            System.out.println(" was not reached");
        } else {
            tried.merge(now.procedure, 1, Integer::sum);
            int victim =
                    switch (now.victim) {
                        case HELD -> held;
                        case LEADER -> leader;
                        case SUBJECT -> run.subject();
                        case ANOTHER -> cluster.operator.anyMember(random);
                    };
            strike(cluster, now.damage, victim);
            cluster.steps.release();
            long struck = System.nanoTime();
            if (now.procedure.writesGoOn) {
                cluster.awaitWrite();
                long gap = System.nanoTime() - struck;
                longest = Math.max(longest, gap);
                System.out.printf(" node %d at node %d, write after %5d ms", held, victim, gap / 1_000_000);
                if (gap > LONGEST_NANOS) {
                    throw new AssertionError("no write was acknowledged for " + gap / 1_000_000 + " ms");
                }
                if (random.nextBoolean()) {
                    cluster.awaitWrites(MOST_WRITES); // without the victim
                }
            }
        }
        cluster.steps.release();
        cluster.repair();
        cluster.operator.finish();
        cluster.heal();
        cluster.awaitWrite();
        System.out.println();
    }

    private static void strike(TestCluster cluster, Damage damage, int victim) throws Exception {
        switch (damage) {
            case KILL -> cluster.kill(victim);
            case PAUSE -> cluster.pause(victim);
            case CUT -> cluster.isolate(victim);
        }
    }
}
