package io.stave.compare;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Parser;
import io.stave.server.grpc.v1.BatchRequest;
import io.stave.server.grpc.v1.BatchResponse;
import io.stave.server.grpc.v1.Change;
import io.stave.server.grpc.v1.Operation;
import io.stave.server.grpc.v1.OperationResult;
import io.stave.server.grpc.v1.PutRequest;
import io.stave.server.grpc.v1.PutResponse;
import io.stave.server.grpc.v1.WatchRequest;
import io.stave.server.grpc.v1.WatchResponse;
import io.vertx.core.Future;
import java.io.UncheckedIOException;
import java.util.List;

/** The change feed of a Stave server. */
record StaveFeed(int port) implements Feed {

    @Override
    public Future<Long> put(Grpc client, ByteString key) {
        PutRequest put = PutRequest.newBuilder().setKey(key).setValue(VALUE).build();
        return client.call(port, "/stave.v1.Store/Put", put.toByteString())
                .map(answer -> parse(PutResponse.parser(), answer).getVersion());
    }

    @Override
    public Future<long[]> putAll(Grpc client, List<ByteString> keys) {
        BatchRequest.Builder batch = BatchRequest.newBuilder();
        keys.forEach(
                key -> batch.addOperations(Operation.newBuilder().setKey(key).setPut(VALUE)));
        return client.call(port, "/stave.v1.Store/Batch", batch.build().toByteString())
                .map(answer -> parse(BatchResponse.parser(), answer).getResultsList().stream()
                        .mapToLong(OperationResult::getVersion)
                        .toArray());
    }

    @Override
    public Future<Void> watch(Grpc client, String prefix, String cursor, boolean values, Listener listener) {
        WatchRequest watch = WatchRequest.newBuilder()
                .setPrefix(ByteString.copyFromUtf8(prefix))
                .setAfter(cursor)
                .setValues(values)
                .build();
        return client.stream(port, "/stave.v1.Store/Watch", watch.toByteString(), answer -> {
            WatchResponse message = parse(WatchResponse.parser(), answer);
            for (Change change : message.getChangesList()) {
                listener.changed(
                        change.getKey(), change.getVersion(), change.getEntry().getValue());
            }
            listener.reached(message.getCursor());
        });
    }

    private static <T> T parse(Parser<T> parser, ByteString message) {
        try {
            return parser.parseFrom(message);
        } catch (InvalidProtocolBufferException e) {
            throw new UncheckedIOException(e);
        }
    }
}
