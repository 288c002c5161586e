package io.stave.server.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.Struct;
import io.stave.server.cluster.control.RecoveryProtocol;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.handoff.HandOffProtocol;
import io.stave.server.cluster.members.Invitation;
import io.stave.server.cluster.members.MembershipProtocol;
import io.stave.server.cluster.members.StateProtocol;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.wire.ControlPlane;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.cluster.wire.PeerNetwork;
import io.stave.server.service.ServiceException;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests how a node of a running cluster responds to peers that have no certificate. */
@Tag("long")
class AdmissionTest {

    @TempDir
    private static Path directory;

    private static Invitation invitation;
    private static ClusterService node;

    @BeforeAll
    static void createCluster() throws Exception {
        Path data = directory.resolve("data"); // a node also keeps a file next to it
        invitation = Invitation.parse(ClusterBootstrap.create(data, "127.0.0.1:" + NetworkTest.freePort()));
        node = ClusterService.open(data, Map.of());
    }

    @AfterAll
    static void close() {
        node.close();
    }

    /** Sends a request as the holder of an invitation, who can therefore authenticate the server. */
    private static Struct send(String requestName, Struct fields) throws Exception {
        Endpoint member = invitation.member().getEndpoint();
        try (PeerNetwork unauthenticated = new PeerNetwork(null, invitation.forClient())) {
            return new ControlPlane(unauthenticated)
                    .ask(member, requestName, fields)
                    .get(1, TimeUnit.MINUTES);
        }
    }

    private static Struct secret(byte[] secret) {
        return Fields.concat(
                FeatureVersions.encode(FeatureVersions.LATEST),
                Fields.of("secret", Base64.getEncoder().encodeToString(secret)));
    }

    private static ServiceException rejection(String requestName, Struct fields) {
        ExecutionException failure = assertThrows(ExecutionException.class, () -> send(requestName, fields));
        return assertInstanceOf(ServiceException.class, failure.getCause());
    }

    @Test
    void joinRequestWithAnInvalidSecretIsRejected() throws Exception {
        byte[] good = invitation.secret();
        assertFalse(Fields.text(send(ControlPlane.JOIN, secret(good)), "key").isEmpty());
        byte[] wrong = good.clone();
        wrong[wrong.length - 1]++;
        for (Struct request : List.of(
                secret(wrong),
                secret(new byte[0]),
                Fields.concat(FeatureVersions.encode(FeatureVersions.LATEST), Fields.of()))) {
            String why = String.valueOf(rejection(ControlPlane.JOIN, request).getMessage());
            assertTrue(why.contains("the secret does not belong to this cluster"), why);
        }
    }

    /** An operator who trusted such a report might shut down a voter. */
    @Test
    void joiningNodeDoesNotReportExistingMembersAsRemoved() throws Exception {
        String firstNode = "127.0.0.1:" + NetworkTest.freePort();
        String secret = ClusterBootstrap.create(directory.resolve("founder"), firstNode);
        Path joining = directory.resolve("joining");
        try (ClusterService unused = ClusterService.open(directory.resolve("founder"), Map.of())) {
            ClusterBootstrap.join(joining, secret, "127.0.0.1:" + NetworkTest.freePort());
            try (ClusterClient client = new ClusterClient(joining)) {
                TestNodes.until(() -> client.hasLeft("127.0.0.1:1"));
                assertFalse(client.hasLeft(firstNode));
            }
        }
        try (ClusterService alone = ClusterService.open(joining, Map.of());
                ClusterClient client = new ClusterClient(joining)) {
            assertEquals(1, alone.members().size(), "the joining node knows only itself");
            assertFalse(client.hasLeft(firstNode));
        }
    }

    /** Simulates a node that was killed after being admitted but before recording it. */
    @Test
    void nodeRemovedWhileJoiningIsNotReadmittedAfterRestart() throws Exception {
        Path first = directory.resolve("first");
        Path second = directory.resolve("second");
        String secret = ClusterBootstrap.create(first, "127.0.0.1:" + NetworkTest.freePort());
        try (ClusterService firstNode = ClusterService.open(first, Map.of());
                ClusterClient client = new ClusterClient(first)) {
            ClusterBootstrap.join(second, secret, "127.0.0.1:" + NetworkTest.freePort());
            NodeFile joining = NodeFile.read(NodeDirectory.of(second));
            try (ClusterService other = ClusterService.open(second, Map.of())) {
                TestNodes.until(() -> other.health().ready());
                TestNodes.until(() -> isRemoved(client, TestNodes.address(other)));
            }
            joining.write(NodeDirectory.of(second));
            try (ClusterService other = ClusterService.open(second, Map.of())) {
                TestNodes.until(() ->
                        other.health().ready() || other.health().problems().contains(NodeFile.State.REMOVED.reason()));
                assertEquals(1, firstNode.member().members().size());
            }
        }
    }

    static boolean isRemoved(ClusterClient client, String node) {
        try {
            return client.hasLeft(node) || client.remove(node);
        } catch (ServiceException e) {
            return false; // The leader is changing.
        }
    }

    /** The connection must be closed: an error response would mean that the request reached its handler. */
    @Test
    void peerWithoutCertificateCannotSendAdminRequests() {
        for (String request : List.of(
                MembershipProtocol.REMOVE.name(),
                StateProtocol.STATE.name(),
                RecoveryProtocol.RECOVER.name(),
                HandOffProtocol.LIST.name())) {
            assertNotNull(rejection(request, secret(invitation.secret())).getCause(), request);
        }
        assertEquals(1, node.members().size());
    }
}
