package io.stave.server.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.Struct;
import com.google.protobuf.Value;
import io.stave.server.cluster.backup.BackupProtocol;
import io.stave.server.cluster.backup.BackupProtocol.ShareStatus;
import io.stave.server.cluster.backup.BackupProtocol.Step;
import io.stave.server.cluster.control.RecoveryProtocol;
import io.stave.server.cluster.group.EntryId;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.handoff.HandOffProtocol;
import io.stave.server.cluster.handoff.HandOffProtocol.Copy;
import io.stave.server.cluster.handoff.HandOffProtocol.Kept;
import io.stave.server.cluster.members.MembershipProtocol;
import io.stave.server.cluster.members.MembershipProtocol.Forwardable;
import io.stave.server.cluster.members.MembershipProtocol.JoinRequest;
import io.stave.server.cluster.members.MembershipProtocol.JoinResponse;
import io.stave.server.cluster.members.MembershipProtocol.MemberStatus;
import io.stave.server.cluster.members.MembershipProtocol.Removal;
import io.stave.server.cluster.members.MembershipProtocol.SplitResponse;
import io.stave.server.cluster.members.NodeReport;
import io.stave.server.cluster.members.StateProtocol;
import io.stave.server.cluster.members.StateProtocol.MemberStates;
import io.stave.server.cluster.members.StateProtocol.StateResponse;
import io.stave.server.cluster.node.Epochs;
import io.stave.server.cluster.node.HandOffStore.Item;
import io.stave.server.cluster.route.ReplicaProtocol;
import io.stave.server.cluster.route.ShardState;
import io.stave.server.cluster.wire.ControlMessage;
import io.stave.server.cluster.wire.ControlMessage.Done;
import io.stave.server.cluster.wire.ControlMessage.Empty;
import io.stave.server.cluster.wire.ControlRpc;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.service.MemberState.Participation;
import io.stave.server.service.Slots;
import java.io.IOException;
import java.io.InputStream;
import java.util.Base64;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Pins the bytes of the control messages, on which a cluster of mixed releases depends. */
class ReleasedMessagesTest {

    private static final Properties RECORDED = new Properties();

    @BeforeAll
    static void load() throws IOException {
        try (InputStream in = ReleasedMessagesTest.class.getResourceAsStream("released-messages.properties")) {
            RECORDED.load(in);
        }
    }

    private static byte[] recorded(String key) {
        return Base64.getDecoder().decode(RECORDED.getProperty(key));
    }

    /** Checks that a recorded request is encoded to the same bytes again. */
    private static <Q extends ControlMessage> Q request(String exchange, ControlRpc<Q, ?> rpc) throws IOException {
        byte[] bytes = recorded(exchange + ".request");
        Q request = rpc.request().apply(Struct.parseFrom(bytes));
        assertArrayEquals(
                bytes,
                Fields.concat(request.encode(), Fields.of("request", rpc.name()))
                        .toByteArray(),
                exchange);
        return request;
    }

    /** Checks both directions of a recorded exchange, and returns the response. */
    private static <R extends ControlMessage> R exchange(String exchange, ControlRpc<?, R> rpc) throws IOException {
        var unused = request(exchange, rpc);
        byte[] bytes = recorded(exchange + ".response");
        R response = rpc.response().apply(Struct.parseFrom(bytes));
        assertArrayEquals(bytes, response.encode().toByteArray(), exchange);
        return response;
    }

    /** For messages that were not recorded: the fields, in the order in which release 0.3 writes them. */
    private static <M extends ControlMessage> void assertFields(
            M message, Function<Struct, M> decode, Object... fields) {
        assertArrayEquals(Fields.of(fields).toByteArray(), message.encode().toByteArray());
        assertEquals(message, decode.apply(Fields.of(fields)));
    }

    @Test
    void statusMessagesKeepTheirWireFormat() throws IOException {
        assertEquals(
                List.of(),
                exchange("state-anonymous", StateProtocol.STATE).report().replicas());
        NodeReport report = exchange("state", StateProtocol.STATE).report();
        assertEquals(FeatureVersions.KNOWN_VERSIONS, report.maxFeatureVersion());
        assertEquals("eu", report.state().region());
        StateResponse leaderless = exchange("state-leaderless", StateProtocol.STATE);
        assertTrue(leaderless.report().replicas().stream().anyMatch(replica -> replica.lastEntry() != null));
        assertEquals(
                request("state-leaderless", StateProtocol.STATE).sender().name(),
                leaderless.memory().receiverName());
        assertFalse(exchange("members", StateProtocol.MEMBERS).members().isEmpty());
    }

    /** Only these two messages have gained fields since release 0.3.0, which ignores them. */
    @Test
    void statusMessagesFromRelease030RoundTripExceptForNewFields() throws IOException {
        Struct state = Struct.parseFrom(recorded("state-0.3.0.response"));
        StateResponse response = StateProtocol.STATE.response().apply(state);
        assertEquals(state, withoutAddedFields(response.encode()));
        assertEquals("0.3.0", response.report().state().release());
        assertEquals(Participation.ACTIVE, response.report().state().participation());
        assertEquals(ShardState.UNKNOWN, response.report().replicas().get(0).received());

        Struct members = Struct.parseFrom(recorded("members-0.3.0.response"));
        MemberStates decoded = StateProtocol.MEMBERS.response().apply(members);
        assertEquals(members, withoutAddedFields(decoded.encode()));
    }

    private static Struct withoutAddedFields(Struct message) {
        Struct.Builder fields = message.toBuilder();
        List.of("warning", "participation", "received").forEach(fields::removeFields);
        message.getFieldsMap().forEach((name, value) -> {
            if (value.getListValue().getValuesList().stream().anyMatch(Value::hasStructValue)) {
                List<Struct> nested = Fields.structs(message, name).stream()
                        .map(ReleasedMessagesTest::withoutAddedFields)
                        .toList();
                fields.putFields(name, Fields.value(nested));
            }
        });
        return fields.build();
    }

    @Test
    void membershipMessagesKeepTheirWireFormat() throws IOException {
        assertEquals(new MemberStatus(true, false), exchange("add", MembershipProtocol.ADD));
        assertEquals("eu", request("is-member", MembershipProtocol.IS_MEMBER).region());
        assertEquals(new Removal("", true), exchange("remove", MembershipProtocol.REMOVE));
        assertTrue(exchange("find", MembershipProtocol.FIND).name().startsWith("127.0.0.1:"));
        assertEquals(new Empty(), exchange("primary", MembershipProtocol.PRIMARY));
        assertEquals(new SplitResponse(2), exchange("divide", MembershipProtocol.SPLIT));
        assertEquals(
                new Slots(0, Slots.COUNT / 2),
                exchange("shards", MembershipProtocol.SHARDS).shards().get(0).slots());
        assertFields(new MemberStatus(false, true), MemberStatus::decode, "member", false, "removed", true);
        assertFields(new Removal("a:1:5", false), Removal::decode, "removed", "a:1:5");
        assertFields(new JoinRequest("s", 7), JoinRequest::decode, "secret", "s", "forms", 2, "reads", 7);
        assertFields(
                new JoinResponse("c", "k", List.of("a:1:5"), "b:1:5", Epochs.NONE.info()),
                JoinResponse::decode,
                "certificate",
                "c",
                "key",
                "k",
                "members",
                List.of("a:1:5"),
                "replaces",
                "b:1:5",
                "epoch",
                0,
                "lost",
                List.of(),
                "epochs",
                List.of(),
                "led",
                0);
    }

    @Test
    void forwardedRequestKeepsItsWireFormat() throws IOException {
        Forwardable request = new Forwardable(Struct.parseFrom(recorded("find.request")));
        Struct sent = request.forward(
                        (node, name, fields) -> CompletableFuture.completedFuture(fields), new Endpoint("a", 1))
                .join();
        assertArrayEquals(recorded("find-forwarded.request"), sent.toByteArray());
        assertTrue(new Forwardable(sent).wasForwarded());
        assertEquals(request, new Forwardable(sent).reset());
    }

    @Test
    void replicaMessagesKeepTheirWireFormat() throws IOException {
        assertEquals(new Empty(), exchange("host", ReplicaProtocol.HOST));
        assertEquals(new Empty(), exchange("lead", ReplicaProtocol.LEAD));
        assertEquals(new Done(true), exchange("add-replica", ReplicaProtocol.ADD));
        assertEquals(new Done(true), exchange("remove-replica", ReplicaProtocol.REMOVE));
        assertTrue(request("add-learner", ReplicaProtocol.ADD).learner());
        assertEquals("drop", ReplicaProtocol.DROP.name());
        Struct unopened = Fields.of("number", 2, "name", "a:1:5", "problem", "why", "stopped", true, "received", 0);
        assertArrayEquals(
                unopened.toByteArray(), ShardState.decode(unopened).encode().toByteArray());
    }

    @Test
    void quorumRecoveryMessagesKeepTheirWireFormat() throws IOException {
        assertEquals(1, exchange("recover", RecoveryProtocol.RECOVER).nodes().size());
        EntryId last = exchange("begin-epoch", RecoveryProtocol.BEGIN_EPOCH).id();
        assertTrue(last.index() > last.term());
        assertEquals(
                1, request("begin-epoch", RecoveryProtocol.BEGIN_EPOCH).epoch().number());
        assertEquals(new Empty(), exchange("lead-alone", RecoveryProtocol.LEAD_ALONE));
    }

    @Test
    void hintedHandOffMessagesKeepTheirWireFormat() throws IOException {
        Item item = exchange("hand-offs", HandOffProtocol.LIST).items().get(0);
        assertEquals("late", item.refusal());
        assertEquals(new Done(false), exchange("decide-hand-off", HandOffProtocol.DECIDE));
        assertEquals("keep-hand-off", HandOffProtocol.KEEP.name());
        assertEquals(Fields.of("item", Base64.getEncoder().encodeToString(item.encode())), new Copy(item).encode());
        assertFields(new Kept(true), Kept::decode, "kept", true);
    }

    @Test
    void backupMessagesKeepTheirWireFormat() throws IOException {
        assertEquals(Step.STORED, exchange("backup", BackupProtocol.BACKUP).step());
        assertFields(
                ShareStatus.failed("r", "p"), ShareStatus::decode, "step", "FAILED", "reason", "r", "problem", "p");
    }
}
