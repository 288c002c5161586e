package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Struct;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.replica.Replica;
import io.stave.server.service.Key;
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
 * Which shards there are, and which slots each has. Lies in the group of all nodes, under {@link #KEY}. It only tells
 * where to ask: what a shard has it knows by itself, and says so if it is asked for something else.
 *
 * @param version of the record; 0 if there is none
 * @param next the number of the next shard: none is used twice
 * @param wanted how many shards there are to be at least; 0 while the group of all nodes has all data
 * @param parts the shards, and the group of all nodes
 * @param leaving the names of nodes that are to have no replicas any more; who joins at an address has another name
 */
public record ShardMap(long version, int next, int wanted, List<Part> parts, List<String> leaving) {

    public static final Key KEY = Key.ofServers("shards");

    /** How many nodes have the data of a shard, if there are so many. */
    public static final int REPLICAS = ShardInfo.REPLICAS;

    /**
     * A group of replicas.
     *
     * @param members who votes, as they were known last
     * @param learners who only has the data, likewise
     * @param into the shard that is to get its slots from {@code at} on; 0 if none
     * @param parent from whose data it is being made; 0 when all replicas have theirs
     */
    public record Part(
            int number, Slots slots, List<PeerId> members, List<PeerId> learners, int into, int at, int parent) {

        public Part with(List<PeerId> voters, List<PeerId> others) {
            return new Part(number, slots, voters, others, into, at, parent);
        }

        /** The nodes that have its data. */
        public List<PeerId> all() {
            return Stream.concat(members.stream(), learners.stream()).toList();
        }

        public Part dividing(int other, int from) {
            return new Part(number, slots, members, learners, other, from, parent);
        }

        Part with(Slots left) {
            return new Part(number, left, members, learners, 0, 0, parent);
        }

        public Part grown() {
            return new Part(number, slots, members, learners, into, at, 0);
        }
    }

    /** All data is in the group of all nodes. */
    public static final ShardMap WHOLE = new ShardMap(
            0,
            GroupContext.HOME + 1,
            0,
            List.of(new Part(GroupContext.HOME, Slots.ALL, List.of(), List.of(), 0, 0, 0)),
            List.of());

    /** The map as a replica of the group of all nodes has it: this one, if nobody has changed it. */
    ShardMap newest(Replica home) {
        Value record = home.get(KEY);
        return record == null || record.version() == version ? this : decode(record.bytes(), record.version());
    }

    /** Whether there are shards, or are to be soon: then what is used together has to lie in one slot. */
    public boolean isDivided() {
        return wanted > 0;
    }

    /** The shards that have data. */
    public List<Part> shards() {
        return parts.stream().filter(part -> part.slots().count() > 0).toList();
    }

    /** The number of the group that has a slot. */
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

    /** The same with one part changed. */
    public ShardMap with(int number, UnaryOperator<Part> change) {
        return with(parts.stream()
                .map(part -> part.number() == number ? change.apply(part) : part)
                .toList());
    }

    private ShardMap with(List<Part> changed) {
        return new ShardMap(version, next, wanted, changed, leaving);
    }

    public ShardMap wanting(int count) {
        return new ShardMap(version, next, Math.max(wanted, count), parts, leaving);
    }

    public ShardMap leaving(List<String> nodes) {
        return new ShardMap(version, next, wanted, parts, nodes);
    }

    /** Begins to give the slots of a shard from one on to a new shard. */
    public ShardMap dividing(int number, int at) {
        return new ShardMap(version, next + 1, wanted, parts, leaving).with(number, part -> part.dividing(next, at));
    }

    /** Notes that this is done, and who is in the new shard. */
    public ShardMap divided(int number, List<PeerId> members, List<PeerId> learners) {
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
            throw new IllegalStateException("the record of the shards cannot be read", e);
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
