package io.stave.server.cluster.control;

import com.google.protobuf.Struct;
import io.stave.server.cluster.wire.Control;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.service.ShardInfo;
import io.stave.server.service.Slots;
import java.util.List;

/** Where the shards are, as fields of a {@link Control} request. */
public final class ShardInfoForm {

    private ShardInfoForm() {}

    static Struct encode(List<ShardInfo> shards) {
        return Fields.of(
                "shards",
                shards.stream()
                        .map(shard -> Fields.of(
                                "number", shard.number(),
                                "from", shard.slots().from(),
                                "to", shard.slots().to(),
                                "led", shard.isLed(),
                                "nodes", shard.nodes(),
                                "voters", shard.voters()))
                        .toList());
    }

    public static List<ShardInfo> decode(Struct fields) {
        return Fields.structs(fields, "shards").stream()
                .map(shard -> new ShardInfo(
                        (int) Fields.number(shard, "number"),
                        new Slots((int) Fields.number(shard, "from"), (int) Fields.number(shard, "to")),
                        Fields.isTrue(shard, "led"),
                        Fields.texts(shard, "nodes"),
                        shard.containsFields("voters")
                                ? (int) Fields.number(shard, "voters")
                                : Fields.texts(shard, "nodes").size()))
                .toList();
    }
}
