package io.stave.server.cluster.handoff;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.group.Contact;
import io.stave.server.cluster.group.Forms;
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
import io.stave.server.service.HandOff;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Times;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Value;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Takes plain puts and deletes at {@link Consistency#ONE} while this node does not reach who leads: onto its own disk,
 * and that of another node if one answers. {@link HandOffDelivery} brings them to the log later.
 */
public final class HandOffs implements AutoCloseable {

    private static final int COPY_MILLIS = 1_000;

    private final PeerId self;
    private final NodeContext node;
    private final HandOffStore store;
    private final ShardSource shards;
    private final Others others;
    private final Router router;
    private final BooleanSupplier isMember;

    /** How many writes are being taken that may not be in the store yet. */
    private final AtomicInteger underWay = new AtomicInteger();

    private final LogTimes times;
    private final HandOffDelivery delivery;
    private final OvertakenWrites overtaken;

    /**
     * Opens what is left from before.
     *
     * @param isMember whether this node belongs to the cluster, and its data can be trusted
     */
    public HandOffs(
            PeerId self, NodeContext node, ShardSource shards, Others others, Router router, BooleanSupplier isMember) {
        this.self = self;
        this.node = node;
        this.store = node.handOffs().store();
        this.shards = shards;
        this.others = others;
        this.router = router;
        this.isMember = isMember;
        this.times = new LogTimes(node.machine()::nanos, shards.home().context().clock()::ofEntry);
        this.delivery = new HandOffDelivery(self, node, shards, others, router, isMember, times);
        this.overtaken = new OvertakenWrites(isMember);
        others.serve(HandOffProtocol.KEEP, request -> {
            Item copy = request.item();
            store.add(copy);
            times.took(copy.write().taken());
            return CompletableFuture.completedFuture(new Kept(true));
        });
    }

    private Contact contact(Key key) {
        return shards.shard(router.number(key)).contact();
    }

    /** Whether nothing waits here that a write of the log could make out of date. */
    public boolean isIdle() {
        return store.waitingCount() == 0;
    }

    /** Carries out a write, and takes it at {@link Consistency#ONE} if need be. */
    public CompletableFuture<Outcome> execute(Transaction transaction, Consistency consistency) {
        if (consistency != Consistency.ONE
                || !node.handOffs().isKnown()
                || !isMember.getAsBoolean()
                || !HandOff.fits(transaction)) {
            return overtake(transaction, consistency == Consistency.ONE ? Consistency.QUORUM : consistency);
        }
        Command write = transaction.commands().get(0);
        try {
            if (contact(write.key()).isLost()) {
                return take(write);
            }
        } catch (ServiceException e) {
            return CompletableFuture.failedFuture(e); // This node answers nobody.
        }
        return overtake(transaction, Consistency.ONE).exceptionallyCompose(failure -> {
            Reason reason = RemoteShard.refusal(failure).reason();
            boolean isUnanswered = reason == Reason.UNAVAILABLE || reason == Reason.OUTCOME_UNKNOWN;
            if (!isUnanswered || !contact(write.key()).isLost()) {
                return CompletableFuture.failedFuture(failure);
            }
            // Whoever cannot keep it must not say that nothing was written, if the log may have it.
            return reason == Reason.UNAVAILABLE
                    ? take(write)
                    : take(write).exceptionallyCompose(full -> CompletableFuture.failedFuture(failure));
        });
    }

    /** Has the log apply a write. What was kept of the key before is out of date then, and not too late. */
    private CompletableFuture<Outcome> overtake(Transaction transaction, Consistency consistency) {
        if (isIdle() || !HandOff.fits(transaction)) {
            return router.execute(transaction, consistency);
        }
        Item before = kept(transaction.commands().get(0).key());
        CompletableFuture<Outcome> done = router.execute(transaction, consistency);
        return before == null
                ? done
                : done.thenApplyAsync(
                        outcome -> {
                            giveUp(before);
                            return outcome;
                        },
                        node.workers());
    }

    /** What is kept of a key. If this node's disk fails, the cluster takes writes all the same, and judges it later. */
    private @Nullable Item kept(Key key) {
        try {
            return store.get(key);
        } catch (ServiceException e) {
            return null;
        }
    }

    private void giveUp(Item item) {
        try {
            LocalShard here = shards.local(router.number(item.write().key()));
            if (here != null) {
                overtaken.add(item, here);
            }
            store.remove(item);
        } catch (ServiceException e) {
            // Likewise.
        }
    }

    private CompletableFuture<Outcome> take(Command write) {
        return CompletableFuture.supplyAsync(() -> keep(write), node.workers())
                .thenCompose(this::copy)
                .thenApply(nodes -> new Outcome(true, -1, List.of(Result.handedOff(nodes))));
    }

    /** What is to be done, with how far this node knows the log of the key's shard. */
    private HandOff handOff(Command write, long taken) {
        int number = router.number(write.key());
        LocalShard here = shards.local(number);
        HandOff handOff = here == null
                ? new HandOff(write, taken, shards.logTime(number), shards.version(number))
                : here.member().replica().handOff(write, taken);
        return node.forms().has(Forms.KNOWN_VERSIONS) ? handOff : handOff.byTimesAlone();
    }

    private Item keep(Command write) {
        int unused = underWay.incrementAndGet();
        try {
            long now = times.now();
            Command timed = write.at(new Times(node.clock().millis(), 0));
            Item kept = store.take(self.toString(), handOff(timed, now));
            times.took(kept.write().taken());
            return kept;
        } finally {
            int unusedToo = underWay.decrementAndGet();
        }
    }

    /** Has another node keep it too; completes with how many have it. */
    private CompletableFuture<Integer> copy(Item item) {
        List<Endpoint> answering = others.answering();
        if (answering.isEmpty()) {
            return CompletableFuture.completedFuture(1);
        }
        CompletableFuture<Integer> copies = others.ask(answering.get(0), HandOffProtocol.KEEP, new Copy(item))
                .handle((answer, failure) -> failure == null && answer.kept() ? 2 : 1);
        node.machine().limit(copies, COPY_MILLIS, 1);
        return copies;
    }

    /** Reads a key at {@link Consistency#ONE}: as this node has it, and as its hand-off will leave it. */
    public CompletableFuture<@Nullable Value> get(Key key) {
        try {
            Item waiting = store.get(key); // First, for a write is among the overtaken before it leaves the store.
            Item item = waiting == null ? overtaken.get(key) : waiting;
            if (item == null) {
                return router.get(key, Consistency.ONE);
            }
            return shards.shard(router.number(key)) instanceof LocalShard here
                    ? here.get(item.write())
                    : CompletableFuture.completedFuture(
                            item.write().value(node.clock().millis()));
        } catch (ServiceException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /** Has sent to the log what waits. To be called once a second. */
    public void watch() {
        delivery.watch(underWay.get() > 0);
    }

    @Override
    public void close() {
        delivery.close();
        store.close();
    }
}
