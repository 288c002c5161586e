package io.stave.server.cluster.wire;

import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.Struct;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.util.concurrent.CompletableFuture;

/** Sends {@link ControlPlane} requests to peers and decodes their responses. */
public interface ControlClient {

    /** Sends a request. Fails with a {@link ServiceException}, which has no cause if the peer itself replied. */
    default <Q extends ControlMessage, R extends ControlMessage> CompletableFuture<R> ask(
            Endpoint node, ControlRpc<Q, R> rpc, Q request) {
        // Not thenApply, which would wrap the failure.
        CompletableFuture<R> response = new CompletableFuture<>();
        var unused = ask(node, rpc.name(), request.encode()).whenComplete((fields, failure) -> {
            if (failure != null) {
                response.completeExceptionally(failure);
                return;
            }
            try {
                response.complete(rpc.response().apply(fields));
            } catch (RuntimeException | OutOfMemoryError e) {
                response.completeExceptionally(new ServiceException(
                        Reason.UNAVAILABLE, "cannot decode the response of " + node + " to '" + rpc + "': " + e));
            }
        });
        return response;
    }

    /** Sends a request that is already encoded. */
    CompletableFuture<Struct> ask(Endpoint node, String name, Struct fields);
}
