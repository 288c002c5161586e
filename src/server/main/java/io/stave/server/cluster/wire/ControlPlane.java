package io.stave.server.cluster.wire;

import com.alipay.sofa.jraft.rpc.RpcContext;
import com.alipay.sofa.jraft.rpc.RpcProcessor;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.Message;
import com.google.protobuf.Struct;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The control plane: requests between nodes that concern the cluster rather than its data. Each is a name and a set of
 * fields. Unknown fields are ignored and missing ones have a default, so that consecutive releases interoperate. The
 * classes named {@code *Protocol} declare the requests as {@link ControlRpc}s.
 */
public final class ControlPlane implements ControlClient, ControlServer, RpcProcessor<Struct> {

    /** The field that holds the request's name. */
    private static final String REQUEST = "request";

    /** The field that holds an error message. */
    private static final String ERROR = "error";

    /** The join request, which is the only one that needs no client certificate. */
    public static final String JOIN = "join";

    /** Peers recognize this text, so it must not change. */
    private static final String UNSUPPORTED = "this release does not support the request '";

    private static final int TIMEOUT_MILLIS = 5_000;

    private final PeerNetwork network;
    private final Map<String, Function<Struct, CompletableFuture<Struct>>> services = new ConcurrentHashMap<>();

    public ControlPlane(PeerNetwork network) {
        this.network = network;
    }

    public static String name(Struct request) {
        return Fields.text(request, REQUEST);
    }

    @Override
    public void serve(String name, Function<Struct, CompletableFuture<Struct>> service) {
        services.put(name, service);
    }

    @Override
    public CompletableFuture<Struct> ask(Endpoint node, String name, Struct fields) {
        Struct request =
                fields.toBuilder().putFields(REQUEST, Fields.value(name)).build();
        CompletableFuture<Struct> response = new CompletableFuture<>();
        var unused = network.link(node)
                .ready()
                .handle((up, broken) -> Optional.ofNullable(broken))
                .orTimeout(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
                .whenComplete((broken, late) -> {
                    if (late != null) {
                        response.completeExceptionally(unreachable(node, late));
                        return;
                    }
                    // A peer may be able to relay it. If none can, the direct connection's error is the more useful
                    // one.
                    network.call(node, request, TIMEOUT_MILLIS, (reply, failure) -> {
                        boolean isUndone = failure instanceof NotExecutedException;
                        complete(response, node, reply, isUndone ? broken.orElse(failure) : failure);
                    });
                });
        return response;
    }

    private static void complete(
            CompletableFuture<Struct> response, Endpoint node, @Nullable Message reply, @Nullable Throwable failure) {
        if (!(reply instanceof Struct known)) {
            response.completeExceptionally(
                    unreachable(node, failure == null ? new IllegalStateException("no response") : failure));
        } else if (known.containsFields(ERROR)) {
            response.completeExceptionally(new ServiceException(Reason.UNAVAILABLE, Fields.text(known, ERROR)));
        } else {
            response.complete(known);
        }
    }

    /** Fails all calls to an unresponsive node, so that their callers can try another. */
    public void disconnect(Endpoint node) {
        network.disconnect(node);
    }

    private static ServiceException unreachable(Endpoint node, Throwable failure) {
        return new ServiceException(
                Reason.UNAVAILABLE, node + " does not answer: " + ServiceException.describe(failure), failure);
    }

    @Override
    public void handleRequest(RpcContext context, Struct request) {
        CompletableFuture<Struct> response;
        try {
            Function<Struct, CompletableFuture<Struct>> service = services.get(name(request));
            response = service == null
                    ? CompletableFuture.completedFuture(error(UNSUPPORTED + name(request) + "'"))
                    : service.apply(request);
        } catch (RuntimeException e) {
            response = CompletableFuture.failedFuture(e);
        }
        var unused = response.exceptionally(e -> {
                    Throwable cause = ServiceException.cause(e);
                    return error(cause instanceof ServiceException ? String.valueOf(cause.getMessage()) : "" + cause);
                })
                .thenAccept(context::sendResponse);
    }

    /** Whether a request has failed because the peer's release does not have it. */
    public static boolean isUnsupported(Throwable failure) {
        return String.valueOf(ServiceException.cause(failure).getMessage()).startsWith(UNSUPPORTED);
    }

    private static Struct error(String message) {
        return Fields.of(ERROR, message);
    }

    @Override
    public String interest() {
        return Struct.class.getName();
    }
}
