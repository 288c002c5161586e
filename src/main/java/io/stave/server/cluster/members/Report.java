package io.stave.server.cluster.members;

import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.Struct;
import io.stave.server.cluster.group.Comparison.Result;
import io.stave.server.cluster.group.Forms;
import io.stave.server.cluster.route.ShardState;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.service.MemberState;
import java.util.List;

/**
 * What a node says of itself when another one asks, which is once a second. {@link OwnReport} writes it.
 *
 * @param name by which the others know it as a member
 * @param state as people are shown it
 * @param time of the last entry of the log that is in its data
 * @param logTime what time it is in the log of the group that it leads
 * @param latest when what was written last that it has, in whichever shard, in milliseconds since 1970
 * @param clock what its clock says
 * @param compared what the last comparison has found
 * @param zone what may fail together with it; empty if nobody has said
 * @param weight how much it is to have, compared with others
 * @param replicas it has of shards
 * @param calm whether it takes no hand-offs
 * @param settled up to when it has done with all hand-offs that it has taken
 * @param forms up to which it can read them, see {@link Forms}
 */
public record Report(
        String name,
        MemberState state,
        long time,
        long logTime,
        long latest,
        long clock,
        Result compared,
        String zone,
        long weight,
        List<ShardState> replicas,
        boolean calm,
        long settled,
        int forms) {

    /** Reads one that {@link OwnReport#encode} has written. */
    public static Report decode(Struct said) {
        return new Report(
                Fields.text(said, "name"),
                MemberForm.decode(said),
                Fields.number(said, "time"),
                Fields.number(said, "logTime"),
                Fields.number(said, "latest"),
                Fields.number(said, "clock"),
                new Result(Fields.number(said, "digestAt"), Fields.text(said, "digest")),
                Fields.text(said, "zone"),
                Fields.number(said, "weight"),
                ShardState.of(said),
                Fields.isTrue(said, "calm"),
                Fields.number(said, "settled"),
                Forms.of(said));
    }

    /** Whether it is from a member, and not from one that has come back at its address without its data. */
    public boolean isOf(PeerId member) {
        return name.equals(member.toString());
    }

    /** Why the node, or a replica of it, does not do its work; empty if all do. */
    public String problem() {
        return state.problem().isEmpty()
                ? replicas.stream()
                        .map(ShardState::problem)
                        .filter(problem -> !problem.isEmpty())
                        .findFirst()
                        .orElse("")
                : state.problem();
    }
}
