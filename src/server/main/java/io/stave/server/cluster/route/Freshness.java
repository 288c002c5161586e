package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.group.ClusterClock;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.group.RaftMember;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.replica.Replica;
import io.stave.server.service.Attempt;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Checks whether a group's replicas, local or remote, have applied all acknowledged writes, and tracks the local
 * replica's lag.
 */
public final class Freshness {

    private static final int CONFIRM_TIMEOUT_SECONDS = 10;

    /** The combined error of the log's wall-clock offset and this node's clock. */
    private static final int MAX_CLOCK_ERROR_MILLIS = 500;

    /** A node that has not caught up for this long reports that it is not ready. It checks once per second. */
    private static final long STALE_NANOS = TimeUnit.SECONDS.toNanos(5);

    private static final long LAG_PROBE_WINDOW_NANOS = TimeUnit.MINUTES.toNanos(1);

    /** The time, in {@link NodeHost#nanos}, as of which a member was up to date. */
    private record CaughtUp(RaftMember member, long nanos) {}

    private final ShardClient client;
    private final NodeHost machine;
    private final ClusterClock clock;
    private final Supplier<RaftMember> member;

    /** When {@link #lag} was last called. */
    private volatile long asked;

    /** The last successful catch-up; null if there has been none. */
    private volatile @Nullable CaughtUp last;

    public Freshness(ShardClient client, NodeContext node, Supplier<RaftMember> member) {
        this.client = client;
        this.machine = node.machine();
        this.clock = node.clock();
        this.member = member;
        this.asked = machine.nanos();
    }

    /** Completes with the local replica once it has every write that was acknowledged before this call. */
    CompletableFuture<Attempt<Replica>> catchUp() {
        RaftMember here = member.get();
        long asked = machine.nanos();
        return here.upToDate().handle((replica, failure) -> {
            if (failure != null) {
                return Attempt.retry();
            }
            last = new CaughtUp(here, asked);
            return Attempt.done(replica);
        });
    }

    /** An upper bound on the local replica's staleness, in milliseconds. */
    public long lag() {
        asked = machine.nanos();
        RaftMember here = member.get();
        CaughtUp known = last;
        return known != null && known.member == here
                ? TimeUnit.NANOSECONDS.toMillis(machine.nanos() - known.nanos)
                : sinceLastEntry(here);
    }

    /** Uses the wall clock, because log time stands still while a node is down and while writes are slow. */
    private long sinceLastEntry(RaftMember here) {
        Replica replica = here.replica();
        long age = clock.millis() - replica.state().timeOfDay(replica.time()) + MAX_CLOCK_ERROR_MILLIS;
        return Math.max(age, here.lagMillis());
    }

    /** Whether this member has caught up at least once since it started. */
    boolean hasCaughtUp(RaftMember here) {
        CaughtUp known = last;
        return known != null && known.member == here;
    }

    /**
     * Refreshes the lag. Called periodically, since there may be no reads that do.
     *
     * @param always whether to check even if {@link #lag} has not been called recently
     */
    void checkLag(boolean always) {
        if (!always && machine.nanos() - asked > LAG_PROBE_WINDOW_NANOS) {
            return;
        }
        try {
            var unused = catchUp();
        } catch (ServiceException e) {
            // This node was removed or stopped.
        }
    }

    /** Whether the last catch-up is so long ago that this node should not be relied on. */
    boolean isStale() {
        CaughtUp known = last;
        return known != null && machine.nanos() - known.nanos > STALE_NANOS;
    }

    /**
     * Completes when all members have applied every write acknowledged before the call. Fails with
     * {@link Reason#OUTCOME_UNKNOWN} if one does not confirm that in time.
     */
    public CompletableFuture<@Nullable Void> awaitAllReplicas() {
        Map<PeerId, CompletableFuture<Boolean>> members;
        try {
            members = confirmations(CONFIRM_TIMEOUT_SECONDS * 1_000L);
        } catch (ServiceException e) {
            // This node has left the group since the write. Do not report MOVED, or the write would be sent again.
            return CompletableFuture.failedFuture(new ServiceException(
                    Reason.OUTCOME_UNKNOWN, "written, but not all replicas have confirmed it: " + e.getMessage()));
        }
        return CompletableFuture.allOf(members.values().toArray(CompletableFuture<?>[]::new))
                .thenApply(all -> {
                    String missing = members.entrySet().stream()
                            .filter(member -> !member.getValue().join())
                            .map(member -> member.getKey().getEndpoint().toString())
                            .collect(Collectors.joining(", "));
                    if (!missing.isEmpty()) {
                        throw new ServiceException(
                                Reason.OUTCOME_UNKNOWN, "written, but " + missing + " has not confirmed it");
                    }
                    return null;
                });
    }

    /**
     * Completes with the number of members that have every write acknowledged before the call, as soon as
     * {@code wanted} do, all have finished, or the timeout passes.
     */
    CompletableFuture<Integer> confirmed(int wanted, long millis) {
        Map<PeerId, CompletableFuture<Boolean>> members = confirmations(millis);
        AtomicInteger count = new AtomicInteger();
        CompletableFuture<Integer> enough = new CompletableFuture<>();
        for (CompletableFuture<Boolean> confirmation : members.values()) {
            var unused = confirmation.thenAccept(has -> {
                if (has && count.incrementAndGet() >= wanted) {
                    enough.complete(count.get());
                }
            });
        }
        Runnable end = () -> enough.complete(count.get());
        var unused = CompletableFuture.allOf(members.values().toArray(CompletableFuture<?>[]::new))
                .thenRun(end);
        machine.schedule(millis, end);
        return enough;
    }

    /** Polls each member until it has every write acknowledged before the call; false on timeout. */
    private Map<PeerId, CompletableFuture<Boolean>> confirmations(long millis) {
        RaftMember here = member.get();
        Deadline deadline = Deadline.in(millis, machine);
        Map<PeerId, CompletableFuture<Boolean>> members = new HashMap<>();
        for (PeerId peer : here.members()) {
            Supplier<CompletableFuture<Attempt<PeerId>>> call = peer.equals(here.self())
                    ? () -> catchUp().thenApply(result -> result.map(replica -> peer))
                    : () -> client.isUpToDate(peer).thenApply(is -> is ? Attempt.done(peer) : Attempt.retry());
            members.put(
                    peer,
                    Retry.until(deadline, call, () -> new ServiceException(Reason.OUTCOME_UNKNOWN, "timed out"))
                            .handle((reply, failure) -> failure == null));
        }
        return members;
    }
}
