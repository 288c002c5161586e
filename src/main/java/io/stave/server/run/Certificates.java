package io.stave.server.run;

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

/** The server's certificate and its key, read again when their files change. */
final class Certificates {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final Duration SOON = Duration.ofDays(7);

    /** Some are good for a day or less, and are renewed in time all the same. */
    private static final int SHARE_OF_LIFE = 10;

    private final Path certificate;
    private final Path privateKey;
    private List<FileTime> read;
    private volatile @Nullable String complaint;

    private volatile Pair pair;

    /**
     * What belongs together.
     *
     * @param own the certificate of the server, before those that vouch for it
     */
    private record Pair(PemKeyCertOptions options, X509Certificate own) {}

    private Certificates(Path certificate, Path privateKey) throws IOException {
        this.certificate = certificate;
        this.privateKey = privateKey;
        this.read = times();
        this.pair = load();
    }

    /** Reads them; returns null if the settings name none. */
    static @Nullable Certificates of(Settings settings) throws IOException {
        if (settings.certificate() == null && settings.privateKey() == null) {
            return null;
        }
        if (settings.certificate() == null || settings.privateKey() == null) {
            throw new StartException("TLS takes a certificate and its key: --tls-cert and --tls-key", null);
        }
        return new Certificates(settings.certificate(), settings.privateKey());
    }

    PemKeyCertOptions options() {
        return pair.options;
    }

    ServerSSLOptions sslOptions() {
        return new ServerSSLOptions().setKeyCertOptions(pair.options);
    }

    /** Reads them again if they have changed; returns whether they have. */
    boolean refresh() {
        try {
            List<FileTime> now = times();
            if (now.equals(read)) {
                return false;
            }
            pair = load();
            read = now;
            complaint = null;
            return true;
        } catch (IOException e) {
            String now = String.valueOf(CommandException.of(ExitCode.FAILED, e).getMessage());
            if (!now.equals(complaint)) { // once, though it is tried each second
                complaint = now;
                LOG.log(Level.WARNING, "the certificate known before stays: " + now);
            }
            return false;
        }
    }

    /** Both, for the file that is replaced last may be the older one. */
    private List<FileTime> times() throws IOException {
        return List.of(Files.getLastModifiedTime(certificate), Files.getLastModifiedTime(privateKey));
    }

    /** {@return for how many seconds the certificate is still good} */
    double secondsLeft() {
        return Duration.between(Instant.now(), pair.own.getNotAfter().toInstant())
                .toSeconds();
    }

    /** {@return what somebody should look after; none if nothing is wrong} */
    List<String> problems(Instant now) {
        X509Certificate used = pair.own;
        Instant end = used.getNotAfter().toInstant();
        Duration share = Duration.between(used.getNotBefore().toInstant(), end).dividedBy(SHARE_OF_LIFE);
        if (now.isBefore(end.minus(share.compareTo(SOON) < 0 ? share : SOON))) {
            return List.of();
        }
        String why = complaint;
        return List.of("the certificate " + certificate + (now.isBefore(end) ? " expires on " : " has expired on ")
                + end + (why == null ? ": renew it" : ", and the new one cannot be used: " + why));
    }

    /** Reads both, and refuses what is no pair: with that nobody could connect. */
    private Pair load() throws IOException {
        PemKeyCertOptions options = new PemKeyCertOptions()
                .addCertValue(Buffer.buffer(TextFile.bytes(certificate)))
                .addKeyValue(Buffer.buffer(TextFile.bytes(privateKey)));
        try {
            return new Pair(options, certificate(options));
        } catch (Exception e) { // which Vert.x declares
            throw new IOException(
                    "cannot use the certificate " + certificate + " with the key " + privateKey + ": " + e.getMessage(),
                    e);
        }
    }

    /** {@return the certificate that clients will see, if it has this key} */
    private static X509Certificate certificate(PemKeyCertOptions options) throws Exception {
        KeyStore store = options.loadKeyStore(null); // which reads no files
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
