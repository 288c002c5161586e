package io.stave.server.run;

import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.netty.util.internal.ThreadExecutorMap;
import io.stave.Durability;
import io.stave.StoreHealth;
import io.stave.server.admission.Connections;
import io.stave.server.admission.GuardedTransport;
import io.stave.server.admission.MemoryGuard;
import io.stave.server.backup.Restoration;
import io.stave.server.backup.Schedule;
import io.stave.server.cluster.Founding;
import io.stave.server.cluster.ReplicatedStore;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.http.HttpFrontEnd;
import io.stave.server.metrics.Requests;
import io.stave.server.redis.RedisFrontEnd;
import io.stave.server.redis.channels.Channels;
import io.stave.server.redis.commands.RedisCommands;
import io.stave.server.redis.scripts.Scripts;
import io.stave.server.replica.local.LocalStore;
import io.stave.server.service.KeyValueService;
import io.stave.server.util.Access;
import io.stave.server.util.Memory;
import io.stave.server.util.Quotas;
import io.stave.server.util.Shared;
import io.stave.server.util.SharedTokens;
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
import java.util.concurrent.CompletionException;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * A running server: one store, and HTTP, gRPC and the Redis protocol on the same event loops. Each event loop has a
 * front end of its own for either.
 */
public final class Server implements AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    /** Those who watch a process, as Docker does, kill it after 10 seconds; the store has to be closed by then. */
    private static final Duration DRAIN = Duration.ofSeconds(8);

    private static final int REFRESH_MILLIS = 1_000;
    private static final int KEEP_ALIVE_SECONDS = 60;
    private static final int REDIS_IDLE_SECONDS = 3_600;
    private static final int MAX_LINE_LENGTH = 256 << 10;
    private static final int MAX_HEADER_LENGTH = 32 << 10;

    /**
     * How much of its requests a connection may send before they are read. More than one request may, for one that
     * waits must not hold up the others.
     */
    private static final int HTTP2_WINDOW = 1 << 20;

    private final Settings settings;
    private final KeyValueService service;
    private final PrometheusMeterRegistry registry;
    private final Shared shared;
    private final Scripts scripts = new Scripts();
    private final Channels channels = new Channels();
    private final Backups backups;
    private final Connections connections;
    private final GuardedTransport transport;
    private final MemoryGuard guard;
    private final Vertx vertx;
    private final List<HttpServer> https = new CopyOnWriteArrayList<>();
    private final List<NetServer> redises = new CopyOnWriteArrayList<>();
    private final @Nullable Certificates certificates;
    private final SharedTokens tokens;
    private final long refreshing;
    private volatile int httpPort;
    private volatile int redisPort;

    /**
     * Starts a server; it answers when this returns.
     *
     * @throws StartException if it cannot, with a sentence that says why and what to do
     */
    public static Server start(Settings settings) {
        Access access;
        Certificates certificates;
        try {
            Files.createDirectories(settings.data());
            access = new Access(settings.data());
            access.setJoining(SharedTokens.areUnknown(
                    settings.data(), settings.join() != null && !NodeDirectory.isNode(settings.data())));
            certificates = Certificates.of(settings);
        } catch (IOException e) {
            throw new StartException(e.getMessage(), e);
        }
        Exposure.check(settings, access);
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
        if (Restoration.isIncomplete(data)) {
            throw new StartException(
                    "a backup was being restored into " + data
                            + " and is not complete: call 'stave backup restore' again",
                    null);
        }
        // Without this, whoever names a store would get an empty server in it, and miss the data.
        if (Files.exists(data.resolve("MANIFEST")) && !Files.exists(store) && !NodeDirectory.isNode(data)) {
            throw new StartException(
                    data
                            + " is itself a store, and a server has its store in a directory of its own: name the directory"
                            + " above if a server wrote this one, and another if a program did",
                    null);
        }
        if (settings.join() == null && !NodeDirectory.isNode(data)) {
            requireNoLostNode(data);
            return LocalStore.open(store, settings.durability(), settings.bytes(), Server::eventLoop);
        }
        if (settings.durability() != Durability.SYNC) {
            throw new StartException(
                    "a node of a cluster always forces what it acknowledges: leave out --durability", null);
        }
        if (!NodeDirectory.isNode(data) && Files.exists(store)) {
            throw new StartException(
                    data
                            + " has data of a server on its own, which would be lost; join with an empty --data, or found a "
                            + "cluster with this data by 'stave cluster create'",
                    null);
        }
        try {
            if (!NodeDirectory.isNode(data)) {
                Founding.join(data, Objects.requireNonNull(settings.join()), settings.clusterAddress());
            }
            return ReplicatedStore.open(data, settings.bytes(), settings.region());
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

    private Server(Settings settings, KeyValueService service, Access access, @Nullable Certificates certificates) {
        this.settings = settings;
        this.service = service;
        this.certificates = certificates;
        this.registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
        this.connections = connections(settings, registry);
        Memory memory = new Memory();
        registry.gauge("stave.server.request.memory", memory, Memory::taken);
        this.backups = new Backups(settings.data(), service);
        this.shared = new Shared(
                service,
                access,
                new Quotas(settings.requestsPerSecond()),
                memory,
                new Requests(registry, settings.slow()),
                registry::scrape,
                new AtomicBoolean(),
                this::warnings);
        if (certificates != null) {
            Gauge unused = Gauge.builder("stave.server.certificate", certificates, Certificates::secondsLeft)
                    .baseUnit("seconds")
                    .description("For how long the certificate is still good")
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
        this.transport = new GuardedTransport(connections, certificates == null);
        transport.httpAt(settings.httpPort());
        builder.withTransport(transport);
        this.vertx = builder.build();
        connections.fit();
        try {
            String unused = await(vertx.deployVerticle(EventLoop::new, new DeploymentOptions().setInstances(loops)));
        } catch (RuntimeException e) {
            await(vertx.close());
            backups.close();
            throw e;
        }
        this.guard = new MemoryGuard(vertx, shared.stopping()::get, connections::closeAll);
        guard.start();
        if (service instanceof ReplicatedStore node) {
            node.announce(
                    settings.host() + ":" + httpPort,
                    settings.host() + ":" + redisPort,
                    settings.zone(),
                    settings.weight());
        }
        this.tokens = new SharedTokens(service, access, settings.data());
        refreshing = vertx.setPeriodic(REFRESH_MILLIS, id -> refresh());
    }

    private static Connections connections(Settings settings, MeterRegistry registry) {
        try {
            return new Connections(settings.maxConnections(), settings.allowed(), registry);
        } catch (IllegalArgumentException e) {
            throw new StartException(String.valueOf(e.getMessage()), e);
        }
    }

    /** What somebody should look after though requests are carried out. */
    private List<String> warnings() {
        List<String> warnings = new ArrayList<>(backups.problems());
        if (certificates != null) {
            warnings.addAll(certificates.problems(Instant.now()));
        }
        return warnings;
    }

    private static <T> T await(Future<T> future) {
        try {
            return future.toCompletionStage().toCompletableFuture().join();
        } catch (CompletionException e) {
            throw e.getCause() instanceof RuntimeException cause ? cause : e;
        }
    }

    /** What one event loop serves. */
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
         * A negative number stands for a port that the system chooses, the same for all event loops. The other
         * addresses get the port that was chosen for the first.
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
        if (!isHere(host)) {
            return new StartException("this machine has no address '" + host + "'; name one that it has", failure);
        }
        String place = host + ":" + port;
        return failure instanceof BindException
                ? new StartException(
                        "cannot listen on " + place + ", which another program uses; choose another with " + flag,
                        failure)
                : new StartException("cannot listen on " + place + ": " + failure.getMessage(), failure);
    }

    private static boolean isHere(String host) {
        try {
            InetAddress address = InetAddress.getByName(host);
            return address.isAnyLocalAddress() || NetworkInterface.getByInetAddress(address) != null;
        } catch (IOException e) {
            return false;
        }
    }

    private void refresh() {
        shared.requests().recent().second();
        var unused = vertx.executeBlocking(() -> {
            if (service instanceof ReplicatedStore) {
                tokens.exchange();
            }
            shared.access().refresh();
            channels.events().refresh();
            if (certificates != null && certificates.refresh()) {
                List<Future<?>> updates = new ArrayList<>();
                https.forEach(server -> updates.add(server.updateSSLOptions(certificates.sslOptions())));
                redises.forEach(server -> updates.add(server.updateSSLOptions(certificates.sslOptions())));
                var unusedToo = Future.all(updates)
                        .onSuccess(used -> LOG.log(Level.INFO, "the new certificate is used"))
                        .onFailure(e -> LOG.log(
                                Level.WARNING,
                                "the new certificate cannot be used, the one known before stays: " + e.getMessage()));
            }
            return null;
        });
    }

    /** Makes backups as planned until the server is closed. */
    public void startBackups(Schedule.Plan plan) {
        backups.start(plan, registry);
    }

    /** {@return the port for HTTP} */
    public int httpPort() {
        return httpPort;
    }

    /** {@return the port for the Redis protocol} */
    public int redisPort() {
        return redisPort;
    }

    /** {@return whether it has started, so that whoever waits for that may go on} */
    public boolean hasStarted() {
        return !shared.access().isJoining() && hasStarted(service.health());
    }

    /** A disk that is low is no reason to wait: reads and deletes are answered, and time alone frees no space. */
    static boolean hasStarted(StoreHealth health) {
        return health.recovered() && health.writable() && health.lastForceSucceeded();
    }

    /** {@return whether requests need a token} */
    public boolean tokenIsNeeded() {
        return !shared.access().isOpen() && !isJoining();
    }

    /** {@return whether it serves nobody yet, for it does not know the tokens of its cluster} */
    public boolean isJoining() {
        return shared.access().isJoining();
    }

    /** Takes no new connections, lets requests end, and closes the store. */
    @Override
    public void close() {
        shared.stopping().set(true);
        service.endWaits();
        boolean unusedTimer = vertx.cancelTimer(refreshing);
        backups.close();
        List<Future<?>> ends = new ArrayList<>();
        https.forEach(server -> ends.add(server.shutdown(DRAIN)));
        redises.forEach(server -> ends.add(server.shutdown(DRAIN)));
        try {
            Object unused = await(Future.join(ends).otherwiseEmpty());
            Object unusedToo = await(vertx.close());
        } finally {
            service.close();
            registry.close();
            guard.close();
        }
    }
}
