package io.stave.server.http.exchange;

import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerResponse;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.TimeUnit;

/** Headers and error handling that make server-sent events work with browsers and proxies. */
public final class EventStream {

    /** The only path that serves events. */
    private static final String PATH = "/api/v1/changes";

    private static final String MEDIA_TYPE = "text/event-stream";

    private EventStream() {}

    /** {@return whether the request asks for a stream of events} */
    public static boolean isRequested(Exchange exchange) {
        String accept = exchange.header(HttpHeaders.ACCEPT);
        return accept != null
                && accept.contains(MEDIA_TYPE)
                && exchange.request().method().equals(HttpMethod.GET)
                && exchange.target().path().equals(PATH);
    }

    /** Sets the headers of the stream and counts the request. */
    public static void begin(Exchange exchange) {
        HttpServerResponse response = exchange.response();
        response.putHeader(HttpHeaders.CONTENT_TYPE, MEDIA_TYPE)
                .putHeader("X-Accel-Buffering", "no") // nginx otherwise holds events back until its buffer is full
                .setChunked(true);
        exchange.count();
    }

    /**
     * Whether an error must be sent inside the stream: an EventSource never reconnects after a status other than 200.
     */
    static boolean isRetried(Exchange exchange, HttpException refusal) {
        return (refusal.status() == 429 || refusal.status() == 503) && isRequested(exchange);
    }

    /** Ends the stream with the reason as a comment, and the delay after which the client is to reconnect. */
    static void endWithRetry(Exchange exchange, HttpException refusal) {
        if (!exchange.response().headWritten()) {
            refusal.headers().forEach(exchange.response()::putHeader);
            begin(exchange);
        }
        long seconds = Long.parseLong(refusal.headers().getOrDefault("Retry-After", "1"));
        String reason = (refusal.code() + ": " + refusal.getMessage()).replaceAll("[\r\n]", " ");
        // No blank line follows: it would dispatch an event without an id, which may reset the client's cursor.
        String text = ": " + reason + "\nretry: " + TimeUnit.SECONDS.toMillis(seconds) + "\n";
        exchange.finish(text.getBytes(StandardCharsets.UTF_8));
    }
}
