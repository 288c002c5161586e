package io.stave.server.cluster.wire;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.rpc.RpcContext;
import com.alipay.sofa.jraft.rpc.RpcProcessor;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.ByteString;
import com.google.protobuf.BytesValue;
import com.google.protobuf.Message;
import com.google.protobuf.Struct;
import io.stave.server.cluster.NetworkTest;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests relaying between two nodes that cannot reach each other directly. */
@Tag("long")
class RelayTest {

    private static final NodeIdentity NODE = CertificateAuthority.create().issue("127.0.0.1");
    private static final BytesValue REQUEST = BytesValue.of(ByteString.copyFromUtf8("a request"));

    /** Like a node of the first release, it negotiates no protocol in the TLS handshake. */
    private static ServerSocket listenAsTheFirstRelease() throws Exception {
        KeyStore keys = KeyStore.getInstance("PKCS12");
        keys.load(null, null);
        keys.setKeyEntry("node", NODE.key(), new char[0], new Certificate[] {NODE.certificate()});
        KeyManagerFactory managers = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        managers.init(keys, new char[0]);
        SSLContext tls = SSLContext.getInstance("TLS");
        tls.init(managers.getKeyManagers(), null, null);
        return tls.getServerSocketFactory().createServerSocket(0, 1, InetAddress.getByName("127.0.0.1"));
    }

    @Test
    void requestIsNotRelayedToANodeOfTheFirstRelease() throws Exception {
        try (ServerSocket old = listenAsTheFirstRelease();
                PeerNetwork between = new PeerNetwork(NODE)) {
            Endpoint at = new Endpoint("127.0.0.1", old.getLocalPort());
            PeerLink link = between.link(at);
            try (SSLSocket connection = (SSLSocket) old.accept()) {
                connection.startHandshake();
                link.ready().get();
                CompletableFuture<Throwable> failure = new CompletableFuture<>();
                between.relay(at.toString(), Struct.getDefaultInstance(), 0, (response, why) -> failure.complete(why));
                assertInstanceOf(NotExecutedException.class, failure.getNow(null));
            }
        }
    }

    /** The sender cannot reach the recipient, so only the relay knows which release it runs. */
    @Test
    void relayedRequestWaitsForTheCheckOfANewConnectionAndIsRejectedIfThePeerIsRefused() throws Exception {
        Throwable failure = assertThrows(ExecutionException.class, () -> relayDuringCheck("is too old"))
                .getCause();

        assertInstanceOf(NotExecutedException.class, failure);
        assertTrue(failure.getMessage().endsWith("is too old"), failure.getMessage());
    }

    @Test
    void relayedRequestIsDeliveredOnceThePeerIsAccepted() throws Exception {
        assertEquals(REQUEST, relayDuringCheck(""));
    }

    /** Relays a request to an echoing peer after the connection is up, but before the verdict on the peer is known. */
    private static Message relayDuringCheck(String refusal) throws Exception {
        Endpoint at = new Endpoint("127.0.0.1", NetworkTest.freePort());
        try (PeerNetwork recipient = new PeerNetwork(NODE);
                PeerNetwork between = new PeerNetwork(NODE)) {
            PeerServer listener = new PeerServer(recipient, at);
            listener.registerProcessor(new RpcProcessor<BytesValue>() {
                @Override
                public void handleRequest(RpcContext context, BytesValue request) {
                    context.sendResponse(request);
                }

                @Override
                public String interest() {
                    return BytesValue.class.getName();
                }
            });
            assertTrue(listener.init(null));
            CompletableFuture<Message> result = new CompletableFuture<>();
            between.refusals().onConnect(peer -> {
                between.relay(at.toString(), REQUEST, 0, (response, failure) -> {
                    boolean unused =
                            failure == null ? result.complete(response) : result.completeExceptionally(failure);
                });
                between.refusals().set(peer, refusal);
                return CompletableFuture.completedFuture(peer);
            });
            try {
                between.link(at).ready().get(1, TimeUnit.MINUTES);
                return result.get(1, TimeUnit.MINUTES);
            } finally {
                listener.shutdown();
            }
        }
    }
}
