package io.stave.server.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.grpc.Status;
import io.grpc.Status.Code;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.StreamObserver;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.stave.DiskRoom;
import io.stave.Durability;
import io.stave.StoreHealth;
import io.stave.server.access.AccessControl;
import io.stave.server.access.Grant;
import io.stave.server.access.Grant.Right;
import io.stave.server.admission.MemoryBudget;
import io.stave.server.admission.RateLimits;
import io.stave.server.frontend.ServerContext;
import io.stave.server.grpc.v1.GetRequest;
import io.stave.server.grpc.v1.GetResponse;
import io.stave.server.grpc.v1.PutRequest;
import io.stave.server.grpc.v1.PutResponse;
import io.stave.server.grpc.v1.UploadRequest;
import io.stave.server.http.exchange.SlowClients;
import io.stave.server.http.grpc.GrpcClient;
import io.stave.server.metrics.RequestMetrics;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Download;
import io.stave.server.service.KeyValueService.Upload;
import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Value;
import io.vertx.core.AbstractVerticle;
import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpServerOptions;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the HTTP front end with a failing service, slow clients and unauthorized clients. */
@Tag("long")
class HttpFailureTest {

    private final HttpClient client = HttpClient.newHttpClient();
    private final MemoryBudget memory = new MemoryBudget();
    private final AtomicBoolean stopping = new AtomicBoolean();

    @TempDir
    private Path directory;

    private final AtomicInteger busyCommits = new AtomicInteger();

    private volatile Runnable executing = () -> {};
    private volatile Throwable failure;
    private volatile Throwable damage;
    private volatile StoreHealth health;
    private StandaloneService store;
    private AccessControl access;
    private Vertx vertx;
    private Context context;
    private HttpFrontEnd frontEnd;
    private int port;
    private int http2Port;

    @BeforeEach
    void start() throws IOException {
        store = StandaloneService.open(directory.resolve("store"), Durability.OS, Map.of());
        access = new AccessControl(directory);
        ServerContext shared = new ServerContext(
                failing(),
                access,
                new RateLimits(Map.of()),
                memory,
                new RequestMetrics(new SimpleMeterRegistry(), Duration.ofMinutes(1)),
                () -> "figures",
                stopping,
                List::of);
        vertx = Vertx.vertx();
        join(vertx.deployVerticle(new AbstractVerticle() {
            @Override
            public void start(Promise<Void> started) {
                HttpFailureTest.this.context = context;
                frontEnd = new HttpFrontEnd(vertx, shared, "127.0.0.1");
                vertx.createHttpServer(new HttpServerOptions()
                                .setHandle100ContinueAutomatically(false)
                                .setHttp2ClearTextEnabled(false))
                        .connectionHandler(connection -> frontEnd.connect(connection, () -> {}))
                        .requestHandler(frontEnd)
                        .listen(0, "127.0.0.1")
                        .compose(server -> {
                            port = server.actualPort();
                            return vertx.createHttpServer()
                                    .connectionHandler(connection -> frontEnd.connect(connection, () -> {}))
                                    .requestHandler(frontEnd)
                                    .listen(0, "127.0.0.1");
                        })
                        .onSuccess(server -> http2Port = server.actualPort())
                        .<Void>mapEmpty()
                        .onComplete(started);
            }
        }));
    }

    /** Wraps the store. Once a failure is set, every asynchronous call fails with it. */
    private KeyValueService failing() {
        return (KeyValueService) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {KeyValueService.class}, (proxy, method, arguments) -> {
                    if (health != null && method.getName().equals("health")) {
                        return health;
                    }
                    if (failure != null && method.getReturnType() == CompletableFuture.class) {
                        return CompletableFuture.failedFuture(failure);
                    }
                    try {
                        if (method.getName().matches("execute|changes")) {
                            executing.run();
                        }
                        Object result = method.invoke(store, arguments);
                        return result instanceof Upload upload
                                ? busy(upload)
                                : result instanceof Download download ? damaged(download) : result;
                    } catch (InvocationTargetException e) {
                        throw e.getCause();
                    }
                });
    }

    private Upload busy(Upload upload) {
        return (Upload) Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {Upload.class},
                (proxy, method, arguments) -> method.getName().equals("commit") && busyCommits.getAndDecrement() > 0
                        ? CompletableFuture.completedFuture(null).thenApply(nothing -> {
                            throw new ServiceException(Reason.BUSY, "busy");
                        })
                        : method.invoke(upload, arguments));
    }

    private Download damaged(Download download) {
        return (Download) Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {Download.class},
                (proxy, method, arguments) -> method.getName().equals("read") && damage != null
                        ? CompletableFuture.failedFuture(damage)
                        : method.invoke(download, arguments));
    }

    private static <T> T join(Future<T> future) {
        return future.toCompletionStage().toCompletableFuture().join();
    }

    @AfterEach
    void stop() {
        join(vertx.close());
        store.close();
    }

    private CompletableFuture<HttpResponse<String>> sendAsync(
            String method, String path, String body, String... headers) {
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create("http://localhost:" + port + path))
                .method(method, body.isEmpty() ? BodyPublishers.noBody() : BodyPublishers.ofString(body));
        if (headers.length > 0) {
            request.headers(headers);
        }
        return client.sendAsync(request.build(), BodyHandlers.ofString());
    }

    private HttpResponse<String> send(String method, String path, String body, String... headers) {
        return sendAsync(method, path, body, headers).join();
    }

    private HttpResponse<String> putWith(Throwable error) {
        failure = error;
        HttpResponse<String> response = send("PUT", "/kv/a", "x");
        failure = null;
        return response;
    }

    private HttpResponse<String> putWith(Reason reason) {
        HttpResponse<String> response = putWith(new ServiceException(reason, "said why"));
        assertEquals("{\"error\":\"" + reason + "\",\"message\":\"said why\"}\n", response.body());
        return response;
    }

    /** Returns the number of bytes reserved. */
    private long takeAllMemory() {
        long before = memory.reserved();
        for (long bytes = Integer.MAX_VALUE; bytes > 0; ) {
            bytes = memory.tryReserve(bytes) ? bytes : bytes / 2;
        }
        return memory.reserved() - before;
    }

    /** Writes a key whose change exceeds a connection's guaranteed memory, and returns the path to request it. */
    private String changeLongKey() {
        String cursor = new JsonObject(send("GET", "/api/v1/changes", "").body()).getString("cursor");
        assertEquals(
                200,
                send("PUT", "/kv/" + "k".repeat(MemoryBudget.UNCOUNTED / 2), "x")
                        .statusCode());
        return "/api/v1/changes?wait=1m&after=" + cursor;
    }

    @Test
    void changeFeedResponseWaitsUntilMemoryIsAvailable() {
        String path = changeLongKey();
        executing = () -> {
            executing = () -> {};
            long taken = takeAllMemory();
            long unused = vertx.setTimer(1_000, timer -> memory.release(taken));
        };
        assertEquals(200, send("GET", path, "").statusCode());
    }

    @Test
    void changeFeedResponseIsSentEvenIfMemoryRunsOutMeanwhile() {
        String path = changeLongKey();
        executing = () -> executing = () -> {
            long unused = takeAllMemory();
            MemoryBudget.Share greedy = memory.share();
            greedy.add(Integer.MAX_VALUE); // keeps memory exhausted even if some is released
        };
        assertEquals(200, send("GET", path + "&values=true", "").statusCode());
    }

    @Test
    void writeIsAcknowledgedEvenIfMemoryRunsOutMeanwhile() {
        executing = this::takeAllMemory;
        HttpResponse<String> response = send("PUT", "/kv/a", "x".repeat(MemoryBudget.UNCOUNTED));
        assertEquals(200, response.statusCode(), response.body());
    }

    @Test
    void failedNonAtomicBatchWarnsThatSomeOperationsMayHaveApplied() {
        executing = () -> failure = new ServiceException(Reason.DISK_FULL, "nothing was written");
        HttpResponse<String> response = send("POST", "/api/v1/batch?atomic=false", """
                {"operations": [{"op": "put", "key": "a", "value": "1"}, {"op": "put", "key": "b", "value": "2"}]}""");
        assertEquals(507, response.statusCode());
        assertTrue(response.body().contains("other operations may have taken effect"), response.body());
    }

    @Test
    void serviceErrorsMapToHttpStatusAndRetryAfter() {
        HttpResponse<String> unavailable = putWith(Reason.UNAVAILABLE);
        assertEquals(503, unavailable.statusCode());
        assertEquals("1", unavailable.headers().firstValue("Retry-After").orElse(""));
        assertEquals(507, putWith(Reason.DISK_FULL).statusCode());
        assertEquals(507, putWith(Reason.QUOTA_EXCEEDED).statusCode());
        assertEquals(500, putWith(Reason.DAMAGED).statusCode());
        HttpResponse<String> unknown = putWith(Reason.OUTCOME_UNKNOWN);
        assertEquals(409, unknown.statusCode());
        assertTrue(unknown.headers().firstValue("Retry-After").isEmpty());
    }

    @Test
    void unavailableErrorIsA503ExceptOnEventStreamsWhichReconnect() {
        failure = new ServiceException(Reason.UNAVAILABLE, "no\nleader");
        HttpResponse<String> events = send("GET", "/api/v1/changes", "", "Accept", "text/event-stream");
        assertEquals(200, events.statusCode());
        assertEquals(List.of("text/event-stream"), events.headers().allValues("Content-Type"));
        assertEquals(": UNAVAILABLE: no leader\nretry: 1000\n", events.body());
        assertEquals(503, send("GET", "/api/v1/changes", "").statusCode());
        assertEquals(
                503, send("GET", "/kv/a", "", "Accept", "text/event-stream").statusCode());
        failure = new ServiceException(Reason.DAMAGED, "damaged");
        assertEquals(
                500,
                send("GET", "/api/v1/changes", "", "Accept", "text/event-stream")
                        .statusCode());
    }

    @Test
    void readinessProbeCanExcludeOnlyTheDiskCheck() {
        DiskRoom low = new DiskRoom(DiskRoom.Level.EXHAUSTED, 1, 0);
        health = new StoreHealth(true, true, true, true, low, List.of("the disk is low"));
        assertEquals(503, send("GET", "/readyz", "").statusCode());
        assertEquals(200, send("GET", "/readyz?exclude=disk", "").statusCode());
        assertEquals(400, send("GET", "/readyz?exclude=leader", "").statusCode());
        stopping.set(true);
        assertEquals(503, send("GET", "/readyz?exclude=disk", "").statusCode());
        stopping.set(false);
        health = new StoreHealth(true, true, false, true, low, List.of("no leader"));
        assertEquals(503, send("GET", "/readyz?exclude=disk", "").statusCode());
    }

    @Test
    void writeIsRetriedInternallyWhileTheServiceIsBusy() {
        failure = new ServiceException(Reason.BUSY, "busy");
        CompletableFuture<HttpResponse<String>> put = sendAsync("PUT", "/kv/a", "x");
        assertEquals(200, send("GET", "/readyz", "").statusCode());
        assertFalse(put.isDone());
        failure = null;
        assertEquals(200, put.join().statusCode());
        busyCommits.set(2);
        assertEquals(200, send("PUT", "/kv/long", "x".repeat(3_000_000)).statusCode());
    }

    /** Otherwise the client would wait for the value's full length. */
    @Test
    void corruptLargeValueGivesACompleteErrorResponse() {
        assertEquals(200, send("PUT", "/kv/long", "x".repeat(3_000_000)).statusCode());
        damage = new ServiceException(Reason.DAMAGED, "said why");
        for (String range : new String[] {"bytes=0-", "bytes=1-2000000"}) {
            HttpResponse<String> refused = send("GET", "/kv/long", "", "Range", range);
            assertEquals(500, refused.statusCode());
            assertEquals("{\"error\":\"DAMAGED\",\"message\":\"said why\"}\n", refused.body());
            assertTrue(refused.headers().firstValue("Content-Range").isEmpty());
        }
    }

    @Test
    void internalErrorLeaksNoDetails() {
        IllegalStateException fault = new IllegalStateException("secret");
        fault.setStackTrace(new StackTraceElement[0]); // it is logged
        HttpResponse<String> response = putWith(fault);
        assertEquals(500, response.statusCode());
        assertTrue(response.body().startsWith("{\"error\":\"INTERNAL_ERROR\""), response.body());
        assertFalse(response.body().contains("secret"), response.body());
    }

    @Test
    void stoppingServerIsNotReady() {
        assertEquals(200, send("GET", "/readyz", "").statusCode());
        stopping.set(true);
        HttpResponse<String> response = send("GET", "/readyz", "");
        assertEquals(503, response.statusCode());
        assertTrue(response.body().contains("\"reasons\":[\"the server is stopping\"]"), response.body());
        assertEquals(200, send("GET", "/livez", "").statusCode());
        store.close();
        assertEquals(503, send("GET", "/readyz", "").statusCode());
    }

    @Test
    void httpRequestsAreLimitedToTheRightsOfTheirToken() throws IOException {
        String reader = access.create(new Grant("reader", Right.READ, null));
        String shop = access.create(new Grant("shop", Right.WRITE, Namespace.of("shop")));

        HttpResponse<String> anonymous = send("GET", "/kv/a", "");
        assertEquals(401, anonymous.statusCode());
        assertTrue(anonymous.headers().firstValue("WWW-Authenticate").orElse("").startsWith("Basic "));
        assertEquals(401, send("GET", "/kv/a", "", "Authorization", "Bearer x").statusCode());
        assertEquals(400, send("GET", "/kv/a", "", "Authorization", "x").statusCode());
        assertEquals(401, send("GET", "/metrics", "").statusCode());
        assertEquals(401, send("GET", "/api/v1/status", "").statusCode());
        assertEquals(200, send("GET", "/readyz", "").statusCode());

        assertEquals(
                404,
                send("GET", "/kv/a", "", "Authorization", "Bearer " + reader).statusCode());
        assertEquals(
                200,
                send("GET", "/metrics", "", "Authorization", "Bearer " + reader).statusCode());
        assertEquals(
                403,
                send("PUT", "/kv/a", "x", "Authorization", "Bearer " + reader).statusCode());
        String basic = "Basic " + Base64.getEncoder().encodeToString(("any:" + shop).getBytes(UTF_8));
        assertEquals(403, send("PUT", "/kv/a", "x", "Authorization", basic).statusCode());
        assertEquals(
                200,
                send("PUT", "/kv/a?namespace=shop", "x", "Authorization", basic).statusCode());
        assertEquals(403, send("GET", "/metrics", "", "Authorization", basic).statusCode());
        assertEquals(
                403, send("GET", "/api/v1/live", "", "Authorization", basic).statusCode());
        String own =
                send("GET", "/api/v1/namespaces", "", "Authorization", basic).body();
        assertTrue(own.startsWith("{\"right\":\"write\",\"namespaces\":[\"shop\"],"), own);
        assertEquals(401, send("GET", "/api/v1/namespaces", "").statusCode());
        assertEquals(200, send("GET", "/", "").statusCode()); // the page prompts for the token

        // A browser attaches a password to requests from any page, but never a token.
        String[] page = {"Authorization", basic, "Origin", "http://example.com"};
        assertEquals(403, send("PUT", "/kv/a?namespace=shop", "x", page).statusCode());
        page[1] = "Bearer " + shop;
        assertEquals(200, send("PUT", "/kv/a?namespace=shop", "x", page).statusCode());
    }

    @Test
    void writeIsRejectedIfItsTokenIsRevokedMidRequest() throws IOException {
        String other = access.create(new Grant("other", Right.READ, null));
        for (int length : new int[] {10, 3_000_000}) {
            String token = access.create(new Grant("leaver", Right.WRITE, null));
            try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
                String head = "PUT /kv/late HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: "
                        + length + "\r\nExpect: 100-continue\r\nAuthorization: Bearer " + token + "\r\n\r\n";
                socket.getOutputStream().write(head.getBytes(UTF_8));
                String go = "HTTP/1.1 100 Continue\r\n\r\n";
                assertEquals(go, new String(socket.getInputStream().readNBytes(go.length()), UTF_8));
                assertTrue(access.delete("leaver"));
                socket.getOutputStream().write("x".repeat(length).getBytes(UTF_8));
                String reply = new String(socket.getInputStream().readAllBytes(), UTF_8);
                assertTrue(reply.startsWith("HTTP/1.1 401"), reply);
            }
            assertEquals(
                    404,
                    send("GET", "/kv/late", "", "Authorization", "Bearer " + other)
                            .statusCode());
        }
    }

    /** Otherwise two clients could both be told that they created the key. */
    @Test
    void conditionalPutOfALargeValueIsCheckedAtCommit() throws IOException {
        int length = Value.CHUNK_LENGTH + 1;
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
            String head = "PUT /kv/lock HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: " + length
                    + "\r\nExpect: 100-continue\r\nIf-None-Match: *\r\n\r\n";
            socket.getOutputStream().write(head.getBytes(UTF_8));
            String go = "HTTP/1.1 100 Continue\r\n\r\n";
            assertEquals(go, new String(socket.getInputStream().readNBytes(go.length()), UTF_8));
            assertEquals(200, send("PUT", "/kv/lock", "other").statusCode());
            socket.getOutputStream().write("x".repeat(length).getBytes(UTF_8));
            String reply = new String(socket.getInputStream().readAllBytes(), UTF_8);
            assertTrue(reply.startsWith("HTTP/1.1 412"), reply);
        }
        assertEquals("other", send("GET", "/kv/lock", "").body());
    }

    private static void assertRejected(Code status, GrpcClient caller, GetRequest request) {
        StatusRuntimeException rejection = assertThrows(
                StatusRuntimeException.class, () -> caller.call("Get", request, GetResponse.getDefaultInstance()));
        assertEquals(status, rejection.getStatus().getCode(), rejection.toString());
    }

    @Test
    void grpcCallsAreAuthorizedWithTheSameTokensAsHttp() throws IOException {
        String shop = access.create(new Grant("shop", Right.READ, Namespace.of("shop")));
        GetRequest other = GetRequest.newBuilder().setNamespace("other").build();
        GetRequest own = GetRequest.newBuilder().setNamespace("shop").build();
        try (GrpcClient unknown = new GrpcClient(http2Port);
                GrpcClient known = new GrpcClient(http2Port, "authorization", "Bearer " + shop)) {
            assertRejected(Code.UNAUTHENTICATED, unknown, own);
            assertRejected(Code.PERMISSION_DENIED, known, other);
            assertRejected(Code.NOT_FOUND, known, own);
            failure = new ServiceException(Reason.OUTCOME_UNKNOWN, "outcome unknown");
            assertRejected(Code.UNKNOWN, known, own);
        }
    }

    @Test
    void stalledGrpcUploadTimesOutWithoutClosingTheConnection() {
        CompletableFuture<Throwable> end = new CompletableFuture<>();
        try (GrpcClient caller = new GrpcClient(http2Port)) {
            StreamObserver<UploadRequest> upload = caller.send(
                    "Upload",
                    UploadRequest.getDefaultInstance(),
                    PutResponse.getDefaultInstance(),
                    new StreamObserver<>() {
                        @Override
                        public void onNext(PutResponse reply) {}

                        @Override
                        public void onError(Throwable rejection) {
                            end.complete(rejection);
                        }

                        @Override
                        public void onCompleted() {}
                    });
            upload.onNext(UploadRequest.newBuilder()
                    .setPut(PutRequest.getDefaultInstance())
                    .build());
            while (memory.reserved() == 0) { // the upload has not started yet
                Thread.onSpinWait();
            }
            advanceSeconds(SlowClients.BODY_SECONDS + 1);
            assertEquals(
                    Code.DEADLINE_EXCEEDED, Status.fromThrowable(end.join()).getCode());
            assertRejected(Code.NOT_FOUND, caller, GetRequest.getDefaultInstance());
            assertEquals(0, memory.reserved());
        }
    }

    private void advanceSeconds(int seconds) {
        CompletableFuture<Void> passed = new CompletableFuture<>();
        context.runOnContext(here -> {
            for (int i = 0; i < seconds; i++) {
                frontEnd.checkClients();
            }
            passed.complete(null);
        });
        passed.join();
    }

    /** Sends a partial request, reads the immediate response, advances time and returns the final response. */
    private String sendHalf(String half, String first) throws IOException {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
            socket.getOutputStream().write(half.getBytes(UTF_8));
            assertEquals(first, new String(socket.getInputStream().readNBytes(first.length()), UTF_8));
            assertEquals(200, send("GET", "/livez", "").statusCode()); // By now the server has read it.
            CompletableFuture<String> last = CompletableFuture.supplyAsync(() -> {
                try {
                    return new String(socket.getInputStream().readAllBytes(), UTF_8);
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            });
            while (!last.isDone()) {
                advanceSeconds(1);
            }
            return last.join();
        }
    }

    @Test
    void incompleteRequestsTimeOut() throws IOException {
        assertEquals("", sendHalf("GET /kv/a HTTP/1.1\r\nHost: loc", ""));
        String put = "PUT /kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\nExpect: 100-continue\r\n\r\nx";
        String slow = sendHalf(put, "HTTP/1.1 100 Continue\r\n\r\n");
        assertTrue(slow.startsWith("HTTP/1.1 408"), slow);
        String second = sendHalf("GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\nGET", "HTTP/1.1 200 OK");
        assertTrue(second.endsWith("live\n"), second);
    }

    @Test
    void slowRequestBodyAboveTheMinimumRateDoesNotTimeOut() throws IOException {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
            int length = SlowClients.MIN_BYTES_PER_SECOND * 3 * SlowClients.BODY_SECONDS;
            String head = "PUT /kv/a HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: "
                    + (length + 1) + "\r\n\r\n";
            socket.getOutputStream().write((head + "x".repeat(length)).getBytes(UTF_8));
            assertEquals(200, send("GET", "/livez", "").statusCode());
            advanceSeconds(2 * SlowClients.BODY_SECONDS);
            socket.getOutputStream().write('x');
            String reply = new String(socket.getInputStream().readAllBytes(), UTF_8);
            assertTrue(reply.startsWith("HTTP/1.1 200"), reply);
        }
    }

    @Test
    void largeRequestWaitsForMemoryWhileSmallOnesProceed() {
        long taken = 0;
        while (memory.tryReserve(MemoryBudget.SMALL)) {
            taken += MemoryBudget.SMALL;
        }
        CompletableFuture<HttpResponse<String>> put = sendAsync("PUT", "/kv/large", "x".repeat(1 << 20));
        assertEquals(200, send("PUT", "/kv/small", "x").statusCode());
        assertFalse(put.isDone());
        memory.release(taken);
        assertEquals(200, put.join().statusCode());
        assertEquals(1 << 20, send("GET", "/kv/large", "").body().length());
    }

    @Test
    void disconnectedClientsLeakNoMemory() throws IOException {
        String head = " /kv/long HTTP/1.1\r\nHost: localhost\r\n";
        String put = "PUT" + head + "Expect: 100-continue\r\nContent-Length: 9000000\r\n\r\n";
        sendAndDisconnect(put, "HTTP/1.1 100 Continue");
        assertEquals(200, send("PUT", "/kv/long", "x".repeat(9_000_000)).statusCode());
        sendAndDisconnect("GET" + head + "\r\n", "HTTP/1.1 200 OK");
    }

    private void sendAndDisconnect(String request, String first) throws IOException {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
            socket.getOutputStream().write(request.getBytes(UTF_8));
            assertEquals(first, new String(socket.getInputStream().readNBytes(first.length()), UTF_8));
            assertTrue(memory.reserved() > 0);
        }
        while (memory.reserved() > 0) {
            advanceSeconds(0);
        }
    }
}
