package io.stave.server.cluster.route;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.mapping;
import static java.util.stream.Collectors.toList;

import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.service.Attempt;
import io.stave.server.service.Command;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Download;
import io.stave.server.service.KeyValueService.Item;
import io.stave.server.service.KeyValueService.Page;
import io.stave.server.service.Namespace;
import io.stave.server.service.Procedure.Call;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Slots;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Value;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Brings requests to the shards that they are about. A shard that does not have a key any more says so; then the map is
 * read again, and the next one asked.
 */
public final class Router {

    private static final int CLEARED_TOGETHER = 1_000;

    private final ShardSource shards;

    public Router(ShardSource shards) {
        this.shards = shards;
    }

    private Deadline deadline() {
        return Deadline.ofRequest(shards.home().machine());
    }

    /** The number of the shard that has a key. */
    public int number(Key key) {
        ShardMap map = shards.map();
        return map.isDivided() ? map.of(Slots.of(key)) : GroupContext.HOME;
    }

    public CompletableFuture<@Nullable Value> get(Key key, Consistency consistency) {
        return retryIfMoved(deadline -> {
            Shard shard = shards.shard(number(key));
            return shard.get(key, consistency, deadline).thenApply(value -> notePlace(value, shard, key));
        });
    }

    public CompletableFuture<Outcome> execute(Transaction transaction, Consistency consistency) {
        return retryIfMoved(deadline -> execute(shardOf(transaction), transaction, consistency, deadline));
    }

    /** The same at {@code quorum}, for what is out of date if it has to wait for a leader longer than so long. */
    public CompletableFuture<Outcome> executeWithin(long millis, Transaction transaction) {
        return retryIfMoved(
                deadline -> execute(shardOf(transaction), transaction, Consistency.QUORUM, deadline.within(millis)));
    }

    private Shard shardOf(Transaction transaction) {
        ShardMap map = shards.map();
        return map.isDivided() ? shards.shard(map.of(Slots.of(transaction))) : shards.home();
    }

    private static CompletableFuture<Outcome> execute(
            Shard shard, Transaction transaction, Consistency consistency, Deadline deadline) {
        return shard.execute(transaction, consistency, deadline).thenApply(outcome -> {
            int place = 0;
            for (Result result : outcome.results()) {
                var unused = notePlace(
                        result.value(),
                        shard,
                        transaction.commands().get(place++).key());
            }
            return outcome;
        });
    }

    /** Notes where a long value was found, which is read later. */
    static @Nullable Value notePlace(@Nullable Value value, Shard shard, Key key) {
        if (value != null && value.isLong()) {
            value.heldBy(new Place(shard, Slots.of(key)));
        }
        return value;
    }

    /** Carries out commands that need not be in one slot, but are in one shard as far as the caller knows. */
    public CompletableFuture<Outcome> executeTogether(Transaction transaction, Consistency consistency) {
        if (!shards.map().isDivided()) {
            return execute(transaction, consistency);
        }
        int number = transaction.commands().isEmpty()
                ? GroupContext.HOME
                : number(transaction.commands().get(0).key());
        return begin(() -> execute(shards.shard(number), transaction, consistency, deadline()))
                // If they are in several slots, they may be in several shards by now: the caller sends them one by one.
                .exceptionallyCompose(failure ->
                        isMoved(failure) ? execute(transaction, consistency) : CompletableFuture.failedFuture(failure));
    }

    public CompletableFuture<List<byte[]>> call(List<Call> calls) {
        return retryIfMoved(deadline -> {
            ShardMap map = shards.map();
            if (!map.isDivided()) {
                return Calls.once(shards::home, calls, deadline);
            }
            int number = map.of(Slots.of(calls.get(0).keys()));
            int count = 1;
            while (count < calls.size() && isIn(number, map, calls.get(count).keys())) {
                count++;
            }
            return Calls.once(() -> shards.shard(number), calls.subList(0, count), deadline);
        });
    }

    private static boolean isIn(int number, ShardMap map, List<Key> keys) {
        try {
            return map.of(Slots.of(keys)) == number;
        } catch (ServiceException e) {
            return false; // which is to be said when its turn comes
        }
    }

    private static boolean isMoved(Throwable failure) {
        return RemoteShard.refusal(failure).reason() == Reason.MOVED;
    }

    /** Refreshes the shard map and repeats the call while a shard reports that the keys have moved. */
    private <T extends @Nullable Object> CompletableFuture<T> retryIfMoved(
            Function<Deadline, CompletableFuture<T>> call) {
        Deadline deadline = deadline();
        CompletableFuture<T> first = begin(() -> call.apply(deadline));
        if (first.isDone() && !first.isCompletedExceptionally()) {
            return first;
        }
        AtomicReference<@Nullable CompletableFuture<T>> begun = new AtomicReference<>(first);
        return Retry.until(
                deadline,
                () -> {
                    CompletableFuture<T> tried = begun.getAndSet(null);
                    if (tried == null) {
                        ShardMap unused = shards.refresh();
                        tried = begin(() -> call.apply(deadline));
                    }
                    return tried.thenApply(Attempt::<T>done)
                            .exceptionallyCompose(failure -> isMoved(failure)
                                    ? CompletableFuture.completedFuture(Attempt.retry())
                                    : CompletableFuture.failedFuture(failure));
                },
                () -> new ServiceException(
                        Reason.UNAVAILABLE, "the shard with these keys is being made; nothing was done, try again"));
    }

    private static <T extends @Nullable Object> CompletableFuture<T> begin(Supplier<CompletableFuture<T>> call) {
        try {
            return call.get();
        } catch (RuntimeException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /** Asks all shards that have data the same. */
    private <T> CompletableFuture<List<T>> askAll(Function<Slots, Question<T>> question, Consistency consistency) {
        return retryIfMoved(deadline -> {
            List<CompletableFuture<T>> answers = new ArrayList<>();
            for (Part part : shards.map().shards()) {
                answers.add(shards.shard(part.number()).ask(question.apply(part.slots()), consistency, deadline));
            }
            return CompletableFuture.allOf(answers.toArray(CompletableFuture<?>[]::new))
                    .thenApply(
                            all -> answers.stream().map(CompletableFuture::join).toList());
        });
    }

    public CompletableFuture<Long> sum(Function<Slots, Question<Long>> question, Consistency consistency) {
        return askAll(question, consistency)
                .thenApply(all -> all.stream().mapToLong(Long::longValue).sum());
    }

    public CompletableFuture<List<Namespace>> namespaces() {
        return askAll(Question.Namespaces::new, Consistency.QUORUM).thenApply(all -> all.stream()
                .flatMap(List::stream)
                .distinct()
                .sorted(Comparator.comparingInt(Router::length).thenComparing(Namespace::name))
                .toList());
    }

    /** Short names come first, as in one store. */
    private static int length(Namespace namespace) {
        return namespace.equals(Namespace.DEFAULT) ? 0 : namespace.name().length();
    }

    public CompletableFuture<Page> list(
            Namespace namespace,
            byte[] prefix,
            byte @Nullable [] after,
            int limit,
            boolean values,
            Consistency consistency) {
        return askAll(slots -> new Question.Keys(slots, namespace, prefix, after, limit, values), consistency)
                .thenApply(pages -> pages.size() == 1 ? pages.get(0) : merge(pages, limit));
    }

    /** One page of several, up to where each of them reaches. */
    private static Page merge(List<Page> pages, int limit) {
        byte[] end = null;
        List<Item> items = new ArrayList<>();
        for (Page page : pages) {
            items.addAll(page.items());
            byte[] next = page.next();
            if (next != null && (end == null || Arrays.compareUnsigned(next, end) < 0)) {
                end = next;
            }
        }
        items.sort(Comparator.comparing(Item::key, Arrays::compareUnsigned));
        int count = 0;
        while (count < items.size()
                && count < limit
                && (end == null || Arrays.compareUnsigned(items.get(count).key(), end) <= 0)) {
            count++;
        }
        boolean more = count < items.size() || end != null;
        return new Page(
                List.copyOf(items.subList(0, count)),
                more ? items.get(count - 1).key() : null);
    }

    /**
     * Deletes all keys of a namespace, some at a time. The writes are this node's own, so that nobody goes on with them
     * after one has failed and the client was told.
     */
    public CompletableFuture<Long> clear(Namespace namespace) {
        LongAdder cleared = new LongAdder();
        return clear(namespace, null, cleared).thenApply(done -> cleared.sum());
    }

    private CompletableFuture<@Nullable Void> clear(Namespace namespace, byte @Nullable [] after, LongAdder cleared) {
        return list(namespace, new byte[0], after, CLEARED_TOGETHER, false, Consistency.QUORUM)
                .thenCompose(page -> retryIfMoved(deadline -> delete(namespace, page.items(), cleared, deadline))
                        .thenCompose(done -> page.next() == null
                                ? CompletableFuture.completedFuture(null)
                                : clear(namespace, page.next(), cleared)));
    }

    private CompletableFuture<@Nullable Void> delete(
            Namespace namespace, List<Item> items, LongAdder cleared, Deadline deadline) {
        Map<Integer, List<Command>> byShard = items.stream()
                .map(item -> Key.of(namespace, item.key()))
                .collect(groupingBy(this::number, mapping(Command.Delete::new, toList())));
        CompletableFuture<?>[] deletes = byShard.entrySet().stream()
                .map(part -> shards.shard(part.getKey())
                        .execute(new Transaction(part.getValue(), List.of(), false, null), Consistency.QUORUM, deadline)
                        .thenAccept(outcome -> cleared.add(
                                outcome.results().stream().filter(Result::done).count())))
                .toArray(CompletableFuture<?>[]::new);
        return CompletableFuture.allOf(deletes);
    }

    public Download open(Value value) {
        return value.holder() instanceof Place place
                ? new Reading(value, place)
                : shards.home().open(value);
    }

    /** Records that a chunked value is stored in the shard of a key, for {@link #open}. */
    public void locate(Key key, Value value) {
        var unused = notePlace(value, shards.shard(number(key)), key);
    }

    /** Where a long value was found. */
    private record Place(Shard shard, int slot) {}

    /**
     * Reads a long value. Meanwhile its shard may give it away, or have no replica on this node any more; then another
     * one has the same chunks.
     */
    private final class Reading implements Download {
        private final Value value;
        private final int slot;
        private Shard shard;
        private Download download;
        private boolean closed;

        Reading(Value value, Place place) {
            this.value = value;
            this.slot = place.slot;
            this.shard = place.shard;
            this.download = shard.open(value);
        }

        @Override
        public CompletableFuture<byte[]> read(long position, int length) {
            Download now = current();
            return now.read(position, length)
                    .exceptionallyCompose(failure ->
                            isElsewhere(now) ? read(position, length) : CompletableFuture.failedFuture(failure));
        }

        private synchronized Download current() {
            return download;
        }

        /** Whether there is another place to read it than that where it could not be. */
        private synchronized boolean isElsewhere(Download failed) {
            if (download == failed && !closed) {
                Shard next = shards.shard(shards.refresh().of(slot));
                if (next != shard) {
                    download = next.open(value);
                    shard = next;
                    failed.close();
                }
            }
            return download != failed;
        }

        @Override
        public synchronized void close() {
            closed = true;
            download.close();
        }
    }

    /** Completes with the least that any shard has, when there are as many as wanted or the time is up. */
    public CompletableFuture<Integer> confirmed(int wanted, long millis) {
        return begin(() -> {
            List<CompletableFuture<Integer>> counts = shards.map().shards().stream()
                    .map(part -> shards.shard(part.number()).confirmed(wanted, millis))
                    .toList();
            return CompletableFuture.allOf(counts.toArray(CompletableFuture<?>[]::new))
                    .thenApply(all -> counts.stream()
                            .mapToInt(CompletableFuture::join)
                            .min()
                            .orElse(1));
        });
    }
}
