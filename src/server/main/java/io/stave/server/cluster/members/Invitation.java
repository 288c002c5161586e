package io.stave.server.cluster.members;

import com.alipay.sofa.jraft.entity.PeerId;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.wire.CertificateAuthority;
import io.stave.server.cluster.wire.NodeIdentity;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Base64;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import javax.net.ssl.SSLException;
import javax.net.ssl.X509TrustManager;

/**
 * A join token, {@code host:port/secret}. The secret is signed, so any member can verify it and none has to store it.
 *
 * @param member the node to contact
 * @param secret Base64 in the token: the first 16 bytes of the fingerprint of the cluster's
 *     {@link CertificateAuthority}, the expiry in minutes since the Unix epoch (4 bytes), the id of the member to
 *     replace, which may be empty, and an HMAC (16 bytes)
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record Invitation(PeerId member, byte[] secret) {

    private static final Duration VALIDITY = Duration.ofDays(1);

    private static final int FINGERPRINT_LENGTH = 16;
    private static final int SIGNATURE_LENGTH = 16;
    private static final int HEADER_LENGTH = FINGERPRINT_LENGTH + Integer.BYTES;

    /** Creates an invitation that is valid for one day. */
    public static Invitation of(CertificateAuthority authority, PeerId member, String replaced, Instant now) {
        byte[] name = replaced.getBytes(StandardCharsets.US_ASCII);
        byte[] signed = ByteBuffer.allocate(HEADER_LENGTH + name.length)
                .put(authority.fingerprint(), 0, FINGERPRINT_LENGTH)
                .putInt((int) (now.plus(VALIDITY).getEpochSecond() / 60))
                .put(name)
                .array();
        byte[] secret = Arrays.copyOf(signed, signed.length + SIGNATURE_LENGTH);
        System.arraycopy(signature(authority, signed), 0, secret, signed.length, SIGNATURE_LENGTH);
        return new Invitation(member, secret);
    }

    private static byte[] signature(CertificateAuthority authority, byte[] signed) {
        try {
            Mac mac = Mac.getInstance("HmacSHA256");
            mac.init(new SecretKeySpec(authority.encodedKey(), "HmacSHA256"));
            return Arrays.copyOf(mac.doFinal(signed), SIGNATURE_LENGTH);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("every JDK has HmacSHA256", e);
        }
    }

    /**
     * Parses a token.
     *
     * @throws IllegalArgumentException if it is malformed
     */
    public static Invitation parse(String word) {
        int slash = word.lastIndexOf('/');
        PeerId member = slash < 0 ? null : NodeFile.address(word.substring(0, slash));
        byte[] secret = {};
        try {
            secret = Base64.getUrlDecoder().decode(word.substring(slash + 1));
        } catch (IllegalArgumentException e) {
            // Reported below as too short.
        }
        if (member == null || secret.length < HEADER_LENGTH + SIGNATURE_LENGTH) {
            throw new IllegalArgumentException(
                    "--join takes what 'stave cluster add' prints, host:port/secret, and not '" + word + "'");
        }
        return new Invitation(member, secret);
    }

    /** The token. */
    @Override
    public String toString() {
        return member.getEndpoint() + "/"
                + Base64.getUrlEncoder().withoutPadding().encodeToString(secret);
    }

    /**
     * Verifies a secret, and returns the member that it replaces; empty if none.
     *
     * @throws IllegalArgumentException if the secret is invalid or has expired
     */
    public static String check(byte[] secret, CertificateAuthority authority, Instant now) {
        int length = secret.length - SIGNATURE_LENGTH;
        if (length < HEADER_LENGTH
                || !MessageDigest.isEqual(
                        Arrays.copyOfRange(secret, length, secret.length),
                        signature(authority, Arrays.copyOf(secret, length)))) {
            throw new IllegalArgumentException(
                    "the secret does not belong to this cluster, or was mistyped; 'stave cluster add' prints a valid one");
        }
        long until = 60L * ByteBuffer.wrap(secret).getInt(FINGERPRINT_LENGTH);
        if (now.getEpochSecond() > until) {
            throw new IllegalArgumentException(
                    "the secret expired at " + Instant.ofEpochSecond(until) + "; 'stave cluster add' prints a new one");
        }
        return new String(secret, HEADER_LENGTH, length - HEADER_LENGTH, StandardCharsets.US_ASCII);
    }

    /** A TLS context for a joining node, which has no certificate and knows only the cluster's fingerprint. */
    public SslContext forClient() throws SSLException {
        return SslContextBuilder.forClient()
                .sslProvider(SslProvider.JDK)
                .trustManager(new FingerprintTrustManager())
                .endpointIdentificationAlgorithm(null)
                .protocols(NodeIdentity.PROTOCOL)
                .build();
    }

    /** Trusts a certificate signed by the authority with the invitation's fingerprint. */
    private final class FingerprintTrustManager implements X509TrustManager {
        @Override
        public void checkServerTrusted(X509Certificate[] chain, String kind) throws CertificateException {
            X509Certificate authority = chain[chain.length - 1];
            byte[] fingerprint = Arrays.copyOf(CertificateAuthority.fingerprint(authority), FINGERPRINT_LENGTH);
            if (!MessageDigest.isEqual(fingerprint, Arrays.copyOf(secret, FINGERPRINT_LENGTH))) {
                throw new CertificateException(member + " does not belong to the cluster that the secret is for");
            }
            try {
                chain[0].verify(authority.getPublicKey());
            } catch (GeneralSecurityException e) {
                throw new CertificateException(e);
            }
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String kind) throws CertificateException {
            throw new CertificateException("this trust manager is for clients only");
        }

        @Override
        public X509Certificate[] getAcceptedIssuers() {
            return new X509Certificate[0];
        }
    }
}
