package io.stave.server.http.exchange;

import io.netty.buffer.Unpooled;
import io.netty.handler.codec.DecoderException;
import io.stave.server.metrics.RequestMetrics;
import io.stave.server.service.PartialWrites;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.vertx.core.Context;
import io.vertx.core.Handler;
import io.vertx.core.MultiMap;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.core.http.HttpVersion;
import io.vertx.core.internal.buffer.BufferInternal;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** One HTTP request and its response. Confined to the connection's event loop. */
public final class Exchange {

    private static final CharSequence JSON = HttpHeaders.createOptimized("application/json");
    private static final String CHUNKED = "chunked";
    private static final CharSequence EXPECT = HttpHeaders.EXPECT;

    /** How long a request waits for memory or for a busy service. */
    static final long WAIT_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(10);

    static final int RETRY_DELAY_MILLIS = 10;

    private final Context context;
    private final ClientConnection client;
    private final RequestMemory memory;
    private final HttpServerRequest request;
    private final HttpServerResponse response;
    private final RequestTarget target;
    private RequestMetrics.Kind kind;
    private long began = System.nanoTime();
    private boolean receiving;
    private boolean paused;
    private boolean continued;
    private boolean gone;
    private boolean failed;
    private int seconds;

    private int stuck;
    private long moved;

    /** Number of pending service calls. The service references the request until they complete. */
    private int pendingCalls;

    /** Identifies the request in the log. */
    private Supplier<String> name;

    private Runnable permission = () -> {};

    /** Reports errors in place of an HTTP error response; set for gRPC. */
    private @Nullable Consumer<HttpException> refusal;

    /** Cleanup actions to run when the exchange ends. */
    private @Nullable List<Runnable> releases;

    public Exchange(Context context, ClientConnection client, HttpServerRequest request, RequestMetrics.Kind kind) {
        this.context = context;
        this.client = client;
        this.memory = new RequestMemory(client.share());
        this.request = request;
        this.response = request.response();
        this.target = RequestTarget.of(request.uri());
        this.kind = kind;
        this.name = target::path;
    }

    public RequestMemory memory() {
        return memory;
    }

    public HttpServerRequest request() {
        return request;
    }

    public HttpServerResponse response() {
        return response;
    }

    public RequestTarget target() {
        return target;
    }

    /** Advances by one second. Returns how many seconds the client has held memory without making progress. */
    int stuck() {
        boolean waitsForClient = response.headWritten() ? !gone : !request.isEnded() && !paused;
        long now = request.bytesRead() + response.bytesWritten();
        stuck = waitsForClient && memory.isMoreThanHead() && now == moved ? stuck + 1 : 0;
        moved = now;
        return stuck;
    }

    /** {@return whether the request has been fully received and the response fully sent} */
    boolean isComplete() {
        return pendingCalls == 0 && (response.closed() || (request.isEnded() && gone));
    }

    public ClientConnection client() {
        return client;
    }

    public boolean isHead() {
        return HttpMethod.HEAD.equals(request.method());
    }

    /** {@return the header's value, or null} Repeated headers are joined with commas. */
    @Nullable
    public String header(CharSequence name) {
        MultiMap headers = request.headers();
        String first = headers.get(name);
        if (first == null) {
            return null;
        }
        List<String> all = headers.getAll(name);
        return all.size() == 1 ? first : String.join(", ", all);
    }

    /** Sets the request type for metrics. */
    public void countAs(RequestMetrics.Kind known) {
        kind = known;
    }

    /** Sets the check that throws if the client has lost its permission for this request. */
    void setPermissionCheck(Runnable other) {
        permission = other;
    }

    /** Throws if the client's permission has been revoked since the request began. */
    public void requirePermission() {
        permission.run();
    }

    /** Overrides the path as the request's name in the log. */
    public void nameAs(Supplier<String> other) {
        name = other;
    }

    /** Replaces HTTP error responses with another handler, which marks this as a gRPC call. */
    public void setErrorHandler(Consumer<HttpException> other) {
        refusal = other;
    }

    boolean isGrpcCall() {
        return refusal != null;
    }

    /** Passes the result to {@code next} on the event loop. A failure becomes the response. */
    public <T extends @Nullable Object> void then(CompletableFuture<T> result, Consumer<T> next) {
        if (result.isDone()) {
            settle(result, next);
        } else {
            pendingCalls++;
            var unused = result.whenComplete((value, failure) -> context.runOnContext(here -> {
                pendingCalls--;
                settle(result, next);
                if (gone) {
                    end();
                }
            }));
        }
    }

    /**
     * Submits a write and passes on the result. Retries for a limited time while the service is busy, since the client
     * could only resend everything. Each attempt rechecks permission, because a body may take hours to arrive.
     */
    public <T> void callWithRetry(Supplier<CompletableFuture<T>> call, Consumer<T> next) {
        callWithRetry(call, UnaryOperator.identity(), next);
    }

    /** The same, with a function that turns the last attempt's failure into the error to report. */
    public <T> void callWithRetry(
            Supplier<CompletableFuture<T>> call, UnaryOperator<Throwable> error, Consumer<T> next) {
        callWithRetry(call, error, next, System.nanoTime() + WAIT_TIMEOUT_NANOS);
    }

    private <T> void callWithRetry(
            Supplier<CompletableFuture<T>> call, UnaryOperator<Throwable> error, Consumer<T> next, long until) {
        requirePermission();
        CompletableFuture<T> result = call.get();
        then(result.<@Nullable Throwable>handle((value, failure) -> failure), failure -> {
            if (failure == null) {
                try {
                    next.accept(result.join());
                } catch (OutOfMemoryError e) {
                    fail(PartialWrites.unknown(e));
                }
            } else if (isBusy(failure) && !gone && System.nanoTime() - until < 0) {
                long unused = context.owner()
                        .setTimer(RETRY_DELAY_MILLIS, timer -> attempt(() -> callWithRetry(call, error, next, until)));
            } else {
                fail(error.apply(ServiceException.cause(failure)));
            }
        });
    }

    private static boolean isBusy(Throwable failure) {
        return ServiceException.cause(failure) instanceof ServiceException refusal && refusal.reason() == Reason.BUSY;
    }

    private <T extends @Nullable Object> void settle(CompletableFuture<T> result, Consumer<T> next) {
        try {
            next.accept(result.join());
        } catch (RuntimeException | OutOfMemoryError e) {
            fail(ServiceException.cause(e));
        }
    }

    /** Runs a step. A failure becomes the response. */
    public void attempt(Runnable step) {
        try {
            step.run();
        } catch (RuntimeException | OutOfMemoryError e) {
            fail(e);
        }
    }

    /** Registers a cleanup action to run once the response has been sent or abandoned. */
    public void atEnd(Runnable release) {
        if (gone) {
            release.run();
            return;
        }
        if (releases == null) {
            releases = new ArrayList<>();
        }
        releases.add(release);
    }

    /**
     * Called when the client has disconnected or the response has been sent, and again once the request has fully
     * arrived.
     */
    public void end() {
        gone = true;
        boolean over = isComplete();
        if (pendingCalls == 0) {
            memory.release(over);
        }
        if (over) {
            client.over(this);
        }
        List<Runnable> last = releases;
        releases = null;
        if (last != null) {
            last.forEach(Runnable::run);
        }
    }

    public boolean isGone() {
        return gone;
    }

    /** {@return the body length, or -1 if unknown} */
    public long contentLength() {
        String coding = header(HttpHeaders.TRANSFER_ENCODING);
        if (coding != null && !CHUNKED.equalsIgnoreCase(coding)) {
            throw new HttpException(
                    501,
                    "NOT_IMPLEMENTED",
                    "'Transfer-Encoding' must be chunked; declare compression in 'Content-Encoding'");
        }
        String length = header(HttpHeaders.CONTENT_LENGTH);
        if (length != null) {
            return Long.parseLong(length); // validated by the decoder
        }
        if (coding == null && request.version() != HttpVersion.HTTP_2) {
            throw new HttpException(
                    411,
                    "LENGTH_REQUIRED",
                    "missing request body; with curl use --data-binary or -T. An empty body needs 'Content-Length: 0'");
        }
        return -1;
    }

    /** Installs the handlers for the request body. */
    public void receive(Handler<Buffer> pieces, Handler<@Nullable Void> end) {
        receiving = true;
        request.exceptionHandler(failure -> {
                    if (failure instanceof DecoderException || failure instanceof IllegalArgumentException) {
                        fail(HttpException.invalid("malformed chunked body: " + failure.getMessage()));
                    }
                    end();
                })
                .endHandler(end)
                .handler(pieces);
    }

    /** Stops reading the body. */
    public void pause() {
        paused = true;
        request.pause();
    }

    /** Whether reading the body is paused. */
    boolean isPaused() {
        return paused;
    }

    /** Resumes reading the body, and sends {@code 100 Continue} if the client expects it. */
    public void resume() {
        if (!continued && expectsContinue()) {
            continued = true;
            var unused = response.writeContinue();
        }
        if (paused) {
            paused = false;
            request.resume();
        }
    }

    /** Whether the client may be waiting for {@code 100 Continue}, which HTTP/1.0 lacks. */
    private boolean expectsContinue() {
        return request.version() != HttpVersion.HTTP_1_0 && header(EXPECT) != null;
    }

    /** Restarts the latency timer after an upload or a long poll, whose duration is up to the client. */
    public void received() {
        began = System.nanoTime();
    }

    /** Advances by one second. Returns how many seconds were spent waiting only for the client. */
    int passed() {
        return paused ? seconds : ++seconds;
    }

    /** Drains and discards the body, because clients read the response only after sending everything. */
    private void ignoreBody() {
        if (request.isEnded()) {
            return;
        }
        if (!continued && expectsContinue() && request.version() != HttpVersion.HTTP_2) {
            // The body may or may not follow, so the connection cannot be reused.
            response.putHeader(HttpHeaders.CONNECTION, HttpHeaders.CLOSE);
            atEnd(() -> request.connection().close());
            return;
        }
        if (receiving) {
            request.endHandler(null).handler(data -> {});
        }
        if (paused) {
            paused = false;
            request.resume();
        }
    }

    public void json(int status, ResponseJson.Fields fields) {
        send(status, JSON, ResponseJson.write(fields));
    }

    public void send(int status, CharSequence contentType, byte[] body) {
        boolean reads = isHead() || request.method().equals(HttpMethod.GET);
        if (status >= 400 || !reads || memory.held() >= body.length) {
            // Always send errors, responses to applied writes, and responses whose memory is already reserved.
            memory.add(body.length);
        } else if (!memory.tryReserve(body.length)) {
            throw MemoryQueue.outOfMemory();
        }
        response.setStatusCode(status).putHeader(HttpHeaders.CONTENT_TYPE, contentType);
        if (isHead()) {
            response.putHeader(HttpHeaders.CONTENT_LENGTH, String.valueOf(body.length));
        }
        count();
        finish(body);
    }

    /** Sends the final bytes and ends the response. */
    public void finish(byte[] body) {
        response.end(buffer(body)).onComplete(done -> end());
    }

    /** Wraps the array without the copy that Vert.x would make. */
    public static Buffer buffer(byte[] bytes) {
        return BufferInternal.buffer(Unpooled.wrappedBuffer(bytes));
    }

    /** Records the request in the metrics as its response begins. */
    public void count() {
        kind.ended(began, !failed, name);
    }

    /** Sends an error response. */
    public void fail(Throwable failure) {
        HttpException refused = HttpException.of(failure);
        if (refusal != null) {
            failed = refused.isServerError();
            refusal.accept(refused);
            return;
        }
        if (!gone && !response.ended() && EventStream.isRetried(this, refused)) {
            failed = refused.isServerError();
            EventStream.endWithRetry(this, refused);
            return;
        }
        if (response.headWritten()) {
            // Too late for an error status: only a truncated response tells the client that data is missing.
            if (!response.ended()) {
                var unused = response.reset();
            }
            end();
            return;
        }
        // These may have been set for a value that was about to be sent.
        response.headers().remove(HttpHeaders.CONTENT_LENGTH).remove(HttpHeaders.CONTENT_RANGE);
        refused.headers().forEach(response::putHeader);
        ignoreBody();
        failed = refused.isServerError();
        byte[] key = refused.key();
        json(refused.status(), json -> {
            json.writeStringField("error", refused.code());
            if (key != null) {
                ResponseJson.writeKey(json, key);
            }
            json.writeStringField("message", refused.getMessage());
        });
    }
}
