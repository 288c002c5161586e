package io.stave.server.cluster.wire;

import com.alipay.sofa.jraft.util.Endpoint;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * The peers that this node refuses to exchange Raft messages and data with, because their release is too old for the
 * cluster, and the reason for each. Only {@link ControlPlane} requests pass. A new connection may mean that the peer
 * has restarted with another release, so all other requests wait until it has been checked.
 */
public final class RefusedPeers {

    /** After this time the previous verdict applies. */
    private static final int CHECK_MILLIS = 1_000;

    private final Map<Endpoint, String> reasons = new ConcurrentHashMap<>();
    private volatile Function<Endpoint, CompletableFuture<?>> check = peer -> CompletableFuture.completedFuture(peer);

    /** Sets the check to run for each new connection. It runs on an event loop, and calls {@link #set}. */
    public void onConnect(Function<Endpoint, CompletableFuture<?>> next) {
        check = next;
    }

    /** Refuses a peer, or accepts it if the reason is empty. */
    public void set(Endpoint peer, String reason) {
        if (reason.isEmpty()) {
            reasons.remove(peer);
        } else {
            reasons.put(peer, reason);
        }
    }

    /** {@return why a peer is refused; empty if it is not} */
    public String reason(Endpoint peer) {
        return reasons.getOrDefault(peer, "");
    }

    boolean isEmpty() {
        return reasons.isEmpty();
    }

    void check(PeerLink link) {
        var unused = check.apply(link.to())
                .handle((result, failure) -> true)
                .completeOnTimeout(true, CHECK_MILLIS, TimeUnit.MILLISECONDS)
                .thenAccept(link.checked()::complete);
    }
}
