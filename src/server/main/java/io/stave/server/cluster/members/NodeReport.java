package io.stave.server.cluster.members;

import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.Struct;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.group.ReplicaDigestCheck.Result;
import io.stave.server.cluster.members.StateProtocol.Introduction;
import io.stave.server.cluster.route.Rebuild;
import io.stave.server.cluster.route.ShardState;
import io.stave.server.cluster.wire.ControlMessage;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.service.MemberState;
import java.util.List;

/**
 * What a node reports about itself to its peers, once per second. {@link ReportBuilder} builds it.
 *
 * @param state as shown to operators
 * @param time the timestamp of the last entry that it has applied, in log time (see {@code LogClock})
 * @param logTime the current log time of the home group, the Raft group of all nodes
 * @param latest the wall-clock time of its most recent write in any shard, in epoch milliseconds
 * @param clock its own wall clock
 * @param compared the result of the last replica comparison
 * @param zone its failure domain; empty if none is configured
 * @param weight its share of the data, relative to other nodes
 * @param replicas its replicas of shards
 * @param quiet whether it holds no hand-offs (writes queued for an unreachable leader) and is not about to accept any
 * @param settled the log time up to which none of its hand-offs is still pending
 * @param maxFeatureVersion the highest feature version that it supports, see {@link FeatureVersions}
 * @param rebuild the state of its replica of the home group
 */
public record NodeReport(
        Introduction node,
        MemberState state,
        long time,
        long logTime,
        long latest,
        long clock,
        Result compared,
        String zone,
        long weight,
        List<ShardState> replicas,
        boolean quiet,
        long settled,
        int maxFeatureVersion,
        Rebuild rebuild)
        implements ControlMessage {

    @Override
    public Struct encode() {
        return Fields.concat(
                MemberStateCodec.encode(state),
                FeatureVersions.encode(maxFeatureVersion),
                Fields.of(
                        "time", time,
                        "logTime", logTime,
                        "latest", latest,
                        "clock", clock,
                        "digestAt", compared.index(),
                        "digest", compared.digest(),
                        "zone", zone,
                        "weight", weight,
                        "shards", replicas.stream().map(ShardState::encode).toList()),
                node.encode(),
                rebuild.encode(),
                Fields.of("calm", quiet, "settled", settled));
    }

    public static NodeReport decode(Struct fields) {
        return new NodeReport(
                Introduction.decode(fields),
                MemberStateCodec.decode(fields),
                Fields.number(fields, "time"),
                Fields.number(fields, "logTime"),
                Fields.number(fields, "latest"),
                Fields.number(fields, "clock"),
                new Result(Fields.number(fields, "digestAt"), Fields.text(fields, "digest")),
                Fields.text(fields, "zone"),
                Fields.number(fields, "weight"),
                Fields.structs(fields, "shards").stream()
                        .map(ShardState::decode)
                        .toList(),
                Fields.isTrue(fields, "calm"),
                Fields.number(fields, "settled"),
                FeatureVersions.decode(fields),
                Rebuild.decode(fields));
    }

    /** The node's member name. */
    public String name() {
        return node.name();
    }

    /** Whether the report is from this member, and not from a new one that has taken its address. */
    public boolean isFrom(PeerId member) {
        return name().equals(member.toString());
    }

    /** Why the node or one of its replicas is not working; empty if all are. */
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
