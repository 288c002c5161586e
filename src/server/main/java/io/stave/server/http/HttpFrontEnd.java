package io.stave.server.http;

import io.netty.handler.codec.DateFormatter;
import io.netty.handler.codec.http.TooLongHttpHeaderException;
import io.netty.handler.codec.http.TooLongHttpLineException;
import io.stave.server.access.Grant;
import io.stave.server.access.Grant.Right;
import io.stave.server.admission.ProbeSlot;
import io.stave.server.frontend.ServerContext;
import io.stave.server.http.console.ConsoleFile;
import io.stave.server.http.exchange.ClientConnection;
import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.HttpAuthorizer;
import io.stave.server.http.exchange.HttpException;
import io.stave.server.http.exchange.MemoryQueue;
import io.stave.server.http.exchange.RequestTarget;
import io.stave.server.http.exchange.SlowClients;
import io.stave.server.http.grpc.GrpcCall;
import io.stave.server.http.grpc.GrpcFrontEnd;
import io.stave.server.http.grpc.GrpcStore;
import io.stave.server.http.routes.ChangeFeed;
import io.stave.server.http.routes.KeyReadHandler;
import io.stave.server.http.routes.KeyWriteHandler;
import io.stave.server.http.routes.MultiKeyHandler;
import io.stave.server.http.routes.ResponseFormat;
import io.stave.server.http.routes.StatusHandler;
import io.stave.server.metrics.HotKeys;
import io.stave.server.metrics.RequestMetrics;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.vertx.core.Context;
import io.vertx.core.Handler;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpConnection;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpVersion;
import java.util.Arrays;
import java.util.Date;
import java.util.Locale;
import java.util.Set;

/** Routes HTTP requests to their handlers. Each event loop has its own instance and is its only caller. */
public final class HttpFrontEnd implements Handler<HttpServerRequest> {

    /** Idle timeout of a connection. */
    public static final int IDLE_SECONDS = SlowClients.IDLE_SECONDS;

    private static final String RAW_PATH = "/kv";
    private static final String KEYS_PATH = "/api/v1/keys";
    private static final Set<String> PROBES = Set.of("/livez", "/readyz", GrpcFrontEnd.HEALTH);
    private static final int SECOND = 1_000;
    private static final CharSequence NAMESPACE = HttpHeaders.createOptimized("stave-namespace");
    private static final CharSequence NO_CACHE = HttpHeaders.createOptimized("no-cache");
    private static final CharSequence CONSISTENCY = HttpHeaders.createOptimized("x-consistency-level");

    private final Context context;
    private final HttpAuthorizer guard;
    private final KeyReadHandler reader;
    private final KeyWriteHandler writer;
    private final MultiKeyHandler manyKeys;
    private final ChangeFeed changedKeys;
    private final StatusHandler reports;
    private final GrpcFrontEnd grpc;
    private final SlowClients slowClients;
    private final HotKeys.Sampler hotKeys;
    private final RequestMetrics.Kind get;
    private final RequestMetrics.Kind put;
    private final RequestMetrics.Kind delete;
    private final RequestMetrics.Kind batch;
    private final RequestMetrics.Kind list;
    private final RequestMetrics.Kind changes;
    private final RequestMetrics.Kind other;

    /** The cached {@code Date} header, refreshed every second. */
    private CharSequence date = now();

    /**
     * Creates the front end for the calling event loop.
     *
     * @param listening the configured listen name or address
     */
    public HttpFrontEnd(Vertx vertx, ServerContext shared, String listening) {
        this.context = vertx.getOrCreateContext();
        this.guard = new HttpAuthorizer(shared, listening);
        this.slowClients = new SlowClients(shared.memory());
        MemoryQueue memory = new MemoryQueue(vertx);
        this.reader = new KeyReadHandler(shared, memory);
        this.writer = new KeyWriteHandler(shared, memory);
        this.hotKeys = shared.requests().recent().hotKeys().listener();
        this.manyKeys = new MultiKeyHandler(shared, memory, hotKeys);
        this.changedKeys = new ChangeFeed(shared, memory);
        this.reports = new StatusHandler(vertx, shared);
        this.grpc =
                new GrpcFrontEnd(guard, memory, reports, new GrpcStore(shared, guard, hotKeys, memory, reader, writer));
        this.get = shared.requests().kind("http", "get");
        this.put = shared.requests().kind("http", "put");
        this.delete = shared.requests().kind("http", "delete");
        this.batch = shared.requests().kind("http", "batch");
        this.list = shared.requests().kind("http", "list");
        this.changes = shared.requests().kind("http", "changes");
        this.other = shared.requests().kind("http", "other");
        long unused = vertx.setPeriodic(SECOND, timer -> checkClients());
    }

    @SuppressWarnings("JavaUtilDate") // Netty's formatter takes a Date
    private static CharSequence now() {
        return HttpHeaders.createOptimized(DateFormatter.format(new Date()));
    }

    /**
     * Registers a connection.
     *
     * @param closed called once when the connection closes
     */
    public void connect(HttpConnection connection, Runnable closed) {
        slowClients.connected(connection);
        connection.closeHandler(ended -> {
            slowClients.closed(connection);
            closed.run();
        });
    }

    /** Runs once per second. */
    void checkClients() {
        date = now();
        slowClients.check();
    }

    /** Starts an exchange. Every response carries a date and requires caches to revalidate. */
    private Exchange begin(HttpServerRequest request) {
        request.response().putHeader(HttpHeaders.DATE, date).putHeader(HttpHeaders.CACHE_CONTROL, NO_CACHE);
        ClientConnection client = slowClients.of(request.connection());
        Exchange exchange = new Exchange(context, client, request, other);
        client.began(exchange);
        return exchange;
    }

    /** Rejects a malformed request, or one whose request line or headers are too long. */
    public void refuse(HttpServerRequest request) {
        Throwable cause = request.decoderResult().cause();
        Exchange exchange = begin(request);
        exchange.atEnd(() -> request.connection().close());
        exchange.fail(
                cause instanceof TooLongHttpLineException
                        ? new HttpException(414, "URL_TOO_LONG", "the URL is too long; a key has at most 65000 bytes")
                        : cause instanceof TooLongHttpHeaderException
                                ? new HttpException(431, "HEADERS_TOO_LONG", "the request headers are too long")
                                : HttpException.invalid("malformed HTTP request: " + cause.getMessage()));
    }

    @Override
    public void handle(HttpServerRequest request) {
        Exchange exchange = begin(request);
        try {
            if (!exchange.client().admit(exchange)) {
                return;
            }
            guard.requireHost(exchange);
            ProbeSlot spare = exchange.client().sparePlace();
            if (spare != null) {
                spare.waitForServer();
                requireProbe(exchange);
            }
            if (GrpcCall.isCall(request)) {
                grpc.handle(exchange);
            } else {
                route(exchange);
            }
        } catch (RuntimeException | OutOfMemoryError e) {
            exchange.fail(e);
        }
    }

    /** Rejects everything but health probes, and closes the connection after the response to free the reserved slot. */
    private static void requireProbe(Exchange exchange) {
        if (exchange.request().version() != HttpVersion.HTTP_2) {
            exchange.response().putHeader(HttpHeaders.CONNECTION, HttpHeaders.CLOSE);
        }
        exchange.atEnd(() -> {
            if (exchange.request().isEnded()) { // a client that is still sending would miss the response
                exchange.request().connection().close();
            }
        });
        if (!PROBES.contains(exchange.target().path())) {
            throw HttpException.busy(
                    "connection limit reached, only health probes are served; retry with fewer connections, or raise --max-connections");
        }
    }

    private void route(Exchange exchange) {
        RequestTarget target = exchange.target();
        String path = target.path();
        if (path.startsWith(RAW_PATH)
                && (path.length() == RAW_PATH.length() || path.charAt(RAW_PATH.length()) == '/')) {
            key(exchange, path.substring(Math.min(path.length(), RAW_PATH.length() + 1)), true);
        } else if (path.startsWith(KEYS_PATH + "/") || (path.equals(KEYS_PATH) && target.has("key64"))) {
            key(exchange, path.substring(Math.min(path.length(), KEYS_PATH.length() + 1)), false);
        } else {
            switch (path) {
                case KEYS_PATH -> {
                    exchange.countAs(list);
                    if (checkMethod(exchange, "GET", "HEAD")) {
                        target.allow("prefix", "limit", "cursor", "values", "changes", "namespace");
                        manyKeys.list(exchange, admit(exchange, Right.READ), consistency(exchange));
                    }
                }
                case "/api/v1/changes" -> {
                    exchange.countAs(changes);
                    if (checkMethod(exchange, "GET")) {
                        target.allow("prefix", "after", "wait", "limit", "values", "namespace");
                        changedKeys.handle(exchange, admit(exchange, Right.READ));
                    }
                }
                case "/api/v1/batch" -> {
                    exchange.countAs(batch);
                    if (checkMethod(exchange, "POST")) {
                        target.allow("namespace", "atomic");
                        manyKeys.batch(exchange, admit(exchange, Right.WRITE), consistency(exchange));
                    }
                }
                case "/api/v1/checkpoint" -> {
                    if (checkMethod(exchange, "POST")) {
                        guard.admit(exchange, Right.ADMIN, null);
                        reports.checkpoint(exchange);
                    }
                }
                default -> report(exchange, path);
            }
        }
    }

    /** Serves the read-only endpoints. */
    private void report(Exchange exchange, String path) {
        Runnable respond = switch (path) {
            case "/livez" -> () -> StatusHandler.live(exchange);
            case "/readyz" -> () -> reports.ready(exchange);
            case "/metrics" ->
                () -> {
                    guard.admit(exchange, Right.READ, null);
                    reports.metrics(exchange);
                };
            case "/api/v1/status" ->
                () -> {
                    guard.admit(exchange, Right.READ, null);
                    reports.status(exchange);
                };
            case "/api/v1/live" ->
                () -> {
                    Grant grant = guard.identify(exchange);
                    grant.check(Right.READ, null);
                    reports.recent(exchange, grant.right() == Right.ADMIN);
                };
            case "/api/v1/namespaces" -> () -> reports.namespaces(exchange, guard.identify(exchange));
            default -> file(exchange, path);
        };
        if (checkMethod(exchange, "GET", "HEAD")) {
            respond.run();
        }
    }

    private static Runnable file(Exchange exchange, String path) {
        ConsoleFile file = ConsoleFile.at(path);
        if (file == null) {
            throw new HttpException(404, "NOT_FOUND", "no such path; keys are at /kv/KEY and " + KEYS_PATH + "/KEY");
        }
        return () -> {
            ConsoleFile.HEADERS.forEach(exchange.response()::putHeader);
            exchange.send(200, file.contentType(), file.bytes());
        };
    }

    /** Serves a single key, taken from the rest of the path or from the {@code key64} parameter. */
    private void key(Exchange exchange, String path, boolean raw) {
        RequestTarget target = exchange.target();
        switch (exchange.request().method().name()) {
            case "GET", "HEAD" -> {
                exchange.countAs(get);
                target.allow("key64", "namespace");
                Namespace namespace = admit(exchange, Right.READ);
                reader.read(
                        exchange,
                        key(target, namespace, path),
                        consistency(exchange),
                        raw ? ResponseFormat.BYTES : ResponseFormat.of(exchange.header(HttpHeaders.ACCEPT)));
            }
            case "PUT" -> {
                exchange.countAs(put);
                target.allow("key64", "namespace", "ttl", "type");
                Namespace namespace = admit(exchange, Right.WRITE);
                writer.put(exchange, namespace, key(target, namespace, path), consistency(exchange));
            }
            case "DELETE" -> {
                exchange.countAs(delete);
                target.allow("key64", "namespace");
                Namespace namespace = admit(exchange, Right.WRITE);
                writer.delete(exchange, namespace, key(target, namespace, path), consistency(exchange));
            }
            default -> {
                boolean unused = checkMethod(exchange, "GET", "HEAD", "PUT", "DELETE");
            }
        }
    }

    private NamespacedKey key(RequestTarget target, Namespace namespace, String path) {
        byte[] other = target.base64("key64");
        if (path.isEmpty() == (other == null)) {
            throw HttpException.invalid(
                    "specify the key either at the end of the path or in base64 as 'key64', but not both");
        }
        NamespacedKey key = NamespacedKey.of(namespace, other == null ? RequestTarget.decode(path) : other);
        hotKeys.onRequest(namespace, key);
        return key;
    }

    private Namespace admit(Exchange exchange, Right needed) {
        String name = exchange.target().text("namespace");
        if (name == null) {
            name = exchange.header(NAMESPACE);
        }
        Namespace namespace = name == null ? Namespace.DEFAULT : Namespace.of(name);
        guard.admit(exchange, needed, namespace);
        return namespace;
    }

    private static Consistency consistency(Exchange exchange) {
        String level = exchange.header(CONSISTENCY);
        if (level == null) {
            return Consistency.QUORUM;
        }
        try {
            return Consistency.valueOf(level.strip().toUpperCase(Locale.ROOT));
        } catch (IllegalArgumentException e) {
            throw HttpException.invalid("X-Consistency-Level must be one, quorum or all, not '" + level + "'");
        }
    }

    /**
     * {@return whether the path supports the request's method} Responds to {@code OPTIONS} directly, since load
     * balancers use it as a health check.
     */
    private static boolean checkMethod(Exchange exchange, String... methods) {
        String method = exchange.request().method().name();
        if (Arrays.asList(methods).contains(method)) {
            return true;
        }
        String allowed = String.join(", ", methods);
        if (!method.equals("OPTIONS")) {
            throw new HttpException(405, "METHOD_NOT_ALLOWED", "this path supports " + allowed).with("Allow", allowed);
        }
        exchange.response().putHeader(HttpHeaders.ALLOW, allowed);
        exchange.count();
        exchange.finish(new byte[0]);
        return false;
    }
}
