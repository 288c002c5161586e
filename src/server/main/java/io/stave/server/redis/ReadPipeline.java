package io.stave.server.redis;

import io.stave.server.admission.MemoryBudget;
import java.util.ArrayDeque;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A connection's reads that follow no pending write but cannot reply at once, for example because they wait for the
 * disk. They overlap, and their lengths are unknown until they complete. A result that finds no memory is dropped, and
 * read again when its reply is due and the memory is there. The reads after it are then repeated too, so that all take
 * effect in command order. Confined to the event loop.
 */
final class ReadPipeline {

    private final RedisConnection connection;
    private final PendingReplies pending;
    private final MemoryBudget memory;
    private final MemoryWait wait;

    /** The reads that have not completed their replies, in command order. */
    private final ArrayDeque<Read<?>> reads = new ArrayDeque<>(1);

    private long estimatedBytes;

    ReadPipeline(RedisConnection connection, PendingReplies pending, MemoryBudget memory, MemoryWait wait) {
        this.connection = connection;
        this.pending = pending;
        this.memory = memory;
        this.wait = wait;
    }

    /** Adds a read that has been started. Its reply's size includes an {@code estimate} for the result. */
    <T extends @Nullable Object> void add(
            PendingReply<T> reply, long estimate, CompletableFuture<T> result, Supplier<CompletableFuture<T>> repeat) {
        Read<T> read = new Read<>(reply, estimate, repeat);
        estimatedBytes += estimate;
        reads.add(read);
        var unused = result.whenComplete(read);
    }

    /** Returns whether no read is left that could observe a later write. */
    boolean isEmpty() {
        return reads.isEmpty();
    }

    /**
     * Returns the sum of the estimates. They only limit the reads in flight. If they were charged, waiting reads could
     * occupy the memory that they wait for.
     */
    long estimatedBytes() {
        return estimatedBytes;
    }

    private Read<?> remove() {
        Read<?> first = reads.remove();
        estimatedBytes -= first.estimate;
        return first;
    }

    /** Returns whether the next reply waits for {@link #repeat}. */
    boolean mustRepeat() {
        Read<?> first = reads.peek();
        return first != null && first.arrived && first.stale && !wait.isPaused() && pending.isNext(first.reply);
    }

    /** Reads the next reply's result again if there is memory for it, and otherwise tries later. */
    void repeat() {
        MemoryWait.Status status = wait.reserve(reads.element().length);
        if (status == MemoryWait.Status.RESERVED) {
            reads.addFirst(reads.remove().again());
            reads.element().start();
        } else if (status == MemoryWait.Status.TIMED_OUT) {
            remove().reply.complete(null, ResultSizes.noMemory(true));
            if (reads.isEmpty()) {
                wait.reset();
            }
        }
    }

    /** Called when the connection closes, which releases its memory. */
    void close() {
        reads.clear();
        estimatedBytes = 0;
    }

    private final class Read<T extends @Nullable Object> extends LoopCompletion
            implements BiConsumer<@Nullable T, @Nullable Throwable> {
        private final PendingReply<T> reply;
        private final long estimate;
        private final Supplier<CompletableFuture<T>> repeat;

        // Written by the completing thread, and safely published to the event loop through its queue.
        private @Nullable T value;
        private @Nullable Throwable failure;
        private long length;
        private long reserved;
        private boolean dropped;

        private boolean arrived;

        /** Whether it has to be repeated. */
        private boolean stale;

        Read(PendingReply<T> reply, long estimate, Supplier<CompletableFuture<T>> repeat) {
            super(ReadPipeline.this.connection);
            this.reply = reply;
            this.estimate = estimate;
            this.repeat = repeat;
        }

        @Override
        public void accept(@Nullable T found, @Nullable Throwable thrown) {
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
                for (Read<?> read : reads) {
                    follows |= read == this;
                    if (follows) {
                        read.discard();
                    }
                }
            }
            for (Read<?> first = reads.peek(); first != null && first.arrived && !first.stale; first = reads.peek()) {
                remove().complete();
            }
        }

        private void complete() {
            reply.complete(value, failure, reserved);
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
        Read<T> again() {
            Read<T> attempt = new Read<>(reply, estimate, repeat);
            attempt.reserved = length;
            return attempt;
        }

        void start() {
            connection.addWork(reserved);
            CompletableFuture<T> found;
            try {
                found = repeat.get();
            } catch (RuntimeException e) {
                found = CompletableFuture.failedFuture(e);
            }
            var unused = found.whenComplete(this);
        }
    }
}
