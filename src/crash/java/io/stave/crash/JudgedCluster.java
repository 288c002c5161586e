package io.stave.crash;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;

/** A cluster in a {@link Namespace#MACHINE} and its clients, whose answers are judged again and again. */
final class JudgedCluster implements AutoCloseable {

    final TestCluster cluster;
    private final ClusterClients clients;
    private final ClusterJudge judge;

    /**
     * Starts both.
     *
     * @param rules of Byteman for the nodes, as {@link Rules#options} returns them
     * @param release the class path that the nodes run
     */
    JudgedCluster(Path directory, List<String> rules, String release, SplittableRandom random)
            throws IOException, InterruptedException {
        List<String> options = new ArrayList<>(List.of("-Xmx128m"));
        options.addAll(rules);
        this.cluster = new TestCluster(directory, true, options, release);
        this.clients = new ClusterClients(cluster.http(), cluster.redis(), release, random);
        this.judge = new ClusterJudge(clients);
        cluster.clients(clients);
        clients.start();
    }

    /** Something that is done to a cluster. */
    interface Trial {
        void run() throws Exception;
    }

    /**
     * Runs a trial, judges all answers once more, and compares the data of the nodes.
     *
     * @return whether nothing was wrong
     */
    boolean survives(Trial trial) throws Exception {
        try {
            cluster.awaitWrite();
            trial.run();
            clients.close();
            if (judge.isContent()) {
                judge.judge(cluster.members(), clients.all());
                cluster.compare();
            }
        } catch (AssertionError | IOException e) { // all was to be well again
            System.out.println(cluster.output());
            e.printStackTrace(System.out);
            System.out.println(judge.report());
            return false;
        }
        System.out.println(judge.report());
        return judge.isContent();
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
    }
}
