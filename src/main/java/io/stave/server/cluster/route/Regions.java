package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Struct;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.replica.Replica;
import io.stave.server.service.Key;
import io.stave.server.service.Value;
import java.util.Map;
import java.util.TreeMap;

/**
 * In which regions the nodes are, and which of them is the primary one, whose nodes vote. Lies in the group of all
 * nodes, under {@link #KEY}, as soon as a node has named its region.
 *
 * @param version of the record; 0 if there is none
 * @param primary empty if no node has named one
 * @param changing the member that is out of the group until it votes, or does not any more; empty if there is none
 * @param nodes the regions of the members that have named one, by the names of the members
 */
public record Regions(long version, String primary, String changing, Map<String, String> nodes) {

    public static final Key KEY = Key.ofServers("regions");

    public static final Regions NONE = new Regions(0, "", "", Map.of());

    /** What a replica of the group of all nodes has. */
    public static Regions read(Replica replica) {
        Value record = replica.get(KEY);
        return record == null ? NONE : decode(record);
    }

    /** The region of a member; empty if it has named none. */
    public String of(PeerId member) {
        return nodes.getOrDefault(member.toString(), "");
    }

    /** Whether a node in a region is to vote. Who names none votes too. */
    public boolean votes(String region) {
        return region.isEmpty() || primary.isEmpty() || region.equals(primary);
    }

    public boolean votes(PeerId member) {
        return votes(of(member));
    }

    /** How many regions there are beside the primary one. */
    public int others() {
        return (int) nodes.values().stream()
                .filter(region -> !votes(region))
                .distinct()
                .count();
    }

    public Regions withPrimary(String region) {
        return new Regions(version, region, changing, nodes);
    }

    public Regions changing(String member) {
        return new Regions(version, primary, member, nodes);
    }

    public Regions with(Map<String, String> known) {
        return new Regions(version, primary, changing, known);
    }

    public byte[] encode() {
        return Fields.of(
                        "primary",
                        primary,
                        "changing",
                        changing,
                        "nodes",
                        nodes.entrySet().stream()
                                .map(node -> Fields.of("name", node.getKey(), "region", node.getValue()))
                                .toList())
                .toByteArray();
    }

    public static Regions decode(Value record) {
        Struct fields;
        try {
            fields = Struct.parseFrom(record.bytes());
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalStateException("the record of the regions cannot be read", e);
        }
        Map<String, String> nodes = new TreeMap<>();
        Fields.structs(fields, "nodes")
                .forEach(node -> nodes.put(Fields.text(node, "name"), Fields.text(node, "region")));
        return new Regions(record.version(), Fields.text(fields, "primary"), Fields.text(fields, "changing"), nodes);
    }
}
