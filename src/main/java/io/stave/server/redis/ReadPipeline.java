package io.stave.server.redis;

import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Value;
import io.stave.server.util.MemoryBudget;
import java.util.ArrayDeque;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A connection's point reads that cannot reply at once, for example because they wait for the disk. They overlap, and
 * their lengths are unknown until they complete. A value that finds no memory is dropped, and read again when its reply
 * is due and the memory is there. The reads after it are then repeated too, so that all take effect in command order.
 * Confined to the event loop.
 */
final class ReadPipeline {

    private static final long WAIT_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final int RETRY_DELAY_MILLIS = 10;

    private final RedisConnection connection;
    private final PendingReplies pending;
    private final MemoryBudget memory;
    private final ScheduledExecutorService eventLoop;

    /** The reads that have not completed their replies, in command order. */
    private final ArrayDeque<Read> reads = new ArrayDeque<>(1);

    private long estimatedBytes;

    /** Whether the last attempt to reserve memory has failed, and when the first such attempt was. */
    private boolean waiting;

    private long waitingSince;

    /** Whether the next attempt is scheduled. */
    private boolean paused;

    ReadPipeline(
            RedisConnection connection,
            PendingReplies pending,
            MemoryBudget memory,
            ScheduledExecutorService eventLoop) {
        this.connection = connection;
        this.pending = pending;
        this.memory = memory;
        this.eventLoop = eventLoop;
    }

    /** Adds a read that has been started. Its reply's size includes an {@code estimate} for the value. */
    void add(
            PendingReply<@Nullable Value> reply,
            long estimate,
            NamespacedKey key,
            Consistency consistency,
            CompletableFuture<@Nullable Value> value) {
        Read read = new Read(reply, estimate, key, consistency);
        estimatedBytes += estimate;
        reads.add(read);
        var unused = value.whenComplete(read);
    }

    /**
     * Returns the sum of the estimates. They only limit the reads in flight. If they were charged, waiting reads could
     * occupy the memory that they wait for.
     */
    long estimatedBytes() {
        return estimatedBytes;
    }

    private Read remove() {
        Read first = reads.remove();
        estimatedBytes -= first.estimate;
        return first;
    }

    /** Returns whether the next reply waits for {@link #repeat}. */
    boolean mustRepeat() {
        Read first = reads.peek();
        return first != null && first.arrived && first.stale && !paused && pending.isNext(first.reply);
    }

    /** Reads the next reply's value again if there is memory for it, and otherwise tries later. */
    void repeat() {
        Read first = reads.element();
        if (first.length <= MemoryBudget.UNCOUNTED || connection.share().tryReserve(first.length)) {
            waiting = false;
            reads.addFirst(reads.remove().again());
            reads.element().start();
            return;
        }
        waitingSince = waiting ? waitingSince : System.nanoTime();
        waiting = true;
        if (System.nanoTime() - waitingSince > WAIT_TIMEOUT_NANOS) {
            remove().reply.complete(null, ResultSizes.noMemory(first.reply.definition));
            waiting = !reads.isEmpty();
        } else {
            paused = true;
            var unused = eventLoop.schedule(this::resume, RETRY_DELAY_MILLIS, TimeUnit.MILLISECONDS);
        }
    }

    private void resume() {
        paused = false;
        try {
            connection.run();
        } catch (RuntimeException | OutOfMemoryError e) {
            connection.fail(e);
        }
    }

    /** Called when the connection closes, which releases its memory. */
    void close() {
        reads.clear();
        estimatedBytes = 0;
    }

    private final class Read extends LoopCompletion implements BiConsumer<@Nullable Value, @Nullable Throwable> {
        private final PendingReply<@Nullable Value> reply;
        private final long estimate;
        private final NamespacedKey key;
        private final Consistency consistency;

        // Written by the completing thread, and safely published to the event loop through its queue.
        private @Nullable Value value;
        private @Nullable Throwable failure;
        private long length;
        private long reserved;
        private boolean dropped;

        private boolean arrived;

        /** Whether it has to be repeated. */
        private boolean stale;

        Read(PendingReply<@Nullable Value> reply, long estimate, NamespacedKey key, Consistency consistency) {
            super(ReadPipeline.this.connection);
            this.reply = reply;
            this.estimate = estimate;
            this.key = key;
            this.consistency = consistency;
        }

        @Override
        public void accept(@Nullable Value found, @Nullable Throwable thrown) {
            length = ResultSizes.bytes(found);
            dropped = length > reserved && !reserve(length - reserved);
            value = dropped ? null : found;
            failure = thrown;
            connection.enqueue(this);
        }

        private boolean reserve(long bytes) {
            if (length <= MemoryBudget.UNCOUNTED) {
                connection.share().add(bytes); // bounded by the estimates
            } else if (!memory.hasSpare(bytes) || !connection.share().tryReserve(bytes)) {
                return false;
            }
            reserved += bytes;
            return true;
        }

        @Override
        void deliver() {
            arrived = true;
            if (stale) {
                discard();
            } else if (dropped) {
                pending.setBarrier();
                boolean follows = false;
                for (Read read : reads) {
                    follows |= read == this;
                    if (follows) {
                        read.discard();
                    }
                }
            }
            for (Read first = reads.peek(); first != null && first.arrived && !first.stale; first = reads.peek()) {
                remove().reply.complete(first.value, first.failure, first.reserved);
            }
        }

        private void discard() {
            stale = true;
            if (arrived) {
                connection.share().release(reserved);
                reserved = 0;
                value = null;
            }
        }

        /** Returns a new attempt, since a completion can be queued only once. It owns the memory for this length. */
        Read again() {
            Read attempt = new Read(reply, estimate, key, consistency);
            attempt.reserved = length <= MemoryBudget.UNCOUNTED ? 0 : length;
            return attempt;
        }

        void start() {
            connection.addWork(reserved);
            CompletableFuture<@Nullable Value> found;
            try {
                found = connection.service().get(key, consistency);
            } catch (RuntimeException e) {
                found = CompletableFuture.failedFuture(e);
            }
            var unused = found.whenComplete(this);
        }
    }
}
