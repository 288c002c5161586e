package io.stave.server.cluster.wire;

import static org.junit.jupiter.api.Assertions.assertInstanceOf;

import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.Struct;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.util.concurrent.CompletableFuture;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.Test;

/** Tests relaying between two nodes that cannot reach each other directly. */
class RelayTest {

    private static final NodeIdentity NODE = CertificateAuthority.create().issue("127.0.0.1");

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
}
