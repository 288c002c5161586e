package io.stave.server.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.rpc.RpcContext;
import com.alipay.sofa.jraft.rpc.RpcProcessor;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.ByteString;
import com.google.protobuf.BytesValue;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.cluster.route.LeaderClient;
import io.stave.server.cluster.route.ShardClient;
import io.stave.server.cluster.wire.CertificateAuthority;
import io.stave.server.cluster.wire.NodeIdentity;
import io.stave.server.cluster.wire.PeerLink;
import io.stave.server.cluster.wire.PeerNetwork;
import io.stave.server.cluster.wire.PeerServer;
import io.stave.server.replica.codec.OutcomeCodec;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.service.Attempt;
import io.stave.server.service.Command;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.Condition;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.Result.Status;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.ServiceTransaction.Requirement;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a lock request whose forwarding node is paused while the leader's response arrives. */
@Tag("long")
class LateResponseTest {

    private static final NodeIdentity NODE = CertificateAuthority.create().issue("127.0.0.1");
    private static final NamespacedKey LOCK = NamespacedKey.of(Namespace.DEFAULT, new byte[] {1});

    /** A leader that executes every request with increasing versions. */
    private static final class FakeLeader implements RpcProcessor<BytesValue> {
        private final BlockingQueue<ServiceTransaction> requests = new LinkedBlockingQueue<>();
        private final StallingLink link;
        private final AtomicLong version = new AtomicLong();

        FakeLeader(StallingLink link) {
            this.link = link;
        }

        @Override
        public void handleRequest(RpcContext context, BytesValue request) {
            long next = version.incrementAndGet();
            link.setStalled(next == 1);
            byte[] entry = request.getValue().toByteArray();
            Result result = Result.received(Status.DONE, null, 0, next);
            context.sendResponse(BytesValue.of(
                    ByteString.copyFrom(OutcomeCodec.encode(Attempt.done(new Outcome(true, -1, List.of(result)))))));
            requests.add(TransactionCodec.read(entry));
        }

        @Override
        public String interest() {
            return BytesValue.class.getName();
        }
    }

    @Test
    void lockTtlIsRenewedIfTheLeadersResponseArrivesLate(@TempDir Path directory) throws Exception {
        Endpoint at = new Endpoint("127.0.0.1", NetworkTest.freePort());
        try (PeerNetwork server = new PeerNetwork(NODE);
                PeerNetwork client = new PeerNetwork(NODE);
                StallingLink link = new StallingLink(at)) {
            PeerServer listener = new PeerServer(server, at);
            FakeLeader fakeLeader = new FakeLeader(link);
            listener.registerProcessor(fakeLeader);
            listener.init(null);
            try {
                NodeContext node = NodeContext.of(directory, Runnable::run, NodeHost.of(directory), Map.of(), "");
                node.featureVersions().agreed(FeatureVersions.LATEST);
                PeerId leader = new PeerId(link.address(), 0);
                LeaderClient leaderClient =
                        new LeaderClient(new ShardClient(client::call, GroupContext.HOME), node, () -> leader, null);
                long begun = System.nanoTime();
                client.link(link.address()).ready().get();
                client.dataLink(link.address()).ready().get();
                // The client may underestimate the remote clock by this much.
                long connecting = System.nanoTime() - begun;

                long lifetime = Command.in(1_000);
                CompletableFuture<Outcome> acquired = leaderClient.execute(ServiceTransaction.of(
                        new Command.Put(LOCK, new byte[1], null, lifetime, Condition.NONE, false)));
                fakeLeader.requests.take();
                long held = TimeUnit.MILLISECONDS.toNanos(PeerLink.LEEWAY_MILLIS + 1) + connecting;
                assertThrows(TimeoutException.class, () -> acquired.get(held, TimeUnit.NANOSECONDS));
                link.setStalled(false);

                long returnedVersion = acquired.get().result().version();
                // Under load, the response to the renewal is late too, which triggers another renewal.
                assertTrue(returnedVersion >= 2, "the lock was not renewed");
                assertEquals(
                        fakeLeader.version.get(),
                        returnedVersion,
                        "the client should get the version of the renewed lock");
                ServiceTransaction renewal = fakeLeader.requests.take();
                assertEquals(List.of(new SetExpiry(LOCK, lifetime, SetExpiry.When.ALWAYS)), renewal.commands());
                Requirement unchanged = renewal.requirements().get(1);
                assertEquals(LOCK, unchanged.key());
                assertEquals(1, unchanged.condition().number());
            } finally {
                listener.shutdown();
            }
        }
    }
}
