package io.stave.server.cluster.handoff;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.group.GroupReachability;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.handoff.HandOffProtocol.Copy;
import io.stave.server.cluster.handoff.HandOffProtocol.Kept;
import io.stave.server.cluster.node.HandOffStore;
import io.stave.server.cluster.node.HandOffStore.Item;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.RemoteShard;
import io.stave.server.cluster.route.Router;
import io.stave.server.cluster.route.ShardSource;
import io.stave.server.service.Command;
import io.stave.server.service.ExpiryTimeBase;
import io.stave.server.service.HandOff;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Accepts plain puts and deletes at {@link Consistency#ONE} while the leader is unreachable, like hinted handoff in
 * Cassandra. Each write goes to the local disk and, if a peer responds, to that peer's. {@link HandOffDelivery}
 * delivers it to the log later.
 */
public final class HandOffService implements AutoCloseable {

    private static final int COPY_TIMEOUT_MILLIS = 1_000;

    private final PeerId self;
    private final NodeContext node;
    private final HandOffStore store;
    private final ShardSource shards;
    private final HandOffPeers others;
    private final Router router;
    private final BooleanSupplier isMember;

    /** The number of writes being accepted that may not be in the store yet. */
    private final AtomicInteger inFlight = new AtomicInteger();

    private final HandOffClock times;
    private final HandOffDelivery delivery;
    private final SupersededHandOffs superseded;

    /**
     * Opens any hand-offs left from before the restart.
     *
     * @param isMember whether this node is a member and its data can be trusted
     */
    public HandOffService(
            PeerId self,
            NodeContext node,
            ShardSource shards,
            HandOffPeers others,
            Router router,
            BooleanSupplier isMember) {
        this.self = self;
        this.node = node;
        this.store = node.handOffs().store();
        this.shards = shards;
        this.others = others;
        this.router = router;
        this.isMember = isMember;
        this.times =
                new HandOffClock(node.machine()::nanos, shards.home().context().clock()::entryTime);
        this.delivery = new HandOffDelivery(self, node, shards, others, router, isMember, times);
        this.superseded = new SupersededHandOffs(isMember);
        others.serve(HandOffProtocol.KEEP, request -> {
            Item copy = request.item();
            store.add(copy);
            times.onAccepted(copy.write().taken());
            return CompletableFuture.completedFuture(new Kept(true));
        });
    }

    private GroupReachability contact(NamespacedKey key) {
        return shards.shard(router.shardNumber(key)).contact();
    }

    /** Whether there are no pending hand-offs that a regular write could supersede. */
    public boolean isIdle() {
        return store.waitingCount() == 0;
    }

    /** Executes a write. At {@link Consistency#ONE}, falls back to a hand-off if the leader is unreachable. */
    public CompletableFuture<Outcome> execute(ServiceTransaction transaction, Consistency consistency) {
        if (consistency != Consistency.ONE
                || !node.handOffs().isSupported()
                || !isMember.getAsBoolean()
                || !HandOff.isEligible(transaction)) {
            return executeInLog(transaction, consistency == Consistency.ONE ? Consistency.QUORUM : consistency);
        }
        Command write = transaction.commands().get(0);
        try {
            if (contact(write.key()).isLost()) {
                return accept(write);
            }
        } catch (ServiceException e) {
            return CompletableFuture.failedFuture(e); // This node is not serving requests.
        }
        return executeInLog(transaction, Consistency.ONE).exceptionallyCompose(failure -> {
            Reason reason = RemoteShard.toServiceException(failure).reason();
            boolean gotNoResponse = reason == Reason.UNAVAILABLE || reason == Reason.OUTCOME_UNKNOWN;
            if (!gotNoResponse || !contact(write.key()).isLost()) {
                return CompletableFuture.failedFuture(failure);
            }
            // If the hand-off fails too, keep the original error: the log may have the write.
            return reason == Reason.UNAVAILABLE
                    ? accept(write)
                    : accept(write).exceptionallyCompose(full -> CompletableFuture.failedFuture(failure));
        });
    }

    /**
     * Executes a write through the log. A pending hand-off for the key is then dropped as superseded, not rejected as
     * late.
     */
    private CompletableFuture<Outcome> executeInLog(ServiceTransaction transaction, Consistency consistency) {
        if (isIdle() || !HandOff.isEligible(transaction)) {
            return router.execute(transaction, consistency);
        }
        Item before = pendingFor(transaction.commands().get(0).key());
        CompletableFuture<Outcome> done = router.execute(transaction, consistency);
        return before == null
                ? done
                : done.thenApplyAsync(
                        outcome -> {
                            supersede(before);
                            return outcome;
                        },
                        node.workers());
    }

    /**
     * The pending hand-off for a key. A local disk failure must not block regular writes; the log resolves the conflict
     * later.
     */
    private @Nullable Item pendingFor(NamespacedKey key) {
        try {
            return store.get(key);
        } catch (ServiceException e) {
            return null;
        }
    }

    private void supersede(Item item) {
        try {
            LocalShard here = shards.local(router.shardNumber(item.write().key()));
            if (here != null) {
                superseded.add(item, here);
            }
            store.remove(item);
        } catch (ServiceException e) {
            // The log resolves the conflict when the item is delivered.
        }
    }

    private CompletableFuture<Outcome> accept(Command write) {
        return CompletableFuture.supplyAsync(() -> storeLocally(write), node.workers())
                .thenCompose(this::copy)
                .thenApply(nodes -> new Outcome(true, -1, List.of(Result.handedOff(nodes))));
    }

    /** Wraps a write with this node's last known position in the log of the key's shard. */
    private HandOff handOff(Command write, long taken) {
        int number = router.shardNumber(write.key());
        LocalShard here = shards.local(number);
        HandOff handOff = here == null
                ? new HandOff(write, taken, shards.logTime(number), shards.version(number))
                : here.member().replica().handOff(write, taken);
        return node.featureVersions().has(FeatureVersions.KNOWN_VERSIONS) ? handOff : handOff.withoutVersion();
    }

    private Item storeLocally(Command write) {
        int unused = inFlight.incrementAndGet();
        try {
            long now = times.now();
            Command timed = write.at(new ExpiryTimeBase(node.clock().millis(), 0));
            Item kept = store.accept(self.toString(), handOff(timed, now));
            times.onAccepted(kept.write().taken());
            return kept;
        } finally {
            int unusedToo = inFlight.decrementAndGet();
        }
    }

    /** Copies a hand-off to one peer. Completes with the number of nodes that have it. */
    private CompletableFuture<Integer> copy(Item item) {
        List<Endpoint> responsive = others.responding();
        if (responsive.isEmpty()) {
            return CompletableFuture.completedFuture(1);
        }
        CompletableFuture<Integer> copies = others.ask(responsive.get(0), HandOffProtocol.KEEP, new Copy(item))
                .handle((response, failure) -> failure == null && response.kept() ? 2 : 1);
        node.machine().completeOnTimeout(copies, COPY_TIMEOUT_MILLIS, 1);
        return copies;
    }

    /** Reads a key at {@link Consistency#ONE}, with any pending hand-off applied on top of this node's state. */
    public CompletableFuture<@Nullable Value> get(NamespacedKey key) {
        try {
            Item waiting =
                    store.get(key); // Read first: an item is added to the superseded ones before it leaves the store.
            Item item = waiting == null ? superseded.get(key) : waiting;
            if (item == null) {
                return router.get(key, Consistency.ONE);
            }
            return shards.shard(router.shardNumber(key)) instanceof LocalShard here
                    ? here.get(item.write())
                    : CompletableFuture.completedFuture(
                            item.write().value(node.clock().millis()));
        } catch (ServiceException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /** Triggers delivery of pending hand-offs. Called once per second. */
    public void tick() {
        delivery.tick(inFlight.get() > 0);
    }

    @Override
    public void close() {
        delivery.close();
        store.close();
    }
}
