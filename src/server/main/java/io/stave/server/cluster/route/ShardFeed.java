package io.stave.server.cluster.route;

import io.stave.ChangesLostException;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.replica.Replica;
import io.stave.server.replica.ReplicaChanges;
import io.stave.server.replica.ReplicaChanges.Found;
import io.stave.server.replica.ReplicaChanges.Wanted;
import io.stave.server.replica.feed.ChangePage;
import io.stave.server.replica.feed.FeedPosition;
import io.stave.server.replica.feed.KeyChange;
import io.stave.server.replica.feed.Watchers;
import io.stave.server.service.Attempt;
import io.stave.server.service.ChangedKeys;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction.Outcome;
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
 * Merges the changes of all shards into one feed for this node's clients. While the feed is in use, it long-polls one
 * replica of each shard, the local one if possible.
 */
public final class ShardFeed implements Watchers.Source {

    private static final byte[] ALL = {};

    private static final int PAGE_SIZE = 1_000;

    /** The long-poll duration, which must stay below the three-second timeout of a remote read. */
    private static final int WAIT_MILLIS = 2_000;

    /** How long a request waits for a shard's leader before it is served with a lag. */
    private static final int CATCH_UP_MILLIS = 2_000;

    /** The same for a shard that is already known to lag, so that it does not hold up the changes of other shards. */
    private static final int LAGGING_CATCH_UP_MILLIS = 100;

    private static final int RETRY_DELAY_MILLIS = 100;
    private static final int TICK_MILLIS = 250;

    /** All nodes notice at once that a mark is due, but one mark is enough. */
    private static final int MARK_JITTER_MILLIS = 10_000;

    /** An idle shard's log time stands still, so without periodic marks all of them would later expire together. */
    private static final long MAX_MARK_INTERVAL_NANOS = TimeUnit.HOURS.toNanos(6);

    private final ShardSource shards;
    private final NodeContext node;
    private final Watchers watchers;
    private final FeedLag lag;

    /** By shard number, the end of the last catch-up from a local replica. */
    private final Map<Integer, CompletableFuture<?>> localReads = new ConcurrentHashMap<>();

    // Guarded by this.
    private @Nullable Session run;

    private volatile boolean closed;

    public ShardFeed(ShardSource shards, NodeContext node) {
        this.shards = shards;
        this.node = node;
        this.watchers = new Watchers(this, node.workers());
        this.lag = new FeedLag(shards, node.machine());
    }

    /** See {@link io.stave.server.service.KeyValueService#changes}. */
    public CompletableFuture<ChangedKeys> ask(ChangedKeys.Query query) {
        if (!node.featureVersions().has(FeatureVersions.CHANGES)) {
            return CompletableFuture.failedFuture(new ServiceException(
                    Reason.UNAVAILABLE,
                    "the change feed is available once all nodes run this release and have been up together"));
        }
        return watchers.poll(query);
    }

    /** Ends all long polls, current and future. */
    public void endWaits() {
        closed = true;
        watchers.endWaits();
    }

    private Deadline deadline() {
        return Deadline.ofRequest(node.machine());
    }

    @Override
    public CompletableFuture<FeedPosition> follow() {
        return id().thenCompose(id -> {
            Session present = run(id);
            return present.begun.thenApply(begun -> watchers.reached());
        });
    }

    private synchronized Session run(long id) {
        Session known = run;
        if (known == null || known.id != id || known.begun.isCompletedExceptionally()) {
            known = new Session(id);
            run = known;
            known.begin();
        }
        return known;
    }

    private synchronized boolean isCurrent(Session one) {
        return run == one && !closed;
    }

    private synchronized void end(Session one) {
        if (run == one) {
            run = null;
        }
    }

    /**
     * Identifies this cluster's history. It changes with each recovery, because the dropped nodes may have published
     * changes that no longer exist.
     */
    private CompletableFuture<Long> id() {
        ShardHandle home = shards.home();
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
            return shards.shard(part.number()).ask(new ShardQuery.Changes(wanted), consistency, deadline);
        } catch (ServiceException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    @Override
    public CompletableFuture<Long> catchUp() {
        long started = node.machine().nanos();
        Deadline deadline = Deadline.in(CATCH_UP_MILLIS, node.machine());
        return queryAllShards(deadline, part -> catchUp(part, started, deadline))
                .handle((all, failure) -> lag.finish(started));
    }

    /**
     * Fetches the acknowledged changes of a shard that the watchers lack. If one page does not hold them all, their
     * position is left incomplete, which clients see as {@link ChangedKeys#more}.
     *
     * @return completes with whether the leader confirmed them in time; fails only if the shard was split
     */
    private CompletableFuture<Boolean> catchUp(Part part, long started, Deadline deadline) {
        long timeout = lag.isLagging(part.number()) ? LAGGING_CATCH_UP_MILLIS : CATCH_UP_MILLIS;
        // A local replica needs only the read index. A quorum query would also append to the log of an idle shard.
        CompletableFuture<Boolean> published = shards.shard(part.number()) instanceof LocalShard local
                ? local.upToDate().thenCompose(replica -> publishInTurn(part, replica))
                : publish(part, wanted -> ask(part, wanted, Consistency.QUORUM, deadline));
        return published
                .handle((isKnown, failure) -> {
                    if (failure != null
                            && RemoteShard.toServiceException(failure).reason() == Reason.MOVED) {
                        throw RemoteShard.toServiceException(failure);
                    }
                    if (failure != null || !isKnown) {
                        return false;
                    }
                    lag.confirm(part.number(), started);
                    return true;
                })
                .completeOnTimeout(false, timeout, TimeUnit.MILLISECONDS);
    }

    /** A read from the disk may take seconds. If each request meanwhile began its own, none would finish. */
    private CompletableFuture<Boolean> publishInTurn(Part part, Replica replica) {
        CompletableFuture<@Nullable Void> mine = new CompletableFuture<>();
        CompletableFuture<?> previous = localReads.put(part.number(), mine);
        return (previous == null ? CompletableFuture.completedFuture(null) : previous)
                .thenCompose(turn -> publish(part, wanted -> replica.changes().find(wanted, node.workers())))
                .whenComplete((isKnown, failure) -> mine.complete(null));
    }

    /** Passes the next page to the watchers, and completes with whether it is known. */
    private CompletableFuture<Boolean> publish(Part part, Function<Wanted, CompletableFuture<Found>> read) {
        long after = watchers.reached().of(part.slots());
        return read.apply(new Wanted(part.slots(), ALL, after, PAGE_SIZE, 0))
                .thenApplyAsync(
                        found -> {
                            if (found.isKnown()) {
                                watchers.publish(part.slots(), after, found.changes(), found.reached(), found.whole());
                            }
                            return found.isKnown();
                        },
                        node.workers());
    }

    /**
     * Reads a page. A local replica has already caught up; a remote one could be any replica, so it must confirm that
     * it has.
     */
    private CompletableFuture<Found> read(Part part, byte[] prefix, long after, int limit) {
        boolean confirms = !lag.isLagging(part.number()) && !(shards.shard(part.number()) instanceof LocalShard);
        Wanted wanted = new Wanted(part.slots(), prefix, after, limit, 0);
        return ask(part, wanted, confirms ? Consistency.QUORUM : Consistency.ONE, deadline());
    }

    /** Queries all shards, and again if one of them was split meanwhile. */
    private <T> CompletableFuture<Map<Part, T>> queryAllShards(
            Deadline deadline, Function<Part, CompletableFuture<T>> call) {
        return Retry.until(
                deadline,
                () -> {
                    Map<Part, CompletableFuture<T>> responses = new LinkedHashMap<>();
                    shards.refresh().shards().forEach(part -> responses.put(part, call.apply(part)));
                    return CompletableFuture.allOf(responses.values().toArray(CompletableFuture<?>[]::new))
                            .handle((done, failure) -> {
                                if (failure != null
                                        && RemoteShard.toServiceException(failure)
                                                        .reason()
                                                == Reason.MOVED) {
                                    return Attempt.retry();
                                }
                                Map<Part, T> found = new LinkedHashMap<>();
                                responses.forEach((part, response) -> found.put(part, response.join()));
                                return Attempt.done(found);
                            });
                },
                () -> new ServiceException(Reason.UNAVAILABLE, "a shard is being created; try again"));
    }

    @Override
    public CompletableFuture<ChangePage> read(FeedPosition after, byte[] prefix, int limit) {
        int share = Math.max(1, limit / Math.max(1, shards.map().shards().size()));
        return queryAllShards(deadline(), part -> read(part, prefix, after.of(part.slots()), share))
                .thenApply(all -> {
                    List<Part> parts = new ArrayList<>(all.keySet());
                    Collections.shuffle(parts); // for fairness when not all changes fit
                    List<KeyChange> changes = new ArrayList<>();
                    FeedPosition reached = after;
                    boolean more = false;
                    for (Part part : parts) {
                        Found found = Objects.requireNonNull(all.get(part), "every shard has responded");
                        if (!found.isKnown()) {
                            throw new ChangesLostException(
                                    after.of(part.slots()),
                                    "a cluster retains deletes for a day, and only while its changes are being followed");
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
                    return new ChangePage(changes, reached, more);
                });
    }

    /** Follows all shards from their current position until the feed is no longer in use. */
    private final class Session {
        private final long id;
        private final CompletableFuture<FeedPosition> begun = new CompletableFuture<>();
        private final Set<Integer> followed = ConcurrentHashMap.newKeySet();

        /** When a mark was last ensured, by shard number. */
        private final Map<Integer, Long> marked = new ConcurrentHashMap<>();

        Session(long id) {
            this.id = id;
        }

        void begin() {
            var unused = queryAllShards(deadline(), this::currentPosition).whenComplete((all, failure) -> {
                if (failure != null) {
                    begun.completeExceptionally(ServiceException.cause(failure));
                    return;
                }
                FeedPosition position = FeedPosition.of(id, 0);
                for (Map.Entry<Part, Found> one : all.entrySet()) {
                    position = position.and(one.getKey().slots(), one.getValue().reached());
                }
                watchers.begin(position);
                begun.complete(position);
                tick();
            });
        }

        /** A shard's current position, after writing a mark if it has none. */
        private CompletableFuture<Found> currentPosition(Part part) {
            return ask(part, ALL, -1, 1, 0)
                    .thenCompose(found -> found.isKnown()
                            ? CompletableFuture.completedFuture(found)
                            : mark(part).thenCompose(done -> currentPosition(part)));
        }

        private CompletableFuture<Outcome> mark(Part part) {
            marked.put(part.number(), System.nanoTime());
            return shards.shard(part.number()).execute(ReplicaChanges.mark(), Consistency.QUORUM, deadline());
        }

        /** Completes timed-out long polls, and starts following new shards. */
        private void tick() {
            watchers.completeTimedOut();
            if (!watchers.isWanted()) {
                end(this);
            }
            if (isCurrent(this)) {
                shards.map().shards().stream()
                        .map(Part::number)
                        .filter(followed::add)
                        .forEach(this::poll);
                node.machine().schedule(TICK_MILLIS, this::tick);
            }
        }

        /** Polls a shard for new changes, in a loop. */
        private void poll(int number) {
            Part part = shards.map().part(number);
            if (!isCurrent(this) || part == null || part.slots().count() == 0) {
                followed.remove(number);
                return;
            }
            long after = watchers.reached().of(part.slots());
            var unused = ask(part, ALL, after, PAGE_SIZE, WAIT_MILLIS)
                    .whenCompleteAsync(
                            (found, failure) -> {
                                if (failure != null) {
                                    ShardMap unusedMap = shards.refresh(); // the shard may have split
                                    node.machine().schedule(RETRY_DELAY_MILLIS, () -> poll(number));
                                } else if (!found.isKnown()) {
                                    end(this); // this node was cut off for a day; the next request starts over
                                } else if (isCurrent(this)) {
                                    watchers.publish(
                                            part.slots(), after, found.changes(), found.reached(), found.whole());
                                    markIfDue(part, found);
                                    poll(number);
                                }
                            },
                            node.workers());
        }

        private void markIfDue(Part part, Found found) {
            long now = System.nanoTime();
            long since = now - marked.computeIfAbsent(part.number(), unused -> now);
            boolean isSilent = since > MAX_MARK_INTERVAL_NANOS;
            if (isSilent || (found.isMarkDue() && since > TimeUnit.MILLISECONDS.toNanos(2 * MARK_JITTER_MILLIS))) {
                marked.put(part.number(), now);
                node.machine().schedule(ThreadLocalRandom.current().nextInt(MARK_JITTER_MILLIS), () -> {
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
