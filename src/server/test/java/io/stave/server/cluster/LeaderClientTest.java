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
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.cluster.route.Freshness;
import io.stave.server.cluster.route.LeaderClient;
import io.stave.server.cluster.route.LeaderService;
import io.stave.server.cluster.route.RemoteShard;
import io.stave.server.cluster.route.ShardClient;
import io.stave.server.cluster.wire.CertificateAuthority;
import io.stave.server.cluster.wire.PeerNetwork;
import io.stave.server.cluster.wire.PeerServer;
import io.stave.server.replica.codec.OutcomeCodec;
import io.stave.server.service.Attempt;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Hash;
import io.stave.server.service.Hash.Field;
import io.stave.server.service.HashCommand.AddToField;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Idempotency;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the outcome that a node reports for a write forwarded to the leader. */
@Tag("long")
class LeaderClientTest {

    private static Reason failureReason(CompletableFuture<Attempt<Outcome>> attempt) throws IOException {
        ByteString sent = LeaderService.encode(attempt).join();
        ServiceException error =
                assertThrows(ServiceException.class, OutcomeCodec.decode(new DataInputStream(sent.newInput()))::get);
        return error.reason();
    }

    /** Otherwise the write would be retried and applied twice. */
    @Test
    void forwardedWriteReportsAnUnknownOutcomeIfItsResponseFails() throws IOException {
        Attempt<Outcome> unsendable = Attempt.done(null);
        assertEquals(Reason.OUTCOME_UNKNOWN, failureReason(CompletableFuture.completedFuture(unsendable)));
        assertEquals(Reason.OUTCOME_UNKNOWN, failureReason(CompletableFuture.failedFuture(new OutOfMemoryError())));
        ServiceException full = new ServiceException(Reason.DISK_FULL, "nothing was written");
        assertEquals(Reason.DISK_FULL, failureReason(CompletableFuture.completedFuture(Attempt.failed(full))));
        assertTrue(
                LeaderService.encode(CompletableFuture.completedFuture(Attempt.retry()))
                        .join()
                        .isEmpty(),
                "a non-leader sends an empty response");
    }

    /** Otherwise the caller would find another replica and write a second time. */
    @Test
    void writeReportsAnUnknownOutcomeIfItsReplicaMovesBeforeTheAck(@TempDir Path directory) throws IOException {
        NodeContext node = NodeContext.of(directory, Runnable::run, NodeHost.of(directory), Map.of(), "");
        try (PeerNetwork network = new PeerNetwork(CertificateAuthority.create().issue("127.0.0.1"))) {
            Freshness freshness = new Freshness(new ShardClient(network::call, 2), node, () -> {
                throw new ServiceException(Reason.MOVED, "ask another");
            });
            CompletionException failure = assertThrows(
                    CompletionException.class,
                    () -> freshness.awaitAllReplicas().join());
            assertEquals(
                    Reason.OUTCOME_UNKNOWN,
                    RemoteShard.toServiceException(failure).reason());
        }
    }

    private static Reason failureReason(LeaderClient leader, @Nullable Idempotency name) {
        Put put = new Put(NamespacedKey.of(Namespace.DEFAULT, new byte[1]), new byte[1]);
        ServiceTransaction write = new ServiceTransaction(List.of(put), List.of(), false, name);
        CompletionException failure = assertThrows(
                CompletionException.class, () -> leader.execute(write).join());
        return RemoteShard.toServiceException(failure).reason();
    }

    /** Hashes in the log would stop the nodes that cannot read them. */
    @Test
    void hashCommandsAreRejectedUntilAllNodesSupportHashes(@TempDir Path directory) throws IOException {
        NodeContext node = NodeContext.of(directory, Runnable::run, NodeHost.of(directory), Map.of(), "");
        NamespacedKey key = NamespacedKey.of(Namespace.DEFAULT, new byte[1]);
        AddToField add = new AddToField(key, new byte[1], 1);
        Put put = new Put(key, Hash.of(List.of(new Field(new byte[1], new byte[1]))), Value.NEVER);
        try (PeerNetwork network = new PeerNetwork(CertificateAuthority.create().issue("127.0.0.1"))) {
            LeaderClient client = new LeaderClient(
                    new ShardClient(network::call, 2),
                    node,
                    () -> {
                        throw new AssertionError("the write must not be sent to the leader");
                    },
                    null);
            for (Command change : List.of(add, put)) {
                CompletionException failure = assertThrows(
                        CompletionException.class,
                        () -> client.execute(ServiceTransaction.of(change)).join());
                assertEquals(
                        Reason.UNAVAILABLE,
                        RemoteShard.toServiceException(failure).reason(),
                        failure::toString);
            }
        }
    }

    /** The first attempt may have succeeded although its response was lost. */
    @Test
    void rejectedRetryOfAPossiblyAppliedWriteReportsAnUnknownOutcome(@TempDir Path directory) throws IOException {
        Endpoint at = new Endpoint("127.0.0.1", NetworkTest.freePort());
        AtomicInteger tries = new AtomicInteger();
        AtomicReference<Reason> later = new AtomicReference<>(Reason.DISK_FULL);
        Idempotency once = new Idempotency(Namespace.DEFAULT, new byte[1], new byte[32]);
        NodeContext node = NodeContext.of(directory, Runnable::run, NodeHost.of(directory), Map.of(), "");
        try (PeerNetwork network = new PeerNetwork(CertificateAuthority.create().issue("127.0.0.1"))) {
            PeerServer listener = new PeerServer(network, at);
            listener.registerProcessor(new RpcProcessor<BytesValue>() {
                @Override
                public void handleRequest(RpcContext context, BytesValue request) {
                    Reason reason = tries.incrementAndGet() == 1 ? Reason.OUTCOME_UNKNOWN : later.get();
                    Attempt<Outcome> response = Attempt.failed(new ServiceException(reason, "injected failure"));
                    context.sendResponse(BytesValue.of(ByteString.copyFrom(OutcomeCodec.encode(response))));
                }

                @Override
                public String interest() {
                    return BytesValue.class.getName();
                }
            });
            listener.init(null);
            LeaderClient leader =
                    new LeaderClient(new ShardClient(network::call, 2), node, () -> new PeerId(at, 0), null);
            assertEquals(Reason.OUTCOME_UNKNOWN, failureReason(leader, once));
            assertEquals(2, tries.get());
            assertEquals(Reason.DISK_FULL, failureReason(leader, once), "no attempt of this write was accepted");
            tries.set(0);
            later.set(Reason.MOVED);
            assertEquals(
                    Reason.OUTCOME_UNKNOWN,
                    failureReason(leader, once),
                    "the first attempt may have been applied before the split");
            listener.shutdown();
        }
    }

    /** Otherwise the client would wait forever and the write's resources would leak. */
    @Test
    void outOfMemoryWhileForwardingAWriteReportsAnUnknownOutcome(@TempDir Path directory) throws IOException {
        NodeContext node = NodeContext.of(directory, Runnable::run, NodeHost.of(directory), Map.of(), "");
        PeerId peer = new PeerId(new Endpoint("127.0.0.1", 1), 0) {
            @Override
            public Endpoint getEndpoint() {
                throw new OutOfMemoryError();
            }
        };
        try (PeerNetwork network = new PeerNetwork(CertificateAuthority.create().issue("127.0.0.1"))) {
            ShardClient client = new ShardClient(network::call, 2);
            LeaderClient leaderClient = new LeaderClient(client, node, () -> peer, null);
            assertEquals(Reason.OUTCOME_UNKNOWN, failureReason(leaderClient, null), "the write may have been sent");
        }
    }
}
