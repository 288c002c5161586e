package io.stave.server.cluster.members;

import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.Struct;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.node.EpochInfo;
import io.stave.server.cluster.wire.ControlClient;
import io.stave.server.cluster.wire.ControlMessage;
import io.stave.server.cluster.wire.ControlMessage.Empty;
import io.stave.server.cluster.wire.ControlPlane;
import io.stave.server.cluster.wire.ControlRpc;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.service.ShardInfo;
import io.stave.server.service.Slots;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * The RPCs with which joining nodes and operators change the cluster's membership, primary region and shard count. Any
 * node accepts them; all but {@link #JOIN} and {@link #SHARDS} are forwarded to the leader.
 */
public final class MembershipProtocol {

    /** Exchanges an invitation for the cluster's certificate authority. */
    public static final ControlRpc<JoinRequest, JoinResponse> JOIN =
            new ControlRpc<>(ControlPlane.JOIN, JoinRequest::decode, JoinResponse::decode);

    /** Adds the sending node, which repeats the request until it is a member. */
    public static final ControlRpc<Candidate, MemberStatus> ADD =
            new ControlRpc<>("add", Candidate::decode, MemberStatus::decode);

    /** Asks whether the sending node is still a member. */
    public static final ControlRpc<Candidate, MemberStatus> IS_MEMBER =
            new ControlRpc<>("is-member", Candidate::decode, MemberStatus::decode);

    /** Resolves an address to a member's full name. */
    public static final ControlRpc<NodeName, NodeName> FIND =
            new ControlRpc<>("find", NodeName::decode, NodeName::decode);

    /** Removes a member. */
    public static final ControlRpc<NodeName, Removal> REMOVE =
            new ControlRpc<>("remove", NodeName::decode, Removal::decode);

    /** Changes the primary region. */
    public static final ControlRpc<PrimaryRegion, Empty> PRIMARY =
            new ControlRpc<>("primary", PrimaryRegion::decode, Empty::decode);

    /** Raises the minimum number of shards. */
    public static final ControlRpc<SplitRequest, SplitResponse> SPLIT =
            new ControlRpc<>("divide", SplitRequest::decode, SplitResponse::decode);

    /** Lists the shards. */
    public static final ControlRpc<Empty, ShardList> SHARDS =
            new ControlRpc<>("shards", Empty::decode, ShardList::decode);

    private MembershipProtocol() {}

    /**
     * The first request of a new node.
     *
     * @param secret from the invitation, in Base64
     * @param featureVersion the highest that the node supports
     */
    public record JoinRequest(String secret, int featureVersion) implements ControlMessage {

        @Override
        public Struct encode() {
            return Fields.concat(Fields.of("secret", secret), FeatureVersions.encode(featureVersion));
        }

        public static JoinRequest decode(Struct fields) {
            return new JoinRequest(Fields.text(fields, "secret"), FeatureVersions.decode(fields));
        }
    }

    /**
     * What a new node needs in order to start.
     *
     * @param certificate of the certificate authority, in Base64
     * @param key of the certificate authority, in Base64
     * @param replaces the member that the invitation was to replace; empty if none
     */
    public record JoinResponse(String certificate, String key, List<String> members, String replaces, EpochInfo epoch)
            implements ControlMessage {

        @Override
        public Struct encode() {
            return Fields.concat(
                    Fields.of("certificate", certificate, "key", key, "members", members, "replaces", replaces),
                    epoch.encode());
        }

        public static JoinResponse decode(Struct fields) {
            return new JoinResponse(
                    Fields.text(fields, "certificate"),
                    Fields.text(fields, "key"),
                    Fields.texts(fields, "members"),
                    Fields.text(fields, "replaces"),
                    EpochInfo.decode(fields));
        }
    }

    /**
     * A node that asks about its own membership.
     *
     * @param replaces the member that is to leave in its place; empty if none
     * @param featureVersion the highest that the node supports
     */
    public record Candidate(String name, String replaces, String region, int featureVersion) implements ControlMessage {

        @Override
        public Struct encode() {
            return Fields.concat(
                    Fields.of("name", name, "replaces", replaces, "region", region),
                    FeatureVersions.encode(featureVersion));
        }

        public static Candidate decode(Struct fields) {
            return new Candidate(
                    Fields.text(fields, "name"),
                    Fields.text(fields, "replaces"),
                    Fields.text(fields, "region"),
                    FeatureVersions.decode(fields));
        }
    }

    /**
     * Whether a node is a member.
     *
     * @param removed whether it was removed while joining, and has to stop asking
     */
    public record MemberStatus(boolean member, boolean removed) implements ControlMessage {

        @Override
        public Struct encode() {
            return removed ? Fields.of("member", member, "removed", true) : Fields.of("member", member);
        }

        public static MemberStatus decode(Struct fields) {
            return new MemberStatus(Fields.isTrue(fields, "member"), Fields.isTrue(fields, "removed"));
        }
    }

    /** A member's full name, or in a request also its {@code host:port}. */
    public record NodeName(String name) implements ControlMessage {

        @Override
        public Struct encode() {
            return Fields.of("name", name);
        }

        public static NodeName decode(Struct fields) {
            return new NodeName(Fields.text(fields, "name"));
        }
    }

    /**
     * The result of removing a member.
     *
     * @param removed its name; empty if {@code draining}
     * @param draining whether it stays until its replicas have moved to other nodes
     */
    public record Removal(String removed, boolean draining) implements ControlMessage {

        @Override
        public Struct encode() {
            return draining ? Fields.of("left", true) : Fields.of("removed", removed);
        }

        public static Removal decode(Struct fields) {
            return new Removal(Fields.text(fields, "removed"), fields.containsFields("left"));
        }
    }

    /** The region whose nodes are to vote. */
    public record PrimaryRegion(String region) implements ControlMessage {

        @Override
        public Struct encode() {
            return Fields.of("region", region);
        }

        public static PrimaryRegion decode(Struct fields) {
            return new PrimaryRegion(Fields.text(fields, "region"));
        }
    }

    /** The minimum number of shards that an operator asks for. */
    public record SplitRequest(int count) implements ControlMessage {

        @Override
        public Struct encode() {
            return Fields.of("count", count);
        }

        public static SplitRequest decode(Struct fields) {
            return new SplitRequest((int) Fields.number(fields, "count"));
        }
    }

    /** The minimum number of shards that is now in effect. */
    public record SplitResponse(int wanted) implements ControlMessage {

        @Override
        public Struct encode() {
            return Fields.of("wanted", wanted);
        }

        public static SplitResponse decode(Struct fields) {
            return new SplitResponse((int) Fields.number(fields, "wanted"));
        }
    }

    /** The shards and where their replicas are. */
    public record ShardList(List<ShardInfo> shards) implements ControlMessage {

        @Override
        public Struct encode() {
            return Fields.of("shards", shards.stream().map(ShardList::fields).toList());
        }

        public static ShardList decode(Struct fields) {
            return new ShardList(Fields.structs(fields, "shards").stream()
                    .map(ShardList::shard)
                    .toList());
        }

        private static Struct fields(ShardInfo shard) {
            return Fields.of(
                    "number", shard.number(),
                    "from", shard.slots().from(),
                    "to", shard.slots().to(),
                    "led", shard.isLed(),
                    "nodes", shard.nodes(),
                    "voters", shard.voters());
        }

        private static ShardInfo shard(Struct fields) {
            List<String> nodes = Fields.texts(fields, "nodes");
            return new ShardInfo(
                    (int) Fields.number(fields, "number"),
                    new Slots((int) Fields.number(fields, "from"), (int) Fields.number(fields, "to")),
                    Fields.isTrue(fields, "led"),
                    nodes,
                    fields.containsFields("voters") ? (int) Fields.number(fields, "voters") : nodes.size());
        }
    }

    /**
     * A request that may be forwarded to the leader once. It stays encoded, so that fields of a later release survive.
     */
    public record Forwardable(Struct fields) {

        private static final String FORWARDED = "forwarded";

        public boolean wasForwarded() {
            return Fields.isTrue(fields, FORWARDED);
        }

        public CompletableFuture<Struct> forward(ControlClient client, Endpoint leader) {
            return client.ask(leader, ControlPlane.name(fields), Fields.concat(fields, Fields.of(FORWARDED, true)));
        }

        /** The same request, allowed one more hop. */
        public Forwardable reset() {
            return new Forwardable(fields.toBuilder().removeFields(FORWARDED).build());
        }
    }
}
