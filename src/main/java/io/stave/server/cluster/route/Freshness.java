package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.group.ClusterClock;
import io.stave.server.cluster.group.Member;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.machine.Machine;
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

/** Whether the replicas of a group have all that was acknowledged: the one on this node, and those of the others. */
public final class Freshness {

    private static final int PATIENCE_SECONDS = 10;

    /** By so much the time of day may be wrong that the log's time stands for, and this node's own. */
    private static final int TIME_OF_DAY_DIFFERS_MILLIS = 500;

    /** After so long without all that was acknowledged a node says that it is not ready: it asks once a second. */
    private static final long UNREADABLE_NANOS = TimeUnit.SECONDS.toNanos(5);

    private static final long LAG_WANTED_NANOS = TimeUnit.MINUTES.toNanos(1);

    /** Then this part of the node was up to date, as {@link Machine#nanos} has it. */
    private record Current(Member member, long nanos) {}

    private final ShardClient client;
    private final Machine machine;
    private final ClusterClock clock;
    private final Supplier<Member> member;

    /** When somebody last wanted to know {@link #lag}. */
    private volatile long asked;

    /** When this node last had all that was acknowledged; null if nobody knows. */
    private volatile @Nullable Current last;

    /**
     * Creates it.
     *
     * @param client asks other nodes about the group
     * @param node what all groups on this node share
     * @param member this node's part of the group
     */
    public Freshness(ShardClient client, NodeContext node, Supplier<Member> member) {
        this.client = client;
        this.machine = node.machine();
        this.clock = node.clock();
        this.member = member;
        this.asked = machine.nanos();
    }

    /** Completes with the local replica once it has every write that was acknowledged before this call. */
    CompletableFuture<Attempt<Replica>> catchUp() {
        Member here = member.get();
        long asked = machine.nanos();
        return here.upToDate().handle((replica, failure) -> {
            if (failure != null) {
                return Attempt.retry();
            }
            last = new Current(here, asked);
            return Attempt.done(replica);
        });
    }

    /** For how many milliseconds this node may have missed writes. */
    public long lag() {
        asked = machine.nanos();
        Member here = member.get();
        Current known = last;
        return known != null && known.member == here
                ? TimeUnit.NANOSECONDS.toMillis(machine.nanos() - known.nanos)
                : sinceLastEntry(here);
    }

    /** By the time of day, for the log's own time stands still while a node is off, and while writes take long. */
    private long sinceLastEntry(Member here) {
        Replica replica = here.replica();
        long age = clock.millis() - replica.state().timeOfDay(replica.time()) + TIME_OF_DAY_DIFFERS_MILLIS;
        return Math.max(age, here.behindMillis());
    }

    /** Whether this node's part has had all that was acknowledged, at any time since it was started. */
    boolean hasBeenCurrent(Member here) {
        Current known = last;
        return known != null && known.member == here;
    }

    /**
     * Asks whether something is missing; to be called now and then, for nobody else may ask.
     *
     * @param always whether to ask though nobody has wanted to know {@link #lag} lately
     */
    void checkLag(boolean always) {
        if (!always && machine.nanos() - asked > LAG_WANTED_NANOS) {
            return;
        }
        try {
            var unused = catchUp();
        } catch (ServiceException e) {
            // This node was removed or stopped, and answers nobody.
        }
    }

    /** Whether this node has not had all that was acknowledged for so long that it should not be relied on. */
    boolean isOld() {
        Current known = last;
        return known != null && machine.nanos() - known.nanos > UNREADABLE_NANOS;
    }

    /**
     * Completes when all members have what was acknowledged before the call; fails with {@link Reason#OUTCOME_UNKNOWN}
     * if one does not say so in time.
     */
    public CompletableFuture<@Nullable Void> everywhere() {
        Map<PeerId, CompletableFuture<Boolean>> members;
        try {
            members = confirmations(PATIENCE_SECONDS * 1_000L);
        } catch (ServiceException e) {
            // This node has left the group since the write, which must not look as if it had to be sent to another.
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
     * Completes with how many members have what was acknowledged before the call: when there are as many as wanted, or
     * no more can come, or the time is up.
     */
    CompletableFuture<Integer> confirmed(int wanted, long millis) {
        Map<PeerId, CompletableFuture<Boolean>> members = confirmations(millis);
        AtomicInteger count = new AtomicInteger();
        CompletableFuture<Integer> enough = new CompletableFuture<>();
        members.values()
                .forEach(member -> member.thenAccept(has -> {
                    if (has && count.incrementAndGet() >= wanted) {
                        enough.complete(count.get());
                    }
                }));
        Runnable end = () -> enough.complete(count.get());
        var unused = CompletableFuture.allOf(members.values().toArray(CompletableFuture<?>[]::new))
                .thenRun(end);
        machine.after(millis, end);
        return enough;
    }

    /** Asks each member, until it has all that was acknowledged before the call; false if the time is up before. */
    private Map<PeerId, CompletableFuture<Boolean>> confirmations(long millis) {
        Member here = member.get();
        Deadline deadline = Deadline.in(millis, machine);
        Map<PeerId, CompletableFuture<Boolean>> members = new HashMap<>();
        for (PeerId peer : here.members()) {
            Supplier<CompletableFuture<Attempt<PeerId>>> question = peer.equals(here.self())
                    ? () -> catchUp().thenApply(result -> result.map(replica -> peer))
                    : () -> client.isUpToDate(peer).thenApply(is -> is ? Attempt.done(peer) : Attempt.retry());
            members.put(
                    peer,
                    Retry.until(deadline, question, () -> new ServiceException(Reason.OUTCOME_UNKNOWN, "not in time"))
                            .handle((reply, failure) -> failure == null));
        }
        return members;
    }
}
