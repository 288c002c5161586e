package io.stave.crash.cluster;

import io.stave.crash.support.Namespace;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;

/**
 * Runs clients against a cluster, injects one fault after another, and checks the responses. Runs in a
 * {@link Namespace#MACHINE}, or outside one with fewer kinds of fault.
 */
public final class ClusterScenario {

    /** The exit code for a lost write or a wrong response. */
    static final int VIOLATION_EXIT_CODE = 3;

    private static final String ANY = "any";
    private static final int MAX_WRITES = 300;
    private static final int MAX_MILLIS = 1_500;
    private static final int WARM_UP_SECONDS = 30;
    private static final int FAULTS_BETWEEN_REPORTS = 5;

    /** The faults that must cause a failover. */
    private static final Set<ClusterFault> FAILOVERS =
            EnumSet.of(ClusterFault.KILL_LEADER, ClusterFault.PAUSE_LEADER, ClusterFault.CUT_OFF_LEADER);

    /** The documented limit is five seconds, but here all nodes and clients share one machine. */
    private static final long MAX_FAILOVER_NANOS = TimeUnit.SECONDS.toNanos(30);

    private final Map<String, String> settings;
    private final long seed;
    private final SplittableRandom random;
    private final Map<ClusterFault, Integer> faults = new EnumMap<>(ClusterFault.class);
    private long longestGap;

    private ClusterScenario(String[] arguments) {
        this.settings = Scenarios.settings(arguments);
        this.seed = Long.parseLong(settings.get("seed"));
        this.random = new SplittableRandom(seed);
    }

    /**
     * Runs the scenario. Arguments have the form {@code name=value}:
     *
     * <ul>
     *   <li>{@code directory}, {@code seed}, {@code isolated} and {@code minutes}
     *   <li>{@code faults}: fault names, or {@code any}
     *   <li>{@code rules}: name prefixes of the {@code cluster.btm} rules to load into the nodes
     *   <li>{@code release}: the class path of an earlier release that the nodes start with
     *   <li>{@code steady}: the fraction of the cluster's throughput that a concurrent {@link SteadyLoad} uses. There
     *       is then one fault per minute, and no rules are loaded, as they would slow the nodes down.
     * </ul>
     */
    public static void main(String[] arguments) throws Exception {
        ClusterScenario scenario = new ClusterScenario(arguments);
        int exit = 1;
        try {
            exit = scenario.run();
        } catch (Throwable e) {
            e.printStackTrace(System.out);
        }
        System.exit(exit);
    }

    private int run() throws Exception {
        boolean isolated = Boolean.parseBoolean(settings.get("isolated"));
        Path directory = Path.of(settings.get("directory"));
        List<String> options = new ArrayList<>(List.of("-Xmx128m"));
        double steady = Double.parseDouble(settings.getOrDefault("steady", "0"));
        String rules = settings.getOrDefault("rules", "fault");
        if (steady > 0) {
            options.addAll(List.of("-Xmx512m", "-XX:TieredStopAtLevel=4")); // as in production
        } else {
            options.addAll(ClusterRules.options(rules, directory));
        }
        String release = settings.getOrDefault("release", System.getProperty("java.class.path"));
        try (TestCluster cluster = new TestCluster(directory, isolated, options, release);
                ClusterClients clients = new ClusterClients(cluster, release, random.split());
                SteadyLoad load = new SteadyLoad(cluster.http().subList(0, TestCluster.NODES))) {
            cluster.found(false);
            cluster.clients(clients);
            clients.start();
            ClusterChecker checker = new ClusterChecker(clients);
            try {
                cluster.awaitWrite();
                if (steady > 0) {
                    clients.slowDown();
                    System.out.printf("%.0f requests per second%n", load.begin(steady, WARM_UP_SECONDS));
                }
                injectFaults(cluster, clients, load, checker, chosen(isolated));
                if (steady > 0) {
                    System.out.print(load.report());
                    System.out.printf("%.0f requests per second at most%n", load.maxThroughput(WARM_UP_SECONDS));
                }
                load.close();
                clients.close();
                if (checker.hasNoViolations()) {
                    checker.check(cluster.members(), clients.all());
                    ReplicaComparison.run(cluster);
                }
            } catch (AssertionError | IOException e) {
                System.out.println(cluster.output());
                report(cluster, checker);
                throw e;
            }
            report(cluster, checker);
            if (rules.startsWith("bug") && !cluster.fired(rules)) {
                throw new AssertionError("the rule never fired: " + rules);
            }
            return checker.hasNoViolations() ? 0 : VIOLATION_EXIT_CODE;
        }
    }

    /** The requested faults, except those that this environment cannot inject. */
    private List<ClusterFault> chosen(boolean isolated) {
        String names = settings.getOrDefault("faults", ANY);
        List<ClusterFault> chosen = new ArrayList<>(
                names.equals(ANY)
                        ? List.of(ClusterFault.values())
                        : Arrays.stream(names.split(","))
                                .map(ClusterFault::valueOf)
                                .toList());
        if (!isolated && chosen.removeIf(fault -> fault.needsNamespaces)) {
            System.out.println("Without namespaces, which require root, these faults remain: " + chosen);
        }
        return chosen;
    }

    /** Injects all faults in order or, for a timed run, repeatedly in random order. */
    private void injectFaults(
            TestCluster cluster,
            ClusterClients clients,
            SteadyLoad load,
            ClusterChecker checker,
            List<ClusterFault> chosen)
            throws Exception {
        int minutes = Integer.parseInt(settings.getOrDefault("minutes", "0"));
        long end = System.nanoTime() + TimeUnit.MINUTES.toNanos(minutes);
        List<ClusterFault> left = new ArrayList<>(chosen);
        for (int i = 0; checker.hasNoViolations(); i++) {
            if (left.isEmpty()) {
                left.addAll(chosen);
            }
            if (minutes == 0 ? i == chosen.size() : System.nanoTime() > end) {
                break;
            }
            ClusterFault fault = left.remove(minutes == 0 ? 0 : random.nextInt(left.size()));
            cluster.awaitWrites(random.nextInt(MAX_WRITES)); // so that there is data to lose
            load.faultStarted();
            long start = System.nanoTime();
            faults.merge(fault, 1, Integer::sum);
            System.out.printf("%4d %-24s ", i, fault);
            System.out.flush();
            fault.inject(cluster, random.split());
            long injected = System.nanoTime();
            long gap = 0;
            if (fault.writesContinue) {
                cluster.awaitWrite();
                gap = System.nanoTime() - injected;
                longestGap = fault == ClusterFault.KILL_LEADER ? Math.max(longestGap, gap) : longestGap;
                if (FAILOVERS.contains(fault) && gap > MAX_FAILOVER_NANOS) {
                    throw new AssertionError("no write was acknowledged for " + gap / 1_000_000 + " ms");
                }
                cluster.awaitWrites(random.nextInt(MAX_WRITES));
            } else {
                TimeUnit.MILLISECONDS.sleep(random.nextInt(MAX_MILLIS)); // so that clients run into the fault
            }
            cluster.heal();
            cluster.awaitMembers();
            cluster.awaitWrite();
            long healed = System.nanoTime();
            checker.check(cluster.members(), clients.turn());
            load.heal();
            System.out.printf(
                    "write after %5d ms, healed after %5d ms, checked in %4d ms%n",
                    gap / 1_000_000, (healed - start) / 1_000_000, (System.nanoTime() - healed) / 1_000_000);
            load.awaitMinute(start);
            if ((i + 1) % FAULTS_BETWEEN_REPORTS == 0) {
                System.out.print(load.report());
            }
        }
    }

    private void report(TestCluster cluster, ClusterChecker checker) {
        System.out.println(checker.report());
        System.out.println("Faults: " + faults + "; " + cluster.events() + "; at most " + longestGap / 1_000_000
                + " ms without an acknowledged write after a kill of the leader. Seed " + seed);
    }
}
