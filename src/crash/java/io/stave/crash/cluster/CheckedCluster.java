package io.stave.crash.cluster;

import io.stave.crash.support.Namespace;
import io.stave.crash.support.Scratch;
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
    private final ClusterChecker judge;
    private final Path directory;
    private boolean survived;

    /**
     * Starts both.
     *
     * @param directory is made, and deleted again unless something was wrong
     * @param rules of Byteman for the nodes, as {@code Rules.clusterOptions} returns them
     * @param release the class path that the nodes run
     * @param clock by how many milliseconds that of the first node is wrong
     * @param drift by how many thousandths that clock runs too fast, from the node's first start on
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
        this.judge = new ClusterChecker(clients);
        cluster.clients(clients);
        clients.rest(true);
        clients.start();
    }

    /** Something that is done to a cluster. */
    interface Scenario {
        void run() throws Exception;
    }

    /**
     * Runs a trial, judges all answers once more, and compares the data of the nodes.
     *
     * @return whether nothing was wrong
     */
    boolean survives(Scenario trial) throws Exception {
        try {
            cluster.awaitWrite();
            cluster.probes.putWitness();
            trial.run();
            clients.close();
            if (judge.isContent()) {
                judge.judge(cluster.members(), clients.all());
                ReplicaComparison.run(cluster);
            }
        } catch (AssertionError | IOException | CompletionException e) { // all was to be well again
            System.out.println(cluster.output());
            e.printStackTrace(System.out);
            System.out.println(judge.report());
            return false;
        }
        System.out.println(judge.report());
        survived = judge.isContent();
        return survived;
    }

    /** Judges what was answered since the last call; returns whether nothing was wrong so far. */
    boolean judge() throws InterruptedException {
        judge.judge(cluster.members(), clients.turn());
        return judge.isContent();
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
