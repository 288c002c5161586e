package io.stave.server.redis;

import io.stave.server.service.Command;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Slots;
import java.util.ArrayDeque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Sends a connection's writes to the service, one batch at a time. Writes that arrive while a batch is in flight join
 * the next one, which preserves their order even if some are rejected, and makes pipelining cheap. In a sharded cluster
 * each batch is split by shard.
 */
final class WritePipeline {

    private final RedisConnection connection;
    private final ValueLoadLimiter rewrites;

    /** Commands to resubmit individually, ahead of all later ones. */
    private final ArrayDeque<PipelineBatch> retries = new ArrayDeque<>(1);

    /** Batches waiting to be submitted, in order. */
    private final ArrayDeque<PipelineBatch> gathering = new ArrayDeque<>(1);

    /** The number of batches in flight. */
    private int inFlight;

    private boolean sending;

    /** The average value length in the most recent batch result. */
    private long averageReadLength;

    WritePipeline(RedisConnection connection, ValueLoadLimiter rewrites) {
        this.connection = connection;
        this.rewrites = rewrites;
    }

    private PipelineBatch gathering() {
        PipelineBatch last = gathering.peekLast();
        if (last == null || last.isFull()) {
            last = new PipelineBatch(connection, this);
            gathering.add(last);
        }
        return last;
    }

    void add(PendingReply<Outcome> reply, Command command) {
        if (isInOneSlot(reply, List.of(command))) {
            gathering().add(reply, command);
        }
    }

    /** Adds commands to be applied atomically. */
    void add(PendingReply<Outcome> reply, List<Command> commands) {
        if (isInOneSlot(reply, commands)) {
            gathering().add(reply, commands);
        }
    }

    /** In a sharded cluster, rejects commands whose keys span hash slots. */
    private boolean isInOneSlot(PendingReply<Outcome> reply, List<Command> commands) {
        try {
            if (connection.service().isSharded()) {
                int unused = Slots.of(new ServiceTransaction(commands, List.of(), false, null));
            }
        } catch (RuntimeException e) {
            reply.complete(null, e);
            return false;
        }
        return true;
    }

    /**
     * Submits the next batch, unless it would overtake earlier work, or the client has so many unread replies that
     * memory could run out.
     */
    void send() {
        if (sending) {
            return; // re-entered by a synchronous completion; the loop below continues
        }
        sending = true;
        try {
            for (PipelineBatch next = next(); next != null; next = next()) {
                List<PipelineBatch> parts = next.splitByShard(connection.service());
                inFlight = parts.size();
                parts.forEach(rewrites::start);
            }
        } finally {
            sending = false;
        }
    }

    private @Nullable PipelineBatch next() {
        if (inFlight > 0 || !connection.replies().mayWrite()) {
            return null;
        }
        PipelineBatch next = retries.poll();
        return next == null ? gathering.poll() : next;
    }

    /** Handles a disconnect: read-only batches are dropped, and writes still take effect. */
    void close() {
        gathering.removeIf(PipelineBatch::onlyReads);
        retries.removeIf(PipelineBatch::onlyReads);
        send();
    }

    long averageReadLength() {
        return averageReadLength;
    }

    void read(long length) {
        averageReadLength = length;
    }

    void retry(PipelineBatch batch) {
        retries.add(batch);
    }

    /** Called when a batch is abandoned before being submitted. */
    void dropped() {
        inFlight--;
        send();
    }

    /** Called when a batch completes. */
    void ended(PipelineBatch batch) {
        inFlight--;
        rewrites.ended(batch);
    }
}
