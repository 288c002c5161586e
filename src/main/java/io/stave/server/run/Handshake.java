package io.stave.server.run;

import io.stave.server.runtime.DaemonThreads;
import io.vertx.core.net.PemKeyCertOptions;
import java.lang.System.Logger.Level;
import java.nio.ByteBuffer;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.util.concurrent.CompletableFuture;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLException;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;

/**
 * A TLS handshake in memory, between this process and itself. The first one takes as long as hundreds of later ones,
 * since Java has to load and start all that it needs; no client should have to wait for that.
 */
final class Handshake {

    /** Neither side says more often whose turn it is. */
    private static final int MOST_TURNS = 100;

    private final SSLEngine client;
    private final SSLEngine server;

    private Handshake(SSLContext context) {
        client = context.createSSLEngine();
        client.setUseClientMode(true);
        server = context.createSSLEngine();
        server.setUseClientMode(false);
    }

    /** Runs one on a thread of its own; completes when that has ended, also if it has failed. */
    static CompletableFuture<@Nullable Void> begin(PemKeyCertOptions pair, X509Certificate certificate) {
        CompletableFuture<@Nullable Void> end = new CompletableFuture<>();
        Runnable warmUp = () -> {
            try {
                boolean unused = run(pair, certificate);
            } catch (Exception e) { // which Vert.x declares
                System.getLogger("io.stave").log(Level.DEBUG, "the first client will wait for TLS", e);
            } finally {
                end.complete(null);
            }
        };
        DaemonThreads.create("stave-tls", warmUp).start();
        return end;
    }

    /** {@return whether both sides have come to the end} */
    static boolean run(PemKeyCertOptions pair, X509Certificate certificate) throws Exception {
        KeyStore trusted = KeyStore.getInstance(KeyStore.getDefaultType());
        trusted.load(null, null);
        trusted.setCertificateEntry("own", certificate);
        TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(trusted);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(pair.getKeyManagerFactory(null).getKeyManagers(), trust.getTrustManagers(), null);
        return new Handshake(context).run();
    }

    private boolean run() throws SSLException {
        int length = client.getSession().getPacketBufferSize();
        ByteBuffer toServer = ByteBuffer.allocate(2 * length);
        ByteBuffer toClient = ByteBuffer.allocate(2 * length);
        for (int i = 0; i < MOST_TURNS && !(isDone(client) && isDone(server)); i++) {
            step(client, toClient, toServer);
            step(server, toServer, toClient);
        }
        return isDone(client) && isDone(server);
    }

    private static boolean isDone(SSLEngine engine) {
        return engine.getHandshakeStatus() == HandshakeStatus.NOT_HANDSHAKING
                && !engine.getSession().getProtocol().equals("NONE");
    }

    private static void step(SSLEngine engine, ByteBuffer from, ByteBuffer to) throws SSLException {
        ByteBuffer nothing = ByteBuffer.allocate(0);
        var unusedRead = engine.unwrap(
                from.flip(), ByteBuffer.allocate(engine.getSession().getApplicationBufferSize()));
        from.compact();
        runTasks(engine);
        var unusedWritten = engine.wrap(nothing, to);
        runTasks(engine);
    }

    private static void runTasks(SSLEngine engine) {
        for (Runnable task = engine.getDelegatedTask(); task != null; task = engine.getDelegatedTask()) {
            task.run();
        }
    }
}
