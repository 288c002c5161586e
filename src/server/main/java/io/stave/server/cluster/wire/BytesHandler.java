package io.stave.server.cluster.wire;

import com.alipay.sofa.jraft.rpc.RpcContext;
import com.alipay.sofa.jraft.rpc.RpcProcessor;
import com.google.protobuf.ByteString;
import com.google.protobuf.BytesValue;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** Passes the requests that are plain bytes to a service. If that fails, the response is empty. */
record BytesHandler(Function<ByteString, CompletableFuture<ByteString>> service) implements RpcProcessor<BytesValue> {

    @Override
    public void handleRequest(RpcContext context, BytesValue request) {
        CompletableFuture<ByteString> reply;
        try {
            reply = service.apply(request.getValue());
        } catch (RuntimeException e) {
            reply = CompletableFuture.failedFuture(e);
        }
        var unused = reply.exceptionally(failure -> ByteString.EMPTY)
                .thenAccept(bytes -> context.sendResponse(BytesValue.of(bytes)));
    }

    @Override
    public String interest() {
        return BytesValue.class.getName();
    }
}
