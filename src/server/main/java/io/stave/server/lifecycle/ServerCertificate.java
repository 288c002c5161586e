package io.stave.server.lifecycle;

import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.server.backup.TextFile;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.net.PemKeyCertOptions;
import io.vertx.core.net.ServerSSLOptions;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.security.KeyException;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import javax.net.ssl.X509KeyManager;
import org.jspecify.annotations.Nullable;

/** The server's TLS certificate and key, reloaded when their files change. */
final class ServerCertificate {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final Duration MAX_WARNING_PERIOD = Duration.ofDays(7);

    /**
     * Short-lived certificates warn only in the last tenth of their lifetime, since they are normally renewed in time.
     */
    private static final int WARNING_LIFETIME_DIVISOR = 10;

    private final Path certificate;
    private final Path privateKey;
    private List<FileTime> read;
    private volatile @Nullable String lastError;

    private volatile Pair pair;

    /**
     * A certificate chain and its key.
     *
     * @param own the server's leaf certificate
     */
    private record Pair(PemKeyCertOptions options, X509Certificate own) {}

    private ServerCertificate(Path certificate, Path privateKey) throws IOException {
        this.certificate = certificate;
        this.privateKey = privateKey;
        this.read = times();
        this.pair = load();
    }

    /** Loads the configured certificate, or returns null if there is none. */
    static @Nullable ServerCertificate of(Settings settings) throws IOException {
        if (settings.certificate() == null && settings.privateKey() == null) {
            return null;
        }
        if (settings.certificate() == null || settings.privateKey() == null) {
            throw new StartException("TLS requires a certificate and its key: --tls-cert and --tls-key", null);
        }
        return new ServerCertificate(settings.certificate(), settings.privateKey());
    }

    PemKeyCertOptions options() {
        return pair.options;
    }

    ServerSSLOptions sslOptions() {
        return new ServerSSLOptions().setKeyCertOptions(pair.options);
    }

    /** Reloads the files if they have changed, and returns whether it did. */
    boolean refresh() {
        try {
            List<FileTime> now = times();
            if (now.equals(read)) {
                return false;
            }
            pair = load();
            read = now;
            lastError = null;
            return true;
        } catch (IOException e) {
            String now = String.valueOf(CommandException.of(ExitCode.FAILED, e).getMessage());
            if (!now.equals(lastError)) { // log once, although it is retried every second
                lastError = now;
                LOG.log(Level.WARNING, "keeping the previous certificate: " + now);
            }
            return false;
        }
    }

    /** Checks both files, since the one replaced last may have the older timestamp. */
    private List<FileTime> times() throws IOException {
        return List.of(Files.getLastModifiedTime(certificate), Files.getLastModifiedTime(privateKey));
    }

    /** {@return the seconds until the certificate expires} */
    double secondsLeft() {
        return Duration.between(Instant.now(), pair.own.getNotAfter().toInstant())
                .toSeconds();
    }

    /** {@return warnings for the operator, if any} */
    List<String> problems(Instant now) {
        X509Certificate used = pair.own;
        Instant end = used.getNotAfter().toInstant();
        Duration share = Duration.between(used.getNotBefore().toInstant(), end).dividedBy(WARNING_LIFETIME_DIVISOR);
        if (now.isBefore(end.minus(share.compareTo(MAX_WARNING_PERIOD) < 0 ? share : MAX_WARNING_PERIOD))) {
            return List.of();
        }
        String why = lastError;
        return List.of("the certificate " + certificate + (now.isBefore(end) ? " expires on " : " expired on ") + end
                + (why == null ? ": renew it" : ", and the new one cannot be used: " + why));
    }

    /** Loads both files and rejects a mismatched pair, with which no client could connect. */
    private Pair load() throws IOException {
        PemKeyCertOptions options = new PemKeyCertOptions()
                .addCertValue(Buffer.buffer(TextFile.bytes(certificate)))
                .addKeyValue(Buffer.buffer(TextFile.bytes(privateKey)));
        try {
            return new Pair(options, certificate(options));
        } catch (Exception e) { // Vert.x declares Exception
            throw new IOException(
                    "cannot use the certificate " + certificate + " with the key " + privateKey + ": " + e.getMessage(),
                    e);
        }
    }

    /** {@return the leaf certificate, after checking that it matches the key} */
    private static X509Certificate certificate(PemKeyCertOptions options) throws Exception {
        KeyStore store = options.loadKeyStore(null); // no Vertx needed, since it reads no files
        String entry = store.aliases().nextElement();
        X509Certificate found = (X509Certificate) store.getCertificate(entry);
        X509KeyManager keys =
                (X509KeyManager) options.getKeyManagerFactory(null).getKeyManagers()[0];
        PrivateKey key = keys.getPrivateKey(entry);
        PublicKey known = found.getPublicKey();
        boolean fits = key.getAlgorithm().equals(known.getAlgorithm());
        if (fits) {
            Signature signature =
                    Signature.getInstance(key.getAlgorithm().equals("EC") ? "SHA256withECDSA" : "SHA256withRSA");
            signature.initSign(key);
            byte[] signed = signature.sign();
            signature.initVerify(known);
            fits = signature.verify(signed);
        }
        if (!fits) {
            throw new KeyException("the key belongs to another certificate");
        }
        return found;
    }
}
