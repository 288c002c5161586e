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
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a lock request whose forwarding node is paused while the leader's response arrives. */
class LateResponseTest {

    private static final NodeIdentity NODE = CertificateAuthority.create().issue("127.0.0.1");
    private static final NamespacedKey LOCK = NamespacedKey.of(Namespace.DEFAULT, new byte[] {1});

    /** A leader that executes every request with increasing versions. */
    private static final class FakeLeader implements RpcProcessor<BytesValue> {
        private final BlockingQueue<ServiceTransaction> asked = new LinkedBlockingQueue<>();
        private final StallingLink line;
        private final AtomicLong version = new AtomicLong();

        FakeLeader(StallingLink line) {
            this.line = line;
        }

        @Override
        public void handleRequest(RpcContext context, BytesValue request) {
            long next = version.incrementAndGet();
            line.fail(next == 1);
            byte[] entry = request.getValue().toByteArray();
            Result result = Result.received(Status.DONE, null, 0, next);
            context.sendResponse(BytesValue.of(
                    ByteString.copyFrom(OutcomeCodec.encode(Attempt.done(new Outcome(true, -1, List.of(result)))))));
            asked.add(TransactionCodec.read(entry));
        }

        @Override
        public String interest() {
            return BytesValue.class.getName();
        }
    }

    @Test
    void lockTtlCountsFromTheResponseToItsHolder(@TempDir Path directory) throws Exception {
        Endpoint at = new Endpoint("127.0.0.1", NetworkTest.freePort());
        try (PeerNetwork server = new PeerNetwork(NODE);
                PeerNetwork client = new PeerNetwork(NODE);
                StallingLink line = new StallingLink(at)) {
            PeerServer listener = new PeerServer(server, at);
            FakeLeader leading = new FakeLeader(line);
            listener.registerProcessor(leading);
            listener.init(null);
            try {
                NodeContext node = NodeContext.of(directory, Runnable::run, NodeHost.of(directory), Map.of(), "");
                node.forms().agreed(FeatureVersions.LATEST);
                PeerId leader = new PeerId(line.near(), 0);
                LeaderClient way =
                        new LeaderClient(new ShardClient(client::call, GroupContext.HOME), node, () -> leader, null);
                long begun = System.nanoTime();
                client.link(line.near()).ready().get();
                client.dataLink(line.near()).ready().get();
                // The client may underestimate the remote clock by this much.
                long connecting = System.nanoTime() - begun;

                long lifetime = Command.in(1_000);
                CompletableFuture<Outcome> taken = way.execute(ServiceTransaction.of(
                        new Command.Put(LOCK, new byte[1], null, lifetime, Condition.NONE, false)));
                leading.asked.take();
                long held = TimeUnit.MILLISECONDS.toNanos(PeerLink.LEEWAY_MILLIS + 1) + connecting;
                assertThrows(TimeoutException.class, () -> taken.get(held, TimeUnit.NANOSECONDS));
                line.fail(false);

                long told = taken.get().result().version();
                // Under load, the response to the renewal is late too, which triggers another renewal.
                assertTrue(told >= 2, "the lock was not renewed");
                assertEquals(leading.version.get(), told, "the version that the lock has now");
                ServiceTransaction renewal = leading.asked.take();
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
