package io.stave.server.http.grpc;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import io.grpc.stub.StreamObserver;
import io.stave.server.grpc.v1.PutResponse;
import io.stave.server.grpc.v1.UploadRequest;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Iterator;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Wraps the official gRPC client. Only the message classes need to be generated. */
public final class GrpcClient implements AutoCloseable {

    private record ProtoMarshaller<T extends Message>(T example) implements MethodDescriptor.Marshaller<T> {
        @Override
        public InputStream stream(T message) {
            return message.toByteString().newInput();
        }

        @Override
        @SuppressWarnings("unchecked")
        public T parse(InputStream bytes) {
            try {
                return (T) example.getParserForType().parseFrom(bytes);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    private final ManagedChannel connection;
    private final Channel channel;

    public GrpcClient(int port, String... headers) {
        // By default the window grows with the machine's speed, and so does the amount of unread data.
        connection = NettyChannelBuilder.forAddress("localhost", port)
                .flowControlWindow(NettyChannelBuilder.DEFAULT_FLOW_CONTROL_WINDOW)
                .usePlaintext()
                .build();
        Metadata metadata = new Metadata();
        for (int i = 0; i < headers.length; i += 2) {
            metadata.put(Metadata.Key.of(headers[i], Metadata.ASCII_STRING_MARSHALLER), headers[i + 1]);
        }
        channel = ClientInterceptors.intercept(connection, MetadataUtils.newAttachHeadersInterceptor(metadata));
    }

    private static <Q extends Message, A extends Message> MethodDescriptor<Q, A> method(
            MethodType type, String name, Q request, A result) {
        return MethodDescriptor.<Q, A>newBuilder()
                .setType(type)
                .setFullMethodName(name.contains("/") ? name : "stave.v1.Store/" + name)
                .setRequestMarshaller(new ProtoMarshaller<>(request))
                .setResponseMarshaller(new ProtoMarshaller<>(result))
                .build();
    }

    private static CallOptions options() {
        return CallOptions.DEFAULT.withDeadlineAfter(60, TimeUnit.SECONDS);
    }

    public <Q extends Message, A extends Message> A call(String name, Q request, A result) {
        return ClientCalls.blockingUnaryCall(
                channel, method(MethodType.UNARY, name, request, result), options(), request);
    }

    <Q extends Message, A extends Message> Iterator<A> read(String name, Q request, A result) {
        return ClientCalls.blockingServerStreamingCall(
                channel, method(MethodType.SERVER_STREAMING, name, request, result), options(), request);
    }

    public <Q extends Message, A extends Message> StreamObserver<Q> send(
            String name, Q request, A result, StreamObserver<A> to) {
        return ClientCalls.asyncClientStreamingCall(
                channel.newCall(method(MethodType.CLIENT_STREAMING, name, request, result), options()), to);
    }

    <Q extends Message, A extends Message> StreamObserver<Q> openBidiStream(
            String name, Q request, A result, StreamObserver<A> to) {
        return ClientCalls.asyncBidiStreamingCall(
                channel.newCall(method(MethodType.BIDI_STREAMING, name, request, result), options()), to);
    }

    /** Uploads a value in chunks. */
    CompletableFuture<PutResponse> upload(UploadRequest first, byte[] value, int pieces) {
        return upload(first, value, pieces, () -> {});
    }

    /** Uploads a value in chunks, running {@code beforeEnd} when the server has received nearly all of it. */
    CompletableFuture<PutResponse> upload(UploadRequest first, byte[] value, int pieces, Runnable beforeEnd) {
        CompletableFuture<PutResponse> result = new CompletableFuture<>();
        StreamObserver<UploadRequest> out = send(
                "Upload", UploadRequest.getDefaultInstance(), PutResponse.getDefaultInstance(), new StreamObserver<>() {
                    @Override
                    public void onNext(PutResponse response) {
                        result.complete(response);
                    }

                    @Override
                    public void onError(Throwable failure) {
                        result.completeExceptionally(failure);
                    }

                    @Override
                    public void onCompleted() {}
                });
        out.onNext(first);
        for (int from = 0; from < value.length; from += pieces) {
            out.onNext(UploadRequest.newBuilder()
                    .setData(ByteString.copyFrom(value, from, Math.min(pieces, value.length - from)))
                    .build());
        }
        while (!result.isDone() && !((ClientCallStreamObserver<UploadRequest>) out).isReady()) {
            Thread.onSpinWait();
        }
        beforeEnd.run();
        out.onCompleted();
        return result;
    }

    /** Returns a trailer of a failed call. */
    static String trailer(StatusRuntimeException failure, String name) {
        Metadata trailers = failure.getTrailers();
        return trailers == null ? null : trailers.get(Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER));
    }

    @Override
    public void close() {
        connection.shutdownNow();
        try {
            connection.awaitTermination(10, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }
}
