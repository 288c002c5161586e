package io.stave.server.cluster.route;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.rpc.RpcContext;
import com.alipay.sofa.jraft.rpc.RpcProcessor;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.ByteString;
import com.google.protobuf.BytesValue;
import io.stave.server.cluster.NetworkTest;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.cluster.wire.CertificateAuthority;
import io.stave.server.cluster.wire.PeerNetwork;
import io.stave.server.cluster.wire.PeerServer;
import io.stave.server.service.Command;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests requests to a remote shard with three voters. The leader is unknown unless a test sets one. */
@Tag("long")
class RemoteShardTest {

    @TempDir
    Path directory;

    private PeerNetwork network;
    private @Nullable PeerId leader;

    @BeforeEach
    void open() throws IOException {
        network = new PeerNetwork(CertificateAuthority.create().issue("127.0.0.1"));
    }

    @AfterEach
    void close() {
        network.close();
    }

    private RemoteShard shard(Supplier<List<Endpoint>> nodes) throws IOException {
        NodeContext node = NodeContext.of(directory, Runnable::run, NodeHost.of(directory), Map.of(), "");
        return new RemoteShard(new ShardClient(network::call, 2), node, () -> leader, nodes, () -> 3);
    }

    /** The peer would close the connection, which all other requests share. */
    @Test
    void oversizedReadTransactionIsRejectedInsteadOfForwarded() throws IOException {
        Command read = new Command.Get(NamespacedKey.of(Namespace.DEFAULT, new byte[NamespacedKey.MAX_LENGTH]));
        ServiceTransaction reads = new ServiceTransaction(Collections.nCopies(70, read), List.of(), false, null);
        RemoteShard shard = shard(List::of);
        CompletionException failure = assertThrows(
                CompletionException.class,
                () -> shard.execute(reads, Consistency.QUORUM).join());
        assertEquals(
                Reason.VALUE_TOO_LONG,
                assertInstanceOf(ServiceException.class, failure.getCause()).reason());
    }

    @Test
    void learnersDoNotCountAsWriteAcknowledgements() throws IOException {
        List<Endpoint> nodes = new ArrayList<>(Collections.nCopies(4, new Endpoint("127.0.0.1", 1)));
        assertEquals(2, shard(() -> nodes).confirmed(3, 10).join());
    }

    /** A node that no longer has the replica sends an empty response. */
    @Test
    void emptyResponseDoesNotCountAsAWriteAcknowledgement() throws IOException {
        leader = new PeerId("127.0.0.1", NetworkTest.freePort());
        PeerServer listener = new PeerServer(network, leader.getEndpoint());
        listener.registerProcessor(new RpcProcessor<BytesValue>() {
            @Override
            public void handleRequest(RpcContext context, BytesValue request) {
                context.sendResponse(BytesValue.getDefaultInstance());
            }

            @Override
            public String interest() {
                return BytesValue.class.getName();
            }
        });
        assertTrue(listener.init(null));
        List<Endpoint> nodes = Collections.nCopies(3, leader.getEndpoint());
        assertEquals(2, shard(() -> nodes).confirmed(3, 60_000).join());
        listener.shutdown();
    }

    @Test
    void outOfMemoryDuringARetryFailsTheRemoteRead() throws IOException {
        AtomicInteger lookups = new AtomicInteger();
        RemoteShard shard = shard(() -> {
            if (lookups.incrementAndGet() > 1) {
                throw new OutOfMemoryError();
            }
            return List.of();
        });
        assertThrows(
                ExecutionException.class,
                () -> shard.get(
                                NamespacedKey.of(Namespace.DEFAULT, new byte[1]),
                                Consistency.ONE,
                                Deadline.ofRequest(NodeHost.of(directory)))
                        .get(1, TimeUnit.MINUTES));
    }

    /** Otherwise the client would wait forever. */
    @Test
    void outOfMemoryWhileDecodingAResponseFailsTheRequest() {
        RemoteShard.Decoder<String> greedy = in -> {
            throw new OutOfMemoryError();
        };
        CompletableFuture<String> done = Retry.until(
                Deadline.ofRequest(NodeHost.of(directory)),
                () -> CompletableFuture.completedFuture(ByteString.copyFrom(new byte[] {1}))
                        .thenApply(reply -> RemoteShard.decode(new Endpoint("a", 1), reply, greedy)),
                () -> new ServiceException(Reason.UNAVAILABLE, "too late"));
        ExecutionException end = assertThrows(ExecutionException.class, () -> done.get(1, TimeUnit.MINUTES));
        assertInstanceOf(OutOfMemoryError.class, end.getCause());
    }
}
