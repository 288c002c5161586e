package io.stave.server.replica.feed;

import io.stave.server.service.ChangedKeys;
import io.stave.server.service.ChangedKeys.ChangedKey;
import io.stave.server.service.ChangedKeys.Query;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.Value;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Adds the current value of each key to a page of changes, a few keys at a time. */
public final class CurrentValueLoader {

    /** The number of concurrent reads, each of up to 1 MiB. */
    private static final int PARALLEL_READS = 8;

    private final KeyValueService service;
    private final Query query;
    private final ChangedKeys changed;
    private final List<ChangedKey> done = new ArrayList<>();
    private final CompletableFuture<ChangedKeys> future = new CompletableFuture<>();
    private long left;

    private CurrentValueLoader(KeyValueService service, Query query, ChangedKeys changed) {
        this.service = service;
        this.query = query;
        this.changed = changed;
        this.left = query.valueBytes();
    }

    /** Reads the values through the service. */
    public static CompletableFuture<ChangedKeys> add(KeyValueService service, Query query, ChangedKeys changed) {
        CurrentValueLoader values = new CurrentValueLoader(service, query, changed);
        values.loadRemaining();
        return values.future;
    }

    /** Loops until a read has to wait, so that completed reads do not cause recursion. */
    private void loadRemaining() {
        List<ChangedKey> changes = changed.changes();
        while (done.size() < changes.size()) {
            int together = query.valueBytes() < Value.CHUNK_LENGTH
                    ? 1
                    : PARALLEL_READS; // a smaller budget means that memory is scarce
            List<ChangedKey> group = changes.subList(done.size(), Math.min(done.size() + together, changes.size()));
            List<CompletableFuture<@Nullable Value>> values =
                    group.stream().map(this::get).toList();
            CompletableFuture<Void> all = CompletableFuture.allOf(values.toArray(CompletableFuture<?>[]::new));
            if (!all.isDone() || all.isCompletedExceptionally()) {
                var unused = all.whenComplete((nothing, failure) -> {
                    if (failure != null) {
                        future.completeExceptionally(ServiceException.cause(failure));
                    } else {
                        add(group, values);
                        loadRemaining();
                    }
                });
                return;
            }
            add(group, values);
        }
        future.complete(new ChangedKeys(done, changed.cursor(), changed.more(), changed.lagMillis()));
    }

    private CompletableFuture<@Nullable Value> get(ChangedKey change) {
        return change.deleted()
                ? CompletableFuture.completedFuture(null)
                : service.get(NamespacedKey.of(query.namespace(), change.key()), Consistency.QUORUM);
    }

    private void add(List<ChangedKey> group, List<CompletableFuture<@Nullable Value>> values) {
        for (int i = 0; i < group.size(); i++) {
            ChangedKey change = group.get(i);
            Value value = values.get(i).join();
            if (value != null && value.bytes().length > left) {
                value = value.withoutBytes();
            }
            left -= value == null ? 0 : value.bytes().length;
            done.add(new ChangedKey(change.key(), change.version(), change.deleted(), change.expiry(), value));
        }
    }
}
