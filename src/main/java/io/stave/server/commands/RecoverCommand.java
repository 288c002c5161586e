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

/** {@code stave cluster recover}. */
@Command(
        name = "recover",
        header = "Go on without nodes that are lost, though most of them voted.",
        description = {
            "",
            "For the loss of the primary region, or of a majority. Call it where a node runs that is left. First it only says"
                    + " what is lost with the others. They never take part again: let them join with empty"
                    + " directories.",
            ""
        })
public final class RecoverCommand extends NodeCommand {

    private static final int PAUSE_MILLIS = 200;
    private static final int MOST_TRIES = 50;

    @Option(names = "--confirm", description = "Do it. Make sure before that no client reaches the lost nodes.")
    private boolean confirmed;

    /** Writes to a terminal. */
    public RecoverCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    void run() throws IOException, InterruptedException {
        try (ClusterClient cluster = new ClusterClient(data)) {
            Loss loss = cluster.recover(confirmed);
            print("These nodes answer:  " + String.join(", ", loss.nodes()));
            if (loss.lost().isEmpty()) {
                print("", "None is lost, but none can lead: they go on with the data of the one that has most.");
            } else {
                showLoss(loss);
            }
            if (!loss.shards().isEmpty()) {
                print("All data is missing of shard " + String.join(", ", loss.shards()) + ".");
            }
            if (!confirmed) {
                print(
                        "",
                        loss.lost().isEmpty()
                                ? "Nothing was done. To have them go on:"
                                : "Nothing was done. If the lost nodes do not come back, or no client reaches them, go on without them:",
                        "  stave cluster recover --confirm" + ofData());
                return;
            }
            awaitLeader(cluster);
            print("", "The cluster goes on. 'stave cluster status" + ofData() + "' shows how.");
        }
    }

    private void showLoss(Loss loss) {
        String silent = Units.duration(Duration.ofMillis(loss.silentMillis()));
        print(
                "These are lost:      " + String.join(", ", loss.lost()),
                "",
                "The last write that is here is from " + Instant.ofEpochMilli(loss.last())
                        + ". The lost nodes have been silent for " + silent + ".",
                loss.missing() == 0
                        ? "What the lost nodes have acknowledged last may be missing."
                        : "At least the last " + Units.count(loss.missing()) + " entries of the log are missing.");
    }

    /** Waits until a node leads, and has those vote that are in the region of this one. */
    private static void awaitLeader(ClusterClient cluster) throws InterruptedException {
        List<MemberState> members = cluster.members();
        while (members.stream().noneMatch(MemberState::leads)) {
            TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
            members = cluster.members();
        }
        String region = members.get(0).region();
        // The recovery is done, and is not to be repeated because other nodes have not heard of the leader yet.
        for (int tries = 1; !region.isEmpty(); tries++) {
            try {
                cluster.primary(region);
                return;
            } catch (ServiceException refusal) {
                if (tries == MOST_TRIES) {
                    throw refusal;
                }
                TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
            }
        }
    }
}
