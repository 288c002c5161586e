package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.Struct;
import io.stave.server.cluster.group.EntryId;
import io.stave.server.cluster.wire.ControlMessage;
import io.stave.server.cluster.wire.ControlMessage.Done;
import io.stave.server.cluster.wire.ControlMessage.Empty;
import io.stave.server.cluster.wire.ControlRpc;
import io.stave.server.cluster.wire.Fields;
import org.jspecify.annotations.Nullable;

/**
 * The RPCs with which the cluster's controller creates and deletes shard replicas, changes a shard's membership and
 * transfers its leadership, and with which a damaged replica asks for a snapshot. {@link LocalShards} serves them.
 */
public final class ReplicaProtocol {

    /** Creates an empty replica on the receiving node. */
    public static final ControlRpc<ReplicaChange, Empty> HOST =
            new ControlRpc<>("host", ReplicaChange::decode, Empty::decode);

    /** Deletes a replica on the receiving node. */
    public static final ControlRpc<ReplicaChange, Empty> DROP =
            new ControlRpc<>("drop", ReplicaChange::decode, Empty::decode);

    /** Asks a shard's leader to add a replica to the group. */
    public static final ControlRpc<ReplicaChange, Done> ADD =
            new ControlRpc<>("add-replica", ReplicaChange::decode, Done::decode);

    /** Asks a shard's leader to remove a replica from the group. */
    public static final ControlRpc<ReplicaChange, Done> REMOVE =
            new ControlRpc<>("remove-replica", ReplicaChange::decode, Done::decode);

    /** Asks a shard's leader to transfer leadership to a replica. */
    public static final ControlRpc<ReplicaChange, Empty> LEAD =
            new ControlRpc<>("lead", ReplicaChange::decode, Empty::decode);

    /** Asks a replica to get ready for a short split, and whether it is. Releases up to 0.4 reject it. */
    public static final ControlRpc<ReplicaChange, Done> PREPARE_SPLIT =
            new ControlRpc<>("prepare-split", ReplicaChange::decode, Done::decode);

    /**
     * Asks a group's leader for a snapshot that a damaged replica can be rebuilt from, and whether it has one. Releases
     * up to 0.9 reject it.
     */
    public static final ControlRpc<SnapshotRequest, Done> SNAPSHOT =
            new ControlRpc<>("snapshot", SnapshotRequest::decode, Done::decode);

    private ReplicaProtocol() {}

    /** Asks for a snapshot of a group that includes an entry after this index. */
    public record SnapshotRequest(int group, long after) implements ControlMessage {

        @Override
        public Struct encode() {
            return Fields.of("group", group, "after", after);
        }

        public static SnapshotRequest decode(Struct fields) {
            return new SnapshotRequest((int) Fields.number(fields, "group"), Fields.number(fields, "after"));
        }
    }

    /**
     * Names a replica of a shard.
     *
     * @param learner for {@link #ADD}: whether it joins without a vote
     */
    public record ReplicaChange(int shard, PeerId replica, boolean learner) implements ControlMessage {

        @Override
        public Struct encode() {
            Struct fields = Fields.of("shard", shard, "name", replica);
            return learner ? Fields.concat(fields, Fields.of("learner", true)) : fields;
        }

        public static ReplicaChange decode(Struct fields) {
            return new ReplicaChange(
                    (int) Fields.number(fields, "shard"),
                    PeerId.parsePeer(Fields.text(fields, "name")),
                    Fields.isTrue(fields, "learner"));
        }
    }

    /**
     * The last entry of a replica's log.
     *
     * @param id null if it is not reported
     */
    public record LastEntry(@Nullable EntryId id) implements ControlMessage {

        @Override
        public Struct encode() {
            return Fields.of("last", id == null ? Fields.of() : Fields.of("index", id.index(), "term", id.term()));
        }

        public static LastEntry decode(Struct fields) {
            Struct last = Fields.struct(fields, "last");
            return new LastEntry(
                    last.getFieldsCount() == 0
                            ? null
                            : new EntryId(Fields.number(last, "index"), Fields.number(last, "term")));
        }
    }
}
