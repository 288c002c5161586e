package io.stave.server.cluster.wire;

import com.google.protobuf.Struct;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** Dispatches incoming {@link ControlPlane} requests to their registered handlers. */
public interface ControlServer {

    /** Registers a handler. It runs on a thread that may wait for the disk, but not for other nodes. */
    default <Q extends ControlMessage, R extends ControlMessage> void serve(
            ControlRpc<Q, R> rpc, Function<Q, CompletableFuture<R>> handler) {
        serve(rpc.name(), fields -> handler.apply(rpc.request().apply(fields)).thenApply(ControlMessage::encode));
    }

    /** Registers a handler of encoded requests. */
    void serve(String name, Function<Struct, CompletableFuture<Struct>> handler);
}
