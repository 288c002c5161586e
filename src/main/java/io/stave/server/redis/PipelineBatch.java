package io.stave.server.redis;

import io.stave.server.redis.resp.RedisErrors;
import io.stave.server.service.Command;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Pipelined commands of one connection, submitted as a single transaction because that is far cheaper. If one command
 * causes the batch to be rejected, all are resubmitted individually so that each gets its own result.
 */
final class PipelineBatch extends LoopCompletion implements BiConsumer<@Nullable Outcome, @Nullable Throwable> {

    private static final int INITIAL_CAPACITY = 4;

    private final WritePipeline writes;
    private final List<Command> commands = new ArrayList<>(INITIAL_CAPACITY);
    private final List<PendingReply<Outcome>> replies = new ArrayList<>(INITIAL_CAPACITY);

    /** The bytes that its commands may load, in addition to their own size. */
    private long loadedBytes;

    /** The keys that it partially updates; null if there are none. */
    private @Nullable Set<NamespacedKey> updated;

    /** Request memory reserved to keep the batch queued after its connection closed. */
    long orphanedBytes;

    /** For each reply, the end index of its service commands. */
    private int[] ends = new int[INITIAL_CAPACITY];

    // Written by the completing thread, and safely published to the event loop through its queue.
    private @Nullable Outcome outcome;
    private @Nullable Throwable failure;

    private long size;

    /** Request memory reserved for the outcome; -1 if the reservation failed and the outcome was dropped. */
    private long reservedBytes;

    PipelineBatch(RedisConnection connection, WritePipeline writes) {
        super(connection);
        this.writes = writes;
    }

    /** Returns whether the next command must start a new batch. */
    boolean isFull() {
        return chunksLoaded() >= ValueLoadLimiter.MAX_CHUNKS_IN_FLIGHT;
    }

    /** Returns the memory it may load, in maximum-size values. */
    int chunksLoaded() {
        return (int) ((loadedBytes + Value.CHUNK_LENGTH - 1) / Value.CHUNK_LENGTH);
    }

    boolean onlyReads() {
        return commands.stream().allMatch(Command.Get.class::isInstance);
    }

    /** Returns the approximate memory held. */
    long bytes() {
        return replies.stream().mapToLong(reply -> reply.bytes).sum();
    }

    void add(PendingReply<Outcome> reply, Command command) {
        commands.add(command);
        count(command);
        end(reply);
    }

    void add(PendingReply<Outcome> reply, List<Command> more) {
        commands.addAll(more);
        for (int i = 0; i < more.size(); i++) {
            count(more.get(i));
        }
        end(reply);
    }

    private void count(Command command) {
        boolean isUpdate = command.isPartialUpdate() || command instanceof Command.SetExpiry;
        if (isUpdate && updated != null && updated.contains(command.key())) {
            return; // Shares the copy made by the first update.
        }
        loadedBytes += ValueLoadLimiter.bytes(command, writes.averageReadLength());
        if (command.isPartialUpdate()) {
            updated = updated == null ? new HashSet<>() : updated;
            updated.add(command.key());
        }
    }

    private void end(PendingReply<Outcome> reply) {
        if (replies.size() == ends.length) {
            ends = Arrays.copyOf(ends, 2 * ends.length);
        }
        ends[replies.size()] = commands.size();
        replies.add(reply);
    }

    /** Splits the batch by shard, preserving order. Returns just this batch if the store is not sharded. */
    List<PipelineBatch> splitByShard(KeyValueService service) {
        if (!service.isSharded() || replies.size() == 1) {
            return List.of(this);
        }
        Map<Integer, PipelineBatch> parts = new LinkedHashMap<>();
        int first = 0;
        for (int i = 0; i < replies.size(); i++) {
            // A reply without commands can go to any shard.
            int shard = first == ends[i] ? 0 : service.shard(commands.get(first).key());
            parts.computeIfAbsent(shard, unused -> new PipelineBatch(connection, writes))
                    .add(replies.get(i), commands.subList(first, ends[i]));
            first = ends[i];
        }
        return List.copyOf(parts.values());
    }

    void start() {
        ServiceTransaction transaction = new ServiceTransaction(commands, List.of(), false, null);
        var unused = connection.executeTogether(transaction).whenComplete(this);
    }

    @Override
    public void accept(@Nullable Outcome result, @Nullable Throwable thrown) {
        size = ResultSizes.bytes(result);
        reservedBytes = connection.share().tryReserve(size) ? size : -1;
        outcome = reservedBytes < 0 ? null : result;
        failure = thrown;
        connection.enqueue(this);
    }

    /** Abandons a read-only batch whose client has disconnected. */
    void drop() {
        writes.dropped();
    }

    @Override
    void deliver() {
        connection.share().release(Math.max(0, reservedBytes)); // each reply reserves its own part
        boolean again = failure != null && replies.size() > 1 && RedisErrors.mayBeCausedByOneCommand(failure);
        // The combined values may have been too large.
        writes.read(again ? Value.CHUNK_LENGTH : size / Math.max(1, commands.size()));
        int first = 0;
        for (int i = 0; i < replies.size(); i++) {
            PendingReply<Outcome> reply = replies.get(i);
            if (again) {
                PipelineBatch alone = new PipelineBatch(connection, writes);
                alone.add(reply, commands.subList(first, ends[i]));
                writes.retry(alone);
            } else if (reservedBytes < 0) {
                reply.complete(null, ResultSizes.noMemory(reply.definition));
            } else {
                reply.complete(outcome == null ? null : part(outcome, first, ends[i]), failure);
            }
            first = ends[i];
        }
        writes.ended(this);
        writes.send();
    }

    private static Outcome part(Outcome whole, int from, int to) {
        List<Result> results = whole.results();
        if (results.size() == to - from) {
            return whole;
        }
        return new Outcome(true, -1, to - from == 1 ? List.of(results.get(from)) : results.subList(from, to));
    }
}
