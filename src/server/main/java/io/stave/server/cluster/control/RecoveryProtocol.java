package io.stave.server.cluster.control;

import com.google.protobuf.Struct;
import io.stave.server.cluster.node.EpochInfo;
import io.stave.server.cluster.route.ReplicaProtocol.LastEntry;
import io.stave.server.cluster.wire.ControlMessage;
import io.stave.server.cluster.wire.ControlMessage.Empty;
import io.stave.server.cluster.wire.ControlRpc;
import io.stave.server.cluster.wire.Fields;
import java.util.List;

/**
 * The RPCs of a forced recovery from quorum loss ({@code stave cluster recover}). {@link QuorumRecovery} serves them.
 */
public final class RecoveryProtocol {

    /** An operator's request to recover. */
    public static final ControlRpc<RecoverRequest, Loss> RECOVER =
            new ControlRpc<>("recover", RecoverRequest::decode, Loss::decode);

    /** Moves a surviving node to the next epoch, which freezes its log. */
    public static final ControlRpc<BeginEpoch, LastEntry> BEGIN_EPOCH =
            new ControlRpc<>("begin-epoch", BeginEpoch::decode, LastEntry::decode);

    /** Makes the receiving node the only voter of a group. */
    public static final ControlRpc<LeadAlone, Empty> LEAD_ALONE =
            new ControlRpc<>("lead-alone", LeadAlone::decode, Empty::decode);

    private RecoveryProtocol() {}

    /**
     * Asks for a recovery.
     *
     * @param confirmed false for a dry run
     */
    public record RecoverRequest(boolean confirmed) implements ControlMessage {

        @Override
        public Struct encode() {
            return Fields.of("confirmed", confirmed);
        }

        public static RecoverRequest decode(Struct fields) {
            return new RecoverRequest(Fields.isTrue(fields, "confirmed"));
        }
    }

    /**
     * What the cluster loses by continuing without the nodes that do not respond.
     *
     * @param nodes the addresses of the surviving nodes
     * @param lost the addresses of the others
     * @param last the time of the most recent surviving write, in epoch milliseconds
     * @param missing by at least how many log entries the lost nodes were ahead at their last report
     * @param silentMillis how long ago that was
     * @param shards the numbers of the shards without a surviving replica
     */
    public record Loss(
            List<String> nodes, List<String> lost, long last, long missing, long silentMillis, List<String> shards)
            implements ControlMessage {

        @Override
        public Struct encode() {
            return Fields.of(
                    "nodes", nodes,
                    "lost", lost,
                    "last", last,
                    "missing", missing,
                    "silent", silentMillis,
                    "shards", shards);
        }

        public static Loss decode(Struct fields) {
            return new Loss(
                    Fields.texts(fields, "nodes"),
                    Fields.texts(fields, "lost"),
                    Fields.number(fields, "last"),
                    Fields.number(fields, "missing"),
                    Fields.number(fields, "silent"),
                    Fields.texts(fields, "shards"));
        }
    }

    /** The next epoch and its members. */
    public record BeginEpoch(List<String> members, EpochInfo epoch) implements ControlMessage {

        @Override
        public Struct encode() {
            return Fields.concat(Fields.of("members", members), epoch.encode());
        }

        public static BeginEpoch decode(Struct fields) {
            return new BeginEpoch(Fields.texts(fields, "members"), EpochInfo.decode(fields));
        }
    }

    /** A group, and its other surviving replicas, which become learners. */
    public record LeadAlone(int group, List<String> learners) implements ControlMessage {

        @Override
        public Struct encode() {
            return Fields.of("group", group, "learners", learners);
        }

        public static LeadAlone decode(Struct fields) {
            return new LeadAlone((int) Fields.number(fields, "group"), Fields.texts(fields, "learners"));
        }
    }
}
