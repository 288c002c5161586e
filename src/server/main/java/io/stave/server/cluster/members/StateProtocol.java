package io.stave.server.cluster.members;

import com.google.protobuf.Struct;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.node.EpochInfo;
import io.stave.server.cluster.node.MemoryExchange;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.wire.ControlMessage;
import io.stave.server.cluster.wire.ControlMessage.Empty;
import io.stave.server.cluster.wire.ControlRpc;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.service.MemberState;
import java.util.List;

/**
 * The RPCs with which nodes poll each other's status, which also serve as heartbeats for failure detection.
 * {@link PeerMonitor} serves them.
 */
public final class StateProtocol {

    /** The heartbeat: each node polls every peer once per second. */
    public static final ControlRpc<StateRequest, StateResponse> STATE =
            new ControlRpc<>("state", StateRequest::decode, StateResponse::decode);

    /** Lists all members as the receiving node sees them. */
    public static final ControlRpc<Empty, MemberStates> MEMBERS =
            new ControlRpc<>("members", Empty::decode, MemberStates::decode);

    private StateProtocol() {}

    /**
     * Identifies a node to peers that may be in another epoch.
     *
     * @param name the node's member name; empty if the sender is not acting as a member
     * @param members the members that it knows
     * @param out whether it has been removed or left behind
     */
    public record Introduction(String name, List<String> members, boolean out, EpochInfo epoch)
            implements ControlMessage {

        @Override
        public Struct encode() {
            return Fields.concat(Fields.of("name", name, "members", members, "out", out), epoch.encode());
        }

        public static Introduction decode(Struct fields) {
            return new Introduction(
                    Fields.text(fields, "name"),
                    Fields.texts(fields, "members"),
                    Fields.isTrue(fields, "out"),
                    EpochInfo.decode(fields));
        }

        static Introduction of(NodeFile node) {
            return new Introduction(
                    node.self().toString(),
                    NodeFile.names(node.members()),
                    node.state().isOut(),
                    node.epochs().info());
        }
    }

    /**
     * Asks a node for its report.
     *
     * @param featureVersion the highest that the sender supports; 0 except while it is starting
     */
    public record StateRequest(Introduction sender, MemoryExchange memory, int featureVersion)
            implements ControlMessage {

        /** A request without any fields. */
        static final StateRequest ANONYMOUS = decode(Fields.of());

        @Override
        public Struct encode() {
            return equals(ANONYMOUS)
                    ? Fields.of()
                    : Fields.concat(sender.encode(), memory.encode(), FeatureVersions.encode(featureVersion));
        }

        public static StateRequest decode(Struct fields) {
            return new StateRequest(
                    Introduction.decode(fields), MemoryExchange.decode(fields), FeatureVersions.decode(fields));
        }

        /** A request that does not compare memories. */
        public static StateRequest from(Introduction sender) {
            return new StateRequest(sender, MemoryExchange.NONE, 0);
        }
    }

    /** A node's report, and its side of the comparison of memories. */
    public record StateResponse(NodeReport report, MemoryExchange memory) implements ControlMessage {

        @Override
        public Struct encode() {
            return Fields.concat(report.encode(), memory.encode());
        }

        public static StateResponse decode(Struct fields) {
            return new StateResponse(NodeReport.decode(fields), MemoryExchange.decode(fields));
        }
    }

    /** The state of all members, starting with the responding node. */
    public record MemberStates(List<MemberState> members) implements ControlMessage {

        @Override
        public Struct encode() {
            return Fields.of(
                    "members", members.stream().map(MemberStateCodec::encode).toList());
        }

        public static MemberStates decode(Struct fields) {
            return new MemberStates(Fields.structs(fields, "members").stream()
                    .map(MemberStateCodec::decode)
                    .toList());
        }
    }
}
