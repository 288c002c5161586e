package io.stave.server.cluster.wire;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.Struct;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.channels.ClosedChannelException;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;

class ControlPlaneTest {

    @Test
    void failureWithoutAMessageIsDescribed() throws IOException {
        Map<Throwable, String> reasons =
                Map.of(new TimeoutException(), "timed out", new ClosedChannelException(), "the connection was closed");
        try (PeerNetwork network = new PeerNetwork(CertificateAuthority.create().issue("127.0.0.1"))) {
            for (Map.Entry<Throwable, String> reason : reasons.entrySet()) {
                try (ServerSocket silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
                    Endpoint peer = new Endpoint("127.0.0.1", silent.getLocalPort());
                    PeerLink link = network.link(peer);
                    CompletableFuture<Struct> response = new ControlPlane(network).ask(peer, "state", Fields.of());
                    link.ready().completeExceptionally(reason.getKey());
                    assertEquals(
                            peer + " does not answer: " + reason.getValue(),
                            assertThrows(CompletionException.class, response::join)
                                    .getCause()
                                    .getMessage());
                }
            }
        }
    }
}
