package io.stave.server.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.rpc.RpcContext;
import com.alipay.sofa.jraft.rpc.RpcProcessor;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.google.protobuf.Struct;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.members.StateProtocol;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.cluster.wire.CertificateAuthority;
import io.stave.server.cluster.wire.ControlPlane;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.cluster.wire.PeerNetwork;
import io.stave.server.cluster.wire.PeerServer;
import io.stave.server.service.Command.Add;
import io.stave.server.service.MemberState;
import io.stave.server.service.MemberState.Participation;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class DowngradeTest extends TestNodes {

    private MemberState stateOf(PeerId member) {
        return nodes.get(0).members().stream()
                .filter(state -> state.node().equals(member.getEndpoint().toString()))
                .findFirst()
                .orElseThrow();
    }

    @Test
    void downgradedNodeIsRejectedByPeersUntilItIsUpgradedAgain() throws Exception {
        grow(3);
        until(() -> nodes.get(0).members().stream()
                        .filter(state -> state.participation() == Participation.ACTIVE)
                        .count()
                == 3);
        until(() -> nodes.stream()
                .allMatch(node ->
                        node.shards().home().context().node().featureVersions().has(FeatureVersions.LATEST)));
        PeerId name = nodes.get(2).member().self();
        nodes.remove(2).close();
        CertificateAuthority authority = CertificateAuthority.read(NodeDirectory.of(directory.resolve("node2")));
        Struct report = Fields.of("name", name, "release", "0.2.0", "reads", FeatureVersions.HASHES);
        AtomicInteger appends = new AtomicInteger();
        try (PeerNetwork old = new PeerNetwork(authority.issue(name.getIp()))) {
            ControlPlane control = new ControlPlane(old);
            control.serve(StateProtocol.STATE.name(), ignored -> CompletableFuture.completedFuture(report));
            PeerServer listener = new PeerServer(old, name.getEndpoint());
            listener.registerProcessor(control);
            listener.registerProcessor(new RpcProcessor<AppendEntriesRequest>() {
                @Override
                public void handleRequest(RpcContext context, AppendEntriesRequest request) {
                    int unused = appends.incrementAndGet();
                }

                @Override
                public String interest() {
                    return AppendEntriesRequest.class.getName();
                }
            });
            listener.init(null);
            until(() -> stateOf(name).participation() == Participation.REFUSED);
            assertEquals(1, runOnce(0, new Add(key("count"), 1)));

            assertEquals("0.2.0", stateOf(name).release());
            assertFalse(stateOf(name).answers());
            assertTrue(
                    stateOf(name).problem().contains("feature version 4"),
                    stateOf(name).problem());
            CompletableFuture<Struct> response =
                    control.ask(nodes.get(0).member().self().getEndpoint(), StateProtocol.STATE.name(), report);
            assertTrue(assertThrows(ExecutionException.class, response::get)
                    .getMessage()
                    .contains("is refused"));
            assertEquals(0, appends.get());
            listener.shutdown();
        }
        nodes.add(open(2));
        awaitReady(nodes);
        assertEquals(2, runOnce(2, new Add(key("count"), 1)));
        until(() -> stateOf(name).participation() == Participation.ACTIVE);
    }
}
