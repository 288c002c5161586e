package io.stave.server.http.grpc;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.stave.server.grpc.v1.DownloadRequest;
import io.stave.server.grpc.v1.DownloadResponse;
import io.stave.server.grpc.v1.PutRequest;
import io.stave.server.grpc.v1.UploadRequest;
import io.stave.server.http.exchange.HttpException;
import io.stave.server.http.routes.ByteRange;
import io.stave.server.http.routes.HashJson;
import io.stave.server.http.routes.Representation;
import io.stave.server.http.routes.ValueReader;
import io.stave.server.http.routes.ValueWriter;
import io.stave.server.service.Condition;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Upload;
import io.stave.server.service.Value;
import io.stave.server.util.Grant.Right;
import io.stave.server.util.Shared;
import io.vertx.core.Future;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Values of any length, which come and go in pieces. */
final class GrpcStreams {

    /** A message, the piece that it goes into, and the one that is being written; the collector may take twice that. */
    private static final int MEMORY_FACTOR = 6;

    private static final CompletableFuture<@Nullable Void> TAKEN = CompletableFuture.completedFuture(null);

    private final Shared shared;
    private final GrpcStore store;
    private final ValueReader reader;
    private final ValueWriter writer;

    GrpcStreams(Shared shared, GrpcStore store, ValueReader reader, ValueWriter writer) {
        this.shared = shared;
        this.store = store;
        this.reader = reader;
        this.writer = writer;
    }

    void download(GrpcCall call, DownloadRequest request) {
        Key key = store.admit(call, Right.READ, request.getNamespace(), request.getKey());
        store.find(call, key, GrpcMessages.consistency(request.getConsistency()), value -> true, (found, lag) -> {
            Value value = HashJson.shown(found);
            ByteRange range = range(request, value.length());
            var unused = call.write(DownloadResponse.newBuilder()
                    .setEntry(GrpcMessages.entry(key.bytes(), found, false))
                    .setLagMillis(lag)
                    .build());
            if (range.length() == 0) {
                call.end();
            } else if (value.isLong()) {
                reader.transfer(call.exchange(), value, range, new ValueReader.Sink() {
                    @Override
                    public Future<Void> write(byte[] piece) {
                        return call.write(data(UnsafeByteOperations.unsafeWrap(piece)));
                    }

                    @Override
                    public void finish(byte[] piece) {
                        call.answer(data(UnsafeByteOperations.unsafeWrap(piece)));
                    }
                });
            } else {
                call.answer(
                        data(UnsafeByteOperations.unsafeWrap(value.bytes(), (int) range.from(), (int) range.length())));
            }
        });
    }

    private static DownloadResponse data(ByteString bytes) {
        return DownloadResponse.newBuilder().setData(bytes).build();
    }

    private static ByteRange range(DownloadRequest request, long length) {
        long from = request.getOffset();
        if (from < 0 || from > length || from == length && from > 0) {
            throw new HttpException(416, "NO_SUCH_RANGE", "the value has " + length + " bytes, none at this offset");
        }
        long wanted = request.getLength();
        return new ByteRange(from, wanted <= 0 || wanted > length - from ? length : from + wanted);
    }

    GrpcCall.Receiver<UploadRequest> upload(GrpcCall call) {
        return new Incoming(call);
    }

    /** A value on its way here. */
    private final class Incoming implements GrpcCall.Receiver<UploadRequest> {
        private final GrpcCall call;
        private PutRequest request = PutRequest.getDefaultInstance();
        private @Nullable Key key;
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
                throw HttpException.invalid("all messages of an upload but the first have 'data'");
            }
            return add(key, message.getData());
        }

        private CompletableFuture<? extends @Nullable Object> begin(UploadRequest message) {
            request = message.getPut();
            if (!message.hasPut()
                    || !request.getValue().isEmpty()
                    || !request.getIdempotencyKey().isEmpty()) {
                throw HttpException.invalid(
                        "the first message of an upload has 'put', without 'value' and 'idempotency_key'");
            }
            Key wanted = store.admit(call, Right.WRITE, request.getNamespace(), request.getKey());
            // What is known to fail is said before so much is sent.
            String unusedType = Representation.kept(request.getContentType(), request.getContentEncoding());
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

        /** Takes bytes; they are not so many that two pieces become full. */
        private CompletableFuture<@Nullable Void> add(Key place, ByteString data) {
            received += data.size();
            if (length > 0 && received > length || data.size() > Value.CHUNK_LENGTH) {
                throw HttpException.invalid(
                        data.size() > Value.CHUNK_LENGTH
                                ? "a message has at most " + Value.CHUNK_LENGTH + " bytes of 'data'"
                                : "the value is longer than its 'length'");
            }
            CompletableFuture<@Nullable Void> written = TAKEN;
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
                data.copyTo(piece, from, filled, count);
                filled += count;
                from += count;
            }
            return written;
        }

        private CompletableFuture<@Nullable Void> write(Key place, byte[] full) {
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
            Key place = key;
            if (place == null) {
                throw HttpException.invalid("an upload has a first message");
            }
            if (length > 0 && received != length) {
                throw HttpException.invalid(
                        "only " + received + " of " + length + " bytes have come; nothing was written");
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
                String type = Representation.kept(request.getContentType(), request.getContentEncoding());
                Condition condition = GrpcMessages.condition(request.getCondition());
                call.exchange()
                        .ask(
                                () -> begun.commit(type, expiry, condition),
                                result -> store.answer(call, result, consistency));
            });
        }
    }
}
