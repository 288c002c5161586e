package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.control.ClusterState.Joining;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * Tracks pending requests to join the cluster, and whether joining nodes and learners have caught up with the leader.
 */
final class JoinRequests {

    /** A joining node repeats its request about once per second. */
    private static final long REQUEST_TTL_NANOS = TimeUnit.SECONDS.toNanos(10);

    private static final int POLL_MILLIS = 20;

    /** A request, kept until the node has joined or stops asking. */
    private record Request(Joining joinRequest, long time, CompletableFuture<Boolean> done) {}

    /** A monotonic clock and scheduler. */
    interface Timer {
        long nanos();

        void after(int millis, Runnable task);
    }

    private final Function<PeerId, CompletableFuture<Boolean>> isUpToDate;
    private final Timer timer;
    private final Runnable changed;
    private final ConcurrentMap<PeerId, Request> requests = new ConcurrentHashMap<>();
    private final Set<PeerId> ready = ConcurrentHashMap.newKeySet();

    /** The nodes with a catch-up probe in flight. */
    private final Set<PeerId> probing = ConcurrentHashMap.newKeySet();

    /**
     * Creates a tracker.
     *
     * @param isUpToDate asks a node whether it has all acknowledged writes; false unless it confirms
     * @param changed called when a node asks to join or has caught up
     */
    JoinRequests(Function<PeerId, CompletableFuture<Boolean>> isUpToDate, Timer timer, Runnable changed) {
        this.isUpToDate = isUpToDate;
        this.timer = timer;
        this.changed = changed;
    }

    /**
     * Registers a join request. The node first receives all data, and then becomes a voter if it should be one.
     *
     * @return whether the node has caught up and no further change is pending; if not, it must ask again
     */
    CompletableFuture<Boolean> admit(PeerId node, Joining joinRequest) {
        Request request = new Request(joinRequest, timer.nanos(), new CompletableFuture<>());
        Request before = requests.put(node, request);
        if (before != null) {
            before.done.complete(false);
        }
        timer.after(0, changed);
        return request.done;
    }

    /** Cancels the request of a node that is being removed, which would otherwise be added again. */
    void cancel(PeerId node) {
        Request request = requests.remove(node);
        if (request != null) {
            request.done.complete(false);
        }
    }

    /** The requests that have not expired. */
    Map<PeerId, Joining> pending() {
        long now = timer.nanos();
        requests.values().removeIf(request -> now - request.time > REQUEST_TTL_NANOS);
        Map<PeerId, Joining> pending = new HashMap<>();
        requests.forEach((node, request) -> pending.put(node, request.joinRequest));
        return pending;
    }

    /** Completes the requests of the nodes that have joined. */
    void completeJoined(ClusterState state) {
        requests.forEach((node, request) -> {
            if (state.hasJoined(node) && requests.remove(node, request)) {
                request.done.complete(true);
            }
        });
    }

    /** The nodes that were up to date at their last probe. */
    Set<PeerId> ready() {
        return Set.copyOf(ready);
    }

    /** Probes whether the joining nodes and the learners have caught up. */
    void probe(Collection<PeerId> members, Collection<PeerId> voters) {
        ready.retainAll(members);
        members.stream()
                .filter(node -> requests.containsKey(node) || !voters.contains(node))
                .forEach(this::probe);
    }

    private void probe(PeerId node) {
        if (!probing.add(node)) {
            return; // A probe may take two seconds.
        }
        var unused = isUpToDate.apply(node).thenAccept(yes -> {
            probing.remove(node);
            if (yes && ready.add(node)) {
                timer.after(0, changed);
            } else if (!yes) {
                ready.remove(node);
                if (requests.containsKey(node)) { // A join request is waiting for it.
                    timer.after(POLL_MILLIS, () -> probe(node));
                }
            }
        });
    }

    /** Forgets which nodes have caught up, because this node is not the leader. */
    void reset() {
        ready.clear();
    }
}
