package io.stave.server.lifecycle;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.vertx.core.net.PemKeyCertOptions;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests TLS on both ports, including certificate rotation at runtime. The keys are test fixtures and protect nothing.
 */
@Tag("long")
class TlsTest {

    @TempDir
    private Path directory;

    private Path certificate;
    private Path key;

    private void use(String name, long time) throws IOException {
        certificate = directory.resolve("chain.pem");
        key = directory.resolve("key.pem");
        copy(name + ".pem", certificate, time);
        copy(name + ".key", key, time);
    }

    private static void copy(String resource, Path to, long time) throws IOException {
        try (InputStream in = TlsTest.class.getResourceAsStream(resource)) {
            Files.write(to, in.readAllBytes());
        }
        Files.setLastModifiedTime(to, FileTime.fromMillis(time));
    }

    @Test
    void invalidTlsKeyFileIsNamedInTheError() throws IOException {
        use("first", 1_000);
        Files.writeString(key, "no key");
        StartException error = assertThrows(StartException.class, () -> Server.start(settings(certificate)));
        assertTrue(error.getMessage().contains(key.toString()), error.getMessage());
    }

    @Test
    void tlsKeyThatDoesNotMatchTheCertificatePreventsStartup() throws IOException {
        use("first", 1_000);
        copy("second.key", key, 1_000);
        StartException error = assertThrows(StartException.class, () -> Server.start(settings(certificate)));
        assertTrue(error.getMessage().contains("the key belongs to another certificate"), error.getMessage());
    }

    @Test
    void newCertificateIsServedWithoutARestart() throws Exception {
        use("first", 1_000);
        Certificate first = read("first.pem");
        Certificate second = read("second.pem");
        SSLContext trust = trusting(first, second);
        try (Server server = Server.start(settings(certificate))) {
            for (int port : new int[] {server.httpPort(), server.redisPort()}) {
                assertArrayEquals(first.getEncoded(), served(trust, port).getEncoded());
            }
            use("second", 2_000);
            for (int port : new int[] {server.httpPort(), server.redisPort()}) {
                while (!served(trust, port).equals(second)) {
                    Thread.onSpinWait();
                }
            }
        }
    }

    /** Otherwise no client could connect in between. The key arrives last but may be the older file. */
    @Test
    void newCertificateIsUsedOnlyOnceItsKeyIsPresent() throws IOException {
        use("first", 2_000);
        ServerCertificate certificates = ServerCertificate.of(settings(certificate));
        PemKeyCertOptions first = certificates.options();
        copy("second.pem", certificate, 3_000);
        assertFalse(certificates.refresh());
        assertEquals(first, certificates.options());
        copy("second.key", key, 1_000);
        assertTrue(certificates.refresh());
        assertFalse(certificates.refresh());
    }

    @Test
    void expiringCertificateIsReportedInAdvance() throws Exception {
        use("first", 1_000);
        Instant end = ((X509Certificate) read("first.pem")).getNotAfter().toInstant();
        ServerCertificate certificates = ServerCertificate.of(settings(certificate));
        assertEquals(List.of(), certificates.problems(end.minus(Duration.ofDays(8))));
        String soon = certificates.problems(end.minus(Duration.ofDays(6))).get(0);
        assertTrue(soon.contains(certificate + " expires on " + end), soon);
        String late = certificates.problems(end.plusSeconds(1)).get(0);
        assertTrue(late.contains("expired on"), late);
    }

    @Test
    void tlsKeyWithoutACertificateIsRejected() throws IOException {
        use("first", 1_000);
        StartException error = assertThrows(StartException.class, () -> Server.start(settings(null)));
        assertEquals("TLS requires a certificate and its key: --tls-cert and --tls-key", error.getMessage());
    }

    private Settings settings(@Nullable Path chain) {
        return TestServer.in(directory.resolve("data")).tls(chain, key).settings();
    }

    static Certificate read(String resource) throws IOException, GeneralSecurityException {
        try (InputStream in = TlsTest.class.getResourceAsStream(resource)) {
            return CertificateFactory.getInstance("X.509").generateCertificate(in);
        }
    }

    static SSLContext trusting(Certificate... certificates) throws IOException, GeneralSecurityException {
        KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        for (Certificate one : certificates) {
            store.setCertificateEntry("" + one.hashCode(), one);
        }
        TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(store);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(null, trust.getTrustManagers(), null);
        return context;
    }

    /** Sends a request and returns the certificate that the server presented. */
    private static Certificate served(SSLContext trust, int port) throws IOException {
        try (SSLSocket socket = (SSLSocket) trust.getSocketFactory().createSocket("127.0.0.1", port)) {
            socket.getOutputStream()
                    .write("GET /livez HTTP/1.0\r\nHost: localhost\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
            return socket.getSession().getPeerCertificates()[0];
        }
    }
}
