package io.stave.server.cluster.handoff;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.group.GroupReachability;
import io.stave.server.cluster.group.HandOffTracker;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.handoff.HandOffProtocol.Decision;
import io.stave.server.cluster.handoff.HandOffProtocol.Rejected;
import io.stave.server.cluster.node.HandOffStore;
import io.stave.server.cluster.node.HandOffStore.Item;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.RemoteShard;
import io.stave.server.cluster.route.Router;
import io.stave.server.cluster.route.ShardSource;
import io.stave.server.cluster.wire.ControlMessage.Done;
import io.stave.server.service.Command;
import io.stave.server.service.HandOff;
import io.stave.server.service.HandOff.Refusal;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Delivers hand-offs (writes that this node accepted while it could not reach the leader) once the leader is reachable
 * again. Those that it rejects, for example because the key has a newer write, are kept until an operator applies or
 * drops them.
 */
public final class HandOffDelivery implements AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final int PAGE_SIZE = 1_000;

    /**
     * How long a delivery waits for a leader before it is rebuilt and resent. Log time stands still meanwhile, so later
     * writes by others would look older.
     */
    private static final int LEADER_TIMEOUT_MILLIS = 250;

    private static final long SETTLING_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** Caps the delay between scans of the pending items, which is nine times the duration of the last scan. */
    private static final long MAX_SCAN_DELAY_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** The result of one delivery. */
    private record Sent(
            Item item, @Nullable Outcome outcome, @Nullable Throwable failure) {}

    private final PeerId self;
    private final NodeContext node;
    private final HandOffStore store;
    private final ShardSource shards;
    private final HandOffPeers others;
    private final Router router;
    private final BooleanSupplier isMember;
    private final HandOffClock times;

    private volatile boolean isSending;

    /** When to scan the pending items again. There may be many while the leader is unreachable. */
    private volatile long next;

    private volatile String lastError = "";

    /** The peers that have not yet been told what this node did with their hand-offs; null if unknown. */
    private volatile @Nullable Set<String> absent;

    private volatile boolean closed;

    /** Opens any hand-offs left from before the restart; see {@link HandOffService}. */
    HandOffDelivery(
            PeerId self,
            NodeContext node,
            ShardSource shards,
            HandOffPeers others,
            Router router,
            BooleanSupplier isMember,
            HandOffClock times) {
        this.self = self;
        this.node = node;
        this.store = node.handOffs().store();
        this.shards = shards;
        this.others = others;
        this.router = router;
        this.isMember = isMember;
        this.times = times;
        this.next = nanos();
        open();
        others.serve(
                HandOffProtocol.LIST,
                request -> CompletableFuture.completedFuture(new Rejected(store.refused(null, PAGE_SIZE))));
        others.serve(HandOffProtocol.DECIDE, request -> decide(request.id(), request.apply()));
    }

    private long nanos() {
        return node.machine().nanos();
    }

    private void open() {
        try {
            if (node.machine().exists(store.directory())) {
                store.open();
                var unused = forEach(store::waiting, item -> {
                    times.unsureUntil(item.write().taken());
                    return CompletableFuture.completedFuture(null);
                });
            }
        } catch (ServiceException e) {
            logOnce("cannot read the writes queued for the leader (hand-offs): " + e.getMessage());
        }
    }

    /** Logs an error once, although the operation is retried. */
    private void logOnce(String now) {
        if (!now.equals(lastError)) {
            lastError = now;
            LOG.log(Level.ERROR, now);
        }
    }

    /** Applies a rejected hand-off over the key's current value, or drops it. */
    private CompletableFuture<Done> decide(String id, boolean apply) {
        Item item = store.refused(id);
        if (item == null) {
            return CompletableFuture.completedFuture(new Done(false));
        }
        HandOff late = item.write();
        if (apply
                && late.write() instanceof Command.Put
                && late.value(node.clock().millis()) == null) {
            throw new ServiceException(Reason.UNAVAILABLE, id + " has expired and can only be dropped");
        }
        CompletableFuture<?> done = apply
                ? router.execute(ServiceTransaction.of(late.write()), Consistency.QUORUM)
                : CompletableFuture.completedFuture(null);
        return done.thenApplyAsync(
                written -> {
                    finish(item);
                    return new Done(true);
                },
                node.workers());
    }

    /**
     * Delivers pending hand-offs. Called once per second.
     *
     * @param isTaking whether a hand-off is being accepted and may not be in the store yet
     */
    void tick(boolean isTaking) {
        long before = times.now() - 1;
        if (shards.home().contact().isInDoubt()) {
            next = nanos() + SETTLING_NANOS; // Give the leader time to report its log time first.
        }
        if (isTaking || isSending) {
            return;
        }
        boolean isEmpty = store.isLoaded() && store.waitingCount() == 0;
        if (isEmpty || !isMember.getAsBoolean()) {
            settle(isEmpty, before);
        }
        boolean hasWork = !isEmpty || (store.refusedCount() + store.doneCount() > 0 && hasAbsentNodeReturned());
        if (hasWork && isMember.getAsBoolean() && nanos() - next >= 0) {
            isSending = true;
            sendAll(before);
        }
    }

    private void settle(boolean isSettled, long before) {
        if (!store.isIntact() || (!isMember.getAsBoolean() && store.waitingCount() > 0)) {
            node.handOffs().settled(HandOffTracker.UNSETTLED);
        } else if (isSettled) {
            node.handOffs().settled(before);
        }
    }

    private void sendAll(long before) {
        long start = nanos();
        var unused = CompletableFuture.runAsync(this::retryOpen, node.workers())
                .thenCompose(opened -> sendAfter(null, true))
                .thenCompose(isSettled -> {
                    if (closed) {
                        return CompletableFuture.completedFuture(null);
                    }
                    settle(isSettled, before);
                    return notifyOriginators();
                })
                .whenComplete((told, failure) -> {
                    if (failure != null && !closed) {
                        LOG.log(
                                Level.WARNING,
                                "writes queued for the leader (hand-offs) are not delivered yet: "
                                        + RemoteShard.toServiceException(failure)
                                                .getMessage());
                    }
                    next = nanos() + Math.min(MAX_SCAN_DELAY_NANOS, 9 * (nanos() - start));
                    isSending = false;
                });
    }

    private void retryOpen() {
        if (!store.isLoaded()) {
            open();
        }
    }

    /**
     * Delivers the items after {@code last}, page by page. Completes with whether all of this node's own were settled.
     */
    private CompletableFuture<Boolean> sendAfter(@Nullable Item last, boolean isSettled) {
        List<Item> page = closed ? List.of() : store.waiting(last, PAGE_SIZE);
        return page.isEmpty()
                ? CompletableFuture.completedFuture(isSettled)
                : send(page)
                        .thenComposeAsync(
                                settled -> sendAfter(page.get(page.size() - 1), isSettled && settled), node.workers());
    }

    private CompletableFuture<Boolean> send(List<Item> page) {
        List<CompletableFuture<Sent>> sent = new ArrayList<>();
        boolean isSettled = true;
        for (Item item : page) {
            if (!isToBeSent(item)) {
                continue;
            }
            int shard = router.shardNumber(item.write().key());
            GroupReachability contact = shards.shard(shard).contact();
            boolean awaitsReport = times.awaitsReport(item, reportedAt(shard)); // before the time that it vouches for
            long time = shards.logTime(shard);
            if (contact.isLost() || contact.isInDoubt() || time == 0 || awaitsReport) {
                isSettled &= !isOwn(item);
            } else {
                sent.add(router.executeWithin(
                                LEADER_TIMEOUT_MILLIS,
                                times.toShardTime(item, time).transaction())
                        .handle((outcome, failure) -> new Sent(item, outcome, failure)));
            }
        }
        boolean areAllSent = isSettled;
        return CompletableFuture.allOf(sent.toArray(CompletableFuture<?>[]::new))
                .thenComposeAsync(
                        all -> finish(sent.stream().map(CompletableFuture::join).toList(), areAllSent), node.workers());
    }

    /**
     * The older of the last reports from the leaders of the home group and of a shard. The time of a remote shard is
     * never estimated, so it cannot be too high.
     */
    private long reportedAt(int shard) {
        long home = shards.home().context().clock().reportedAt();
        LocalShard local = shards.local(shard);
        return local == null || !local.isMember()
                ? home
                : Math.min(home, local.context().clock().reportedAt());
    }

    private CompletableFuture<Boolean> finish(List<Sent> sent, boolean areAllSent) {
        List<Item> applied = new ArrayList<>();
        int refused = 0;
        boolean isSettled = areAllSent;
        for (Sent one : sent) {
            Result result = one.outcome == null ? null : one.outcome.result();
            ServiceException why = one.failure == null ? null : RemoteShard.toServiceException(one.failure);
            if (result != null && result.done()) {
                applied.add(one.item);
            } else if (result != null) {
                refused += refuse(one.item, Refusal.reason(result.number()));
            } else if (why != null && why.reason() == Reason.QUOTA_EXCEEDED) {
                refused += refuse(one.item, String.valueOf(why.getMessage()));
            } else {
                isSettled &= !isOwn(one.item);
            }
        }
        if (refused > 0) {
            LOG.log(
                    Level.WARNING,
                    refused
                            + " of the writes that this node queued while the leader was unreachable were rejected as too late; 'stave cluster handoffs' lists them");
        }
        boolean are = isSettled;
        return finishOnceApplied(applied).thenApply(forgotten -> are);
    }

    private boolean isOwn(Item item) {
        return item.node().equals(self.toString());
    }

    /** Marks an item as rejected. Returns 1, or 0 if a newer one has replaced it. */
    private int refuse(Item item, String why) {
        if (!isOwn(item)) {
            absent = null;
        }
        return store.refuse(item, why) ? 1 : 0;
    }

    /**
     * A copy is left to its originating node as long as that responds, and dropped once it reports the item as settled.
     */
    private boolean isToBeSent(Item item) {
        if (isOwn(item)) {
            return true;
        }
        long settled = settledBy(item.node());
        if (settled >= item.write().taken()) {
            store.remove(item);
        }
        return settled == HandOffTracker.UNSETTLED;
    }

    /** The time up to which a peer has settled all its hand-offs, if it responds. */
    private long settledBy(String name) {
        PeerId taker = PeerId.parsePeer(name);
        Long report = taker == null ? null : others.settled(taker);
        return report == null ? HandOffTracker.UNSETTLED : report;
    }

    private boolean isMember(String name) {
        return shards.home().member().members().stream()
                .anyMatch(member -> member.toString().equals(name));
    }

    private boolean hasAbsentNodeReturned() {
        Set<String> known = absent;
        return known == null
                || known.stream().anyMatch(taker -> settledBy(taker) != HandOffTracker.UNSETTLED || !isMember(taker));
    }

    /**
     * Reconciles with peers whose hand-offs this node handled while they were down. Afterwards a rejected item is
     * listed only on its originating node, and a resolved one is not listed again.
     */
    private CompletableFuture<?> notifyOriginators() {
        if (!hasAbsentNodeReturned()) {
            return CompletableFuture.completedFuture(null);
        }
        Set<String> takers = new HashSet<>();
        return forEach(store::refused, item -> {
                    boolean isTaken = !isOwn(item) && isMember(item.node());
                    return isTaken ? notifyOriginator(item, false, takers) : CompletableFuture.completedFuture(null);
                })
                .thenCompose(told -> forEach(store::done, item -> {
                    if (isMember(item.node())) {
                        return notifyOriginator(item, true, takers);
                    }
                    store.remove(item);
                    return CompletableFuture.completedFuture(null);
                }))
                .thenAccept(told -> absent = takers);
    }

    /** Runs an action on every item, page by page. */
    private CompletableFuture<?> forEach(
            BiFunction<@Nullable Item, Integer, List<Item>> pages, Function<Item, CompletableFuture<?>> action) {
        return forEach(pages, null, action);
    }

    private CompletableFuture<?> forEach(
            BiFunction<@Nullable Item, Integer, List<Item>> pages,
            @Nullable Item last,
            Function<Item, CompletableFuture<?>> action) {
        List<Item> page = closed ? List.of() : pages.apply(last, PAGE_SIZE);
        if (page.isEmpty()) {
            return CompletableFuture.completedFuture(null);
        }
        CompletableFuture<?> all =
                CompletableFuture.allOf(page.stream().map(action).toArray(CompletableFuture<?>[]::new));
        return all.thenComposeAsync(done -> forEach(pages, page.get(page.size() - 1), action), node.workers());
    }

    /**
     * Drops the local record of an item once its originating node has settled it.
     *
     * @param isDone whether it is resolved, so that the originating node must stop listing it
     */
    private CompletableFuture<?> notifyOriginator(Item item, boolean isDone, Set<String> takers) {
        boolean originatorSettled = settledBy(item.node()) >= item.write().taken();
        return (originatorSettled && isDone
                        ? dropAtOriginator(item)
                        : CompletableFuture.completedFuture(originatorSettled))
                .thenAcceptAsync(
                        hears -> {
                            if (hears) {
                                store.remove(item);
                            } else {
                                synchronized (takers) {
                                    boolean unused = takers.add(item.node());
                                }
                            }
                        },
                        node.workers());
    }

    /** Tells the originating node to drop an item, if it still lists it. */
    private CompletableFuture<Boolean> dropAtOriginator(Item item) {
        PeerId taker = PeerId.parsePeer(item.node());
        Decision forget = new Decision(item.id(), false);
        return taker == null
                ? CompletableFuture.completedFuture(true)
                : others.ask(taker.getEndpoint(), HandOffProtocol.DECIDE, forget)
                        .handle((response, failure) -> failure == null);
    }

    /** Waits until the local replicas have applied the items, to preserve read-your-writes on this node. */
    private CompletableFuture<?> finishOnceApplied(List<Item> applied) {
        Set<Integer> numbers = new HashSet<>();
        applied.forEach(item -> numbers.add(router.shardNumber(item.write().key())));
        List<CompletableFuture<?>> here = new ArrayList<>();
        for (int number : numbers) {
            LocalShard shard = shards.local(number);
            if (shard != null && shard.isMember()) {
                here.add(shard.upToDate().handle((replica, failure) -> true));
            }
        }
        return CompletableFuture.allOf(here.toArray(CompletableFuture<?>[]::new))
                .thenRunAsync(() -> applied.forEach(this::finish), node.workers());
    }

    /** Called when an item is in the log, or an operator has dropped it. */
    private void finish(Item item) {
        if (isOwn(item)) {
            store.remove(item);
        } else {
            store.finish(item);
            absent = null;
        }
    }

    @Override
    public void close() {
        closed = true;
    }
}
