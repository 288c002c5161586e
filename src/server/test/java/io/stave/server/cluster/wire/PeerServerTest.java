package io.stave.server.cluster.wire;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.Struct;
import io.netty.handler.ssl.ApplicationProtocolConfig;
import io.netty.handler.ssl.ApplicationProtocolConfig.Protocol;
import io.netty.handler.ssl.ApplicationProtocolConfig.SelectedListenerFailureBehavior;
import io.netty.handler.ssl.ApplicationProtocolConfig.SelectorFailureBehavior;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.stave.server.cluster.NetworkTest;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Tests how a node treats peers that have no certificate. */
class PeerServerTest {

    /** Otherwise the peer could reach hosts that only this node can reach. */
    @Test
    void unauthenticatedPeerCannotRelayRequestsThroughANode() throws Exception {
        NodeIdentity node = CertificateAuthority.create().issue("127.0.0.1");
        SslContext noCertificate = SslContextBuilder.forClient()
                .sslProvider(SslProvider.JDK)
                .trustManager(node.authority())
                .protocols(NodeIdentity.PROTOCOL)
                .applicationProtocolConfig(new ApplicationProtocolConfig(
                        Protocol.ALPN,
                        SelectorFailureBehavior.NO_ADVERTISE,
                        SelectedListenerFailureBehavior.ACCEPT,
                        RpcFrame.ROUTED))
                .build();
        Endpoint at = new Endpoint("127.0.0.1", NetworkTest.freePort());
        try (PeerNetwork server = new PeerNetwork(node);
                PeerNetwork client = new PeerNetwork(null, noCertificate);
                ServerSocket other = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            PeerServer listener = new PeerServer(server, at);
            listener.registerProcessor(new ControlPlane(server));
            assertTrue(listener.init(null));
            PeerLink link = client.link(at);
            assertNotNull(link.ready().get(1, TimeUnit.MINUTES));
            assertTrue(link.isRouted(), "relaying requires a routed link");
            Struct join = Fields.of("request", ControlPlane.JOIN);
            CompletableFuture<Throwable> failure = new CompletableFuture<>();
            link.call("127.0.0.1:" + other.getLocalPort(), join, 0, 60_000, (response, why) -> failure.complete(why));
            assertNotNull(failure.get(1, TimeUnit.MINUTES));
            assertFalse(link.isUp(), "the node should close the connection");
            listener.shutdown();
        }
    }
}
