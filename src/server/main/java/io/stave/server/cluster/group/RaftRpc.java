package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.ReplicatorGroup;
import com.alipay.sofa.jraft.error.InvokeTimeoutException;
import com.alipay.sofa.jraft.error.RemotingException;
import com.alipay.sofa.jraft.option.RpcOptions;
import com.alipay.sofa.jraft.rpc.InvokeCallback;
import com.alipay.sofa.jraft.rpc.InvokeContext;
import com.alipay.sofa.jraft.rpc.RaftRpcFactory;
import com.alipay.sofa.jraft.rpc.RpcClient;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.GetFileResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.RpcServer;
import com.alipay.sofa.jraft.util.Endpoint;
import com.alipay.sofa.jraft.util.SPI;
import com.google.protobuf.Message;
import io.stave.server.cluster.wire.PeerNetwork;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Routes JRaft's messages through a {@link PeerNetwork}. JRaft finds this class through {@code META-INF/services} and
 * prefers it to its default transport, which is neither encrypted nor on the class path.
 */
@SPI(priority = 100)
public final class RaftRpc implements RaftRpcFactory {

    /** Called by JRaft. */
    public RaftRpc() {}

    @Override
    public void registerProtobufSerializer(String name, Object... arguments) {
        // RpcFrame has a fixed list of message types.
    }

    @Override
    public RpcClient createRpcClient(@Nullable ConfigHelper<RpcClient> helper) {
        RpcClient client = new Client();
        if (helper != null) {
            helper.config(client);
        }
        return client;
    }

    @Override
    public RpcServer createRpcServer(Endpoint at, @Nullable ConfigHelper<RpcServer> helper) {
        throw new UnsupportedOperationException("the RPC server requires the node's certificates");
    }

    /** The RPC client of one JRaft node. It gets the network from the node's options. */
    private static final class Client implements RpcClient {

        private @Nullable RaftNodeOptions options;
        private @Nullable Consumer<Endpoint> listener;

        private RaftNodeOptions options() {
            if (options == null) {
                throw new IllegalStateException("the node has no network yet");
            }
            return options;
        }

        private PeerNetwork network() {
            return options().network();
        }

        @Override
        public void registerConnectEventListener(ReplicatorGroup group) {
            listener = to -> options().membersAt(to).forEach(member -> group.checkReplicator(member, true));
        }

        @Override
        public boolean init(RpcOptions given) {
            options = (RaftNodeOptions) given;
            if (listener != null) {
                network().addListener(listener);
            }
            return true;
        }

        @Override
        public void shutdown() {
            if (listener != null) {
                network().removeListener(listener);
            }
        }

        @Override
        public boolean checkConnection(Endpoint to) {
            return network().reaches(to);
        }

        @Override
        public boolean checkConnection(Endpoint to, boolean create) {
            return checkConnection(to);
        }

        @Override
        public void closeConnection(Endpoint to) {
            // The connection is shared.
        }

        @Override
        public Object invokeSync(Endpoint to, Object request, @Nullable InvokeContext context, long millis)
                throws InterruptedException, RemotingException {
            CompletableFuture<Message> future = new CompletableFuture<>();
            try {
                Object unused = network()
                        .link(to)
                        .ready()
                        .handle((up, broken) -> to) // A peer may be able to relay the call.
                        .get(millis, TimeUnit.MILLISECONDS);
                network().call(to, (Message) request, millis, (response, failure) -> {
                    if (response != null) {
                        future.complete(response);
                    } else {
                        future.completeExceptionally(new RemotingException(failure));
                    }
                });
                return future.get();
            } catch (TimeoutException e) {
                throw new InvokeTimeoutException("no connection to " + to + " in " + millis + " ms", e);
            } catch (ExecutionException e) {
                throw new RemotingException(e.getCause());
            }
        }

        @Override
        public void invokeAsync(
                Endpoint to, Object request, @Nullable InvokeContext context, InvokeCallback callback, long millis) {
            if (request instanceof RequestVoteRequest && !network().isIntroduced(to)) {
                callback.complete(
                        null,
                        new RemotingException("not exchanging votes with " + to
                                + " until it confirms that this node has lost no state"));
                return;
            }
            if (request instanceof AppendEntriesRequest append && options().isAbandoned(append.getPeerId())) {
                Executor later = Objects.requireNonNullElse(
                        callback.executor(), network().workers());
                // JRaft holds the replicator's lock during this call.
                later.execute(() -> callback.complete(null, new RemotingException(to + " did not catch up in time")));
                return;
            }
            Executor executor = callback.executor();
            network().call(to, (Message) request, millis, (response, failure) -> {
                if (response instanceof GetFileResponse piece) {
                    options().received(piece.getData().size());
                }
                try {
                    if (executor != null) {
                        executor.execute(() -> callback.complete(response, failure));
                        return;
                    }
                } catch (RejectedExecutionException e) {
                    // The node is shutting down.
                }
                callback.complete(response, failure);
            });
        }
    }
}
