package io.stave.server.http.exchange;

import io.netty.buffer.Unpooled;
import io.netty.handler.codec.DecoderException;
import io.stave.server.metrics.Requests;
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
import org.jspecify.annotations.Nullable;

/** One request and its answer. For the event loop that serves the connection. */
public final class Exchange {

    private static final CharSequence JSON = HttpHeaders.createOptimized("application/json");
    private static final String CHUNKED = "chunked";
    private static final CharSequence EXPECT = HttpHeaders.EXPECT;

    /** For so long a request waits until there is memory, or the service is less busy. */
    static final long PATIENCE = TimeUnit.SECONDS.toNanos(10);

    static final int PAUSE_MILLIS = 10;

    private final Context context;
    private final ClientConnection client;
    private final RequestMemory memory;
    private final HttpServerRequest request;
    private final HttpServerResponse response;
    private final RequestTarget target;
    private Requests.Kind kind;
    private long began = System.nanoTime();
    private boolean receiving;
    private boolean paused;
    private boolean continued;
    private boolean gone;
    private boolean failed;
    private int seconds;

    private int stuck;
    private long moved;

    /** How many answers of the service are to come. It holds the request until then. */
    private int asked;

    /** Names the request in the log. */
    private Supplier<String> name;

    private Runnable permission = () -> {};

    /** Tells a failure where HTTP's way to do so does not fit. */
    private @Nullable Consumer<HttpException> refusal;

    /** What to give back in the end. */
    private @Nullable List<Runnable> releases;

    public Exchange(Context context, ClientConnection client, HttpServerRequest request, Requests.Kind kind) {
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

    /** Counts a second that has passed; returns for how many nothing has moved though memory is held for the client. */
    int stuck() {
        boolean waitsForClient = response.headWritten() ? !gone : !request.isEnded() && !paused;
        long now = request.bytesRead() + response.bytesWritten();
        stuck = waitsForClient && memory.isMoreThanHead() && now == moved ? stuck + 1 : 0;
        moved = now;
        return stuck;
    }

    /** {@return whether there is nothing more to come of the request, and all of its answer has left} */
    boolean isOver() {
        return asked == 0 && (response.closed() || request.isEnded() && gone);
    }

    /** {@return who has sent it} */
    public ClientConnection client() {
        return client;
    }

    public boolean isHead() {
        return request.method() == HttpMethod.HEAD;
    }

    /** {@return a header, or null; several lines with it are a list, as one line with commas would be} */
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

    /** Says what it is to be counted as. */
    public void countAs(Requests.Kind known) {
        kind = known;
    }

    /** Says how to find out whether the sender may still do what was asked for; it throws if not. */
    void permitBy(Runnable other) {
        permission = other;
    }

    /** Refuses to go on with what the sender had a right to when it began, and no longer has. */
    public void requirePermission() {
        permission.run();
    }

    /** Says how the log is to name the request, if not by its path. */
    public void nameAs(Supplier<String> other) {
        name = other;
    }

    /** Has failures told in another way: this is a call of gRPC. */
    public void refuseBy(Consumer<HttpException> other) {
        refusal = other;
    }

    boolean isCall() {
        return refusal != null;
    }

    /** Goes on with a result, on the event loop. If there is none, the failure is the answer. */
    public <T extends @Nullable Object> void then(CompletableFuture<T> result, Consumer<T> next) {
        if (result.isDone()) {
            settle(result, next);
        } else {
            asked++;
            var unused = result.whenComplete((value, failure) -> context.runOnContext(here -> {
                asked--;
                settle(result, next);
                if (gone) {
                    end();
                }
            }));
        }
    }

    /**
     * Asks the service and goes on with the result. While the service is busy, it is asked again for some time: the
     * client could only send everything once more. The sender must have the right to it then, for a body may have taken
     * hours to come.
     */
    public <T> void ask(Supplier<CompletableFuture<T>> question, Consumer<T> next) {
        ask(question, next, System.nanoTime() + PATIENCE);
    }

    private <T> void ask(Supplier<CompletableFuture<T>> question, Consumer<T> next, long until) {
        requirePermission();
        CompletableFuture<T> result = question.get();
        then(result.handle((value, failure) -> isBusy(failure)), busy -> {
            if (busy && !gone && System.nanoTime() - until < 0) {
                long unused =
                        context.owner().setTimer(PAUSE_MILLIS, timer -> attempt(() -> ask(question, next, until)));
            } else {
                settle(result, next);
            }
        });
    }

    private static boolean isBusy(@Nullable Throwable failure) {
        return failure != null
                && ServiceException.cause(failure) instanceof ServiceException refusal
                && refusal.reason() == Reason.BUSY;
    }

    private <T extends @Nullable Object> void settle(CompletableFuture<T> result, Consumer<T> next) {
        try {
            next.accept(result.join());
        } catch (RuntimeException | OutOfMemoryError e) {
            fail(ServiceException.cause(e));
        }
    }

    /** Does something; if it fails, the failure is the answer. */
    public void attempt(Runnable step) {
        try {
            step.run();
        } catch (RuntimeException | OutOfMemoryError e) {
            fail(e);
        }
    }

    /** Has something given back when the answer was sent, or never will be. */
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

    /** The client has gone, or everything was sent. Called again when nothing more can come either. */
    public void end() {
        gone = true;
        boolean over = isOver();
        if (asked == 0) {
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

    /** {@return how long the body is; -1 if only its end will tell} */
    public long contentLength() {
        String coding = header(HttpHeaders.TRANSFER_ENCODING);
        if (coding != null && !CHUNKED.equalsIgnoreCase(coding)) {
            throw new HttpException(
                    501,
                    "NOT_IMPLEMENTED",
                    "'Transfer-Encoding' is chunked; say what the bytes are " + "packed with as 'Content-Encoding'");
        }
        String length = header(HttpHeaders.CONTENT_LENGTH);
        if (length != null) {
            return Long.parseLong(length); // the decoder has checked it
        }
        if (coding == null && request.version() != HttpVersion.HTTP_2) {
            throw new HttpException(
                    411,
                    "LENGTH_REQUIRED",
                    "there is no body; send one, with curl by --data-binary or -T. One of 0 bytes takes a "
                            + "'Content-Length: 0'");
        }
        return -1;
    }

    /** Has the body come to somebody. */
    public void receive(Handler<Buffer> pieces, Handler<@Nullable Void> end) {
        receiving = true;
        request.exceptionHandler(failure -> {
                    if (failure instanceof DecoderException || failure instanceof IllegalArgumentException) {
                        fail(HttpException.invalid("this is no body in chunks: " + failure.getMessage()));
                    }
                    end();
                })
                .endHandler(end)
                .handler(pieces);
    }

    /** Lets no more of the body come. */
    public void pause() {
        paused = true;
        request.pause();
    }

    /** Whether a body has begun to come, and is kept waiting. */
    boolean isPaused() {
        return paused;
    }

    /** Lets the body come, and says so to a client that waits for it. */
    public void resume() {
        if (!continued && isAsking()) {
            continued = true;
            var unused = response.writeContinue();
        }
        if (paused) {
            paused = false;
            request.resume();
        }
    }

    /** Whether the client may keep its body until it is asked for it, which HTTP/1.0 knows nothing of. */
    private boolean isAsking() {
        return request.version() != HttpVersion.HTTP_1_0 && header(EXPECT) != null;
    }

    /** The whole body is there: the time of the client ends, and ours begins. */
    public void received() {
        began = System.nanoTime();
    }

    /** Counts a second that has passed; returns for how many the client alone was waited for. */
    int passed() {
        return paused ? seconds : ++seconds;
    }

    /** A client reads the answer when it has sent everything, so that has to be let in, and is thrown away. */
    private void ignoreBody() {
        if (request.isEnded()) {
            return;
        }
        if (!continued && isAsking() && request.version() != HttpVersion.HTTP_2) {
            // Nobody knows whether this body still comes, so that nothing can follow it.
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

    /** Answers with JSON. */
    public void json(int status, AnswerJson.Fields fields) {
        send(status, JSON, AnswerJson.write(fields));
    }

    /** Answers with bytes. */
    public void send(int status, CharSequence contentType, byte[] body) {
        boolean reads = isHead() || request.method().equals(HttpMethod.GET);
        if (status >= 400 || !reads || memory.held() >= body.length) {
            // Always sent: a refusal, the answer to a write that has taken effect, and what memory was taken for.
            memory.add(body.length);
        } else if (!memory.take(body.length)) {
            throw MemoryQueue.tooLittle();
        }
        response.setStatusCode(status).putHeader(HttpHeaders.CONTENT_TYPE, contentType);
        if (isHead()) {
            response.putHeader(HttpHeaders.CONTENT_LENGTH, String.valueOf(body.length));
        }
        count();
        finish(body);
    }

    /** Sends the last bytes. */
    public void finish(byte[] body) {
        response.end(buffer(body)).onComplete(done -> end());
    }

    /** The bytes themselves: Vert.x would copy them. */
    public static Buffer buffer(byte[] bytes) {
        return BufferInternal.buffer(Unpooled.wrappedBuffer(bytes));
    }

    /** Counts the request, whose answer begins now. */
    public void count() {
        kind.ended(began, !failed, name);
    }

    /** Says why there is no other answer. */
    public void fail(Throwable failure) {
        HttpException refused = HttpException.of(failure);
        if (refusal != null) {
            failed = refused.isFailure();
            refusal.accept(refused);
            return;
        }
        if (!gone && !response.ended() && EventStream.isRetried(this, refused)) {
            failed = refused.isFailure();
            EventStream.endWithRetry(this, refused);
            return;
        }
        if (response.headWritten()) {
            // Too late to say it: only an answer that is cut off shows that something is missing.
            if (!response.ended()) {
                var unused = response.reset();
            }
            end();
            return;
        }
        // Of a value that was about to be sent.
        response.headers().remove(HttpHeaders.CONTENT_LENGTH).remove(HttpHeaders.CONTENT_RANGE);
        refused.headers().forEach(response::putHeader);
        ignoreBody();
        failed = refused.isFailure();
        byte[] key = refused.key();
        json(refused.status(), json -> {
            json.writeStringField("error", refused.code());
            if (key != null) {
                AnswerJson.writeKey(json, key);
            }
            json.writeStringField("message", refused.getMessage());
        });
    }
}
