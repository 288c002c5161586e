package io.stave.server.cluster.wire;

import io.netty.handler.ssl.ApplicationProtocolConfig;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.util.Set;
import javax.net.ssl.SSLException;

/**
 * A node's TLS credentials.
 *
 * @param certificate issued for the node's host name or IP address
 * @param key the certificate's private key
 * @param authority the CA certificate, which must also have signed the peers' certificates
 * @param epoch the epoch of the last forced recovery from quorum loss, which the certificate carries as its
 *     {@link #epochName}
 */
public record NodeIdentity(X509Certificate certificate, PrivateKey key, X509Certificate authority, long epoch) {

    private static final String EPOCH_PREFIX = "epoch-";

    public NodeIdentity(X509Certificate certificate, PrivateKey key, X509Certificate authority) {
        this(certificate, key, authority, 0);
    }

    /** The subject alternative name that carries an epoch. Certificates of epoch 0 have none. */
    static String epochName(long epoch) {
        return EPOCH_PREFIX + epoch;
    }

    /** Whether a certificate with these names belongs to the same epoch. */
    boolean isSameEpoch(Set<String> names) {
        return epoch == 0
                ? names.stream().noneMatch(name -> name.startsWith(EPOCH_PREFIX))
                : names.contains(epochName(epoch));
    }

    public static final String PROTOCOL = "TLSv1.3";

    /** Advertises the frame format. Nodes of the first release advertise none. */
    private static final ApplicationProtocolConfig FRAMES = new ApplicationProtocolConfig(
            ApplicationProtocolConfig.Protocol.ALPN,
            ApplicationProtocolConfig.SelectorFailureBehavior.NO_ADVERTISE,
            ApplicationProtocolConfig.SelectedListenerFailureBehavior.ACCEPT,
            RpcFrame.ROUTED);

    /**
     * The context for inbound connections. {@link PeerServer} lets clients without a certificate do nothing but join.
     */
    SslContext forServer() throws SSLException {
        return SslContextBuilder.forServer(key, certificate, authority)
                .sslProvider(SslProvider.JDK)
                .trustManager(authority)
                .clientAuth(ClientAuth.OPTIONAL)
                .protocols(PROTOCOL)
                .applicationProtocolConfig(FRAMES)
                .build();
    }

    /** The context for outbound connections, with host name verification. */
    public SslContext forClient() throws SSLException {
        return SslContextBuilder.forClient()
                .sslProvider(SslProvider.JDK)
                .keyManager(key, certificate)
                .trustManager(authority)
                .endpointIdentificationAlgorithm("HTTPS")
                .protocols(PROTOCOL)
                .applicationProtocolConfig(FRAMES)
                .build();
    }
}
