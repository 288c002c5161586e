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
 * What a node proves to be itself with.
 *
 * @param certificate for the name or address by which the others know it
 * @param key of the certificate
 * @param authority who has signed it, and whose signature the others need
 * @param epoch how often the cluster has gone on without nodes that were lost; the certificate has its {@link #mark}
 */
public record Identity(X509Certificate certificate, PrivateKey key, X509Certificate authority, long epoch) {

    private static final String MARK = "epoch-";

    public Identity(X509Certificate certificate, PrivateKey key, X509Certificate authority) {
        this(certificate, key, authority, 0);
    }

    /** A name in the certificates of nodes that have gone on without others; before that there is none. */
    static String mark(long epoch) {
        return MARK + epoch;
    }

    /** Whether somebody whose certificate has these names is of the same epoch. */
    boolean isOfSameEpoch(Set<String> names) {
        return epoch == 0 ? names.stream().noneMatch(name -> name.startsWith(MARK)) : names.contains(mark(epoch));
    }

    public static final String PROTOCOL = "TLSv1.3";

    /** Tells the other end which frames this one reads. Nodes of the first release say nothing. */
    private static final ApplicationProtocolConfig FRAMES = new ApplicationProtocolConfig(
            ApplicationProtocolConfig.Protocol.ALPN,
            ApplicationProtocolConfig.SelectorFailureBehavior.NO_ADVERTISE,
            ApplicationProtocolConfig.SelectedListenerFailureBehavior.ACCEPT,
            Frame.ROUTED);

    /** For what others ask of this node. Who shows no certificate may only ask to join; {@link Listener} sees to it. */
    SslContext forServer() throws SSLException {
        return SslContextBuilder.forServer(key, certificate, authority)
                .sslProvider(SslProvider.JDK)
                .trustManager(authority)
                .clientAuth(ClientAuth.OPTIONAL)
                .protocols(PROTOCOL)
                .applicationProtocolConfig(FRAMES)
                .build();
    }

    /** For what this node asks of others; each has to be the one whose name or address was called. */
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
