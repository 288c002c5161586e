package io.stave.server.redis;

import io.stave.server.admission.MemoryBudget;
import io.stave.server.jvm.HeapBudget;
import io.stave.server.service.Command;
import io.stave.server.service.HashCommand;
import io.stave.server.service.Value;
import java.util.ArrayDeque;

/**
 * Limits how many commands may load a stored value into memory at the same time. A request of a few bytes, such as
 * APPEND, SETRANGE, EXPIRE or COPY, can load a large value, so request size alone does not bound memory use. Reads
 * count too if the client has been reading large values. One instance per event loop.
 */
final class ValueLoadLimiter {

    /** The number of maximum-size values that may be in flight. */
    static final int MAX_CHUNKS_IN_FLIGHT =
            (int) Math.max(1, Math.min(64, HeapBudget.REWRITTEN_VALUES.bytes() / Value.CHUNK_LENGTH));

    private final MemoryBudget memory;
    private final ArrayDeque<PipelineBatch> waiting = new ArrayDeque<>();
    private int inFlight;

    ValueLoadLimiter(MemoryBudget memory) {
        this.memory = memory;
    }

    /**
     * {@return how many bytes a command may load, in addition to its own size}
     *
     * @param read the typical length of the values this client reads
     */
    static long bytes(Command command, long read) {
        if (command instanceof Command.Get || command instanceof HashCommand) {
            return read > MemoryBudget.UNCOUNTED ? read : 0;
        }
        boolean rewrites = command instanceof Command.Append
                || command instanceof Command.SetRange
                || command instanceof Command.SetExpiry
                || command instanceof Command.Copy;
        return rewrites ? Value.CHUNK_LENGTH : 0;
    }

    /** Submits a batch to the service, once there is memory for its values. */
    void start(PipelineBatch batch) {
        if (batch.chunksLoaded() == 0) {
            batch.start();
        } else {
            waiting.add(batch);
            next();
        }
    }

    /** Releases a completed batch's reservation. */
    void ended(PipelineBatch batch) {
        if (batch.chunksLoaded() > 0) {
            inFlight -= batch.chunksLoaded();
            memory.release(batch.orphanedBytes);
            next();
        }
    }

    private void next() {
        for (PipelineBatch first = waiting.peek(); first != null; first = waiting.peek()) {
            if (inFlight > 0 && inFlight + first.chunksLoaded() > MAX_CHUNKS_IN_FLIGHT) {
                return;
            }
            inFlight += first.chunksLoaded();
            waiting.remove().start();
        }
    }

    /**
     * Handles a closed connection. Its waiting reads are dropped. Its writes keep their place in the queue if there is
     * memory to hold them, and are otherwise submitted immediately.
     */
    void release(RedisConnection connection) {
        for (PipelineBatch batch : waiting.toArray(PipelineBatch[]::new)) {
            if (batch.connection == connection) {
                if (batch.onlyReads()) {
                    if (waiting.remove(batch)) {
                        batch.drop();
                    }
                } else if (memory.tryReserve(batch.bytes())) {
                    batch.orphanedBytes = batch.bytes();
                } else if (waiting.remove(batch)) {
                    inFlight += batch.chunksLoaded();
                    batch.start();
                }
            }
        }
    }
}
