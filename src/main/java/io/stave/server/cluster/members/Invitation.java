package io.stave.server.cluster.members;

import com.alipay.sofa.jraft.entity.PeerId;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.wire.Authority;
import io.stave.server.cluster.wire.Identity;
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
 * What somebody gives to a node that is to join a cluster, in one word: {@code host:port/secret}. Any member can tell
 * whether the secret is good, for it is signed; nobody keeps a list of them.
 *
 * @param member whom to ask
 * @param secret in base64: the first 16 bytes of the fingerprint of the cluster's {@link Authority}, until when it is
 *     good in minutes since 1970 (4), the name of the member to replace, which may be empty, and a signature (16)
 */
public record Invitation(PeerId member, byte[] secret) {

    private static final Duration GOOD_FOR = Duration.ofDays(1);

    private static final int FINGERPRINT_LENGTH = 16;
    private static final int SIGNATURE_LENGTH = 16;
    private static final int HEADER_LENGTH = FINGERPRINT_LENGTH + Integer.BYTES;

    /** Makes one. */
    public static Invitation of(Authority authority, PeerId member, String replaced, Instant now) {
        byte[] name = replaced.getBytes(StandardCharsets.US_ASCII);
        byte[] signed = ByteBuffer.allocate(HEADER_LENGTH + name.length)
                .put(authority.fingerprint(), 0, FINGERPRINT_LENGTH)
                .putInt((int) (now.plus(GOOD_FOR).getEpochSecond() / 60))
                .put(name)
                .array();
        byte[] secret = Arrays.copyOf(signed, signed.length + SIGNATURE_LENGTH);
        System.arraycopy(signature(authority, signed), 0, secret, signed.length, SIGNATURE_LENGTH);
        return new Invitation(member, secret);
    }

    private static byte[] signature(Authority authority, byte[] signed) {
        try {
            Mac mac = Mac.getInstance("HmacSHA256");
            mac.init(new SecretKeySpec(authority.encodedKey(), "HmacSHA256"));
            return Arrays.copyOf(mac.doFinal(signed), SIGNATURE_LENGTH);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("every JDK has HmacSHA256", e);
        }
    }

    /**
     * Reads one as somebody has pasted it.
     *
     * @throws IllegalArgumentException if it is none
     */
    public static Invitation parse(String word) {
        int slash = word.lastIndexOf('/');
        PeerId member = slash < 0 ? null : NodeFile.address(word.substring(0, slash));
        byte[] secret = {};
        try {
            secret = Base64.getUrlDecoder().decode(word.substring(slash + 1));
        } catch (IllegalArgumentException e) {
            // It is too short, then.
        }
        if (member == null || secret.length < HEADER_LENGTH + SIGNATURE_LENGTH) {
            throw new IllegalArgumentException(
                    "--join takes what 'stave cluster add' prints, host:port/secret, and not '" + word + "'");
        }
        return new Invitation(member, secret);
    }

    /** The whole word. */
    @Override
    public String toString() {
        return member.getEndpoint() + "/"
                + Base64.getUrlEncoder().withoutPadding().encodeToString(secret);
    }

    /**
     * Checks what a node has sent, and returns whom it is to replace; empty if nobody.
     *
     * @throws IllegalArgumentException if the secret is not good, or no more
     */
    public static String check(byte[] secret, Authority authority, Instant now) {
        int length = secret.length - SIGNATURE_LENGTH;
        if (length < HEADER_LENGTH
                || !MessageDigest.isEqual(
                        Arrays.copyOfRange(secret, length, secret.length),
                        signature(authority, Arrays.copyOf(secret, length)))) {
            throw new IllegalArgumentException(
                    "the secret is not of this cluster, or was mistyped; " + "'stave cluster add' prints a good one");
        }
        long until = 60L * ByteBuffer.wrap(secret).getInt(FINGERPRINT_LENGTH);
        if (now.getEpochSecond() > until) {
            throw new IllegalArgumentException("the secret was good until " + Instant.ofEpochSecond(until)
                    + "; 'stave cluster add' makes a new one");
        }
        return new String(secret, HEADER_LENGTH, length - HEADER_LENGTH, StandardCharsets.US_ASCII);
    }

    /** For somebody without a certificate, who knows the cluster by the fingerprint alone. */
    public SslContext forClient() throws SSLException {
        return SslContextBuilder.forClient()
                .sslProvider(SslProvider.JDK)
                .trustManager(new Trust())
                .endpointIdentificationAlgorithm(null)
                .protocols(Identity.PROTOCOL)
                .build();
    }

    /** Trusts who shows a certificate that an authority with the fingerprint has signed. */
    private final class Trust implements X509TrustManager {
        @Override
        public void checkServerTrusted(X509Certificate[] chain, String kind) throws CertificateException {
            X509Certificate authority = chain[chain.length - 1];
            byte[] fingerprint = Arrays.copyOf(Authority.fingerprint(authority), FINGERPRINT_LENGTH);
            if (!MessageDigest.isEqual(fingerprint, Arrays.copyOf(secret, FINGERPRINT_LENGTH))) {
                throw new CertificateException(member + " is not of the cluster that the secret is for");
            }
            try {
                chain[0].verify(authority.getPublicKey());
            } catch (GeneralSecurityException e) {
                throw new CertificateException(e);
            }
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String kind) throws CertificateException {
            throw new CertificateException("this is for clients alone");
        }

        @Override
        public X509Certificate[] getAcceptedIssuers() {
            return new X509Certificate[0];
        }
    }
}
