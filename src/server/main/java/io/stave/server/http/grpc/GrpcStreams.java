package io.stave.server.http.grpc;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.stave.server.access.Grant.Right;
import io.stave.server.frontend.ServerContext;
import io.stave.server.grpc.v1.DownloadRequest;
import io.stave.server.grpc.v1.DownloadResponse;
import io.stave.server.grpc.v1.PutRequest;
import io.stave.server.grpc.v1.UploadRequest;
import io.stave.server.http.exchange.HttpException;
import io.stave.server.http.routes.ByteRange;
import io.stave.server.http.routes.HashJson;
import io.stave.server.http.routes.KeyReadHandler;
import io.stave.server.http.routes.KeyWriteHandler;
import io.stave.server.http.routes.Representation;
import io.stave.server.service.Condition;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Upload;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Value;
import io.vertx.core.Future;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** The streaming {@code Upload} and {@code Download} methods, for values of any length. */
final class GrpcStreams {

    /** Covers a message, the chunk being filled and the chunk being written; the garbage collector may double each. */
    private static final int MEMORY_FACTOR = 6;

    private static final CompletableFuture<@Nullable Void> DONE = CompletableFuture.completedFuture(null);

    private final ServerContext shared;
    private final GrpcStore store;
    private final KeyReadHandler reader;
    private final KeyWriteHandler writer;

    GrpcStreams(ServerContext shared, GrpcStore store, KeyReadHandler reader, KeyWriteHandler writer) {
        this.shared = shared;
        this.store = store;
        this.reader = reader;
        this.writer = writer;
    }

    void download(GrpcCall call, DownloadRequest request) {
        NamespacedKey key = store.admit(call, Right.READ, request.getNamespace(), request.getKey());
        store.find(call, key, GrpcMessages.consistency(request.getConsistency()), value -> true, (found, lag) -> {
            Value value = HashJson.render(found);
            ByteRange range = range(request, value.length());
            var unused = call.write(DownloadResponse.newBuilder()
                    .setEntry(GrpcMessages.entry(key.bytes(), found, false))
                    .setLagMillis(lag)
                    .build());
            if (range.length() == 0) {
                call.end();
            } else if (value.isChunked()) {
                reader.transfer(call.exchange(), value, range, new KeyReadHandler.Sink() {
                    @Override
                    public Future<Void> write(byte[] piece) {
                        return call.write(data(UnsafeByteOperations.unsafeWrap(piece)));
                    }

                    @Override
                    public void finish(byte[] piece) {
                        call.respond(data(UnsafeByteOperations.unsafeWrap(piece)));
                    }
                });
            } else {
                call.respond(
                        data(UnsafeByteOperations.unsafeWrap(value.bytes(), (int) range.from(), (int) range.length())));
            }
        });
    }

    private static DownloadResponse data(ByteString bytes) {
        return DownloadResponse.newBuilder().setData(bytes).build();
    }

    private static ByteRange range(DownloadRequest request, long length) {
        long from = request.getOffset();
        if (from < 0 || from > length || (from == length && from > 0)) {
            throw new HttpException(416, "NO_SUCH_RANGE", "the value has " + length + " bytes, none at this offset");
        }
        long wanted = request.getLength();
        return new ByteRange(from, wanted <= 0 || wanted > length - from ? length : from + wanted);
    }

    GrpcCall.Receiver<UploadRequest> upload(GrpcCall call) {
        return new Incoming(call);
    }

    /** An upload in progress. */
    private final class Incoming implements GrpcCall.Receiver<UploadRequest> {
        private final GrpcCall call;
        private PutRequest request = PutRequest.getDefaultInstance();
        private @Nullable NamespacedKey key;
        private @Nullable Upload upload;
        private long length;
        private long received;
        private byte[] piece = {};
        private int filled;

        Incoming(GrpcCall call) {
            this.call = call;
        }

        @Override
        public CompletableFuture<? extends @Nullable Object> message(UploadRequest message) {
            if (key == null) {
                return begin(message);
            }
            if (!message.hasData()) {
                throw HttpException.invalid("every upload message after the first must have 'data'");
            }
            return add(key, message.getData());
        }

        private CompletableFuture<? extends @Nullable Object> begin(UploadRequest message) {
            request = message.getPut();
            if (!message.hasPut()
                    || !request.getValue().isEmpty()
                    || !request.getIdempotencyKey().isEmpty()) {
                throw HttpException.invalid(
                        "the first message of an upload must have 'put', without 'value' and 'idempotency_key'");
            }
            NamespacedKey wanted = store.admit(call, Right.WRITE, request.getNamespace(), request.getKey());
            // Fail early, before the client uploads a large value.
            String unusedType = Representation.encode(request.getContentType(), request.getContentEncoding());
            long unusedExpiry = GrpcMessages.expiry(request, 0);
            Condition condition = GrpcMessages.condition(request.getCondition());
            length = message.getLength();
            if (length > Value.CHUNK_LENGTH) {
                writer.refuseIfFull(wanted, length);
            }
            key = wanted;
            CompletableFuture<@Nullable Void> memory = new CompletableFuture<>();
            long longest = length > 0 ? Math.min(length, Value.CHUNK_LENGTH) : Value.CHUNK_LENGTH;
            call.exchange().pause();
            call.reserve(MEMORY_FACTOR * longest, () -> memory.complete(null));
            if (memory.isDone()) {
                call.exchange().resume();
            }
            return condition == Condition.NONE
                    ? memory
                    : memory.thenCompose(taken -> shared.service().get(wanted, Consistency.QUORUM))
                            .thenAccept(found -> {
                                if (!GrpcMessages.holds(request.getCondition(), found)) {
                                    throw GrpcMessages.failed(found);
                                }
                            });
        }

        /** Appends data, which is never enough to complete two chunks. */
        private CompletableFuture<@Nullable Void> add(NamespacedKey place, ByteString data) {
            received += data.size();
            if ((length > 0 && received > length) || data.size() > Value.CHUNK_LENGTH) {
                throw HttpException.invalid(
                        data.size() > Value.CHUNK_LENGTH
                                ? "a message is limited to " + Value.CHUNK_LENGTH + " bytes of 'data'"
                                : "the value is longer than its 'length'");
            }
            CompletableFuture<@Nullable Void> written = DONE;
            int from = 0;
            while (from < data.size()) {
                if (filled == Value.CHUNK_LENGTH) {
                    written = write(place, piece);
                    piece = new byte[Value.CHUNK_LENGTH];
                    filled = 0;
                } else if (filled == piece.length) {
                    int wanted = Math.max(2 * filled, filled + data.size() - from);
                    piece = Arrays.copyOf(piece, Math.min(wanted, Value.CHUNK_LENGTH));
                }
                int count = Math.min(piece.length - filled, data.size() - from);
                data.substring(from, from + count).copyTo(piece, filled);
                filled += count;
                from += count;
            }
            return written;
        }

        private CompletableFuture<@Nullable Void> write(NamespacedKey place, byte[] full) {
            Upload begun = upload;
            if (begun == null) {
                begun = shared.service().upload(place, GrpcMessages.consistency(request.getConsistency()));
                call.exchange().atEnd(begun::close);
                upload = begun;
            }
            return begun.add(full);
        }

        @Override
        public void end() {
            NamespacedKey place = key;
            if (place == null) {
                throw HttpException.invalid("an upload requires at least one message");
            }
            if (length > 0 && received != length) {
                throw HttpException.invalid(
                        "only " + received + " of " + length + " bytes were received; nothing was written");
            }
            byte[] last = Arrays.copyOf(piece, filled);
            piece = last;
            Upload begun = upload;
            if (begun == null) {
                store.put(call, place, request, last);
                return;
            }
            Consistency consistency = GrpcMessages.consistency(request.getConsistency());
            call.exchange().then(begun.add(last), written -> {
                long expiry = GrpcMessages.expiry(request, shared.service().now());
                String type = Representation.encode(request.getContentType(), request.getContentEncoding());
                Condition condition = GrpcMessages.condition(request.getCondition());
                call.exchange()
                        .callWithRetry(
                                () -> begun.commit(type, expiry, condition),
                                result -> store.sendResponse(call, result, consistency));
            });
        }
    }
}
