package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.Struct;
import io.stave.server.cluster.group.EntryId;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.RaftMember;
import io.stave.server.cluster.group.ReplicaDigestCheck.Result;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.route.ReplicaProtocol.LastEntry;
import io.stave.server.cluster.wire.ControlMessage;
import io.stave.server.cluster.wire.Fields;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The state of one replica of a shard, as its node reports it.
 *
 * @param name the replica's name within its group
 * @param members the group's voters, as this replica knows them
 * @param learners the group's learners, as this replica knows them
 * @param lastEntry the last entry of its log, applied or not; null while the group has a leader, or if the log is
 *     unreadable
 * @param logTime the reading of the group's {@code LogClock}; 0 unless this replica is the leader
 * @param applied the index of the last applied entry
 * @param slots the number of hash slots that it owned at that index or later; 0 if its release does not report it
 * @param bytes the size of its data on disk
 * @param problem what is damaged or keeps it from working; empty if nothing
 * @param stopped whether its data cannot be trusted, so that it has to be replaced
 * @param compared the result of the last replica comparison
 * @param received bytes of snapshots and entries since it was opened; {@link #UNKNOWN} if its release does not report
 *     it
 * @param open false if the replica is on disk but not open, and so reports little more than its name and problem
 */
public record ShardState(
        int number,
        PeerId name,
        boolean leads,
        long term,
        List<PeerId> members,
        List<PeerId> learners,
        @Nullable EntryId lastEntry,
        long logTime,
        long applied,
        int slots,
        long bytes,
        String problem,
        boolean stopped,
        Result compared,
        long received,
        boolean open,
        Rebuild rebuild)
        implements ControlMessage {

    public static final long UNKNOWN = -1;

    /** The state of an open replica. */
    public static ShardState of(LocalShard shard) {
        RaftMember member = shard.member();
        boolean leads = member.isLeader();
        String problem = shard.supervisor().reportedProblem();
        return new ShardState(
                shard.context().number(),
                member.self(),
                leads,
                shard.context().leadership().term(),
                member.voters(),
                member.learners(),
                member.leader() == null ? member.epoch().lastIfReadable() : null,
                leads ? shard.context().clock().millis() : 0,
                member.applied(),
                member.replica().slots().count(),
                shard.bytes(),
                problem.isEmpty()
                        ? ""
                        : GroupContext.displayName(shard.context().number()) + ": " + problem,
                shard.supervisor().isStopped(),
                shard.context().comparison().last(),
                member.receivedBytes(),
                true,
                shard.supervisor().rebuild());
    }

    static ShardState unopened(int number, PeerId name, String problem, boolean stopped) {
        return new ShardState(
                number,
                name,
                false,
                0,
                List.of(),
                List.of(),
                null,
                0,
                0,
                0,
                0,
                problem,
                stopped,
                new Result(0, ""),
                0,
                false,
                Rebuild.NONE);
    }

    /** The last entry of its log; one that sorts before all others if that is unknown. */
    public EntryId last() {
        return lastEntry == null ? EntryId.NONE : lastEntry;
    }

    @Override
    public Struct encode() {
        if (!open) {
            return Fields.of(
                    "number", number, "name", name, "problem", problem, "stopped", stopped, "received", received);
        }
        return Fields.concat(
                Fields.of(
                        "number", number,
                        "name", name,
                        "leads", leads,
                        "term", term,
                        "members", NodeFile.names(members),
                        "learners", NodeFile.names(learners)),
                new LastEntry(lastEntry).encode(),
                rebuild.encode(),
                Fields.of(
                        "logTime", logTime,
                        "applied", applied,
                        "slots", slots,
                        "bytes", bytes,
                        "received", received,
                        "problem", problem,
                        "stopped", stopped,
                        "digestAt", compared.index(),
                        "digest", compared.digest()));
    }

    public static ShardState decode(Struct fields) {
        return new ShardState(
                (int) Fields.number(fields, "number"),
                PeerId.parsePeer(Fields.text(fields, "name")),
                Fields.isTrue(fields, "leads"),
                Fields.number(fields, "term"),
                NodeFile.peers(Fields.texts(fields, "members")),
                NodeFile.peers(Fields.texts(fields, "learners")),
                LastEntry.decode(fields).id(),
                Fields.number(fields, "logTime"),
                Fields.number(fields, "applied"),
                (int) Fields.number(fields, "slots"),
                Fields.number(fields, "bytes"),
                Fields.text(fields, "problem"),
                Fields.isTrue(fields, "stopped"),
                new Result(Fields.number(fields, "digestAt"), Fields.text(fields, "digest")),
                fields.containsFields("received") ? Fields.number(fields, "received") : UNKNOWN,
                fields.containsFields("applied"),
                Rebuild.decode(fields));
    }
}
