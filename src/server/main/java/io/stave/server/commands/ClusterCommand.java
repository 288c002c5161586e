package io.stave.server.commands;

import io.stave.cli.terminal.Terminal;
import io.stave.server.backup.BackupRestorer;
import io.stave.server.cluster.ClusterBootstrap;
import io.stave.server.cluster.ClusterClient;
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

/** {@code stave cluster}: creates and inspects a cluster, and changes its membership. */
@Command(
        name = "cluster",
        header = "Create and manage a cluster of replicated servers.",
        description = {
            "",
            "Create a cluster once, start its first node with 'stave serve', then join the other nodes. With three nodes, acknowledged writes survive the loss of any one.",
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
            "  stave cluster tour                            try a local three-node cluster"
        })
public final class ClusterCommand {

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help.")
    @SuppressWarnings("UnusedVariable") // declares the option to picocli
    private boolean help;

    private static final int MAX_SHARDS = 256;

    /** {@code stave cluster create}. */
    @Command(
            name = "create",
            header = "Create a cluster, with this machine as its first node.",
            description = {
                "",
                "Run this once, while no server is running in the directory. A standalone server's data in it becomes the cluster's data.",
                ""
            })
    public static final class Create extends NodeCommand {

        @Option(
                names = "--cluster-address",
                paramLabel = "HOST:PORT",
                defaultValue = "127.0.0.1:" + ClusterBootstrap.PORT,
                description = "The address at which peers reach this node. Default: 127.0.0.1:" + ClusterBootstrap.PORT
                        + ", reachable only from this machine.")
        private String address = "";

        public Create(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run() throws IOException, InterruptedException {
            if (!NodeDirectory.isNode(data)) {
                ClusterBootstrap.requireFree(address);
            }
            if (BackupRestorer.isIncomplete(data)) {
                throw new IllegalStateException(
                        "the restore into " + data + " is not complete: run 'stave backup restore' again");
            }
            boolean moved = Files.exists(data.resolve("store"));
            var unused = Files.createDirectories(data);
            String word = ClusterBootstrap.create(data, address);
            BackupRestorer.chownToServer(NodeDirectory.of(data), data);
            print(
                    "Created a cluster in " + data + (moved ? ", with the existing data." : "."),
                    "",
                    "Start its first node:",
                    "  stave serve" + dataOption(),
                    "");
            if (address.startsWith("127.")) {
                print(
                        "Only nodes on this machine can join it. To try that:",
                        "  stave serve --data node-2 --http-port 7479 --redis-port 6479 --join " + word,
                        "For other machines, create it with a --cluster-address that they can reach.");
            } else {
                print("Then, on each other machine:", "  stave serve --join " + word);
            }
            print("", "The secret is valid for a day; 'stave cluster add" + dataOption() + "' prints a new one.");
        }
    }

    /** {@code stave cluster add}. */
    @Command(
            name = "add",
            header = "Print the command that joins another node to the cluster.",
            description = {"", "The secret is valid for a day, for any number of nodes.", ""})
    public static final class Add extends NodeCommand {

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
                "The remaining nodes keep the data. In a sharded cluster, the node's replicas are moved first. A removed node never votes or serves requests again.",
                ""
            })
    public static final class Remove extends NodeCommand {

        @Parameters(paramLabel = "HOST:PORT", description = "The node, as shown by 'stave cluster status'.")
        private String node = "";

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
                        print("moving its data, " + left + (left == 1 ? " shard is" : " shards are") + " left");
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
            header = "Split the data into several shards.",
            description = {
                "",
                "With one shard, the default, every node has all the data and one leader orders all writes. With more, each shard has three replicas and its own leader. Keys used together, as in a transaction, must then be in the same slot. Splitting cannot be undone.",
                ""
            })
    public static final class Shards extends NodeCommand {

        @Parameters(paramLabel = "COUNT", description = "The minimum number of shards.")
        private int count;

        public Shards(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run() throws IOException, InterruptedException {
            if (count < 1 || count > MAX_SHARDS) {
                throw new IllegalArgumentException("there can be 1 to " + MAX_SHARDS + " shards, not " + count);
            }
            try (ClusterClient cluster = new ClusterClient(data)) {
                cluster.split(count);
                int before = 0;
                List<ShardInfo> shards = cluster.shards();
                while (shards.size() < count || shards.stream().anyMatch(shard -> shard.number() == 1)) {
                    if (shards.size() != before) {
                        before = shards.size();
                        print("splitting shards, " + before + " of " + count);
                    }
                    TimeUnit.SECONDS.sleep(1);
                    shards = cluster.shards();
                }
                print("The data is in " + shards.size() + " shards; 'stave cluster status" + dataOption()
                        + "' shows where.");
            }
        }
    }

    /** {@code stave cluster primary}. */
    @Command(
            name = "primary",
            header = "Make another region the primary, whose nodes vote and lead.",
            description = {
                "",
                "Writes then need only a majority of that region's nodes. The former primary region keeps replicating the data. Clients are served throughout, and nothing is lost. If the former region is down, use 'stave cluster recover' instead.",
                ""
            })
    public static final class Primary extends NodeCommand {

        @Parameters(paramLabel = "REGION", description = "As shown by 'stave cluster status'.")
        private String region = "";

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
            return (!member.answers() && isThere) || (member.votes() == isThere && (isThere || !member.leads()));
        }
    }

    /** {@code stave cluster replace}. */
    @Command(
            name = "replace",
            header = "Print the command that joins a new node as a replacement for another.",
            description = {"", "The old node is removed once the new one has caught up. It may already be down.", ""})
    public static final class Replace extends NodeCommand {

        @Parameters(paramLabel = "HOST:PORT", description = "The node to replace, as shown by 'stave cluster status'.")
        private String node = "";

        public Replace(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run() throws IOException {
            try (ClusterClient cluster = new ClusterClient(data)) {
                print("stave serve --join " + cluster.inviteReplacement(node));
            }
        }
    }
}
