package io.stave.server.replica.feed;

import io.stave.server.service.ChangedKeys;
import io.stave.server.service.ChangedKeys.ChangedKey;
import io.stave.server.service.ChangedKeys.Query;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.ServiceException;
import io.stave.server.service.Value;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Adds to changes the values that their keys have now, some at a time. */
public final class PresentValues {

    /** So many are asked for together: each may have 1 MiB. */
    private static final int TOGETHER = 8;

    private final KeyValueService service;
    private final Query query;
    private final ChangedKeys changed;
    private final List<ChangedKey> done = new ArrayList<>();
    private final CompletableFuture<ChangedKeys> answer = new CompletableFuture<>();
    private long left;

    private PresentValues(KeyValueService service, Query query, ChangedKeys changed) {
        this.service = service;
        this.query = query;
        this.changed = changed;
        this.left = query.valueBytes();
    }

    /** Reads them where they are. */
    public static CompletableFuture<ChangedKeys> add(KeyValueService service, Query query, ChangedKeys changed) {
        PresentValues values = new PresentValues(service, query, changed);
        values.go();
        return values.answer;
    }

    /** Goes on until it has to wait: what is there at once needs no call within the call before. */
    private void go() {
        List<ChangedKey> changes = changed.changes();
        while (done.size() < changes.size()) {
            int together = query.valueBytes() < Value.CHUNK_LENGTH ? 1 : TOGETHER; // else memory is short
            List<ChangedKey> group = changes.subList(done.size(), Math.min(done.size() + together, changes.size()));
            List<CompletableFuture<@Nullable Value>> values =
                    group.stream().map(this::get).toList();
            CompletableFuture<Void> all = CompletableFuture.allOf(values.toArray(CompletableFuture<?>[]::new));
            if (!all.isDone() || all.isCompletedExceptionally()) {
                var unused = all.whenComplete((nothing, failure) -> {
                    if (failure != null) {
                        answer.completeExceptionally(ServiceException.cause(failure));
                    } else {
                        add(group, values);
                        go();
                    }
                });
                return;
            }
            add(group, values);
        }
        answer.complete(new ChangedKeys(done, changed.cursor(), changed.more(), changed.lagMillis()));
    }

    private CompletableFuture<@Nullable Value> get(ChangedKey change) {
        return change.deleted()
                ? CompletableFuture.completedFuture(null)
                : service.get(Key.of(query.namespace(), change.key()), Consistency.QUORUM);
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
