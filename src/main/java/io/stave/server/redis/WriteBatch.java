package io.stave.server.redis;

import io.stave.server.redis.resp.ErrorLines;
import io.stave.server.service.Command;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.Result;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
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
 * Commands of one connection that go to the service as one transaction, for that costs far less than each by itself. If
 * it is refused because of one of them, they are sent again one by one, so that each gets the answer that is its own.
 */
final class WriteBatch extends Arrival implements BiConsumer<@Nullable Outcome, @Nullable Throwable> {

    private static final int FEW = 4;

    private final Writes writes;
    private final List<Command> commands = new ArrayList<>(FEW);
    private final List<Pending<Outcome>> replies = new ArrayList<>(FEW);

    /** How many bytes its commands may bring into memory that they do not have themselves. */
    private long brought;

    /** The keys that it updates in part; null while there are none. */
    private @Nullable Set<Key> updated;

    /** What it has taken of the memory for requests after its connection has ended. */
    long kept;

    /** Behind which of the service's commands each reply's own ones end. */
    private int[] ends = new int[FEW];

    // Written by whoever completes it; the event loop sees them, for it takes this from a queue then.
    private @Nullable Outcome outcome;
    private @Nullable Throwable failure;

    private long size;

    /** What the outcome has taken of the memory for requests; -1 if there was none, and it is lost. */
    private long held;

    WriteBatch(Connection connection, Writes writes) {
        super(connection);
        this.writes = writes;
    }

    /** Whether the next command belongs into another batch. */
    boolean isFull() {
        return rewrites() >= Rewrites.MOST;
    }

    /** How many values of the greatest length it may bring into memory. */
    int rewrites() {
        return (int) ((brought + Value.CHUNK_LENGTH - 1) / Value.CHUNK_LENGTH);
    }

    boolean onlyReads() {
        return commands.stream().allMatch(Command.Get.class::isInstance);
    }

    /** About how much memory it takes. */
    long bytes() {
        return replies.stream().mapToLong(reply -> reply.bytes).sum();
    }

    void add(Pending<Outcome> reply, Command command) {
        commands.add(command);
        count(command);
        end(reply);
    }

    void add(Pending<Outcome> reply, List<Command> more) {
        commands.addAll(more);
        for (int i = 0; i < more.size(); i++) {
            count(more.get(i));
        }
        end(reply);
    }

    private void count(Command command) {
        boolean isUpdate = command.isPartialUpdate() || command instanceof Command.SetExpiry;
        if (isUpdate && updated != null && updated.contains(command.key())) {
            return; // It shares the copy that the first update has made.
        }
        brought += Rewrites.bytes(command, writes.lengthRead());
        if (command.isPartialUpdate()) {
            updated = updated == null ? new HashSet<>() : updated;
            updated.add(command.key());
        }
    }

    private void end(Pending<Outcome> reply) {
        if (replies.size() == ends.length) {
            ends = Arrays.copyOf(ends, 2 * ends.length);
        }
        ends[replies.size()] = commands.size();
        replies.add(reply);
    }

    /** This, or where there are shards one batch for each, in the same order. */
    List<WriteBatch> parts(KeyValueService service) {
        if (!service.isDivided() || replies.size() == 1) {
            return List.of(this);
        }
        Map<Integer, WriteBatch> parts = new LinkedHashMap<>();
        int first = 0;
        for (int i = 0; i < replies.size(); i++) {
            // One without commands may go anywhere.
            int shard = first == ends[i] ? 0 : service.shard(commands.get(first).key());
            parts.computeIfAbsent(shard, unused -> new WriteBatch(connection, writes))
                    .add(replies.get(i), commands.subList(first, ends[i]));
            first = ends[i];
        }
        return List.copyOf(parts.values());
    }

    void start() {
        Transaction transaction = new Transaction(commands, List.of(), false, null);
        var unused = connection.executeTogether(transaction).whenComplete(this);
    }

    @Override
    public void accept(@Nullable Outcome result, @Nullable Throwable thrown) {
        size = Results.bytes(result);
        held = connection.share().take(size) ? size : -1;
        outcome = held < 0 ? null : result;
        failure = thrown;
        connection.arrived(this);
    }

    /** It is not carried out, for nobody wants to know what it reads. */
    void drop() {
        writes.dropped();
    }

    @Override
    void arrive() {
        connection.share().give(Math.max(0, held)); // each reply takes its part
        boolean again = failure != null && replies.size() > 1 && ErrorLines.isOfOne(failure);
        // Together their values may have been too long.
        writes.read(again ? Value.CHUNK_LENGTH : size / Math.max(1, commands.size()));
        int first = 0;
        for (int i = 0; i < replies.size(); i++) {
            Pending<Outcome> reply = replies.get(i);
            if (again) {
                WriteBatch alone = new WriteBatch(connection, writes);
                alone.add(reply, commands.subList(first, ends[i]));
                writes.sendAgain(alone);
            } else if (held < 0) {
                reply.complete(null, Results.noMemory(reply.verb));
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
