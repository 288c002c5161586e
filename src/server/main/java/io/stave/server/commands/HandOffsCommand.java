package io.stave.server.commands;

import io.stave.cli.common.ByteEncoding;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.TextTable;
import io.stave.server.cluster.ClusterClient;
import io.stave.server.cluster.node.HandOffStore.Item;
import io.stave.server.service.Command.Put;
import io.stave.server.service.HandOff;
import io.stave.server.service.MemberState;
import io.stave.server.service.ServiceException;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * {@code stave cluster handoffs}: lists, applies or drops writes that a node queued while the leader was unreachable
 * and that the leader later rejected.
 */
@Command(
        name = "handoffs",
        header = "List, apply or drop handed-off writes that arrived too late.",
        description = {
            "",
            "A node that cannot reach the leader accepts unconditional writes at consistency 'one' and forwards them later. Those that could not be applied are listed here with the reason.",
            ""
        })
public final class HandOffsCommand extends NodeCommand {

    private static final String ALL = "all";
    private static final int MAX_DISPLAY_LENGTH = 40;

    @Option(
            names = "--apply",
            paramLabel = "ID",
            description = "Apply this write over the current value. 'all' applies every listed write.")
    private @Nullable String applied;

    @Option(names = "--drop", paramLabel = "ID", description = "Discard this write. 'all' discards every listed write.")
    private @Nullable String dropped;

    public HandOffsCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    void run() throws IOException {
        if (applied != null && dropped != null) {
            throw new IllegalArgumentException("use either --apply or --drop");
        }
        List<Item> left = ClusterClient.handOffsOfRemoved(data);
        if (left != null) {
            if (applied != null || dropped != null) {
                throw new IllegalArgumentException(
                        "this node was removed from the cluster; write the values that you still need through a current member");
            }
            show(left);
            if (!left.isEmpty()) {
                print("", "This node was removed from the cluster, which may never have received these writes.");
            }
            return;
        }
        try (ClusterClient cluster = new ClusterClient(data)) {
            String chosen = applied != null ? applied : dropped;
            if (chosen == null) {
                show(List.copyOf(find(cluster).keySet()));
                return;
            }
            int count = 0;
            int more;
            do { // a node lists only a limited number at a time
                more = decide(cluster, chosen);
                count += more;
            } while (more > 0 && chosen.equals(ALL));
            if (count == 0 && !chosen.equals(ALL)) {
                throw new IllegalArgumentException("could not apply or drop write " + chosen);
            }
            print(count + (count == 1 ? " write was " : " writes were ") + (applied != null ? "applied." : "dropped."));
        }
    }

    /** Collects the hand-offs of all nodes, each with the node that holds it. */
    private Map<Item, String> find(ClusterClient cluster) {
        Map<Item, String> found = new LinkedHashMap<>();
        for (MemberState member : cluster.members()) {
            try {
                cluster.handOffs(member.node()).forEach(item -> found.put(item, member.node()));
            } catch (ServiceException e) {
                print("Skipping an unreachable node: " + e.getMessage(), "");
            }
        }
        return found;
    }

    private int decide(ClusterClient cluster, String chosen) {
        int count = 0;
        for (Map.Entry<Item, String> one : find(cluster).entrySet()) {
            if (chosen.equals(ALL) || chosen.equals(one.getKey().id())) {
                try {
                    count += cluster.decide(one.getValue(), one.getKey(), applied != null) ? 1 : 0;
                } catch (ServiceException e) {
                    print(String.valueOf(e.getMessage()));
                }
            }
        }
        return count;
    }

    private void show(List<Item> items) {
        if (items.isEmpty()) {
            print("No write arrived too late.");
            return;
        }
        TextTable table = new TextTable("ID", "NAMESPACE", "KEY", "VALUE", "TAKEN", "BY", "NOT APPLIED BECAUSE");
        for (Item item : items) {
            HandOff write = item.write();
            table.row(
                    item.id(),
                    write.key().namespace().name(),
                    shorten(write.key().bytes()),
                    write.write() instanceof Put put ? shorten(put.value()) : "(deleted)",
                    Instant.ofEpochMilli(write.taken())
                            .truncatedTo(ChronoUnit.SECONDS)
                            .toString(),
                    Text.safe(item.node().replaceFirst(":[0-9]+$", "")),
                    item.refusal().isEmpty() ? "still pending" : Text.safe(item.refusal()));
        }
        table.lines(terminal.outStyle()).forEach(terminal.out()::println);
    }

    private String shorten(byte[] bytes) {
        return Text.shorten(ByteEncoding.AUTO.show(bytes), MAX_DISPLAY_LENGTH, terminal.outStyle());
    }
}
