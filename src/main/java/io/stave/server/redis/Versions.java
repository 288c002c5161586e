package io.stave.server.redis;

import io.stave.server.redis.resp.Words;
import io.stave.server.service.Command;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Transaction.Outcome;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Asks which of many keys there are, however long their values are. */
public final class Versions {

    /** A key, and the version of its value; 0 if there is none. */
    public record Version(Key key, long number) {}

    private Versions() {}

    /** Reads of all words behind the name of a command. */
    public static List<Command> reads(Words words, Namespace namespace) {
        List<Command> reads = new ArrayList<>(words.count() - 1);
        for (int i = 1; i < words.count(); i++) {
            reads.add(new Command.Get(words.key(i, namespace)));
        }
        return reads;
    }

    /**
     * Completes with one for each read: all as of one point in time, unless they lie in several shards or their values
     * do not fit into memory.
     */
    static CompletableFuture<List<Version>> of(KeyValueService service, List<Command> reads, Consistency consistency) {
        return service.executeEach(reads, consistency)
                .thenApply(outcome -> versions(reads, outcome))
                .exceptionallyCompose(failure -> {
                    int half = reads.size() / 2;
                    if (half == 0 || !isTooMuch(failure)) {
                        return CompletableFuture.failedFuture(failure);
                    }
                    return of(service, reads.subList(0, half), consistency)
                            .thenCompose(first -> of(service, reads.subList(half, reads.size()), consistency)
                                    .thenApply(second -> joined(first, second)));
                });
    }

    private static boolean isTooMuch(Throwable failure) {
        return ServiceException.cause(failure) instanceof ServiceException known
                && known.reason() == Reason.VALUE_TOO_LONG;
    }

    private static List<Version> versions(List<Command> reads, Outcome outcome) {
        List<Version> versions = new ArrayList<>(reads.size());
        for (int i = 0; i < reads.size(); i++) {
            Result result = outcome.results().get(i);
            versions.add(new Version(
                    reads.get(i).key(),
                    result.value() == null ? 0 : result.value().version()));
        }
        return versions;
    }

    private static List<Version> joined(List<Version> first, List<Version> second) {
        List<Version> all = new ArrayList<>(first);
        all.addAll(second);
        return all;
    }
}
