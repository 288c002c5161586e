package io.stave.server.redis.commands;

import io.stave.server.redis.Client;
import io.stave.server.redis.Verb.Group;
import io.stave.server.redis.Verb.Keys;
import io.stave.server.redis.Verbs;
import io.stave.server.redis.resp.Output;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.Words;
import io.stave.server.service.MemberState;
import io.stave.server.service.ShardInfo;
import io.stave.server.service.Slots;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Collectors;

/**
 * {@code CLUSTER}: tells clients that know Redis Cluster which node leads which slots, so that they ask it without a
 * way around. Any other node would answer as well.
 */
final class ClusterCommands {

    private static final int ID_LENGTH = 40;

    /** What the ports between nodes of Redis are called; nobody uses them. */
    private static final int BUS = 10_000;

    /** A node as clients know it. */
    private record Node(String id, String host, int port, boolean answers) {}

    private ClusterCommands() {}

    static void addTo(Verbs verbs) {
        verbs.add("CLUSTER", -2, Group.SERVER, Keys.NONE, ClusterCommands::run);
    }

    private static void run(Client client, Words words) {
        List<ShardInfo> shards = client.service().shardList();
        if (shards.isEmpty()) {
            throw new ReplyException("ERR This instance has cluster support disabled");
        }
        Help.beside("CLUSTER", (asking, subcommand) -> answer(asking, subcommand, shards))
                .run(client, words);
    }

    private static void answer(Client client, Words words, List<ShardInfo> shards) {
        if (words.is(1, "KEYSLOT") && words.count() == 3) {
            int slot = Slots.of(words.key(2, client.namespace()));
            client.reply((nothing, out) -> out.number(slot));
            return;
        }
        if (words.count() != 2) {
            throw Verbs.unknownSubcommand(words);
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
            throw Verbs.unknownSubcommand(words);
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

    /** Those that serve the Redis protocol, by the names they have among themselves. */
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

    /** Those of a shard's nodes that clients can reach; the one that leads first. */
    private static List<Node> of(ShardInfo shard, Map<String, Node> nodes) {
        return shard.nodes().stream().filter(nodes::containsKey).map(nodes::get).collect(Collectors.toList());
    }

    private static void slots(List<ShardInfo> shards, Map<String, Node> nodes, Output out) {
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

    private static void shards(List<ShardInfo> shards, Map<String, Node> nodes, Output out) {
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
                out.bulk(node.answers() ? "online" : "fail");
            }
        }
    }

    /** One line a node. A node may lead one shard and follow in another, so all are masters, of the slots they lead. */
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
                .append(node.port() + BUS)
                .append(name.equals(self) ? " myself,master" : node.answers() ? " master" : " master,fail")
                .append(" - 0 0 0 ")
                .append(node.answers() ? "connected" : "disconnected")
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
