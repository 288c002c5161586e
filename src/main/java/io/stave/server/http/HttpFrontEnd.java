package io.stave.server.http;

import io.netty.handler.codec.DateFormatter;
import io.netty.handler.codec.http.TooLongHttpHeaderException;
import io.netty.handler.codec.http.TooLongHttpLineException;
import io.stave.server.http.console.ConsoleFile;
import io.stave.server.http.exchange.ClientConnection;
import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.Guard;
import io.stave.server.http.exchange.HttpException;
import io.stave.server.http.exchange.MemoryQueue;
import io.stave.server.http.exchange.RequestTarget;
import io.stave.server.http.exchange.SlowClients;
import io.stave.server.http.grpc.GrpcCall;
import io.stave.server.http.grpc.GrpcFrontEnd;
import io.stave.server.http.grpc.GrpcStore;
import io.stave.server.http.routes.ChangeFeed;
import io.stave.server.http.routes.ManyKeys;
import io.stave.server.http.routes.Reports;
import io.stave.server.http.routes.Shape;
import io.stave.server.http.routes.ValueReader;
import io.stave.server.http.routes.ValueWriter;
import io.stave.server.metrics.HotKeys;
import io.stave.server.metrics.Requests;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.util.Grant;
import io.stave.server.util.Grant.Right;
import io.stave.server.util.Shared;
import io.stave.server.util.SparePlace;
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

/** Answers HTTP requests. One for each event loop, which alone calls it. */
public final class HttpFrontEnd implements Handler<HttpServerRequest> {

    /** After so many seconds without a word a connection is to be closed. */
    public static final int IDLE_SECONDS = SlowClients.IDLE_SECONDS;

    private static final String RAW = "/kv";
    private static final String KEYS = "/api/v1/keys";
    private static final Set<String> PROBES = Set.of("/livez", "/readyz", GrpcFrontEnd.HEALTH);
    private static final int SECOND = 1_000;
    private static final CharSequence NAMESPACE = HttpHeaders.createOptimized("stave-namespace");
    private static final CharSequence NO_CACHE = HttpHeaders.createOptimized("no-cache");
    private static final CharSequence CONSISTENCY = HttpHeaders.createOptimized("x-consistency-level");

    private final Context context;
    private final Guard guard;
    private final ValueReader reader;
    private final ValueWriter writer;
    private final ManyKeys manyKeys;
    private final ChangeFeed changedKeys;
    private final Reports reports;
    private final GrpcFrontEnd grpc;
    private final SlowClients slowClients;
    private final HotKeys.Listener hotKeys;
    private final Requests.Kind get;
    private final Requests.Kind put;
    private final Requests.Kind delete;
    private final Requests.Kind batch;
    private final Requests.Kind list;
    private final Requests.Kind changes;
    private final Requests.Kind other;

    /** The time as HTTP writes it, renewed each second. */
    private CharSequence date = now();

    /**
     * Creates it for the event loop that calls this.
     *
     * @param listening the name or address that the server was asked to listen on
     */
    public HttpFrontEnd(Vertx vertx, Shared shared, String listening) {
        this.context = vertx.getOrCreateContext();
        this.guard = new Guard(shared, listening);
        this.slowClients = new SlowClients(shared.memory());
        MemoryQueue memory = new MemoryQueue(vertx);
        this.reader = new ValueReader(shared, memory);
        this.writer = new ValueWriter(shared, memory);
        this.hotKeys = shared.requests().recent().hotKeys().listener();
        this.manyKeys = new ManyKeys(shared, memory, hotKeys);
        this.changedKeys = new ChangeFeed(shared, memory);
        this.reports = new Reports(vertx, shared);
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

    private static CharSequence now() {
        return HttpHeaders.createOptimized(DateFormatter.format(new Date()));
    }

    /**
     * Takes note of a connection.
     *
     * @param closed to be called once, when the connection has ended
     */
    public void connect(HttpConnection connection, Runnable closed) {
        slowClients.connected(connection);
        connection.closeHandler(ended -> {
            slowClients.closed(connection);
            closed.run();
        });
    }

    /** What happens once a second. */
    void checkClients() {
        date = now();
        slowClients.check();
    }

    /** Has each answer say when it was made, and that a cache must ask whether it is still true. */
    private Exchange begin(HttpServerRequest request) {
        request.response().putHeader(HttpHeaders.DATE, date).putHeader(HttpHeaders.CACHE_CONTROL, NO_CACHE);
        ClientConnection client = slowClients.of(request.connection());
        Exchange exchange = new Exchange(context, client, request, other);
        client.began(exchange);
        return exchange;
    }

    /** Answers what is no HTTP request, or one whose line or headers are too long. */
    public void refuse(HttpServerRequest request) {
        Throwable cause = request.decoderResult().cause();
        Exchange exchange = begin(request);
        exchange.atEnd(() -> request.connection().close());
        exchange.fail(
                cause instanceof TooLongHttpLineException
                        ? new HttpException(414, "URL_TOO_LONG", "the URL is too long; a key has at most 65000 bytes")
                        : cause instanceof TooLongHttpHeaderException
                                ? new HttpException(431, "HEADERS_TOO_LONG", "all headers together are too long")
                                : HttpException.invalid("this is no HTTP request: " + cause.getMessage()));
    }

    @Override
    public void handle(HttpServerRequest request) {
        Exchange exchange = begin(request);
        try {
            if (!exchange.client().admit(exchange)) {
                return;
            }
            guard.requireHost(exchange);
            SparePlace spare = exchange.client().sparePlace();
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

    /** Refuses all but a probe, and has the connection end with the answer: the place is for the next probe. */
    private static void requireProbe(Exchange exchange) {
        if (exchange.request().version() != HttpVersion.HTTP_2) {
            exchange.response().putHeader(HttpHeaders.CONNECTION, HttpHeaders.CLOSE);
        }
        exchange.atEnd(() -> {
            if (exchange.request().isEnded()) { // who still sends a body would else not see the answer
                exchange.request().connection().close();
            }
        });
        if (!PROBES.contains(exchange.target().path())) {
            throw HttpException.busy("all connections that this server takes are in use, and only probes are answered;"
                    + " try again soon, with fewer connections, or raise --max-connections");
        }
    }

    private void route(Exchange exchange) {
        RequestTarget target = exchange.target();
        String path = target.path();
        if (path.startsWith(RAW) && (path.length() == RAW.length() || path.charAt(RAW.length()) == '/')) {
            key(exchange, path.substring(Math.min(path.length(), RAW.length() + 1)), true);
        } else if (path.startsWith(KEYS + "/") || path.equals(KEYS) && target.has("key64")) {
            key(exchange, path.substring(Math.min(path.length(), KEYS.length() + 1)), false);
        } else {
            switch (path) {
                case KEYS -> {
                    exchange.countAs(list);
                    if (takes(exchange, "GET", "HEAD")) {
                        target.allow("prefix", "limit", "cursor", "values", "changes", "namespace");
                        manyKeys.list(exchange, admit(exchange, Right.READ), consistency(exchange));
                    }
                }
                case "/api/v1/changes" -> {
                    exchange.countAs(changes);
                    if (takes(exchange, "GET")) {
                        target.allow("prefix", "after", "wait", "limit", "values", "namespace");
                        changedKeys.answer(exchange, admit(exchange, Right.READ));
                    }
                }
                case "/api/v1/batch" -> {
                    exchange.countAs(batch);
                    if (takes(exchange, "POST")) {
                        target.allow("namespace", "atomic");
                        manyKeys.batch(exchange, admit(exchange, Right.WRITE), consistency(exchange));
                    }
                }
                case "/api/v1/checkpoint" -> {
                    if (takes(exchange, "POST")) {
                        guard.admit(exchange, Right.ADMIN, null);
                        reports.checkpoint(exchange);
                    }
                }
                default -> report(exchange, path);
            }
        }
    }

    /** Answers at paths where there is only something to read. */
    private void report(Exchange exchange, String path) {
        Runnable answer =
                switch (path) {
                    case "/livez" -> () -> Reports.live(exchange);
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
        if (takes(exchange, "GET", "HEAD")) {
            answer.run();
        }
    }

    private static Runnable file(Exchange exchange, String path) {
        ConsoleFile file = ConsoleFile.at(path);
        if (file == null) {
            throw new HttpException(
                    404, "NOT_FOUND", "there is nothing at this path; keys are at /kv/KEY and " + KEYS + "/KEY");
        }
        return () -> {
            ConsoleFile.HEADERS.forEach(exchange.response()::putHeader);
            exchange.send(200, file.contentType(), file.bytes());
        };
    }

    /** Serves one key: what follows the route, or the parameter {@code key64}. */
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
                        raw ? Shape.BYTES : Shape.of(exchange.header(HttpHeaders.ACCEPT)));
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
                boolean unused = takes(exchange, "GET", "HEAD", "PUT", "DELETE");
            }
        }
    }

    private Key key(RequestTarget target, Namespace namespace, String path) {
        byte[] other = target.base64("key64");
        if (path.isEmpty() == (other == null)) {
            throw HttpException.invalid(
                    "a key follows the last / of the path, or is given in base64 as 'key64'; one of the two is needed");
        }
        Key key = Key.of(namespace, other == null ? RequestTarget.decode(path) : other);
        hotKeys.asked(namespace, key);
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
            throw HttpException.invalid("X-Consistency-Level is one, quorum or all, not '" + level + "'");
        }
    }

    /**
     * {@return whether a path takes what is asked of it} If only that is the question, it is answered here: load
     * balancers ask it to see whether somebody is there.
     */
    private static boolean takes(Exchange exchange, String... methods) {
        String method = exchange.request().method().name();
        if (Arrays.asList(methods).contains(method)) {
            return true;
        }
        String allowed = String.join(", ", methods);
        if (!method.equals("OPTIONS")) {
            throw new HttpException(405, "METHOD_NOT_ALLOWED", "this path takes " + allowed).with("Allow", allowed);
        }
        exchange.response().putHeader(HttpHeaders.ALLOW, allowed);
        exchange.count();
        exchange.finish(new byte[0]);
        return false;
    }
}
