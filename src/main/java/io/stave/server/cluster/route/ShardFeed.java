package io.stave.server.cluster.route;

import io.stave.ChangesLostException;
import io.stave.server.cluster.group.Forms;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.replica.ReplicaChanges;
import io.stave.server.replica.ReplicaChanges.Found;
import io.stave.server.replica.ReplicaChanges.Wanted;
import io.stave.server.replica.feed.Changed;
import io.stave.server.replica.feed.KeyChange;
import io.stave.server.replica.feed.Position;
import io.stave.server.replica.feed.Watchers;
import io.stave.server.service.Attempt;
import io.stave.server.service.ChangedKeys;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Value;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The changes of all shards, for the clients of this node. As long as somebody wants them, it asks a replica of each
 * shard for what is new, again and again: that on this node, if there is one.
 */
public final class ShardFeed implements Watchers.Source {

    private static final byte[] ALL = {};

    /** So many changes are asked for together. */
    private static final int TOGETHER = 1_000;

    /** Other nodes answer within three seconds, or are taken for lost. */
    private static final int WAIT_MILLIS = 2_000;

    /** How long a request waits for a shard's leader before it is served with a lag. */
    private static final int CATCH_UP_MILLIS = 2_000;

    /** The same for a shard that is already known to lag, so that it does not hold up the changes of other shards. */
    private static final int LAGGING_CATCH_UP_MILLIS = 100;

    private static final int PAUSE_MILLIS = 100;
    private static final int TICK_MILLIS = 250;

    /** All nodes notice at the same time that a mark is due, and one is enough. */
    private static final int SPREAD_MILLIS = 10_000;

    /** Where nothing is written the time of the log stands still, and later all marks would expire together. */
    private static final long LONG_SILENCE_NANOS = TimeUnit.HOURS.toNanos(6);

    private final ShardSource shards;
    private final NodeContext node;
    private final Watchers watchers;
    private final FeedLag lag;

    // Guarded by this.
    private @Nullable Run run;

    private volatile boolean closed;

    public ShardFeed(ShardSource shards, NodeContext node) {
        this.shards = shards;
        this.node = node;
        this.watchers = new Watchers(this, node.workers());
        this.lag = new FeedLag(shards, node.machine());
    }

    /** As {@link io.stave.server.service.KeyValueService#changes}. */
    public CompletableFuture<ChangedKeys> ask(ChangedKeys.Query query) {
        if (!node.forms().has(Forms.CHANGES)) {
            return CompletableFuture.failedFuture(new ServiceException(
                    Reason.UNAVAILABLE,
                    "a cluster shows its changes as soon as all of its nodes have this release, and are up together"));
        }
        return watchers.ask(query);
    }

    /** From now on nobody waits. */
    public void endWaits() {
        closed = true;
        watchers.endWaits();
    }

    private Deadline deadline() {
        return Deadline.ofRequest(node.machine());
    }

    @Override
    public CompletableFuture<Position> follow() {
        return id().thenCompose(id -> {
            Run present = run(id);
            return present.begun.thenApply(begun -> watchers.reached());
        });
    }

    private synchronized Run run(long id) {
        Run known = run;
        if (known == null || known.id != id || known.begun.isCompletedExceptionally()) {
            known = new Run(id);
            run = known;
            known.begin();
        }
        return known;
    }

    private synchronized boolean isPresent(Run one) {
        return run == one && !closed;
    }

    private synchronized void end(Run one) {
        if (run == one) {
            run = null;
        }
    }

    /**
     * What tells the data of this cluster from all other. Where it goes on without nodes that are lost, these may have
     * shown changes that nobody has any more: then it is another one too.
     */
    private CompletableFuture<Long> id() {
        Shard home = shards.home();
        return home.get(ReplicaChanges.ID, Consistency.ONE, deadline())
                .thenCompose(known -> {
                    if (known != null) {
                        return CompletableFuture.completedFuture(known);
                    }
                    return home.execute(ReplicaChanges.identify(), Consistency.QUORUM, deadline())
                            .thenCompose(done -> home.get(ReplicaChanges.ID, Consistency.QUORUM, deadline()));
                })
                .thenApply(known -> Value.number(known) + node.epoch().get());
    }

    private CompletableFuture<Found> ask(Part part, byte[] prefix, long after, int limit, int waitMillis) {
        return ask(part, new Wanted(part.slots(), prefix, after, limit, waitMillis), Consistency.ONE, deadline());
    }

    private CompletableFuture<Found> ask(Part part, Wanted wanted, Consistency consistency, Deadline deadline) {
        try {
            return shards.shard(part.number()).ask(new Question.Changes(wanted), consistency, deadline);
        } catch (ServiceException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    @Override
    public CompletableFuture<Long> catchUp() {
        long started = node.machine().nanos();
        Deadline deadline = Deadline.in(CATCH_UP_MILLIS, node.machine());
        return askAll(deadline, part -> catchUp(part, started, deadline)).handle((all, failure) -> lag.finish(started));
    }

    /**
     * Fetches the acknowledged changes of a shard that the watchers lack. If one page does not hold them all, their
     * position is left incomplete, which clients see as {@link ChangedKeys#more}.
     *
     * @return completes with whether the leader confirmed them in time; fails only if the shard was split
     */
    private CompletableFuture<Boolean> catchUp(Part part, long started, Deadline deadline) {
        long timeout = lag.isLagging(part.number()) ? LAGGING_CATCH_UP_MILLIS : CATCH_UP_MILLIS;
        long after = watchers.reached().of(part.slots());
        Wanted wanted = new Wanted(part.slots(), ALL, after, TOGETHER, 0);
        // A local replica needs only the read index. A quorum query would also append to the log of an idle shard.
        CompletableFuture<Found> current = shards.shard(part.number()) instanceof LocalShard local
                ? local.upToDate().thenCompose(replica -> replica.changes().find(wanted, node.workers()))
                : ask(part, wanted, Consistency.QUORUM, deadline);
        return current.handleAsync(
                        (found, failure) -> {
                            if (failure != null && RemoteShard.refusal(failure).reason() == Reason.MOVED) {
                                throw RemoteShard.refusal(failure);
                            }
                            if (failure != null || !found.isKnown()) {
                                return false;
                            }
                            watchers.tell(part.slots(), after, found.changes(), found.reached(), found.whole());
                            lag.confirm(part.number(), started);
                            return true;
                        },
                        node.workers())
                .completeOnTimeout(false, timeout, TimeUnit.MILLISECONDS);
    }

    /** Reads a page. A local replica has caught up before; a remote one may be any, so it has to confirm that. */
    private CompletableFuture<Found> read(Part part, byte[] prefix, long after, int limit) {
        boolean confirms = !lag.isLagging(part.number()) && !(shards.shard(part.number()) instanceof LocalShard);
        Wanted wanted = new Wanted(part.slots(), prefix, after, limit, 0);
        return ask(part, wanted, confirms ? Consistency.QUORUM : Consistency.ONE, deadline());
    }

    /** Queries all shards, and again if one of them was split meanwhile. */
    private <T> CompletableFuture<Map<Part, T>> askAll(
            Deadline deadline, Function<Part, CompletableFuture<T>> question) {
        return Retry.until(
                deadline,
                () -> {
                    Map<Part, CompletableFuture<T>> answers = new LinkedHashMap<>();
                    shards.refresh().shards().forEach(part -> answers.put(part, question.apply(part)));
                    return CompletableFuture.allOf(answers.values().toArray(CompletableFuture<?>[]::new))
                            .handle((done, failure) -> {
                                if (failure != null
                                        && RemoteShard.refusal(failure).reason() == Reason.MOVED) {
                                    return Attempt.retry();
                                }
                                Map<Part, T> found = new LinkedHashMap<>();
                                answers.forEach((part, answer) -> found.put(part, answer.join()));
                                return Attempt.done(found);
                            });
                },
                () -> new ServiceException(Reason.UNAVAILABLE, "a shard is being made; try again"));
    }

    @Override
    public CompletableFuture<Changed> read(Position after, byte[] prefix, int limit) {
        int share = Math.max(1, limit / Math.max(1, shards.map().shards().size()));
        return askAll(deadline(), part -> read(part, prefix, after.of(part.slots()), share))
                .thenApply(all -> {
                    List<Part> parts = new ArrayList<>(all.keySet());
                    Collections.shuffle(
                            parts); // if there is no place for all, it is not always the same that have to wait
                    List<KeyChange> changes = new ArrayList<>();
                    Position reached = after;
                    boolean more = false;
                    for (Part part : parts) {
                        Found found = Objects.requireNonNull(all.get(part), "each has answered");
                        if (!found.isKnown()) {
                            throw new ChangesLostException(
                                    after.of(part.slots()),
                                    "a cluster remembers for a day what was deleted, if somebody follows it");
                        }
                        if (changes.size() >= limit) {
                            more = true;
                            continue;
                        }
                        found.changes().stream()
                                .filter(change -> change.place() > after.of(change.key()))
                                .forEach(changes::add);
                        reached = reached.and(part.slots(), found.reached(), found.whole());
                    }
                    return new Changed(changes, reached, more);
                });
    }

    /** Follows all shards, from the present on until nobody wants to know any more. */
    private final class Run {
        private final long id;
        private final CompletableFuture<Position> begun = new CompletableFuture<>();
        private final Set<Integer> followed = ConcurrentHashMap.newKeySet();

        /** When it was last seen to that a shard has a mark, by its number. */
        private final Map<Integer, Long> marked = new ConcurrentHashMap<>();

        Run(long id) {
            this.id = id;
        }

        void begin() {
            var unused = askAll(deadline(), this::present).whenComplete((all, failure) -> {
                if (failure != null) {
                    begun.completeExceptionally(ServiceException.cause(failure));
                    return;
                }
                Position position = Position.of(id, 0);
                for (Map.Entry<Part, Found> one : all.entrySet()) {
                    position = position.and(one.getKey().slots(), one.getValue().reached());
                }
                watchers.begin(position);
                begun.complete(position);
                tick();
            });
        }

        /** Where a shard is now, behind a mark. */
        private CompletableFuture<Found> present(Part part) {
            return ask(part, ALL, -1, 1, 0)
                    .thenCompose(found -> found.isKnown()
                            ? CompletableFuture.completedFuture(found)
                            : mark(part).thenCompose(done -> present(part)));
        }

        private CompletableFuture<Outcome> mark(Part part) {
            marked.put(part.number(), System.nanoTime());
            return shards.shard(part.number()).execute(ReplicaChanges.mark(), Consistency.QUORUM, deadline());
        }

        /** Answers those whose time is over, and finds new shards. */
        private void tick() {
            watchers.endLate();
            if (!watchers.isWanted()) {
                end(this);
            }
            if (isPresent(this)) {
                shards.map().shards().stream()
                        .map(Part::number)
                        .filter(followed::add)
                        .forEach(this::next);
                node.machine().after(TICK_MILLIS, this::tick);
            }
        }

        /** Asks a shard for what is new, and so on. */
        private void next(int number) {
            Part part = shards.map().part(number);
            if (!isPresent(this) || part == null || part.slots().count() == 0) {
                followed.remove(number);
                return;
            }
            long after = watchers.reached().of(part.slots());
            var unused = ask(part, ALL, after, TOGETHER, WAIT_MILLIS)
                    .whenCompleteAsync(
                            (found, failure) -> {
                                if (failure != null) {
                                    ShardMap unusedMap = shards.refresh(); // it may have been divided
                                    node.machine().after(PAUSE_MILLIS, () -> next(number));
                                } else if (!found.isKnown()) {
                                    end(this); // this node was cut off for a day; whoever asks next begins again
                                } else if (isPresent(this)) {
                                    watchers.tell(part.slots(), after, found.changes(), found.reached(), found.whole());
                                    markIfDue(part, found);
                                    next(number);
                                }
                            },
                            node.workers());
        }

        private void markIfDue(Part part, Found found) {
            long now = System.nanoTime();
            long since = now - marked.computeIfAbsent(part.number(), unused -> now);
            boolean isSilent = since > LONG_SILENCE_NANOS;
            if (isSilent || found.isMarkDue() && since > TimeUnit.MILLISECONDS.toNanos(2 * SPREAD_MILLIS)) {
                marked.put(part.number(), now);
                node.machine().after(ThreadLocalRandom.current().nextInt(SPREAD_MILLIS), () -> {
                    var unused = ask(part, ALL, -1, 1, 0).thenAccept(present -> {
                        if (isSilent || present.isMarkDue()) {
                            var unusedOutcome = mark(part);
                        }
                    });
                });
            }
        }
    }
}
