package io.stave.server.redis;

import io.stave.server.service.KeyValueService;
import io.stave.server.service.Procedure.Call;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The way of a connection's scripts to the service. While some are under way the next ones gather; so their order is
 * kept, and a pipeline of them costs little. For the event loop.
 */
final class Calls {

    /** So many go together at most, and so many bytes beside the first one. */
    private static final int MOST = 256;

    private static final long MOST_BYTES = 256 << 10;

    private record Waiting(Call call, Pending<byte[]> reply) {}

    private final Connection connection;
    private final ArrayDeque<Waiting> waiting = new ArrayDeque<>(1);
    private boolean underWay;

    Calls(Connection connection) {
        this.connection = connection;
    }

    void add(Pending<byte[]> reply, Call call) {
        waiting.add(new Waiting(call, reply));
    }

    /** Sends what has gathered, unless something is under way. */
    void send() {
        if (underWay || waiting.isEmpty()) {
            return;
        }
        underWay = true;
        KeyValueService service = connection.service();
        List<Call> calls = new ArrayList<>();
        long bytes = 0;
        int shard = -1;
        for (Waiting next : waiting) {
            // One without keys may go anywhere.
            int own = next.call.keys().isEmpty()
                    ? 0
                    : service.shard(next.call.keys().get(0));
            bytes += next.call.request().length;
            if (!calls.isEmpty() && (own != shard || calls.size() == MOST || bytes > MOST_BYTES)) {
                break;
            }
            shard = own;
            calls.add(next.call);
        }
        CompletableFuture<List<byte[]>> answers;
        try {
            answers = service.call(calls);
        } catch (RuntimeException | OutOfMemoryError e) { // or they would have no reply
            answers = CompletableFuture.failedFuture(e);
        }
        var unused = answers.whenComplete(new Answers());
    }

    /** The connection has ended: what was not sent is not carried out. */
    void close() {
        waiting.clear();
    }

    /** What the service has answered to the first ones; if it has refused, that is for the very first. */
    private final class Answers extends Arrival implements BiConsumer<@Nullable List<byte[]>, @Nullable Throwable> {

        // Written by whoever completes it; the event loop sees them, for it takes this from a queue then.
        private @Nullable List<byte[]> answers;
        private @Nullable Throwable failure;

        Answers() {
            super(Calls.this.connection);
        }

        @Override
        public void accept(@Nullable List<byte[]> found, @Nullable Throwable thrown) {
            answers = found;
            failure = thrown;
            connection.arrived(this);
        }

        @Override
        void arrive() {
            underWay = false;
            if (waiting.isEmpty()) {
                return; // the connection has ended
            }
            if (answers == null) {
                waiting.remove().reply.complete(null, failure);
            } else {
                answers.forEach(answer -> waiting.remove().reply.complete(answer, null));
            }
            send();
        }
    }
}
