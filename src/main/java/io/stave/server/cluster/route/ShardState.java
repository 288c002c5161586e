package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.error.LogEntryCorruptedException;
import com.google.protobuf.Struct;
import com.google.protobuf.Value;
import io.stave.server.cluster.group.Comparison.Result;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.Member;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.wire.Fields;
import java.util.List;

/**
 * How a replica of a shard is, as its node says.
 *
 * @param name by which the others in its group know it
 * @param members who votes in the group, as this one knows
 * @param learners who only has the data, likewise
 * @param last entry that it has, applied or not; unknown while somebody leads
 * @param logTime what time it is in the group's log; 0 if this one does not lead
 * @param applied the index of the last entry of the log that is in its data
 * @param slots how many it had then, or later; 0 if its release does not say it
 * @param bytes what its data takes on the disk
 * @param problem what keeps it from its work, or is damaged; empty if nothing
 * @param stopped whether its data is not to be trusted, so that it has to be replaced
 * @param compared what the last comparison has found
 * @param received bytes of snapshots and entries since it was opened; {@link #UNKNOWN} if its release does not say
 */
public record ShardState(
        int number,
        PeerId name,
        boolean leads,
        long term,
        List<PeerId> members,
        List<PeerId> learners,
        LogId last,
        long logTime,
        long applied,
        int slots,
        long bytes,
        String problem,
        boolean stopped,
        Result compared,
        long received) {

    public static final long UNKNOWN = -1;

    public static Struct encode(LocalShard shard) {
        Member member = shard.member();
        boolean leads = member.leads();
        Result compared = shard.context().comparison().last();
        return Fields.of(
                "number", shard.context().number(),
                "name", member.self(),
                "leads", leads,
                "term", shard.context().leadership().term(),
                "members", NodeFile.names(member.voters()),
                "learners", NodeFile.names(member.learners()),
                "last", member.leader() == null ? lastEntry(member) : Fields.of(),
                "logTime", leads ? shard.context().clock().millis() : 0,
                "applied", member.applied(),
                "slots", member.replica().slots().count(),
                "bytes", shard.bytes(),
                "received", member.receivedBytes(),
                "problem", problem(shard),
                "stopped", shard.supervisor().isStopped(),
                "digestAt", compared.index(),
                "digest", compared.digest());
    }

    private static Struct lastEntry(Member member) {
        try {
            return encode(member.epoch().last());
        } catch (LogEntryCorruptedException e) {
            return Fields.of(); // Its disk has failed, which is all the more reason to say how it is.
        }
    }

    public static Struct encode(LogId entry) {
        return Fields.of("index", entry.getIndex(), "term", entry.getTerm());
    }

    /** The last entry of somebody who has said it so. */
    public static LogId last(Struct said) {
        Struct last =
                said.getFieldsOrDefault("last", Value.getDefaultInstance()).getStructValue();
        return new LogId(Fields.number(last, "index"), Fields.number(last, "term"));
    }

    private static String problem(LocalShard shard) {
        String problem = shard.supervisor().complaint();
        return problem.isEmpty() ? "" : GroupContext.title(shard.context().number()) + ": " + problem;
    }

    /** What a node has said of its replicas. */
    public static List<ShardState> of(Struct said) {
        return Fields.structs(said, "shards").stream()
                .map(one -> new ShardState(
                        (int) Fields.number(one, "number"),
                        PeerId.parsePeer(Fields.text(one, "name")),
                        Fields.isTrue(one, "leads"),
                        Fields.number(one, "term"),
                        NodeFile.peers(Fields.texts(one, "members")),
                        NodeFile.peers(Fields.texts(one, "learners")),
                        last(one),
                        Fields.number(one, "logTime"),
                        Fields.number(one, "applied"),
                        (int) Fields.number(one, "slots"),
                        Fields.number(one, "bytes"),
                        Fields.text(one, "problem"),
                        Fields.isTrue(one, "stopped"),
                        new Result(Fields.number(one, "digestAt"), Fields.text(one, "digest")),
                        one.containsFields("received") ? Fields.number(one, "received") : UNKNOWN))
                .toList();
    }
}
