package io.stave.server.cluster.route;

import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.replica.procedures.CallResult;
import io.stave.server.service.Attempt;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Download;
import io.stave.server.service.KeyValueService.Item;
import io.stave.server.service.KeyValueService.Page;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Procedure.Call;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Routes requests to the shards that own their keys. If a shard reports that a key has moved, the router refreshes the
 * shard map and retries.
 */
public final class Router {

    private final ShardSource shards;

    public Router(ShardSource shards) {
        this.shards = shards;
    }

    private Deadline deadline() {
        return Deadline.ofRequest(shards.home().machine());
    }

    /** The number of the shard that owns a key. */
    public int shardNumber(NamespacedKey key) {
        ShardMap map = shards.map();
        return map.isSharded() ? map.of(Slots.of(key)) : GroupContext.HOME;
    }

    public CompletableFuture<@Nullable Value> get(NamespacedKey key, Consistency consistency) {
        return retryIfMoved(deadline -> this.<@Nullable Value>read(
                shardNumber(key),
                shard -> shard.get(key, consistency, deadline).thenApply(value -> recordLocation(value, shard, key))));
    }

    /** Reads from a shard, and from the other replicas if the local one turns out to be damaged. */
    private <T extends @Nullable Object> CompletableFuture<T> read(
            int number, Function<ShardHandle, CompletableFuture<T>> read) {
        ShardHandle shard = shards.shard(number);
        CompletableFuture<T> first = invoke(() -> read.apply(shard));
        if (!(shard instanceof LocalShard) || (first.isDone() && !first.isCompletedExceptionally())) {
            return first;
        }
        return first.exceptionallyCompose(failure -> {
            ShardHandle peers = isDamaged(failure) ? shards.peers(number) : null;
            return peers == null
                    ? CompletableFuture.failedFuture(failure)
                    : read.apply(peers)
                            .exceptionallyCompose(
                                    again -> CompletableFuture.failedFuture(isMoved(again) ? again : failure));
        });
    }

    private static boolean isDamaged(Throwable failure) {
        return ServiceException.refusal(ServiceException.cause(failure)).reason() == Reason.DAMAGED;
    }

    public CompletableFuture<Outcome> execute(ServiceTransaction transaction, Consistency consistency) {
        return retryIfMoved(deadline -> execute(shardOf(transaction), transaction, consistency, deadline));
    }

    /** Executes at {@code quorum} with a shorter deadline, for a write that goes stale while it waits for a leader. */
    public CompletableFuture<Outcome> executeWithin(long millis, ServiceTransaction transaction) {
        return retryIfMoved(
                deadline -> execute(shardOf(transaction), transaction, Consistency.QUORUM, deadline.within(millis)));
    }

    private int shardOf(ServiceTransaction transaction) {
        ShardMap map = shards.map();
        return map.isSharded() ? map.of(Slots.of(transaction)) : GroupContext.HOME;
    }

    private CompletableFuture<Outcome> execute(
            int number, ServiceTransaction transaction, Consistency consistency, Deadline deadline) {
        return transaction.onlyReads()
                ? read(number, shard -> execute(shard, transaction, consistency, deadline))
                : execute(shards.shard(number), transaction, consistency, deadline);
    }

    private static CompletableFuture<Outcome> execute(
            ShardHandle shard, ServiceTransaction transaction, Consistency consistency, Deadline deadline) {
        return shard.execute(transaction, consistency, deadline).thenApply(outcome -> {
            int place = 0;
            for (Result result : outcome.results()) {
                var unused = recordLocation(
                        result.value(),
                        shard,
                        transaction.commands().get(place++).key());
            }
            return outcome;
        });
    }

    /** Records where a chunked value was found, so that its chunks can be read later. */
    static @Nullable Value recordLocation(@Nullable Value value, ShardHandle shard, NamespacedKey key) {
        if (value != null && value.isChunked()) {
            value.setHolder(new ChunkLocation(shard, Slots.of(key)));
        }
        return value;
    }

    /** Executes commands that may span slots, but that the caller believes to be in one shard. */
    public CompletableFuture<Outcome> executeTogether(ServiceTransaction transaction, Consistency consistency) {
        if (!shards.map().isSharded()) {
            return execute(transaction, consistency);
        }
        int number = transaction.commands().isEmpty()
                ? GroupContext.HOME
                : shardNumber(transaction.commands().get(0).key());
        return invoke(() -> execute(number, transaction, consistency, deadline()))
                // Keys in several slots may now span shards. The retry then fails, and the caller sends them one by
                // one.
                .exceptionallyCompose(failure ->
                        isMoved(failure) ? execute(transaction, consistency) : CompletableFuture.failedFuture(failure));
    }

    public CompletableFuture<List<byte[]>> call(List<Call> calls) {
        return retryIfMoved(deadline -> {
            ShardMap map = shards.map();
            if (!map.isSharded()) {
                return ProcedureClient.callOnce(shards::home, calls, deadline).thenApply(CallResult::replies);
            }
            int number = map.of(Slots.of(calls.get(0).keys()));
            int count = 1;
            while (count < calls.size() && isIn(number, map, calls.get(count).keys())) {
                count++;
            }
            return ProcedureClient.callOnce(() -> shards.shard(number), calls.subList(0, count), deadline)
                    .thenApply(CallResult::replies);
        });
    }

    private static boolean isIn(int number, ShardMap map, List<NamespacedKey> keys) {
        try {
            return map.of(Slots.of(keys)) == number;
        } catch (ServiceException e) {
            return false; // reported when that call's turn comes
        }
    }

    private static boolean isMoved(Throwable failure) {
        return RemoteShard.toServiceException(failure).reason() == Reason.MOVED;
    }

    /** Refreshes the shard map and repeats the call while a shard reports that the keys have moved. */
    <T extends @Nullable Object> CompletableFuture<T> retryIfMoved(Function<Deadline, CompletableFuture<T>> call) {
        Deadline deadline = deadline();
        CompletableFuture<T> first = invoke(() -> call.apply(deadline));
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
                        tried = invoke(() -> call.apply(deadline));
                    }
                    return tried.thenApply(Attempt::<T>done)
                            .exceptionallyCompose(failure -> isMoved(failure)
                                    ? CompletableFuture.completedFuture(Attempt.retry())
                                    : CompletableFuture.failedFuture(failure));
                },
                () -> new ServiceException(
                        Reason.UNAVAILABLE, "the shard with these keys is being created; nothing was done, try again"));
    }

    private static <T extends @Nullable Object> CompletableFuture<T> invoke(Supplier<CompletableFuture<T>> call) {
        try {
            return call.get();
        } catch (RuntimeException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /** Sends a query to every data shard. */
    private <T> CompletableFuture<List<T>> queryAllShards(
            Function<Slots, ShardQuery<T>> query, Consistency consistency) {
        return retryIfMoved(deadline -> {
            List<CompletableFuture<T>> responses = new ArrayList<>();
            for (Part part : shards.map().shards()) {
                responses.add(
                        read(part.number(), shard -> shard.ask(query.apply(part.slots()), consistency, deadline)));
            }
            return CompletableFuture.allOf(responses.toArray(CompletableFuture<?>[]::new))
                    .thenApply(all ->
                            responses.stream().map(CompletableFuture::join).toList());
        });
    }

    public CompletableFuture<Long> sum(Function<Slots, ShardQuery<Long>> query, Consistency consistency) {
        return queryAllShards(query, consistency)
                .thenApply(all -> all.stream().mapToLong(Long::longValue).sum());
    }

    public CompletableFuture<List<Namespace>> namespaces() {
        return queryAllShards(ShardQuery.Namespaces::new, Consistency.QUORUM)
                .thenApply(all -> all.stream()
                        .flatMap(List::stream)
                        .distinct()
                        .sorted(Comparator.comparingInt(Router::length).thenComparing(Namespace::name))
                        .toList());
    }

    /** Shorter names sort first, as in a single store. */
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
        return queryAllShards(slots -> new ShardQuery.Keys(slots, namespace, prefix, after, limit, values), consistency)
                .thenApply(pages -> pages.size() == 1 ? pages.get(0) : merge(pages, limit));
    }

    /** Merges the shards' pages, up to the last key that all of them cover. */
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

    /** See {@link io.stave.server.service.KeyValueService#clear}. */
    public CompletableFuture<Boolean> clear(Namespace namespace) {
        return new ClearRequest(this, shards, namespace).run();
    }

    public Download open(Value value) {
        return value.holder() instanceof ChunkLocation place
                ? new RelocatingDownload(value, place)
                : shards.home().open(value);
    }

    /** Records that a chunked value is stored in the shard of a key, for {@link #open}. */
    public void locate(NamespacedKey key, Value value) {
        var unused = recordLocation(value, shards.shard(shardNumber(key)), key);
    }

    /** Where a chunked value was found. */
    private record ChunkLocation(ShardHandle shard, int slot) {}

    /**
     * Reads a chunked value. If the shard splits or its local replica is removed meanwhile, the read continues where
     * the chunks are now. After a damaged chunk, it continues on the other replicas.
     */
    private final class RelocatingDownload implements Download {
        private final Value value;
        private final int slot;
        private ShardHandle shard;
        private Download download;
        private boolean metDamage;
        private boolean closed;

        RelocatingDownload(Value value, ChunkLocation place) {
            this.value = value;
            this.slot = place.slot;
            this.shard = place.shard;
            this.download = shard.open(value);
        }

        @Override
        public CompletableFuture<byte[]> read(long position, int length) {
            Download now = current();
            return now.read(position, length)
                    .exceptionallyCompose(failure -> relocate(now, isDamaged(failure))
                            ? read(position, length)
                            : CompletableFuture.failedFuture(failure));
        }

        private synchronized Download current() {
            return download;
        }

        /** Switches to the value's current shard after a failed read; returns whether that is a different one. */
        @SuppressWarnings("ReferenceEquality") // identity is meant
        private synchronized boolean relocate(Download failed, boolean isDamaged) {
            if (download == failed && !closed) {
                int number = shards.refresh().of(slot);
                metDamage |= isDamaged;
                ShardHandle next = metDamage ? shards.peers(number) : shards.shard(number);
                if (next != null && next != shard) {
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

    /**
     * Completes with the lowest count of up-to-date replicas in any shard, once each has {@code wanted} or the timeout
     * passes.
     */
    public CompletableFuture<Integer> confirmed(int wanted, long millis) {
        return invoke(() -> {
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
