package io.stave.server.commands;

import io.stave.cli.terminal.Terminal;
import io.stave.server.backup.Restoration;
import io.stave.server.cluster.ClusterClient;
import io.stave.server.cluster.Founding;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.service.MemberState;
import io.stave.server.service.ShardInfo;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stave cluster}: founds a cluster, shows it, and changes who belongs to it. */
@Command(
        name = "cluster",
        header = "Run a server on several machines that hold the same data.",
        description = {
            "",
            "Found a cluster once, start its first node with 'stave serve', and have others join. With three"
                    + " nodes, what is acknowledged survives the loss of any of them.",
            ""
        },
        subcommands = {
            ClusterCommand.Create.class,
            ClusterCommand.Add.class,
            ClusterStatusCommand.class,
            ClusterCommand.Remove.class,
            ClusterCommand.Replace.class,
            ClusterCommand.Shards.class,
            ClusterCommand.Primary.class,
            RecoverCommand.class,
            HandOffsCommand.class,
            ClusterTourCommand.class
        },
        synopsisSubcommandLabel = "COMMAND",
        footer = {
            "",
            "Examples:",
            "  stave cluster create --cluster-address 10.0.0.1:7380",
            "  stave serve                                   on that machine",
            "  stave serve --join 10.0.0.1:7380/SECRET       on the others",
            "  stave cluster status",
            "  stave cluster tour                            three nodes here, for a try"
        })
public final class ClusterCommand {

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help.")
    private boolean help;

    private static final int MOST_SHARDS = 256;

    /** {@code stave cluster create}. */
    @Command(
            name = "create",
            header = "Found a cluster, with this machine as its first node.",
            description = {
                "",
                "To be done once, while no server runs in the directory. What a server on its own has stored"
                        + " there becomes the data of the cluster.",
                ""
            })
    public static final class Create extends NodeCommand {

        @Option(
                names = "--cluster-address",
                paramLabel = "HOST:PORT",
                defaultValue = "127.0.0.1:" + Founding.PORT,
                description = "Where the other nodes will reach this one. Default: 127.0.0.1:" + Founding.PORT
                        + ", for nodes on this machine alone.")
        private String address = "";

        /** Writes to a terminal. */
        public Create(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run() throws IOException, InterruptedException {
            if (!NodeDirectory.isNode(data)) {
                Founding.requireFree(address);
            }
            if (Restoration.isIncomplete(data)) {
                throw new IllegalStateException("a backup was being restored into " + data
                        + " and is not complete: call 'stave backup restore' again");
            }
            boolean moved = Files.exists(data.resolve("store"));
            var unused = Files.createDirectories(data);
            String word = Founding.found(data, address);
            Restoration.giveToServer(NodeDirectory.of(data), data);
            print(
                    "A cluster is founded in " + data + (moved ? ", with the data that was there." : "."),
                    "",
                    "Start its first node:",
                    "  stave serve" + ofData(),
                    "");
            if (address.startsWith("127.")) {
                print(
                        "Only nodes on this machine can join it, for a try:",
                        "  stave serve --data node-2 --http-port 7479 --redis-port 6479 --join " + word,
                        "For others, found it with --cluster-address and an address that they reach.");
            } else {
                print("Then, on each other machine:", "  stave serve --join " + word);
            }
            print("", "The secret in it is good for a day; 'stave cluster add" + ofData() + "' prints a new one.");
        }
    }

    /** {@code stave cluster add}. */
    @Command(
            name = "add",
            header = "Print the command that has another node join.",
            description = {"", "The secret in it is good for a day, for any number of nodes.", ""})
    public static final class Add extends NodeCommand {

        /** Writes to a terminal. */
        public Add(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run() throws IOException {
            try (ClusterClient cluster = new ClusterClient(data)) {
                print("stave serve --join " + cluster.invite());
            }
        }
    }

    /** {@code stave cluster remove}. */
    @Command(
            name = "remove",
            header = "Remove a node.",
            description = {
                "",
                "The others go on with the data. If it is spread over shards, the node's part moves to others first."
                        + " A node that was removed never votes or answers again.",
                ""
            })
    public static final class Remove extends NodeCommand {

        @Parameters(paramLabel = "HOST:PORT", description = "The node, as 'stave cluster status' names it.")
        private String node = "";

        /** Writes to a terminal. */
        public Remove(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run() throws IOException, InterruptedException {
            try (ClusterClient cluster = new ClusterClient(data)) {
                long before = -1;
                for (boolean isOut = cluster.remove(node); !isOut; isOut = cluster.hasLeft(node)) {
                    long left = cluster.replicas(node);
                    if (left > 0 && left != before) {
                        print("its data moves, " + left + (left == 1 ? " shard is" : " shards are") + " left");
                        before = left;
                    }
                    TimeUnit.SECONDS.sleep(1);
                }
                print(node + " was removed.");
            }
        }
    }

    /** {@code stave cluster shards}. */
    @Command(
            name = "shards",
            header = "Spread the data over several shards.",
            description = {
                "",
                "With one shard, the default, all nodes have all data, and one of them orders all writes. With more, each"
                        + " shard has three replicas, and different nodes lead. From then on, keys that are used"
                        + " together, as in a transaction, have to lie in one slot, and this cannot be undone.",
                ""
            })
    public static final class Shards extends NodeCommand {

        @Parameters(paramLabel = "COUNT", description = "How many there are to be at least.")
        private int count;

        /** Writes to a terminal. */
        public Shards(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run() throws IOException, InterruptedException {
            if (count < 1 || count > MOST_SHARDS) {
                throw new IllegalArgumentException("there can be 1 to " + MOST_SHARDS + " shards, not " + count);
            }
            try (ClusterClient cluster = new ClusterClient(data)) {
                cluster.divide(count);
                int before = 0;
                List<ShardInfo> shards = cluster.shards();
                while (shards.size() < count || shards.stream().anyMatch(shard -> shard.number() == 1)) {
                    if (shards.size() != before) {
                        before = shards.size();
                        print("the data is being spread, " + before + " of " + count);
                    }
                    TimeUnit.SECONDS.sleep(1);
                    shards = cluster.shards();
                }
                print("The data lies in " + shards.size() + " shards; 'stave cluster status" + ofData()
                        + "' shows where.");
            }
        }
    }

    /** {@code stave cluster primary}. */
    @Command(
            name = "primary",
            header = "Have the nodes of another region vote and lead.",
            description = {
                "",
                "Writes then need a majority of the nodes there, and no others. The nodes of the former primary region"
                        + " keep the data. Clients go on meanwhile, and nothing is lost. If the former region is lost,"
                        + " this needs 'stave cluster recover'.",
                ""
            })
    public static final class Primary extends NodeCommand {

        @Parameters(paramLabel = "REGION", description = "As 'stave cluster status' names it.")
        private String region = "";

        /** Writes to a terminal. */
        public Primary(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run() throws IOException, InterruptedException {
            try (ClusterClient cluster = new ClusterClient(data)) {
                cluster.primary(region);
                while (!cluster.members().stream().allMatch(this::isDone)) {
                    TimeUnit.SECONDS.sleep(1);
                }
                print("The nodes in " + region + " vote and lead.");
            }
        }

        private boolean isDone(MemberState member) {
            boolean isThere = member.region().equals(region) || member.region().isEmpty();
            return !member.answers() && isThere || member.votes() == isThere && (isThere || !member.leads());
        }
    }

    /** {@code stave cluster replace}. */
    @Command(
            name = "replace",
            header = "Print the command that has a new node take the place of another.",
            description = {"", "The old one leaves when the new one has all data; it may be down already.", ""})
    public static final class Replace extends NodeCommand {

        @Parameters(paramLabel = "HOST:PORT", description = "The node to replace, as 'stave cluster status' names it.")
        private String node = "";

        /** Writes to a terminal. */
        public Replace(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run() throws IOException {
            try (ClusterClient cluster = new ClusterClient(data)) {
                print("stave serve --join " + cluster.inviteInPlaceOf(node));
            }
        }
    }
}
