package io.stave.crash.cluster;

import io.stave.crash.support.Namespace;
import io.stave.crashtest.runner.Scratch;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletionException;

/** A cluster in a {@link Namespace#MACHINE}, with clients whose responses are checked periodically. */
final class CheckedCluster implements AutoCloseable {

    final TestCluster cluster;
    final ClusterClients clients;
    private final ClusterChecker checker;
    private final Path directory;
    private boolean survived;

    /**
     * Starts the cluster and its clients.
     *
     * @param directory created here, and deleted afterwards unless a violation was found
     * @param rules the nodes' Byteman rules, as returned by {@code ClusterRules.options}
     * @param release the class path that the nodes run
     * @param clock the first node's clock offset in milliseconds
     * @param drift how fast that clock gains, in thousandths, from the node's first start
     */
    CheckedCluster(Path directory, List<String> rules, String release, long clock, int drift, SplittableRandom random)
            throws IOException, InterruptedException {
        List<String> options = new ArrayList<>(List.of("-Xmx128m", "-XX:-UsePerfData"));
        options.addAll(rules);
        this.directory = directory;
        this.cluster = new TestCluster(Files.createDirectory(directory), true, options, release);
        cluster.node(0).turnOn(FaultSwitches.CLOCK, clock);
        cluster.node(0).turnOn(FaultSwitches.DRIFT, drift);
        cluster.found(true);
        this.clients = new ClusterClients(cluster, release, random);
        this.checker = new ClusterChecker(clients);
        cluster.clients(clients);
        clients.throttle(true);
        clients.start();
    }

    /** An action to run against a cluster. */
    interface Scenario {
        void run() throws Exception;
    }

    /**
     * Runs a scenario, checks all responses once more and compares the nodes' data.
     *
     * @return whether no violation was found
     */
    boolean survives(Scenario scenario) throws Exception {
        try {
            cluster.awaitWrite();
            cluster.probes.putWitness();
            scenario.run();
            clients.close();
            if (checker.hasNoViolations()) {
                checker.check(cluster.members(), clients.all());
                ReplicaComparison.run(cluster);
            }
        } catch (AssertionError | IOException | CompletionException e) { // the cluster should have recovered
            System.out.println(cluster.output());
            e.printStackTrace(System.out);
            System.out.println(checker.report());
            return false;
        }
        System.out.println(checker.report());
        survived = checker.hasNoViolations();
        return survived;
    }

    /** Checks the responses since the last call and returns whether no violation has been found so far. */
    boolean check() throws InterruptedException {
        checker.check(cluster.members(), clients.turn());
        return checker.hasNoViolations();
    }

    @Override
    public void close() throws IOException {
        clients.close();
        cluster.close();
        if (survived) {
            Scratch.deleteAll(directory);
        }
    }
}
