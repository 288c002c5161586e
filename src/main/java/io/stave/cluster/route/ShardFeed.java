package io.stave.cluster.route;

import io.stave.ChangesLostException;
import io.stave.cluster.group.Forms;
import io.stave.cluster.group.NodeContext;
import io.stave.cluster.route.ShardMap.Part;
import io.stave.replica.ReplicaChanges;
import io.stave.replica.ReplicaChanges.Found;
import io.stave.replica.ReplicaChanges.Wanted;
import io.stave.replica.feed.Changed;
import io.stave.replica.feed.KeyChange;
import io.stave.replica.feed.Position;
import io.stave.replica.feed.Watchers;
import io.stave.service.ChangedKeys;
import io.stave.service.KeyValueService.Consistency;
import io.stave.service.ServiceException;
import io.stave.service.ServiceException.Reason;
import io.stave.service.Transaction.Outcome;
import io.stave.service.Value;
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

    private static final int PAUSE_MILLIS = 100;
    private static final int TICK_MILLIS = 250;

    /** All nodes notice at the same time that a mark is due, and one is enough. */
    private static final int SPREAD_MILLIS = 10_000;

    /** Where nothing is written the time of the log stands still, and later all marks would expire together. */
    private static final long LONG_SILENCE_NANOS = TimeUnit.HOURS.toNanos(6);

    private final ShardSource shards;
    private final NodeContext node;
    private final Watchers watchers;

    // Guarded by this.
    private @Nullable Run run;

    private volatile boolean closed;

    public ShardFeed(ShardSource shards, NodeContext node) {
        this.shards = shards;
        this.node = node;
        this.watchers = new Watchers(this, node.workers());
    }

    /** As {@link io.stave.service.KeyValueService#changes}. */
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
        Wanted wanted = new Wanted(part.slots(), prefix, after, limit, waitMillis);
        try {
            return shards.shard(part.number()).ask(new Question.Changes(wanted), Consistency.ONE, deadline());
        } catch (ServiceException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /** Asks all shards, and again if one of them has been divided meanwhile. */
    private CompletableFuture<Map<Part, Found>> askAll(Function<Part, CompletableFuture<Found>> question) {
        return Retry.until(
                deadline(),
                () -> {
                    Map<Part, CompletableFuture<Found>> answers = new LinkedHashMap<>();
                    shards.refresh().shards().forEach(part -> answers.put(part, question.apply(part)));
                    return CompletableFuture.allOf(answers.values().toArray(CompletableFuture<?>[]::new))
                            .handle((done, failure) -> {
                                if (failure != null
                                        && RemoteShard.refusal(failure).reason() == Reason.MOVED) {
                                    return null;
                                }
                                Map<Part, Found> found = new LinkedHashMap<>();
                                answers.forEach((part, answer) -> found.put(part, answer.join()));
                                return found;
                            });
                },
                () -> new ServiceException(Reason.UNAVAILABLE, "a shard is being made; try again"));
    }

    @Override
    public CompletableFuture<Changed> read(Position after, byte[] prefix, int limit) {
        int share = Math.max(1, limit / Math.max(1, shards.map().shards().size()));
        return askAll(part -> ask(part, prefix, after.of(part.slots()), share, 0))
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
            var unused = askAll(this::present).whenComplete((all, failure) -> {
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
