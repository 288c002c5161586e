package io.stave.server.cluster.wire;

import com.alipay.sofa.jraft.util.Endpoint;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * The peers with which this node exchanges only {@link Control} requests, and why. A peer may have restarted with
 * another release whenever there is a new connection to it, so other requests then wait for a check.
 */
public final class Refusals {

    /** After this time the previous verdict applies. */
    private static final int CHECK_MILLIS = 1_000;

    private final Map<Endpoint, String> reasons = new ConcurrentHashMap<>();
    private volatile Function<Endpoint, CompletableFuture<?>> check = peer -> CompletableFuture.completedFuture(peer);

    /** Sets what checks a peer on each new connection. It is called on an event loop, and calls {@link #set}. */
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

    void check(Link link) {
        var unused = check.apply(link.to())
                .handle((result, failure) -> true)
                .completeOnTimeout(true, CHECK_MILLIS, TimeUnit.MILLISECONDS)
                .thenAccept(link.checked()::complete);
    }
}
