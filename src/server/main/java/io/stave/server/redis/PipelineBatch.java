package io.stave.server.redis;

import io.stave.server.redis.resp.RedisErrors;
import io.stave.server.redis.resp.ReplyException;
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
import java.util.Objects;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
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

    /** Replaces the outcome if that did not fit: for each reply, the size of its part and what could be kept. */
    private Part @Nullable [] parts;

    /** Request memory reserved for the results, until their replies take it over. */
    private long reservedBytes;

    /** For a repeated read, the size of the result that was dropped. */
    private long awaitedBytes;

    private boolean hasReads;

    /** The number of replies up to the last one that writes. The reads after them can be repeated. */
    private int unrepeatable;

    /** The results of one reply; {@code outcome} is null if they were dropped. */
    private record Part(@Nullable Outcome outcome, long bytes) {}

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
        return unrepeatable == 0;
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
        if (command instanceof Command.Get) {
            hasReads = true;
        } else {
            unrepeatable = replies.size() + 1;
        }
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

    private int start(int reply) {
        return reply == 0 ? 0 : ends[reply - 1];
    }

    private List<Command> commandsOf(int reply) {
        return commands.subList(start(reply), ends[reply]);
    }

    private boolean reads(int reply) {
        return hasReads && commandsOf(reply).stream().anyMatch(Command.Get.class::isInstance);
    }

    private boolean writes(int reply) {
        return !commandsOf(reply).stream().allMatch(Command.Get.class::isInstance);
    }

    /** Returns the number of replies that read, and that write or precede a write. */
    int unrepeatableReads() {
        int count = 0;
        for (int i = 0; hasReads && i < unrepeatable; i++) {
            count += reads(i) ? 1 : 0;
        }
        return count;
    }

    long awaitedBytes() {
        return awaitedBytes;
    }

    /** Takes over memory that was reserved for its results. Call before it starts. */
    void addReserved(long bytes) {
        reservedBytes += bytes;
    }

    /** Returns the commands before the first write that follows a read, and passes on the others, if any. */
    PipelineBatch cutBeforeWrite(Consumer<PipelineBatch> rest) {
        boolean afterRead = false;
        for (int i = 0; i < unrepeatable; i++) {
            if (afterRead && writes(i)) {
                rest.accept(slice(i, replies.size()));
                return slice(0, i);
            }
            afterRead |= reads(i);
        }
        return this;
    }

    private PipelineBatch slice(int from, int to) {
        PipelineBatch slice = new PipelineBatch(connection, writes);
        for (int i = from; i < to; i++) {
            slice.add(replies.get(i), commandsOf(i));
        }
        return slice;
    }

    /** Splits the batch by shard, preserving order. Returns just this batch if the store is not sharded. */
    List<PipelineBatch> splitByShard(KeyValueService service) {
        if (!service.isSharded() || replies.size() == 1) {
            return List.of(this);
        }
        Map<Integer, PipelineBatch> shards = new LinkedHashMap<>();
        int first = 0;
        for (int i = 0; i < replies.size(); i++) {
            // A reply without commands can go to any shard.
            int shard = first == ends[i] ? 0 : service.shard(commands.get(first).key());
            shards.computeIfAbsent(shard, unused -> new PipelineBatch(connection, writes))
                    .add(replies.get(i), commands.subList(first, ends[i]));
            first = ends[i];
        }
        return List.copyOf(shards.values());
    }

    void start() {
        ServiceTransaction transaction = new ServiceTransaction(commands, List.of(), false, null);
        var unused = connection.executeTogether(transaction).whenComplete(this);
    }

    @Override
    public void accept(@Nullable Outcome result, @Nullable Throwable thrown) {
        failure = thrown;
        long missing = ResultSizes.bytes(result) - reservedBytes;
        if (result == null || missing <= 0) {
            outcome = result;
        } else if (writes.hasSpare(missing) && connection.share().tryReserve(missing)) {
            reservedBytes += missing;
            outcome = result;
        } else {
            parts = keepWhatFits(result);
        }
        connection.enqueue(this);
    }

    /** Reads take effect in command order, so once one is dropped to be repeated, all later ones are too. */
    private Part[] keepWhatFits(Outcome whole) {
        Part[] kept = new Part[replies.size()];
        long unassigned = reservedBytes;
        boolean repeats = false;
        for (int i = 0; i < kept.length; i++) {
            Outcome own = withoutUnusedValues(whole, i);
            long bytes = ResultSizes.bytes(own);
            long missing = Math.max(0, bytes - unassigned);
            boolean fits = !repeats
                    && (i < unrepeatable || writes.hasSpare(missing))
                    && connection.share().tryReserveResult(missing);
            if (fits) {
                reservedBytes += missing;
                unassigned += missing - bytes;
            }
            repeats = !fits && i >= unrepeatable;
            kept[i] = new Part(fits ? own : null, bytes);
        }
        return kept;
    }

    /** A conditional write returns the value that it has found, which no Redis reply includes. */
    private Outcome withoutUnusedValues(Outcome whole, int reply) {
        List<Result> results = new ArrayList<>();
        for (int i = start(reply); i < ends[reply]; i++) {
            Command command = commands.get(i);
            Result result = whole.results().get(i);
            boolean unused = command instanceof Command.Put
                    || command instanceof Command.Delete
                    || command instanceof Command.SetExpiry;
            results.add(unused ? result.withoutValue() : result);
        }
        return new Outcome(true, -1, results);
    }

    /** Abandons a read-only batch whose client has disconnected. */
    void drop() {
        writes.dropped();
    }

    /** Fails its commands instead of submitting them. */
    void refuse(ReplyException reason) {
        replies.forEach(reply -> reply.complete(null, reason));
    }

    @Override
    void deliver() {
        if (failure == null) {
            deliverResults();
        } else if (replies.size() > 1 && RedisErrors.mayBeCausedByOneCommand(failure)) {
            writes.read(Value.CHUNK_LENGTH); // the combined values may have been too large
            for (int i = replies.size() - 1; i >= 0; i--) {
                writes.retryFirst(slice(i, i + 1));
            }
        } else {
            writes.read(0);
            replies.forEach(reply -> reply.complete(null, failure));
        }
        connection.share().release(reservedBytes);
        writes.ended(this);
        writes.send();
    }

    private void deliverResults() {
        long total = 0;
        long largest = 0;
        for (int i = replies.size() - 1; i >= 0; i--) {
            Part part = parts == null ? part(Objects.requireNonNull(outcome), i) : parts[i];
            total += part.bytes;
            largest = Math.max(largest, part.bytes);
            if (part.outcome != null) {
                reservedBytes -= part.bytes;
                replies.get(i).complete(part.outcome, null, part.bytes);
            } else if (i < unrepeatable && !writes(i) && replies.get(i).beginsPipeline) {
                // An invitation to retry could make the client resend those writes.
                replies.get(i)
                        .complete(
                                null,
                                new ReplyException(
                                        "ERR not enough memory for the reply; later writes have taken effect"));
            } else if (i < unrepeatable) {
                replies.get(i).complete(null, ResultSizes.noMemory(!writes(i)));
            } else {
                PipelineBatch again = slice(i, i + 1);
                again.awaitedBytes = part.bytes;
                writes.retryFirst(again);
                connection.replies().pending().setBarrier();
            }
        }
        writes.read(total / Math.max(1, commands.size()));
        if (hasReads) {
            writes.largestResult(largest);
        }
    }

    private Part part(Outcome whole, int reply) {
        List<Result> results = whole.results();
        int from = start(reply);
        int to = ends[reply];
        Outcome own = results.size() == to - from
                ? whole
                : new Outcome(true, -1, to - from == 1 ? List.of(results.get(from)) : results.subList(from, to));
        return new Part(own, ResultSizes.bytes(own));
    }
}
