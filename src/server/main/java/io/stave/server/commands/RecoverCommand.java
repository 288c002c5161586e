package io.stave.server.commands;

import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Units;
import io.stave.server.cluster.ClusterClient;
import io.stave.server.cluster.control.RecoveryProtocol.Loss;
import io.stave.server.service.MemberState;
import io.stave.server.service.ServiceException;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code stave cluster recover}: forces a cluster to continue after the permanent loss of a majority of its voters. */
@Command(
        name = "recover",
        header = "Recover from the permanent loss of a majority of the voters.",
        description = {
            "",
            "Use this after losing the primary region or a majority. Run it on a surviving node. Without --confirm it only reports what would be lost. The lost nodes can never participate again, except by joining with empty directories.",
            ""
        })
public final class RecoverCommand extends NodeCommand {

    private static final int RETRY_DELAY_MILLIS = 200;
    private static final int MAX_ATTEMPTS = 50;

    @Option(
            names = "--confirm",
            description = "Perform the recovery. First make sure that no client can reach the lost nodes.")
    private boolean confirmed;

    public RecoverCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    void run() throws IOException, InterruptedException {
        try (ClusterClient cluster = new ClusterClient(data)) {
            Loss loss = cluster.recover(confirmed);
            print("Responding nodes:  " + String.join(", ", loss.nodes()));
            if (loss.lost().isEmpty()) {
                print("", "No node is lost, but none can lead: they will continue from the most up-to-date node.");
            } else {
                showLoss(loss);
            }
            if (!loss.shards().isEmpty()) {
                print("No data survives for shard " + String.join(", ", loss.shards()) + ".");
            }
            if (!confirmed) {
                print(
                        "",
                        loss.lost().isEmpty()
                                ? "Nothing was done. To recover:"
                                : "Nothing was done. If the lost nodes will not return, or no client can reach them, continue without them:",
                        "  stave cluster recover --confirm" + dataOption());
                return;
            }
            awaitLeader(cluster);
            print("", "The cluster has recovered. 'stave cluster status" + dataOption() + "' shows its state.");
        }
    }

    private void showLoss(Loss loss) {
        String silent = Units.duration(Duration.ofMillis(loss.silentMillis()));
        print(
                "Unreachable nodes: " + String.join(", ", loss.lost()),
                "",
                "The last surviving write is from " + Instant.ofEpochMilli(loss.last())
                        + ". The lost nodes have been silent for " + silent + ".",
                loss.missing() == 0
                        ? "The last writes that the lost nodes acknowledged may be missing."
                        : "At least the last " + Units.count(loss.missing()) + " entries of the log are missing.");
    }

    /** Waits for a leader, then makes this node's region the primary. */
    private static void awaitLeader(ClusterClient cluster) throws InterruptedException {
        List<MemberState> members = cluster.members();
        while (members.stream().noneMatch(MemberState::leads)) {
            TimeUnit.MILLISECONDS.sleep(RETRY_DELAY_MILLIS);
            members = cluster.members();
        }
        String region = members.get(0).region();
        // The recovery has succeeded. Do not fail, and invite a second one, because peers have not seen the leader yet.
        for (int tries = 1; !region.isEmpty(); tries++) {
            try {
                cluster.primary(region);
                return;
            } catch (ServiceException refusal) {
                if (tries == MAX_ATTEMPTS) {
                    throw refusal;
                }
                TimeUnit.MILLISECONDS.sleep(RETRY_DELAY_MILLIS);
            }
        }
    }
}
