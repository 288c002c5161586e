package io.stave.server.redis.commands;

import io.stave.server.redis.RedisCommand.Group;
import io.stave.server.redis.RedisCommand.KeySpec;
import io.stave.server.redis.RedisCommandTable;
import io.stave.server.redis.RedisSession;
import io.stave.server.redis.resp.CommandArgs;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.RespOutput;
import io.stave.server.service.MemberState;
import io.stave.server.service.ShardInfo;
import io.stave.server.service.Slots;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/**
 * The {@code CLUSTER} command. Tells cluster-aware clients which node leads which slots, which saves them a hop. Any
 * node can still serve any key.
 */
final class ClusterCommands {

    private static final int ID_LENGTH = 40;

    /** Redis's cluster bus port offset. It is only reported; nothing listens there. */
    private static final int BUS_PORT_OFFSET = 10_000;

    /** A node as presented to clients. */
    private record Node(String id, String host, int port, boolean reachable) {}

    private ClusterCommands() {}

    static void addTo(RedisCommandTable verbs) {
        verbs.add("CLUSTER", -2, Group.SERVER, KeySpec.NONE, ClusterCommands::run);
    }

    private static void run(RedisSession client, CommandArgs words) {
        List<ShardInfo> shards = client.service().shardList();
        if (shards.isEmpty()) {
            throw new ReplyException("ERR This instance has cluster support disabled");
        }
        SubcommandHelp.withHelp("CLUSTER", (asking, subcommand) -> runSubcommand(asking, subcommand, shards))
                .run(client, words);
    }

    private static void runSubcommand(RedisSession client, CommandArgs words, List<ShardInfo> shards) {
        if (words.is(1, "KEYSLOT") && words.count() == 3) {
            int slot = Slots.of(words.key(2, client.namespace()));
            client.reply((nothing, out) -> out.number(slot));
            return;
        }
        if (words.count() != 2) {
            throw RedisCommandTable.unknownSubcommand(words);
        }
        List<MemberState> members = client.service().members();
        Map<String, Node> nodes = nodes(members);
        if (words.is(1, "SLOTS")) {
            client.reply((nothing, out) -> slots(shards, nodes, out));
        } else if (words.is(1, "SHARDS")) {
            client.reply((nothing, out) -> shards(shards, nodes, out));
        } else if (words.is(1, "NODES")) {
            client.reply((nothing, out) ->
                    out.text(describe(shards, nodes, members.get(0).node())));
        } else if (words.is(1, "INFO")) {
            client.reply((nothing, out) -> out.text(info(shards, nodes)));
        } else if (words.is(1, "MYID")) {
            client.reply((nothing, out) -> out.bulk(id(members.get(0).node())));
        } else {
            throw RedisCommandTable.unknownSubcommand(words);
        }
    }

    private static String id(String node) {
        String id = "";
        for (int i = 0; id.length() < ID_LENGTH; i++) {
            id += UUID.nameUUIDFromBytes((node + i).getBytes(StandardCharsets.UTF_8))
                    .toString()
                    .replace("-", "");
        }
        return id.substring(0, ID_LENGTH);
    }

    /** Returns the nodes that serve the Redis protocol, by cluster address, this node first. */
    private static Map<String, Node> nodes(List<MemberState> members) {
        Map<String, Node> nodes = new LinkedHashMap<>();
        for (MemberState member : members) {
            int colon = member.redis().lastIndexOf(':');
            if (colon > 0) {
                String host = member.redis().substring(0, colon);
                if (host.equals("0.0.0.0") || host.equals("::") || host.equals("[::]")) {
                    host = member.node().substring(0, member.node().lastIndexOf(':'));
                }
                int port = Integer.parseInt(member.redis().substring(colon + 1));
                nodes.put(member.node(), new Node(id(member.node()), host, port, member.answers()));
            }
        }
        return nodes;
    }

    /**
     * Returns a shard's nodes that serve the Redis protocol, leader first. Clients reject a range without a node, so if
     * none is known, as just after a split, this node stands in and forwards the requests.
     */
    private static List<Node> of(ShardInfo shard, Map<String, Node> nodes) {
        List<Node> own = shard.nodes().stream()
                .filter(nodes::containsKey)
                .map(nodes::get)
                .toList();
        return own.isEmpty() ? nodes.values().stream().limit(1).toList() : own;
    }

    private static void slots(List<ShardInfo> shards, Map<String, Node> nodes, RespOutput out) {
        out.array(shards.size());
        for (ShardInfo shard : shards) {
            List<Node> own = of(shard, nodes);
            out.array(2 + own.size());
            out.number(shard.slots().from());
            out.number(shard.slots().to() - 1);
            for (Node node : own) {
                out.array(4);
                out.bulk(node.host());
                out.number(node.port());
                out.bulk(node.id());
                out.array(0);
            }
        }
    }

    private static void shards(List<ShardInfo> shards, Map<String, Node> nodes, RespOutput out) {
        out.array(shards.size());
        for (ShardInfo shard : shards) {
            List<Node> own = of(shard, nodes);
            out.map(2);
            out.bulk("slots");
            out.array(2);
            out.number(shard.slots().from());
            out.number(shard.slots().to() - 1);
            out.bulk("nodes");
            out.array(own.size());
            for (Node node : own) {
                out.map(7);
                out.bulk("id");
                out.bulk(node.id());
                out.bulk("port");
                out.number(node.port());
                out.bulk("ip");
                out.bulk(node.host());
                out.bulk("endpoint");
                out.bulk(node.host());
                out.bulk("role");
                out.bulk(shard.isLed() && node.equals(own.get(0)) ? "master" : "replica");
                out.bulk("replication-offset");
                out.number(0);
                out.bulk("health");
                out.bulk(node.reachable() ? "online" : "fail");
            }
        }
    }

    /**
     * Formats {@code CLUSTER NODES}. A node may lead one shard and follow another, so each is listed as the master of
     * the slots it leads.
     */
    private static String describe(List<ShardInfo> shards, Map<String, Node> nodes, String self) {
        Map<String, StringBuilder> led = new HashMap<>();
        for (ShardInfo shard : shards) {
            if (shard.isLed()) {
                led.computeIfAbsent(shard.nodes().get(0), unused -> new StringBuilder())
                        .append(' ')
                        .append(shard.slots());
            }
        }
        StringBuilder text = new StringBuilder();
        nodes.forEach((name, node) -> text.append(node.id())
                .append(' ')
                .append(node.host())
                .append(':')
                .append(node.port())
                .append('@')
                .append(node.port() + BUS_PORT_OFFSET)
                .append(name.equals(self) ? " myself,master" : node.reachable() ? " master" : " master,fail")
                .append(" - 0 0 0 ")
                .append(node.reachable() ? "connected" : "disconnected")
                .append(led.getOrDefault(name, new StringBuilder()))
                .append('\n'));
        return text.toString();
    }

    private static String info(List<ShardInfo> shards, Map<String, Node> nodes) {
        int led = shards.stream()
                .filter(ShardInfo::isLed)
                .mapToInt(shard -> shard.slots().count())
                .sum();
        return "cluster_state:" + (led == Slots.COUNT ? "ok" : "fail")
                + "\r\ncluster_slots_assigned:" + Slots.COUNT
                + "\r\ncluster_slots_ok:" + led
                + "\r\ncluster_slots_pfail:0"
                + "\r\ncluster_slots_fail:" + (Slots.COUNT - led)
                + "\r\ncluster_known_nodes:" + nodes.size()
                + "\r\ncluster_size:" + shards.size()
                + "\r\n";
    }
}
