package io.stave.server.redis;

import io.stave.server.redis.resp.CommandArgs;
import io.stave.server.service.Command;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Looks up the existence and version of many keys, regardless of the size of their values. */
public final class KeyVersions {

    /** A key and its version; 0 if the key is absent. */
    public record KeyVersion(NamespacedKey key, long number) {}

    private KeyVersions() {}

    /** Returns a read for each argument after the command name. */
    public static List<Command> reads(CommandArgs words, Namespace namespace) {
        List<Command> reads = new ArrayList<>(words.count() - 1);
        for (int i = 1; i < words.count(); i++) {
            reads.add(new Command.Get(words.key(i, namespace)));
        }
        return reads;
    }

    /**
     * Fetches a version for each read. The result is a consistent snapshot, unless the keys span shards or their values
     * do not fit in memory together.
     */
    static CompletableFuture<List<KeyVersion>> of(
            KeyValueService service, List<Command> reads, Consistency consistency) {
        return service.executeEach(reads, consistency)
                .thenApply(outcome -> versions(reads, outcome))
                .exceptionallyCompose(failure -> {
                    int half = reads.size() / 2;
                    if (half == 0 || !isTooLarge(failure)) {
                        return CompletableFuture.failedFuture(failure);
                    }
                    return of(service, reads.subList(0, half), consistency)
                            .thenCompose(first -> of(service, reads.subList(half, reads.size()), consistency)
                                    .thenApply(second -> joined(first, second)));
                });
    }

    private static boolean isTooLarge(Throwable failure) {
        return ServiceException.cause(failure) instanceof ServiceException known
                && known.reason() == Reason.VALUE_TOO_LONG;
    }

    private static List<KeyVersion> versions(List<Command> reads, Outcome outcome) {
        List<KeyVersion> versions = new ArrayList<>(reads.size());
        for (int i = 0; i < reads.size(); i++) {
            Result result = outcome.results().get(i);
            versions.add(new KeyVersion(
                    reads.get(i).key(),
                    result.value() == null ? 0 : result.value().version()));
        }
        return versions;
    }

    private static List<KeyVersion> joined(List<KeyVersion> first, List<KeyVersion> second) {
        List<KeyVersion> all = new ArrayList<>(first);
        all.addAll(second);
        return all;
    }
}
