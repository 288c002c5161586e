package io.stave.server.lifecycle;

import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.netty.util.internal.ThreadExecutorMap;
import io.stave.Compression;
import io.stave.Durability;
import io.stave.Options;
import io.stave.StoreHealth;
import io.stave.server.access.AccessControl;
import io.stave.server.access.TokenReplicator;
import io.stave.server.admission.AdmissionTransport;
import io.stave.server.admission.ConnectionLimiter;
import io.stave.server.admission.MemoryBudget;
import io.stave.server.admission.MemoryGuard;
import io.stave.server.admission.RateLimits;
import io.stave.server.backup.BackupRestorer;
import io.stave.server.backup.BackupScheduler;
import io.stave.server.cluster.ClusterBootstrap;
import io.stave.server.cluster.ClusterService;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.frontend.ServerContext;
import io.stave.server.http.HttpFrontEnd;
import io.stave.server.metrics.RequestMetrics;
import io.stave.server.redis.RedisFrontEnd;
import io.stave.server.redis.channels.PubSubBroker;
import io.stave.server.redis.commands.RedisCommands;
import io.stave.server.redis.scripts.ScriptEngine;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.KeyValueService;
import io.vertx.core.AbstractVerticle;
import io.vertx.core.Context;
import io.vertx.core.DeploymentOptions;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.VertxBuilder;
import io.vertx.core.VertxOptions;
import io.vertx.core.file.FileSystemOptions;
import io.vertx.core.http.HttpServer;
import io.vertx.core.http.HttpServerOptions;
import io.vertx.core.net.NetServer;
import io.vertx.core.net.NetServerOptions;
import io.vertx.core.net.TCPSSLOptions;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.net.BindException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * A running server: one store behind HTTP, gRPC and the Redis protocol. The protocols share the event loops, and each
 * loop has its own front ends.
 */
public final class Server implements AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    /** Supervisors such as Docker kill a process after 10 seconds, and the store must be closed by then. */
    private static final Duration DRAIN_TIMEOUT = Duration.ofSeconds(8);

    /** The event loops enforce {@link #DRAIN_TIMEOUT}, so one that is stuck would keep the store open forever. */
    private static final Duration STOP_TIMEOUT = Duration.ofSeconds(20);

    private static final int REFRESH_MILLIS = 1_000;
    private static final int KEEP_ALIVE_SECONDS = 60;
    private static final int REDIS_IDLE_SECONDS = 3_600;
    private static final int MAX_LINE_LENGTH = 256 << 10;
    private static final int MAX_HEADER_LENGTH = 32 << 10;

    /**
     * The connection's flow-control window. It exceeds a stream's window, so that a paused request does not block the
     * others.
     */
    private static final int HTTP2_WINDOW = 1 << 20;

    private final Settings settings;
    private final KeyValueService service;
    private final PrometheusMeterRegistry registry;
    private final ServerContext shared;
    private final ScriptEngine scripts = new ScriptEngine();
    private final PubSubBroker channels = new PubSubBroker();
    private final ServerBackups backups;
    private final ConnectionLimiter connections;
    private final AdmissionTransport transport;
    private final MemoryGuard guard;
    private final Vertx vertx;
    private final List<HttpServer> https = new CopyOnWriteArrayList<>();
    private final List<NetServer> redises = new CopyOnWriteArrayList<>();
    private final @Nullable ServerCertificate certificates;
    private final TokenReplicator tokens;
    private final long refreshing;
    private volatile int httpPort;
    private volatile int redisPort;

    /**
     * Starts a server, which accepts requests when this returns.
     *
     * @throws StartException on failure, with a message that says why and what to do
     */
    public static Server start(Settings settings) {
        AccessControl access;
        ServerCertificate certificates;
        try {
            Files.createDirectories(settings.data());
            access = new AccessControl(settings.data());
            access.setJoining(TokenReplicator.areUnknown(
                    settings.data(), settings.join() != null && !NodeDirectory.isNode(settings.data())));
            certificates = ServerCertificate.of(settings);
        } catch (IOException e) {
            throw new StartException(e.getMessage(), e);
        }
        ExposureCheck.check(settings, access);
        KeyValueService service = open(settings);
        try {
            return new Server(settings, service, access, certificates);
        } catch (RuntimeException e) {
            service.close();
            throw e;
        }
    }

    private static KeyValueService open(Settings settings) {
        Path data = settings.data();
        Path store = data.resolve("store");
        if (BackupRestorer.isIncomplete(data)) {
            throw new StartException(
                    "the restore into " + data + " is not complete: run 'stave backup restore' again", null);
        }
        // Otherwise, passing a store's directory would start an empty server inside it, and the data would seem lost.
        if (Files.exists(data.resolve("MANIFEST")) && !Files.exists(store) && !NodeDirectory.isNode(data)) {
            throw new StartException(
                    data
                            + " is itself a store, but a server keeps its store in a subdirectory: use the parent directory if a server wrote this store, or a different one if an application did",
                    null);
        }
        if (settings.join() == null && !NodeDirectory.isNode(data)) {
            requireNoLostNode(data);
            Options options = Options.defaults()
                    .durability(settings.durability())
                    .scrubPeriod(settings.scrubPeriod())
                    .cacheBytes(settings.cacheBytes());
            Compression compression = settings.compression();
            return StandaloneService.open(
                    store,
                    compression == null ? options : options.compression(compression),
                    settings.bytes(),
                    Server::eventLoop);
        }
        if (!settings.durability().equals(Durability.SYNC)) {
            throw new StartException("a cluster node always syncs before it acknowledges: omit --durability", null);
        }
        if (!NodeDirectory.isNode(data) && Files.exists(store)) {
            throw new StartException(
                    data
                            + " has a standalone server's data, which would be lost; join with an empty --data, or create a cluster from this data with 'stave cluster create'",
                    null);
        }
        try {
            if (!NodeDirectory.isNode(data)) {
                ClusterBootstrap.join(data, Objects.requireNonNull(settings.join()), settings.clusterAddress());
            }
            NodeHost host = NodeHost.of(data, settings.scrubPeriod(), settings.cacheBytes());
            return ClusterService.open(data, host, settings.bytes(), settings.region(), settings.compression());
        } catch (IllegalArgumentException | IOException e) {
            throw new StartException(e.getMessage(), e);
        }
    }

    private static @Nullable Executor eventLoop() {
        return Context.isOnEventLoopThread() ? ThreadExecutorMap.currentExecutor() : null;
    }

    private static void requireNoLostNode(Path data) {
        try {
            NodeDirectory.requireNoLostNode(data);
        } catch (IllegalStateException | IOException e) {
            throw new StartException(e.getMessage(), e);
        }
    }

    private Server(
            Settings settings,
            KeyValueService service,
            AccessControl access,
            @Nullable ServerCertificate certificates) {
        this.settings = settings;
        this.service = service;
        this.certificates = certificates;
        this.registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
        this.connections = connections(settings, registry);
        MemoryBudget memory = new MemoryBudget();
        registry.gauge("stave.server.request.memory", memory, MemoryBudget::reserved);
        this.backups = new ServerBackups(settings.data(), service);
        this.shared = new ServerContext(
                service,
                access,
                new RateLimits(settings.requestsPerSecond()),
                memory,
                new RequestMetrics(registry, settings.slow()),
                registry::scrape,
                new AtomicBoolean(),
                this::warnings);
        if (certificates != null) {
            Gauge unused = Gauge.builder("stave.server.certificate", certificates, ServerCertificate::secondsLeft)
                    .baseUnit("seconds")
                    .description("Time until the certificate expires")
                    .register(registry);
        }
        scripts.begin(shared, RedisCommands.all(shared.requests(), scripts, channels));
        service.serve(scripts);
        channels.connect(service);
        service.bindTo(registry);
        int loops = Math.max(2, Runtime.getRuntime().availableProcessors());
        VertxBuilder builder = Vertx.builder()
                .with(new VertxOptions()
                        .setEventLoopPoolSize(loops)
                        .setFileSystemOptions(new FileSystemOptions()
                                .setFileCachingEnabled(false)
                                .setClassPathResolvingEnabled(false)));
        this.transport = new AdmissionTransport(connections, certificates == null);
        transport.httpAt(settings.httpPort());
        builder.withTransport(transport);
        this.vertx = builder.build();
        connections.fitToResources();
        try {
            String unused = await(vertx.deployVerticle(EventLoop::new, new DeploymentOptions().setInstances(loops)));
        } catch (RuntimeException e) {
            await(vertx.close());
            backups.close();
            throw e;
        }
        this.guard = new MemoryGuard(vertx, shared.stopping()::get, connections::closeAll);
        guard.start();
        if (service instanceof ClusterService node) {
            node.announce(
                    settings.host() + ":" + httpPort,
                    settings.host() + ":" + redisPort,
                    settings.zone(),
                    settings.weight());
        }
        this.tokens = new TokenReplicator(service, access, settings.data());
        refreshing = vertx.setPeriodic(REFRESH_MILLIS, id -> refresh());
    }

    private static ConnectionLimiter connections(Settings settings, MeterRegistry registry) {
        try {
            return new ConnectionLimiter(settings.maxConnections(), settings.allowed(), registry);
        } catch (IllegalArgumentException e) {
            throw new StartException(String.valueOf(e.getMessage()), e);
        }
    }

    /** Problems that need attention but do not prevent serving requests. */
    private List<String> warnings() {
        List<String> warnings = new ArrayList<>(backups.problems());
        if (certificates != null) {
            warnings.addAll(certificates.problems(Instant.now()));
        }
        return warnings;
    }

    private static <T> T await(Future<T> future) {
        return join(future.toCompletionStage().toCompletableFuture());
    }

    private static <T> T join(CompletableFuture<T> future) {
        try {
            return future.join();
        } catch (CompletionException e) {
            throw e.getCause() instanceof RuntimeException cause ? cause : e;
        }
    }

    /** Waits for the future, and throws its failure. Returns false at the deadline. */
    private static boolean endsBy(Future<?> future, long deadline) {
        return join(future.toCompletionStage()
                .toCompletableFuture()
                .thenApply(result -> true)
                .completeOnTimeout(false, deadline - System.nanoTime(), TimeUnit.NANOSECONDS));
    }

    /** For tests. */
    Vertx vertx() {
        return vertx;
    }

    /** The listeners of one event loop. */
    private final class EventLoop extends AbstractVerticle {
        @Override
        public void start(Promise<Void> started) {
            Future<Void> listening = Future.succeededFuture();
            for (String host : settings.hosts()) {
                listening = listening.compose(unused -> listen(host));
            }
            listening.onComplete(started);
        }

        private Future<Void> listen(String host) {
            HttpServerOptions http = new HttpServerOptions()
                    .setHandle100ContinueAutomatically(false)
                    .setHttp2ClearTextEnabled(certificates == null)
                    .setHttp2ConnectionWindowSize(HTTP2_WINDOW)
                    .setStrictThreadMode(true)
                    .setMaxInitialLineLength(MAX_LINE_LENGTH)
                    .setMaxHeaderSize(MAX_HEADER_LENGTH);
            common(http, HttpFrontEnd.IDLE_SECONDS).setUseAlpn(certificates != null);
            NetServerOptions redis = new NetServerOptions();
            common(redis, REDIS_IDLE_SECONDS);
            HttpFrontEnd httpFrontEnd = new HttpFrontEnd(vertx, shared, host);
            HttpServer httpServer = vertx.createHttpServer(http)
                    .requestHandler(httpFrontEnd)
                    .connectionHandler(connection -> httpFrontEnd.connect(connection, () -> {}))
                    .invalidRequestHandler(httpFrontEnd::refuse);
            RedisFrontEnd redisFrontEnd =
                    new RedisFrontEnd(vertx, shared, RedisCommands.all(shared.requests(), scripts, channels));
            NetServer redisServer = vertx.createNetServer(redis)
                    .connectHandler(socket -> connections.redis(socket, redisFrontEnd::connect));
            https.add(httpServer);
            redises.add(redisServer);
            return httpServer
                    .listen(portOr(host, -1, settings.httpPort(), httpPort), host)
                    .recover(e -> Future.failedFuture(explain(e, host, settings.httpPort(), "--http-port")))
                    .compose(listening -> {
                        httpPort = listening.actualPort();
                        transport.httpAt(httpPort);
                        return redisServer.listen(portOr(host, -2, settings.redisPort(), redisPort), host);
                    })
                    .recover(e -> Future.failedFuture(explain(e, host, settings.redisPort(), "--redis-port")))
                    .onSuccess(listening -> redisPort = listening.actualPort())
                    .mapEmpty();
        }

        /**
         * A negative port makes Vert.x share one ephemeral port among all event loops. Further addresses reuse the port
         * chosen for the first.
         */
        private int portOr(String host, int chosen, int port, int first) {
            return port != 0 ? port : host.equals(settings.host()) ? chosen : first;
        }

        private <T extends TCPSSLOptions> T common(T options, int idleSeconds) {
            options.setIdleTimeout(idleSeconds).setTcpKeepAlive(true).setTcpKeepAliveIdleSeconds(KEEP_ALIVE_SECONDS);
            if (certificates != null) {
                options.setSsl(true).setKeyCertOptions(certificates.options());
            }
            return options;
        }
    }

    private Throwable explain(Throwable failure, String host, int port, String flag) {
        if (failure instanceof StartException) {
            return failure;
        }
        if (!isLocalAddress(host)) {
            return new StartException("this machine has no address '" + host + "'; use one of its addresses", failure);
        }
        String place = host + ":" + port;
        return failure instanceof BindException
                ? new StartException(
                        "cannot listen on " + place + ", which another program uses; choose another with " + flag,
                        failure)
                : new StartException("cannot listen on " + place + ": " + failure.getMessage(), failure);
    }

    private static boolean isLocalAddress(String host) {
        try {
            InetAddress address = InetAddress.getByName(host);
            return address.isAnyLocalAddress() || NetworkInterface.getByInetAddress(address) != null;
        } catch (IOException e) {
            return false;
        }
    }

    private void refresh() {
        shared.requests().recent().tick();
        var unused = vertx.executeBlocking(() -> {
            if (service instanceof ClusterService) {
                tokens.exchange();
            }
            shared.access().refresh();
            channels.events().refresh();
            if (certificates != null && certificates.refresh()) {
                List<Future<?>> updates = new ArrayList<>();
                https.forEach(server -> updates.add(server.updateSSLOptions(certificates.sslOptions())));
                redises.forEach(server -> updates.add(server.updateSSLOptions(certificates.sslOptions())));
                var unusedToo = Future.all(updates)
                        .onSuccess(used -> LOG.log(Level.INFO, "TLS certificate reloaded"))
                        .onFailure(e -> LOG.log(
                                Level.WARNING,
                                "the new certificate cannot be used, keeping the previous one: " + e.getMessage()));
            }
            return null;
        });
    }

    /** Runs scheduled backups until the server is closed. */
    public void startBackups(BackupScheduler.Plan plan) {
        backups.start(plan, registry);
    }

    /** {@return the HTTP port} */
    public int httpPort() {
        return httpPort;
    }

    /** {@return the Redis port} */
    public int redisPort() {
        return redisPort;
    }

    /** {@return whether startup is complete} */
    public boolean hasStarted() {
        return !shared.access().isJoining() && hasStarted(service.health());
    }

    /** A low disk does not delay startup: reads and deletes work, and waiting frees no space. */
    static boolean hasStarted(StoreHealth health) {
        return health.recovered() && health.writable() && health.lastForceSucceeded();
    }

    /** {@return whether requests need a token} */
    public boolean tokenIsNeeded() {
        return !shared.access().isOpen() && !isJoining();
    }

    /** {@return whether the server is rejecting all requests because it does not know its cluster's tokens yet} */
    public boolean isJoining() {
        return shared.access().isJoining();
    }

    /** Stops accepting connections, drains in-flight requests and closes the store. */
    @Override
    public void close() {
        close(STOP_TIMEOUT);
    }

    /** Closes the store after {@code timeout}, even if the event loops have not ended. */
    void close(Duration timeout) {
        shared.stopping().set(true);
        service.endWaits();
        boolean unusedTimer = vertx.cancelTimer(refreshing);
        backups.close();
        List<Future<?>> ends = new ArrayList<>();
        https.forEach(server -> ends.add(server.shutdown(DRAIN_TIMEOUT)));
        redises.forEach(server -> ends.add(server.shutdown(DRAIN_TIMEOUT)));
        try {
            long deadline = System.nanoTime() + timeout.toNanos();
            boolean drained = endsBy(Future.join(ends).otherwiseEmpty(), deadline);
            if (!endsBy(vertx.close(), deadline) || !drained) {
                LOG.log(Level.WARNING, "the connections have not closed in time; the server stops without them");
            }
        } finally {
            service.close();
            registry.close();
            guard.close();
        }
    }
}
