package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Struct;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.replica.Replica;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Value;
import java.util.Map;
import java.util.TreeMap;

/**
 * The region of each node, and the cluster's primary region. Only nodes in the primary region vote; all others are
 * learners. Stored in the cluster's metadata under {@link #KEY} once any node has declared a region.
 *
 * @param version the record's version; 0 if there is none
 * @param primary empty if no node has declared a region
 * @param changing the member that is temporarily out of the group while it changes between voter and learner; empty if
 *     none
 * @param nodes the region of each member that has declared one, by member id
 */
public record Regions(long version, String primary, String changing, Map<String, String> nodes) {

    public static final NamespacedKey KEY = NamespacedKey.clusterRecord("regions");

    public static final Regions NONE = new Regions(0, "", "", Map.of());

    /** Reads the record from a home group replica. */
    public static Regions read(Replica replica) {
        Value record = replica.get(KEY);
        return record == null ? NONE : decode(record);
    }

    /** A member's region; empty if it has declared none. */
    public String of(PeerId member) {
        return nodes.getOrDefault(member.toString(), "");
    }

    /** Whether a node in this region should be a voter. Nodes without a region are voters. */
    public boolean votes(String region) {
        return region.isEmpty() || primary.isEmpty() || region.equals(primary);
    }

    public boolean votes(PeerId member) {
        return votes(of(member));
    }

    /** The number of regions other than the primary. */
    public int secondaryCount() {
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
            throw new IllegalStateException("cannot decode the regions record", e);
        }
        Map<String, String> nodes = new TreeMap<>();
        Fields.structs(fields, "nodes")
                .forEach(node -> nodes.put(Fields.text(node, "name"), Fields.text(node, "region")));
        return new Regions(record.version(), Fields.text(fields, "primary"), Fields.text(fields, "changing"), nodes);
    }
}
