package io.stave.server.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.rpc.RpcContext;
import com.alipay.sofa.jraft.rpc.RpcProcessor;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.ByteString;
import com.google.protobuf.BytesValue;
import com.google.protobuf.Message;
import io.stave.server.cluster.wire.CertificateAuthority;
import io.stave.server.cluster.wire.LateResponseException;
import io.stave.server.cluster.wire.NodeIdentity;
import io.stave.server.cluster.wire.PeerNetwork;
import io.stave.server.cluster.wire.PeerServer;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests large messages on a 0.8 Mbit/s link, where sending them takes longer than their timeout. */
@Tag("long")
class SlowLinkTest {

    private static final NodeIdentity NODE = CertificateAuthority.create().issue("127.0.0.1");
    private static final ByteString LARGE = ByteString.copyFrom(new byte[450_000]);
    private static final int TIMEOUT_MILLIS = 2_500;

    private static final AppendEntriesRequest HEARTBEAT = AppendEntriesRequest.newBuilder()
            .setGroupId("data")
            .setServerId("127.0.0.1:5")
            .setPeerId("127.0.0.1:1")
            .setTerm(1)
            .setPrevLogTerm(1)
            .setPrevLogIndex(1)
            .setCommittedIndex(1)
            .build();

    private PeerNetwork server;
    private PeerNetwork client;
    private PeerServer listener;
    private StallingLink link;

    private record Replying(String interest, Message reply) implements RpcProcessor<Message> {
        @Override
        public void handleRequest(RpcContext context, Message request) {
            context.sendResponse(reply);
        }
    }

    @BeforeEach
    void connect() throws Exception {
        Endpoint at = new Endpoint("127.0.0.1", NetworkTest.freePort());
        server = new PeerNetwork(NODE);
        client = new PeerNetwork(NODE);
        listener = new PeerServer(server, at);
        listener.registerProcessor(new Replying(AppendEntriesRequest.class.getName(), HEARTBEAT));
        listener.registerProcessor(new Replying(BytesValue.class.getName(), BytesValue.of(LARGE)));
        listener.init(null);
        link = new StallingLink(at);
        client.link(link.address()).ready().get();
        client.dataLink(link.address()).ready().get();
        link.throttle(100_000);
    }

    @AfterEach
    void close() {
        link.close();
        listener.shutdown();
        client.close();
        server.close();
    }

    private CompletableFuture<Message> call(Message request) {
        CompletableFuture<Message> reply = new CompletableFuture<>();
        client.call(link.address(), request, TIMEOUT_MILLIS, LateResponseException.tolerate((response, failure) -> {
            boolean unused = response == null ? reply.completeExceptionally(failure) : reply.complete(response);
        }));
        return reply;
    }

    @Test
    void heartbeatIsNotBlockedByALargeAppendOnASlowLink() throws Exception {
        assertEquals("", client.slowLinks());
        CompletableFuture<Message> entries =
                call(HEARTBEAT.toBuilder().setData(LARGE).build());
        assertEquals(HEARTBEAT, call(HEARTBEAT).get());
        assertFalse(entries.isDone());
        assertEquals(HEARTBEAT, entries.get());
        assertTrue(client.slowLinks().startsWith("slow link to " + link.address()), client.slowLinks());
    }

    @Test
    void largeResponseOnASlowLinkDoesNotTimeOut() throws Exception {
        CompletableFuture<Message> read = call(BytesValue.of(ByteString.copyFromUtf8("a read of large values")));
        assertEquals(HEARTBEAT, call(HEARTBEAT).get());
        assertFalse(read.isDone());
        assertEquals(BytesValue.of(LARGE), read.get());
        assertTrue(client.slowLinks().startsWith("slow link from " + link.address()), client.slowLinks());
    }
}
