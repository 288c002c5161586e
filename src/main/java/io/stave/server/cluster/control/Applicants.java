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

/** Nodes that ask to be taken in, and whether they and others that do not vote have all data by now. */
final class Applicants {

    /** A node that wants to be taken in asks about once a second. */
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(10);

    private static final int PAUSE_MILLIS = 20;

    /** A node that asks, until it is in, or has not asked for a while. */
    private record Request(Joining wish, long time, CompletableFuture<Boolean> done) {}

    /** What time it is, and who does something later. */
    interface Timer {
        long nanos();

        void after(int millis, Runnable task);
    }

    private final Function<PeerId, CompletableFuture<Boolean>> isUpToDate;
    private final Timer timer;
    private final Runnable changed;
    private final ConcurrentMap<PeerId, Request> requests = new ConcurrentHashMap<>();
    private final Set<PeerId> ready = ConcurrentHashMap.newKeySet();

    /** Those that are being asked whether they have all data. */
    private final Set<PeerId> asked = ConcurrentHashMap.newKeySet();

    /**
     * Creates it.
     *
     * @param isUpToDate asks a node whether it has all that was acknowledged; completes with false if it does not say
     *     so
     * @param changed is called when another node asks to be taken in, or has all data
     */
    Applicants(Function<PeerId, CompletableFuture<Boolean>> isUpToDate, Timer timer, Runnable changed) {
        this.isUpToDate = isUpToDate;
        this.timer = timer;
        this.changed = changed;
    }

    /**
     * Has a node in, which gets all data and then votes if it is to do so.
     *
     * @return whether it has the data, and all is done that can be done; if it is not so soon, this is to be asked
     *     again
     */
    CompletableFuture<Boolean> admit(PeerId node, Joining wish) {
        Request request = new Request(wish, timer.nanos(), new CompletableFuture<>());
        Request before = requests.put(node, request);
        if (before != null) {
            before.done.complete(false);
        }
        timer.after(0, changed);
        return request.done;
    }

    /** Forgets what a node wants that is being removed: else it would be taken in again. */
    void giveUp(PeerId node) {
        Request request = requests.remove(node);
        if (request != null) {
            request.done.complete(false);
        }
    }

    /** What those want that have asked lately. */
    Map<PeerId, Joining> wishes() {
        long now = timer.nanos();
        requests.values().removeIf(request -> now - request.time > PATIENCE_NANOS);
        Map<PeerId, Joining> wishes = new HashMap<>();
        requests.forEach((node, request) -> wishes.put(node, request.wish));
        return wishes;
    }

    /** Answers those that are in. */
    void answer(ClusterState state) {
        requests.forEach((node, request) -> {
            if (state.isIn(node) && requests.remove(node, request)) {
                request.done.complete(true);
            }
        });
    }

    /** The nodes that had all data when they were asked last. */
    Set<PeerId> ready() {
        return Set.copyOf(ready);
    }

    /** Asks the members for whom that matters whether they have all data. */
    void ask(Collection<PeerId> members, Collection<PeerId> voters) {
        ready.retainAll(members);
        members.stream()
                .filter(node -> requests.containsKey(node) || !voters.contains(node))
                .forEach(this::ask);
    }

    private void ask(PeerId node) {
        if (!asked.add(node)) {
            return; // It may take two seconds to find out.
        }
        var unused = isUpToDate.apply(node).thenAccept(yes -> {
            asked.remove(node);
            if (yes && ready.add(node)) {
                timer.after(0, changed);
            } else if (!yes) {
                ready.remove(node);
                if (requests.containsKey(node)) { // Somebody waits for it.
                    timer.after(PAUSE_MILLIS, () -> ask(node));
                }
            }
        });
    }

    /** Forgets who has all data, for another node leads. */
    void forget() {
        ready.clear();
    }
}
