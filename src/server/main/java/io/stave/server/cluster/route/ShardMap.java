package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Struct;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.replica.Replica;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ShardInfo;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The routing table: which shard owns which hash slots. It is stored under {@link #KEY} in the home group, the Raft
 * group of all nodes. It is only a hint: each shard knows its own slots and rejects requests for others.
 *
 * @param version the record's version; 0 if there is none
 * @param next the next shard number; numbers are never reused
 * @param wanted the minimum number of shards; 0 while the home group holds all data
 * @param parts the shards and the home group
 * @param leaving the ids of the nodes being drained. A node that rejoins at the same address has a new id
 */
public record ShardMap(long version, int next, int wanted, List<Part> parts, List<String> leaving) {

    public static final NamespacedKey KEY = NamespacedKey.clusterRecord("shards");

    /** The replication factor, given enough nodes. */
    public static final int REPLICAS = ShardInfo.REPLICAS;

    /**
     * The map's entry for one Raft group.
     *
     * @param members the last known voters
     * @param learners the last known learners
     * @param into the shard that a pending split creates from the slots starting at {@code at}; 0 if none
     * @param parent the shard from whose data its replicas are being created; 0 once all exist
     */
    public record Part(
            int number, Slots slots, List<PeerId> members, List<PeerId> learners, int into, int at, int parent) {

        public Part with(List<PeerId> voters, List<PeerId> others) {
            return new Part(number, slots, voters, others, into, at, parent);
        }

        /** The voters and learners. */
        public List<PeerId> all() {
            return Stream.concat(members.stream(), learners.stream()).toList();
        }

        public Part splitting(int other, int from) {
            return new Part(number, slots, members, learners, other, from, parent);
        }

        Part with(Slots left) {
            return new Part(number, left, members, learners, 0, 0, parent);
        }

        public Part withoutParent() {
            return new Part(number, slots, members, learners, into, at, 0);
        }
    }

    /** The initial map, in which the home group holds all data. */
    public static final ShardMap UNSHARDED = new ShardMap(
            0,
            GroupContext.HOME + 1,
            0,
            List.of(new Part(GroupContext.HOME, Slots.ALL, List.of(), List.of(), 0, 0, 0)),
            List.of());

    /** The map stored in a home group replica; this instance if it is unchanged. */
    ShardMap refreshed(Replica home) {
        Value record = home.get(KEY);
        return record == null || record.version() == version ? this : decode(record.bytes(), record.version());
    }

    /** Whether the cluster is sharded or about to be. Keys that are used together must then be in one slot. */
    public boolean isSharded() {
        return wanted > 0;
    }

    /** The groups that own slots. */
    public List<Part> shards() {
        return parts.stream().filter(part -> part.slots().count() > 0).toList();
    }

    /** The number of the group that owns a slot. */
    int of(int slot) {
        if (slot != Slots.NO_SLOT) {
            for (Part part : parts) {
                if (part.slots().has(slot)) {
                    return part.number();
                }
            }
        }
        return GroupContext.HOME;
    }

    public @Nullable Part part(int number) {
        return parts.stream()
                .filter(part -> part.number() == number)
                .findFirst()
                .orElse(null);
    }

    /** A copy with one entry changed. */
    public ShardMap with(int number, UnaryOperator<Part> change) {
        return with(parts.stream()
                .map(part -> part.number() == number ? change.apply(part) : part)
                .toList());
    }

    private ShardMap with(List<Part> changed) {
        return new ShardMap(version, next, wanted, changed, leaving);
    }

    public ShardMap withMinShards(int count) {
        return new ShardMap(version, next, Math.max(wanted, count), parts, leaving);
    }

    public ShardMap leaving(List<String> nodes) {
        return new ShardMap(version, next, wanted, parts, nodes);
    }

    /** Records the intent to move a shard's slots, starting at {@code at}, to a new shard. */
    public ShardMap beginSplit(int number, int at) {
        return new ShardMap(version, next + 1, wanted, parts, leaving).with(number, part -> part.splitting(next, at));
    }

    /** Records a completed split and the new shard's members. */
    public ShardMap finishSplit(int number, List<PeerId> members, List<PeerId> learners) {
        List<Part> changed = new ArrayList<>();
        for (Part part : parts) {
            if (part.number() == number) {
                changed.add(part.with(new Slots(part.slots().from(), part.at())));
                changed.add(new Part(
                        part.into(), new Slots(part.at(), part.slots().to()), members, learners, 0, 0, number));
            } else {
                changed.add(part);
            }
        }
        return with(changed);
    }

    public byte[] encode() {
        return Fields.of(
                        "next", next,
                        "wanted", wanted,
                        "leaving", leaving,
                        "parts",
                                parts.stream()
                                        .map(part -> Fields.of(
                                                "number", part.number(),
                                                "from", part.slots().from(),
                                                "to", part.slots().to(),
                                                "members", NodeFile.names(part.members()),
                                                "learners", NodeFile.names(part.learners()),
                                                "into", part.into(),
                                                "at", part.at(),
                                                "parent", part.parent()))
                                        .toList())
                .toByteArray();
    }

    public static ShardMap decode(byte[] encoded, long version) {
        Struct fields;
        try {
            fields = Struct.parseFrom(encoded);
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalStateException("cannot decode the shard map", e);
        }
        TreeMap<Integer, Part> parts = new TreeMap<>();
        for (Struct part : Fields.structs(fields, "parts")) {
            int number = (int) Fields.number(part, "number");
            Slots slots = new Slots((int) Fields.number(part, "from"), (int) Fields.number(part, "to"));
            parts.put(
                    number,
                    new Part(
                            number,
                            slots,
                            NodeFile.peers(Fields.texts(part, "members")),
                            NodeFile.peers(Fields.texts(part, "learners")),
                            (int) Fields.number(part, "into"),
                            (int) Fields.number(part, "at"),
                            (int) Fields.number(part, "parent")));
        }
        return new ShardMap(
                version,
                (int) Fields.number(fields, "next"),
                (int) Fields.number(fields, "wanted"),
                List.copyOf(parts.values()),
                Fields.texts(fields, "leaving"));
    }
}
