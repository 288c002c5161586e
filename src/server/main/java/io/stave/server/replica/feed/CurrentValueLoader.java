package io.stave.server.replica.feed;

import io.stave.server.service.ChangedKeys;
import io.stave.server.service.ChangedKeys.ChangedKey;
import io.stave.server.service.ChangedKeys.Query;
import io.stave.server.service.Command;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Value;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Adds values to a page of a cluster's changes. Any replica's value will do if it is at least as new as the change, so
 * only keys that turn out older or absent are read again with a quorum.
 */
public final class CurrentValueLoader {

    /** The keys of the first read. Each value may have 1 MiB; later reads grow while the values are small. */
    private static final int INITIAL_GROUP = 8;

    private static final int MAX_GROUP = 1_024;
    private static final int GROWTH = 4;

    private final KeyValueService service;
    private final Query query;
    private final ChangedKeys page;
    private final List<ChangedKey> changes;
    private final CompletableFuture<ChangedKeys> future = new CompletableFuture<>();

    /** The indexes of the changes that are still to be read at the current level. */
    private List<Integer> pending;

    private final List<Integer> unconfirmed = new ArrayList<>();
    private Consistency level = Consistency.ONE;
    private int groupSize;
    private int maxGroupSize;
    private long bytesLeft;

    private CurrentValueLoader(KeyValueService service, Query query, ChangedKeys page) {
        this.service = service;
        this.query = query;
        this.page = page;
        this.changes = new ArrayList<>(page.changes());
        this.pending = IntStream.range(0, changes.size())
                .filter(i -> !page.changes().get(i).deleted())
                .boxed()
                .toList();
        this.bytesLeft = query.valueBytes();
        this.maxGroupSize = bytesLeft < Value.CHUNK_LENGTH ? 1 : MAX_GROUP; // a small budget means scarce memory
        this.groupSize = Math.min(INITIAL_GROUP, maxGroupSize);
    }

    /** Reads the values through the service. */
    public static CompletableFuture<ChangedKeys> add(KeyValueService service, Query query, ChangedKeys changed) {
        CurrentValueLoader values = new CurrentValueLoader(service, query, changed);
        values.loadRemaining();
        return values.future;
    }

    /** Loops until a read has to wait, so that completed reads do not cause recursion. */
    private void loadRemaining() {
        while (!pending.isEmpty()) {
            CompletableFuture<?> read = readGroup();
            if (!read.isDone() || read.isCompletedExceptionally()) {
                var unused = read.thenRun(this::loadRemaining).exceptionally(failure -> {
                    future.completeExceptionally(ServiceException.cause(failure));
                    return null;
                });
                return;
            }
        }
        future.complete(new ChangedKeys(changes, page.cursor(), page.more(), page.lagMillis()));
    }

    private CompletableFuture<?> readGroup() {
        List<Command> gets = pending.stream()
                .limit(groupSize)
                .<Command>map(i -> new Command.Get(
                        NamespacedKey.of(query.namespace(), changes.get(i).key())))
                .toList();
        return service.executeEach(gets, level)
                .thenAccept(outcome -> accept(outcome.results()))
                .exceptionally(failure -> {
                    // The values were larger than expected, or a split has separated the keys.
                    if (gets.size() > 1
                            && ServiceException.cause(failure) instanceof ServiceException known
                            && (known.reason() == Reason.VALUE_TOO_LONG || known.reason() == Reason.CROSS_SLOT)) {
                        maxGroupSize = Math.max(1, gets.size() / GROWTH);
                        groupSize = Math.min(INITIAL_GROUP, maxGroupSize);
                        return null;
                    }
                    throw new CompletionException(ServiceException.cause(failure));
                });
    }

    private void accept(List<Result> results) {
        int longest = 1;
        for (int i = 0; i < results.size(); i++) {
            Value value = results.get(i).value();
            longest = Math.max(longest, value == null ? 0 : value.inlineLength());
            accept(pending.get(i), value);
        }
        int fitting = Math.max(INITIAL_GROUP, Value.CHUNK_LENGTH / longest);
        groupSize = Math.min(maxGroupSize, Math.min(GROWTH * groupSize, fitting));
        pending = pending.subList(results.size(), pending.size());
        if (pending.isEmpty() && level == Consistency.ONE) {
            level = Consistency.QUORUM;
            pending = unconfirmed;
        }
    }

    private void accept(int index, @Nullable Value found) {
        ChangedKey change = changes.get(index);
        if (level == Consistency.ONE && (found == null || found.version() < change.version())) {
            unconfirmed.add(index);
        } else if (found != null) {
            Value value = found.inlineLength() > bytesLeft ? found.withoutBytes() : found;
            bytesLeft -= value.inlineLength();
            changes.set(index, new ChangedKey(change.key(), change.version(), false, change.expiry(), value));
        }
    }
}
