package io.stave.server.lifecycle;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.stave.server.access.AccessControl;
import io.stave.server.admission.MemoryBudget;
import io.stave.server.admission.RateLimits;
import io.stave.server.frontend.ServerContext;
import io.stave.server.http.HttpFrontEnd;
import io.stave.server.metrics.RequestMetrics;
import io.stave.server.redis.RedisCommandTable;
import io.stave.server.redis.RedisFrontEnd;
import io.stave.server.redis.channels.PubSubBroker;
import io.stave.server.redis.commands.RedisCommands;
import io.stave.server.redis.scripts.ScriptEngine;
import io.stave.server.service.KeyValueService;
import io.vertx.core.AbstractVerticle;
import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

/** The HTTP and Redis front ends on top of any service, without a full server, plus clients for them. */
public final class FrontEnds implements AutoCloseable {

    private final Vertx vertx = Vertx.vertx();
    private final HttpClient client = HttpClient.newHttpClient();
    private final MemoryBudget memory = new MemoryBudget();
    private final AtomicInteger connections = new AtomicInteger();
    private Context eventLoop;
    private int httpPort;
    private int redisPort;

    public FrontEnds(KeyValueService service, AccessControl access) {
        this(service, access, new RateLimits(Map.of()));
    }

    FrontEnds(KeyValueService service, AccessControl access, RateLimits rates) {
        ServerContext shared = new ServerContext(
                service,
                access,
                rates,
                memory,
                new RequestMetrics(new SimpleMeterRegistry(), Duration.ofMinutes(1)),
                () -> "",
                new AtomicBoolean(),
                List::of);
        ScriptEngine scripts = new ScriptEngine();
        RedisCommandTable verbs = RedisCommands.all(shared.requests(), scripts, new PubSubBroker());
        scripts.begin(shared, verbs);
        service.serve(scripts);
        join(vertx.deployVerticle(new AbstractVerticle() {
            @Override
            public void start(Promise<Void> started) {
                eventLoop = context;
                HttpFrontEnd http = new HttpFrontEnd(vertx, shared, "127.0.0.1");
                RedisFrontEnd redis = new RedisFrontEnd(vertx, shared, verbs);
                vertx.createHttpServer()
                        .connectionHandler(connection -> {
                            connections.incrementAndGet();
                            http.connect(connection, connections::decrementAndGet);
                        })
                        .requestHandler(http)
                        .listen(0, "127.0.0.1")
                        .compose(listening -> {
                            httpPort = listening.actualPort();
                            return vertx.createNetServer()
                                    .connectHandler(redis::connect)
                                    .listen(0, "127.0.0.1");
                        })
                        .onSuccess(listening -> redisPort = listening.actualPort())
                        .<Void>mapEmpty()
                        .onComplete(started);
            }
        }));
    }

    private static <T> T join(Future<T> future) {
        return future.toCompletionStage().toCompletableFuture().join();
    }

    public int httpPort() {
        return httpPort;
    }

    public int redisPort() {
        return redisPort;
    }

    /** The memory budget of the connections. */
    public MemoryBudget memory() {
        return memory;
    }

    /** Blocks the event loop until the returned future is completed. */
    CompletableFuture<?> blockEventLoop() {
        CompletableFuture<?> blocked = new CompletableFuture<>();
        CompletableFuture<?> gate = new CompletableFuture<>();
        eventLoop.runOnContext(here -> {
            blocked.complete(null);
            gate.join();
        });
        blocked.join();
        return gate;
    }

    /** The number of HTTP connections. */
    public int connections() {
        return connections.get();
    }

    public HttpResponse<String> http(String method, String path, String body, String... headers) {
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + httpPort + path))
                .method(method, BodyPublishers.ofString(body));
        if (headers.length > 0) {
            request.headers(headers);
        }
        return client.sendAsync(request.build(), BodyHandlers.ofString()).join();
    }

    /** Sends commands over one Redis connection and returns the first line of each reply. */
    public List<String> redis(String... commands) throws IOException {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), redisPort)) {
            String lines = String.join("\r\n", commands) + "\r\nQUIT\r\n";
            socket.getOutputStream().write(lines.getBytes(StandardCharsets.US_ASCII));
            List<String> replies = new BufferedReader(
                            new InputStreamReader(socket.getInputStream(), StandardCharsets.US_ASCII))
                    .lines()
                    .toList();
            return replies.subList(0, replies.size() - 1); // drop the reply to QUIT
        }
    }

    @Override
    public void close() {
        join(vertx.close());
    }
}
