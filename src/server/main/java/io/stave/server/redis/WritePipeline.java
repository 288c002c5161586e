package io.stave.server.redis;

import io.stave.server.admission.MemoryBudget;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.service.Command;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.util.ArrayDeque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Sends a connection's writes to the service, one batch at a time. Writes that arrive while a batch is in flight join
 * the next one, which preserves their order even if some are rejected, and makes pipelining cheap. In a sharded cluster
 * each batch is split by shard.
 *
 * <p>A read whose result finds no memory waits and is repeated, which is possible only if its batch has no later write.
 * Memory for the other reads is therefore reserved in advance, and if there is none, the batch ends before that write.
 */
final class WritePipeline {

    private final RedisConnection connection;
    private final ValueLoadLimiter rewrites;
    private final MemoryBudget memory;
    private final MemoryWait wait;

    /** Commands to resubmit individually, ahead of all later ones. */
    private final ArrayDeque<PipelineBatch> retries = new ArrayDeque<>(1);

    /** Batches waiting to be submitted, in order. */
    private final ArrayDeque<PipelineBatch> gathering = new ArrayDeque<>(1);

    /** The number of batches in flight. */
    private int inFlight;

    private boolean sending;
    private boolean closed;

    /** The average value length in the most recent batch result. */
    private long averageReadLength;

    /** The expected size of a read's result: that of the largest recent one, halved with each batch that reads. */
    private long expectedResultBytes = Value.CHUNK_LENGTH;

    WritePipeline(RedisConnection connection, ValueLoadLimiter rewrites, MemoryBudget memory, MemoryWait wait) {
        this.connection = connection;
        this.rewrites = rewrites;
        this.memory = memory;
        this.wait = wait;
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
                parts.forEach(this::reserveExpected);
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
        while (!retries.isEmpty()) {
            MemoryWait.Status status = reserveForRetry(retries.element());
            if (status == MemoryWait.Status.PAUSED) {
                return null;
            }
            PipelineBatch retry = retries.remove();
            if (status == MemoryWait.Status.RESERVED) {
                return retry;
            }
            retry.refuse(ResultSizes.noMemory(true));
            if (retries.isEmpty()) {
                wait.reset();
            }
        }
        PipelineBatch next = gathering.poll();
        return next == null || hasSpare(expectedBytes(next)) ? next : next.cutBeforeWrite(gathering::addFirst);
    }

    private MemoryWait.Status reserveForRetry(PipelineBatch retry) {
        long bytes = retry.awaitedBytes();
        if (bytes == 0) {
            return MemoryWait.Status.RESERVED;
        }
        MemoryWait.Status status = wait.isPaused() ? MemoryWait.Status.PAUSED : wait.reserve(bytes);
        if (status == MemoryWait.Status.RESERVED) {
            retry.addReserved(bytes);
        }
        return status;
    }

    /** The memory for the reads that could not be repeated. Small results need none, since they are never refused. */
    private long expectedBytes(PipelineBatch batch) {
        return closed || expectedResultBytes <= MemoryBudget.UNCOUNTED
                ? 0
                : expectedResultBytes * batch.unrepeatableReads();
    }

    private void reserveExpected(PipelineBatch batch) {
        long bytes = expectedBytes(batch);
        if (bytes > 0 && hasSpare(bytes) && connection.share().tryReserve(bytes)) {
            batch.addReserved(bytes);
        }
    }

    /** Whether there is room for results that could be read again instead. Thread-safe. */
    boolean hasSpare(long bytes) {
        return bytes <= MemoryBudget.SMALL || memory.hasSpare(bytes);
    }

    /** Fails the batches with writes that have not been submitted. */
    void refuseWaiting(ReplyException reason) {
        for (ArrayDeque<PipelineBatch> waiting : List.of(retries, gathering)) {
            List<PipelineBatch> refused =
                    waiting.stream().filter(batch -> !batch.onlyReads()).toList();
            waiting.removeIf(batch -> !batch.onlyReads());
            refused.forEach(batch -> batch.refuse(reason));
        }
    }

    /** Handles a disconnect: read-only batches are dropped, and writes still take effect. */
    void close() {
        closed = true;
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

    /** Records the size of the largest result of a batch that reads. */
    void largestResult(long bytes) {
        expectedResultBytes = Math.max(bytes, expectedResultBytes / 2);
    }

    /** Resubmits a command before all others. */
    void retryFirst(PipelineBatch batch) {
        if (!closed || !batch.onlyReads()) {
            retries.addFirst(batch);
        }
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
