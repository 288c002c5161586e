package io.stave.server.cluster.route;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.mapping;
import static java.util.stream.Collectors.toList;

import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.service.ClearCommand;
import io.stave.server.service.Command;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Item;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.PartialWrites;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Slots;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Empties a namespace with one log entry in each shard. Where a shard cannot do that, this node deletes the keys in
 * batches, so that no delete continues after a failure has been reported to the client.
 */
final class ClearRequest {

    private static final int BATCH_KEYS = 1_000;

    private final Router router;
    private final ShardSource shards;
    private final Namespace namespace;

    /** The slots whose keys are left for batches. */
    private final Set<Slots> remaining = ConcurrentHashMap.newKeySet();

    /** The shards that have dropped keys which their change feed has yet to report. */
    private final Set<Integer> unreported = ConcurrentHashMap.newKeySet();

    private volatile boolean hasWritten;

    ClearRequest(Router router, ShardSource shards, Namespace namespace) {
        this.router = router;
        this.shards = shards;
        this.namespace = namespace;
    }

    /** Yields whether anything was written. */
    CompletableFuture<Boolean> run() {
        return clearShards()
                .thenCompose(done -> CompletableFuture.allOf(
                        unreported.stream().map(this::reportDeletes).toArray(CompletableFuture<?>[]::new)))
                .thenCompose(done -> remaining.isEmpty() ? CompletableFuture.completedFuture(null) : deleteAfter(null))
                .thenApply(done -> hasWritten)
                .exceptionallyCompose(failure ->
                        CompletableFuture.failedFuture(hasWritten ? PartialWrites.afterWrites(failure) : failure));
    }

    private CompletableFuture<@Nullable Void> clearShards() {
        if (!shards.home().context().node().featureVersions().has(FeatureVersions.DROPS)) {
            remaining.add(Slots.ALL);
            return CompletableFuture.completedFuture(null);
        }
        Set<Slots> done = ConcurrentHashMap.newKeySet();
        return router.<@Nullable Void>retryIfMoved(deadline -> allOf(shards.map().shards().stream()
                .filter(part -> !done.contains(part.slots()))
                .map(part -> clear(part, deadline).thenApply(outcome -> {
                    done.add(part.slots());
                    return outcome;
                }))
                .toList()));
    }

    private CompletableFuture<Outcome> clear(Part part, Deadline deadline) {
        ServiceTransaction clear = ServiceTransaction.of(new ClearCommand.Clear(namespace, part.slots()));
        return execute(part.number(), clear, deadline).thenApply(outcome -> {
            if (!outcome.result().done()) {
                remaining.add(part.slots());
            } else if (outcome.result().number() > 0) {
                unreported.add(part.number());
            }
            return outcome;
        });
    }

    /** The client gets its response only afterwards, because a feed that is up to date has every acknowledged write. */
    private CompletableFuture<@Nullable Void> reportDeletes(int shard) {
        return shards.shard(shard)
                .execute(ServiceTransaction.of(new ClearCommand.ReportDeletes()), Consistency.QUORUM)
                .thenCompose(outcome -> outcome.result().number() == 0
                        ? CompletableFuture.completedFuture(null)
                        : reportDeletes(shard));
    }

    private CompletableFuture<@Nullable Void> deleteAfter(byte @Nullable [] after) {
        return router.list(namespace, new byte[0], after, BATCH_KEYS, false, Consistency.QUORUM)
                .thenCompose(page -> router.<@Nullable Void>retryIfMoved(deadline -> delete(page.items(), deadline))
                        .thenCompose(done -> page.next() == null
                                ? CompletableFuture.completedFuture(null)
                                : deleteAfter(page.next())));
    }

    private CompletableFuture<@Nullable Void> delete(List<Item> items, Deadline deadline) {
        Map<Integer, List<Command>> byShard = items.stream()
                .map(item -> NamespacedKey.of(namespace, item.key()))
                .filter(key -> remaining.stream().anyMatch(slots -> slots.has(key)))
                .collect(groupingBy(router::shardNumber, mapping(Command.Delete::new, toList())));
        return allOf(byShard.entrySet().stream()
                .map(part -> execute(part.getKey(), ServiceTransaction.clearing(part.getValue()), deadline))
                .toList());
    }

    private CompletableFuture<Outcome> execute(int shard, ServiceTransaction transaction, Deadline deadline) {
        return shards.shard(shard)
                .execute(transaction, Consistency.QUORUM, deadline)
                .thenApply(outcome -> {
                    if (outcome.results().stream().anyMatch(Result::done)) {
                        hasWritten = true;
                    }
                    return outcome;
                });
    }

    /** Keeps the reason of a failure, so that parts whose keys have moved are retried. */
    private static CompletableFuture<@Nullable Void> allOf(List<CompletableFuture<Outcome>> parts) {
        return CompletableFuture.allOf(parts.toArray(CompletableFuture<?>[]::new))
                .exceptionallyCompose(any -> CompletableFuture.failedFuture(PartialWrites.worst(parts)));
    }
}
