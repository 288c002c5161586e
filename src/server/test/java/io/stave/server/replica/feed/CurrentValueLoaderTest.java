package io.stave.server.replica.feed;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.server.service.ChangedKeys;
import io.stave.server.service.ChangedKeys.ChangedKey;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.Result;
import io.stave.server.service.Result.Status;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class CurrentValueLoaderTest {

    private static final int KEYS = 1_000;
    private static final long VERSION = 5;

    private final List<Consistency> reads = new ArrayList<>();

    /** Loads a page from a service whose nearest replica has the given value, and checks the versions. */
    private void load(@Nullable Value nearest, int maxKeysPerRead) {
        KeyValueService service = (KeyValueService) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {KeyValueService.class}, (proxy, method, arguments) -> {
                    int keys = ((List<?>) arguments[0]).size();
                    reads.add((Consistency) arguments[1]);
                    Value value = arguments[1] == Consistency.ONE ? nearest : value(VERSION);
                    List<Result> results = Collections.nCopies(keys, Result.received(Status.DONE, value, 0, 0));
                    return keys > maxKeysPerRead
                            ? CompletableFuture.failedFuture(new ServiceException(Reason.VALUE_TOO_LONG, "too many"))
                            : CompletableFuture.completedFuture(new Outcome(true, -1, results));
                });
        ChangedKey change = new ChangedKey(new byte[1], VERSION, false, Value.NEVER, null);
        ChangedKeys.Query query =
                new ChangedKeys.Query(Namespace.DEFAULT, new byte[0], "", KEYS, 0, Value.CHUNK_LENGTH);
        ChangedKeys page = CurrentValueLoader.add(
                        service, query, new ChangedKeys(Collections.nCopies(KEYS, change), "", false))
                .join();
        assertEquals(
                Collections.nCopies(KEYS, VERSION),
                page.changes().stream().map(one -> one.value().version()).toList());
    }

    private static Value value(long version) {
        return Value.of(new byte[100], null, 1, Value.NEVER, version);
    }

    @Test
    void currentReplicaNeedsNoQuorum() {
        load(value(VERSION), KEYS);
        assertEquals(Collections.nCopies(5, Consistency.ONE), reads);
    }

    @Test
    void staleOrAbsentValuesTakeOneQuorumReadPerPage() {
        load(value(VERSION - 1), KEYS);
        load(null, KEYS);
        assertEquals(2, Collections.frequency(reads, Consistency.QUORUM));
    }

    @Test
    void rejectedGroupIsReadInSmallerOnes() {
        load(value(VERSION), 3);
    }
}
