package io.stave.server.cluster.handoff;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.group.Contact;
import io.stave.server.cluster.group.HandOffWatch;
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
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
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
 * Brings the writes that nodes have kept to the log, when that can be reached again. Those that came too late are
 * listed, until somebody decides about them.
 */
public final class HandOffDelivery implements AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final int SENT_TOGETHER = 1_000;

    /**
     * For so long a write waits for a leader, and is then sent anew. Meanwhile the time of the log stands still, and
     * what others write next would look older.
     */
    private static final int LEADER_MILLIS = 250;

    private static final long SETTLING_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** What waits is looked through again after nine times as long as that took, or this. */
    private static final long LONGEST_REST_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** What became of a write that was sent. */
    private record Sent(
            Item item, @Nullable Outcome outcome, @Nullable Throwable failure) {}

    private final PeerId self;
    private final NodeContext node;
    private final HandOffStore store;
    private final ShardSource shards;
    private final Others others;
    private final Router router;
    private final BooleanSupplier isMember;
    private final LogTimes times;

    private volatile boolean isSending;

    /** When what waits, which may be much while nobody takes it, is looked through again. */
    private volatile long next;

    private volatile String complaint = "";

    /** The other nodes that have not heard yet what this one has done with their writes; null if nobody has looked. */
    private volatile @Nullable Set<String> absent;

    private volatile boolean closed;

    /** Opens what is left from before; see {@link HandOffs}. */
    HandOffDelivery(
            PeerId self,
            NodeContext node,
            ShardSource shards,
            Others others,
            Router router,
            BooleanSupplier isMember,
            LogTimes times) {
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
                request -> CompletableFuture.completedFuture(new Rejected(store.refused(null, SENT_TOGETHER))));
        others.serve(HandOffProtocol.DECIDE, request -> decide(request.id(), request.apply()));
    }

    private long nanos() {
        return node.machine().nanos();
    }

    private void open() {
        try {
            if (node.machine().has(store.directory())) {
                store.open();
                var unused = forEach(store::waiting, item -> {
                    times.unsureUntil(item.write().taken());
                    return CompletableFuture.completedFuture(null);
                });
            }
        } catch (ServiceException e) {
            complain("writes that this node has kept for the cluster cannot be read: " + e.getMessage());
        }
    }

    /** Once, though it is tried again. */
    private void complain(String now) {
        if (!now.equals(complaint)) {
            complaint = now;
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
            throw new ServiceException(Reason.UNAVAILABLE, id + " has expired meanwhile, and can only be dropped");
        }
        CompletableFuture<?> done = apply
                ? router.execute(Transaction.of(late.write()), Consistency.QUORUM)
                : CompletableFuture.completedFuture(null);
        return done.thenApplyAsync(
                written -> {
                    finish(item);
                    return new Done(true);
                },
                node.workers());
    }

    /**
     * Sends what waits. To be called once a second.
     *
     * @param isTaking whether a write is being taken that may not be in the store yet
     */
    void watch(boolean isTaking) {
        long before = times.now() - 1;
        if (shards.home().contact().isInDoubt()) {
            next = nanos() + SETTLING_NANOS; // Who leads says first what time it is.
        }
        if (isTaking || isSending) {
            return;
        }
        boolean isEmpty = store.isRead() && store.waitingCount() == 0;
        if (isEmpty || !isMember.getAsBoolean()) {
            settle(isEmpty, before);
        }
        boolean hasWork = !isEmpty || store.refusedCount() + store.doneCount() > 0 && isOneBack();
        if (hasWork && isMember.getAsBoolean() && nanos() - next >= 0) {
            isSending = true;
            sendAll(before);
        }
    }

    private void settle(boolean isSettled, long before) {
        if (!store.isWhole() || !isMember.getAsBoolean() && store.waitingCount() > 0) {
            node.handOffs().settled(HandOffWatch.UNSETTLED);
        } else if (isSettled) {
            node.handOffs().settled(before);
        }
    }

    private void sendAll(long before) {
        long start = nanos();
        var unused = CompletableFuture.runAsync(this::openAgain, node.workers())
                .thenCompose(opened -> sendBehind(null, true))
                .thenCompose(isSettled -> {
                    if (closed) {
                        return CompletableFuture.completedFuture(null);
                    }
                    settle(isSettled, before);
                    return tellOthers();
                })
                .whenComplete((told, failure) -> {
                    if (failure != null && !closed) {
                        LOG.log(
                                Level.WARNING,
                                "writes that this node has kept for the cluster wait on: "
                                        + RemoteShard.refusal(failure).getMessage());
                    }
                    next = nanos() + Math.min(LONGEST_REST_NANOS, 9 * (nanos() - start));
                    isSending = false;
                });
    }

    private void openAgain() {
        if (!store.isRead()) {
            open();
        }
    }

    /** Sends what waits behind an item, some at a time; completes with whether none of this node's own wait on. */
    private CompletableFuture<Boolean> sendBehind(@Nullable Item last, boolean isSettled) {
        List<Item> page = closed ? List.of() : store.waiting(last, SENT_TOGETHER);
        return page.isEmpty()
                ? CompletableFuture.completedFuture(isSettled)
                : send(page)
                        .thenComposeAsync(
                                settled -> sendBehind(page.get(page.size() - 1), isSettled && settled), node.workers());
    }

    private CompletableFuture<Boolean> send(List<Item> page) {
        List<CompletableFuture<Sent>> sent = new ArrayList<>();
        boolean isSettled = true;
        for (Item item : page) {
            if (!isToBeSent(item)) {
                continue;
            }
            int shard = router.number(item.write().key());
            Contact contact = shards.shard(shard).contact();
            long time = shards.logTime(shard);
            if (contact.isLost() || contact.isInDoubt() || time == 0) {
                isSettled &= !isOwn(item);
            } else {
                sent.add(router.executeWithin(
                                LEADER_MILLIS, times.inLog(item, time).transaction())
                        .handle((outcome, failure) -> new Sent(item, outcome, failure)));
            }
        }
        boolean areAllSent = isSettled;
        return CompletableFuture.allOf(sent.toArray(CompletableFuture<?>[]::new))
                .thenComposeAsync(
                        all -> finish(sent.stream().map(CompletableFuture::join).toList(), areAllSent), node.workers());
    }

    private CompletableFuture<Boolean> finish(List<Sent> sent, boolean areAllSent) {
        List<Item> applied = new ArrayList<>();
        int refused = 0;
        boolean isSettled = areAllSent;
        for (Sent one : sent) {
            Result result = one.outcome == null ? null : one.outcome.result();
            ServiceException why = one.failure == null ? null : RemoteShard.refusal(one.failure);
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
                    "too late for the cluster: " + refused + " of the writes that this node had kept; 'stave cluster "
                            + "handoffs' lists them");
        }
        boolean are = isSettled;
        return forget(applied).thenApply(forgotten -> are);
    }

    private boolean isOwn(Item item) {
        return item.node().equals(self.toString());
    }

    /** Returns whether that matters: 1 or 0. */
    private int refuse(Item item, String why) {
        if (!isOwn(item)) {
            absent = null;
        }
        return store.refuse(item, why) ? 1 : 0;
    }

    /** Another node's are left to that one as long as it answers; it says when it has done with them. */
    private boolean isToBeSent(Item item) {
        if (isOwn(item)) {
            return true;
        }
        long settled = settledBy(item.node());
        if (settled >= item.write().taken()) {
            store.remove(item);
        }
        return settled == HandOffWatch.UNSETTLED;
    }

    /** Up to when a node has done with all writes that it has taken, if it answers. */
    private long settledBy(String name) {
        PeerId taker = PeerId.parsePeer(name);
        Long said = taker == null ? null : others.settled(taker);
        return said == null ? HandOffWatch.UNSETTLED : said;
    }

    private boolean isMember(String name) {
        return shards.home().member().members().stream()
                .anyMatch(member -> member.toString().equals(name));
    }

    private boolean isOneBack() {
        Set<String> known = absent;
        return known == null
                || known.stream().anyMatch(taker -> settledBy(taker) != HandOffWatch.UNSETTLED || !isMember(taker));
    }

    /**
     * Has other nodes hear what this one has done with their writes while they were away. What was not applied is
     * listed there alone then, and what somebody has decided about is not listed again.
     */
    private CompletableFuture<?> tellOthers() {
        if (!isOneBack()) {
            return CompletableFuture.completedFuture(null);
        }
        Set<String> takers = new HashSet<>();
        return forEach(store::refused, item -> {
                    boolean isTaken = !isOwn(item) && isMember(item.node());
                    return isTaken ? tell(item, false, takers) : CompletableFuture.completedFuture(null);
                })
                .thenCompose(told -> forEach(store::done, item -> {
                    if (isMember(item.node())) {
                        return tell(item, true, takers);
                    }
                    store.remove(item);
                    return CompletableFuture.completedFuture(null);
                }))
                .thenAccept(told -> absent = takers);
    }

    /** Does something with each item, one after the other. */
    private CompletableFuture<?> forEach(
            BiFunction<@Nullable Item, Integer, List<Item>> pages, Function<Item, CompletableFuture<?>> action) {
        return forEach(pages, null, action);
    }

    private CompletableFuture<?> forEach(
            BiFunction<@Nullable Item, Integer, List<Item>> pages,
            @Nullable Item last,
            Function<Item, CompletableFuture<?>> action) {
        List<Item> page = closed ? List.of() : pages.apply(last, SENT_TOGETHER);
        if (page.isEmpty()) {
            return CompletableFuture.completedFuture(null);
        }
        CompletableFuture<?> all =
                CompletableFuture.allOf(page.stream().map(action).toArray(CompletableFuture<?>[]::new));
        return all.thenComposeAsync(done -> forEach(pages, page.get(page.size() - 1), action), node.workers());
    }

    /** @param isDone whether the node that has taken a write may still list it */
    private CompletableFuture<?> tell(Item item, boolean isDone, Set<String> takers) {
        boolean answers = settledBy(item.node()) >= item.write().taken();
        return (answers && isDone ? forgets(item) : CompletableFuture.completedFuture(answers))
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

    /** Has the node that has taken a write not list it, if it does. */
    private CompletableFuture<Boolean> forgets(Item item) {
        PeerId taker = PeerId.parsePeer(item.node());
        Decision forget = new Decision(item.id(), false);
        return taker == null
                ? CompletableFuture.completedFuture(true)
                : others.ask(taker.getEndpoint(), HandOffProtocol.DECIDE, forget)
                        .handle((answer, failure) -> failure == null);
    }

    /** Not before this node's replicas have them, for somebody may read here what he has written. */
    private CompletableFuture<?> forget(List<Item> applied) {
        Set<Integer> numbers = new HashSet<>();
        applied.forEach(item -> numbers.add(router.number(item.write().key())));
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

    /** A write is in the log, or somebody has decided that it never will be. */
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
