package io.stave.server.redis;

import io.stave.server.redis.resp.ReplyException;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.Procedure.Call;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Sends a connection's scripts to the service, one batch at a time. Scripts that arrive while a batch is in flight join
 * the next one, which preserves their order and makes pipelining cheap. Confined to the event loop.
 */
final class ScriptPipeline {

    /** Batch limits. The first call is always sent, whatever its size. */
    private static final int MAX_BATCH_CALLS = 256;

    private static final long MAX_BATCH_BYTES = 256 << 10;

    private record Waiting(Call call, PendingReply<byte[]> reply) {}

    private final RedisConnection connection;
    private final ArrayDeque<Waiting> waiting = new ArrayDeque<>(1);
    private boolean inFlight;

    ScriptPipeline(RedisConnection connection) {
        this.connection = connection;
    }

    void add(PendingReply<byte[]> reply, Call call) {
        waiting.add(new Waiting(call, reply));
    }

    /** Sends the next batch, unless one is in flight. */
    void send() {
        if (inFlight || waiting.isEmpty()) {
            return;
        }
        inFlight = true;
        KeyValueService service = connection.service();
        List<Call> calls = new ArrayList<>();
        long bytes = 0;
        int shard = -1;
        for (Waiting next : waiting) {
            // A script without keys can run on any shard.
            int own = next.call.keys().isEmpty()
                    ? 0
                    : service.shard(next.call.keys().get(0));
            bytes += next.call.request().length;
            if (!calls.isEmpty() && (own != shard || calls.size() == MAX_BATCH_CALLS || bytes > MAX_BATCH_BYTES)) {
                break;
            }
            shard = own;
            calls.add(next.call);
        }
        CompletableFuture<List<byte[]>> results;
        try {
            results = service.call(calls);
        } catch (RuntimeException | OutOfMemoryError e) { // otherwise the calls would never get a reply
            results = CompletableFuture.failedFuture(e);
        }
        var unused = results.whenComplete(new BatchResult());
    }

    /** Fails the waiting calls, unless some are in flight. */
    void refuseWaiting(ReplyException reason) {
        while (!inFlight && !waiting.isEmpty()) {
            waiting.remove().reply.complete(null, reason);
        }
    }

    /** Discards unsent calls when the connection closes. */
    void close() {
        waiting.clear();
    }

    /** The service's results for the calls at the head of the queue. A failure applies only to the first call. */
    private final class BatchResult extends LoopCompletion
            implements BiConsumer<@Nullable List<byte[]>, @Nullable Throwable> {

        // Written by the completing thread, and safely published to the event loop through its queue.
        private @Nullable List<byte[]> results;
        private @Nullable Throwable failure;

        BatchResult() {
            super(ScriptPipeline.this.connection);
        }

        @Override
        public void accept(@Nullable List<byte[]> found, @Nullable Throwable thrown) {
            results = found;
            failure = thrown;
            connection.enqueue(this);
        }

        @Override
        void deliver() {
            inFlight = false;
            if (waiting.isEmpty()) {
                return; // the connection has closed
            }
            if (results == null) {
                waiting.remove().reply.complete(null, failure);
            } else {
                results.forEach(result -> waiting.remove().reply.complete(result, null));
            }
            send();
        }
    }
}
