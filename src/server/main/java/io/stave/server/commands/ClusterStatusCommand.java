package io.stave.server.commands;

import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.TextTable;
import io.stave.cli.terminal.Units;
import io.stave.server.cluster.ClusterClient;
import io.stave.server.service.MemberState;
import io.stave.server.service.MemberState.Participation;
import io.stave.server.service.ShardInfo;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;

/** {@code stave cluster status}: shows each node's role, replication lag and disk usage. */
@Command(name = "status", header = "Show each node's role, replication lag and disk usage.")
public final class ClusterStatusCommand extends NodeCommand {

    public ClusterStatusCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    void run() throws IOException {
        List<MemberState> members;
        List<ShardInfo> shards;
        try (ClusterClient cluster = new ClusterClient(data)) {
            members = cluster.members();
            shards = cluster.shards();
        }
        boolean inRegions = members.stream().anyMatch(member -> !member.region().isEmpty());
        TextTable table = inRegions
                ? new TextTable(
                        "NODE", "REGION", "STATE", ">BEHIND", ">USED", ">FREE", "DATA", "HTTP", "REDIS", "RELEASE")
                : new TextTable("NODE", "STATE", ">BEHIND", ">USED", ">FREE", "DATA", "HTTP", "REDIS", "RELEASE");
        for (MemberState member : members) {
            List<String> cells = new ArrayList<>(List.of(
                    member.node(),
                    Text.safe(member.region()),
                    state(member),
                    member.answers() ? Units.count(member.behind()) : "?",
                    bytes(member, member.usedBytes()),
                    bytes(member, member.freeBytes()),
                    data(member),
                    port(member, member.http()),
                    port(member, member.redis()),
                    member.release().isEmpty() ? "?" : Text.safe(member.release())));
            if (!inRegions) {
                cells.remove(1);
            }
            table.row(cells.toArray(String[]::new));
        }
        table.lines(terminal.outStyle()).forEach(terminal.out()::println);
        showRegions(members);
        show(shards);
        String underReplicated = ShardInfo.describeUnderReplicated(members, shards);
        if (!underReplicated.isEmpty()) {
            print("", underReplicated + ".");
        }
        long compared =
                members.stream().mapToLong(MemberState::comparedAt).max().orElse(0);
        if (compared > 0) {
            Duration since = Duration.ofMillis(Math.max(0, System.currentTimeMillis() - compared));
            print("", "All replicas were last verified equal " + Units.duration(since) + " ago.");
        }
        members.stream()
                .filter(member -> !member.problem().isEmpty())
                .forEach(member -> print("", member.node() + ": " + member.problem()));
        members.stream()
                .filter(member -> !member.warning().isEmpty())
                .forEach(member -> print("", member.node() + ": " + member.warning()));
        showHandOffs(members);
        List<MemberState> voters = members.stream().filter(MemberState::votes).toList();
        long up = voters.stream().filter(MemberState::answers).count();
        long needed = voters.size() / 2 + 1L;
        int spare = ShardInfo.spare(members, shards);
        print(
                "",
                up < needed
                        ? "No majority: " + needed + " nodes have to be up to read and write."
                        : spare < 0
                                ? "Some requests may wait until more nodes are healthy."
                                : up == needed
                                        ? "Losing any running node would stop reads and writes"
                                                + (voters.size() < 3 ? "; three nodes survive the loss of one." : ".")
                                        : spare == 0
                                                ? "Some requests wait if 1 more node is lost."
                                                : "Reads and writes continue if " + spare + " more "
                                                        + (spare == 1 ? "node is" : "nodes are") + " lost.");
    }

    /** Prints the replication lag of each non-voting region. */
    private void showRegions(List<MemberState> members) {
        Map<String, List<MemberState>> others = members.stream()
                .filter(member -> !member.votes() && !member.region().isEmpty())
                .collect(Collectors.groupingBy(MemberState::region, TreeMap::new, Collectors.toList()));
        others.forEach((region, nodes) -> {
            Optional<MemberState> furthest =
                    nodes.stream().filter(MemberState::answers).min(Comparator.comparingLong(MemberState::behind));
            print(
                    "",
                    Text.safe(region)
                            + furthest.map(node -> node.behind() == 0
                                            ? " has all data."
                                            : " is " + Units.count(node.behind()) + " entries behind, "
                                                    + Units.duration(Duration.ofMillis(node.behindMillis())) + ".")
                                    .orElse(" is unreachable."));
        });
    }

    private void showHandOffs(List<MemberState> members) {
        members.stream()
                .filter(member -> member.handOffs() > 0)
                .forEach(member -> print(
                        "", member.node() + " keeps " + writes(member.handOffs()) + " until a leader can be reached."));
        long refused = members.stream().mapToLong(MemberState::refusedHandOffs).sum();
        if (refused > 0) {
            print(
                    "",
                    writes(refused) + " arrived too late to be applied: see 'stave cluster handoffs" + dataOption()
                            + "'.");
        }
    }

    private static String writes(long count) {
        return Units.count(count) + (count == 1 ? " write" : " writes");
    }

    /** Prints the shard placement, if the cluster is sharded. */
    private void show(List<ShardInfo> shards) {
        if (shards.size() == 1 && shards.get(0).isEverywhere()) {
            return;
        }
        TextTable table = new TextTable(">SHARD", "SLOTS", "LEADS", "FOLLOW");
        for (ShardInfo shard : shards) {
            List<String> nodes = shard.nodes();
            int first = shard.isLed() ? 1 : 0;
            table.row(
                    Integer.toString(shard.number()),
                    shard.slots().toString(),
                    shard.isLed() ? nodes.get(0) : "none",
                    String.join(" ", nodes.subList(first, nodes.size())));
        }
        print("");
        table.lines(terminal.outStyle()).forEach(terminal.out()::println);
    }

    private static String state(MemberState member) {
        if (member.participation() == Participation.REFUSED) {
            return "refused";
        }
        if (!member.answers()) {
            return "no answer";
        }
        if (member.participation() == Participation.REBUILDING) {
            return "rebuilding";
        }
        if (member.leads()) {
            return "leads";
        }
        if (member.shortOfSpace()) {
            return "disk full";
        }
        return member.participation() == Participation.STOPPED ? "stopped" : member.votes() ? "follows" : "learns";
    }

    /** The size is unknown for a node that has never responded. */
    private static String bytes(MemberState member, long bytes) {
        return bytes == 0 && !member.answers() ? "?" : Units.bytes(bytes);
    }

    private static String data(MemberState member) {
        return switch (member.data()) {
            case NOT_COMPARED -> "?";
            case EQUAL -> "equal";
            case DIFFERENT -> "DIFFERENT";
        };
    }

    /** Omits the host if it is the node's own, so that the line fits a terminal. */
    private static String port(MemberState member, String address) {
        String host = member.node().substring(0, member.node().lastIndexOf(':'));
        return address.startsWith(host + ":") ? address.substring(host.length()) : address;
    }
}
