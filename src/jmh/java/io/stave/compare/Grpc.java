package io.stave.compare;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.Http2Settings;
import io.vertx.core.http.HttpClient;
import io.vertx.core.http.HttpClientOptions;
import io.vertx.core.http.HttpClientResponse;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpVersion;
import io.vertx.core.http.PoolOptions;
import java.nio.ByteBuffer;
import java.util.function.Consumer;
import java.util.function.Function;

/** A gRPC client for local servers. It handles messages as raw bytes, so it works with both Stave and etcd. */
final class Grpc implements AutoCloseable {

    /** The message prefix: a compression flag and the length. */
    private static final int HEAD_BYTES = 5;

    /** With HTTP/2's default window of 64 KiB, a busy server would wait for the client. */
    private static final int WINDOW_BYTES = 4 << 20;

    private final Vertx vertx = Vertx.vertx();
    private final HttpClient http;

    Grpc(int connections, int callsPerConnection) {
        http = vertx.createHttpClient(
                new HttpClientOptions()
                        .setProtocolVersion(HttpVersion.HTTP_2)
                        .setHttp2ClearTextUpgrade(false)
                        .setHttp2MultiplexingLimit(callsPerConnection)
                        .setInitialSettings(new Http2Settings().setInitialWindowSize(WINDOW_BYTES))
                        .setHttp2ConnectionWindowSize(WINDOW_BYTES),
                new PoolOptions().setHttp2MaxSize(connections));
    }

    /** Calls a unary method. */
    Future<ByteString> call(int port, String method, ByteString message) {
        return send(
                port,
                method,
                message,
                response -> response.body().map(body -> {
                    if (body.length() == 0) {
                        throw ended(method, response);
                    }
                    return UnsafeByteOperations.unsafeWrap(body.getBytes(HEAD_BYTES, body.length()));
                }));
    }

    /** Calls a method with an endless response stream. The future fails if the stream ends or {@code each} throws. */
    Future<Void> stream(int port, String method, ByteString message, Consumer<ByteString> each) {
        return send(port, method, message, response -> {
            Promise<Void> end = Promise.promise();
            Messages messages = new Messages(each);
            response.exceptionHandler(end::tryFail).endHandler(unused -> end.tryFail(ended(method, response)));
            response.handler(bytes -> {
                try {
                    messages.add(bytes);
                } catch (RuntimeException e) {
                    end.tryFail(e);
                }
            });
            return end.future();
        });
    }

    /**
     * Splits a byte stream into messages. It avoids a growing buffer, whose copying would penalize etcd's large
     * messages.
     */
    private static final class Messages {
        private final Consumer<ByteString> each;
        private final byte[] head = new byte[HEAD_BYTES];
        private byte[] part = head;
        private int filled;

        Messages(Consumer<ByteString> each) {
            this.each = each;
        }

        void add(Buffer bytes) {
            for (int at = 0; at < bytes.length(); ) {
                int length = Math.min(part.length - filled, bytes.length() - at);
                bytes.getBytes(at, at + length, part, filled);
                at += length;
                filled += length;
                if (filled == part.length) {
                    filled = 0;
                    if (part == head) {
                        part = new byte[ByteBuffer.wrap(head).getInt(1)];
                    } else {
                        each.accept(UnsafeByteOperations.unsafeWrap(part));
                        part = head;
                    }
                }
            }
        }
    }

    /** {@code read} is attached on the thread of the connection, or else the first bytes could pass unread. */
    private <T> Future<T> send(
            int port, String method, ByteString message, Function<HttpClientResponse, Future<T>> read) {
        Buffer framed =
                Buffer.buffer().appendByte((byte) 0).appendInt(message.size()).appendBytes(message.toByteArray());
        return http.request(HttpMethod.POST, port, "127.0.0.1", method)
                .compose(request -> request.putHeader("content-type", "application/grpc")
                        .putHeader("te", "trailers")
                        .send(framed)
                        .compose(read));
    }

    private static IllegalStateException ended(String method, HttpClientResponse response) {
        return new IllegalStateException(method + " ended with "
                + response.headers().entries() + response.trailers().entries());
    }

    @Override
    public void close() {
        var unused = vertx.close().toCompletionStage().toCompletableFuture().join();
    }
}
