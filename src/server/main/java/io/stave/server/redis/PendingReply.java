package io.stave.server.redis;

import io.stave.server.redis.RedisCommand.Group;
import io.stave.server.redis.resp.RedisErrors;
import io.stave.server.redis.resp.Reply;
import io.stave.server.redis.resp.RespOutput;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** A command whose reply cannot be written yet, because it is waiting for its result or for earlier replies. */
final class PendingReply<T extends @Nullable Object> extends LoopCompletion
        implements BiConsumer<@Nullable T, @Nullable Throwable> {

    final RedisCommand definition;
    final long began;

    /** Whether it may write, in which case later reads must not overtake it. */
    final boolean isWrite;

    /** The approximate memory used by its commands. */
    final long bytes;

    /** Whether the reply is suppressed. */
    final boolean silent;

    /** See {@link RedisConnection#beginsPipeline}. */
    final boolean beginsPipeline;

    private final Reply<T> reply;

    // Written by the completing thread, and safely published to the event loop through its queue.
    private @Nullable T result;
    private @Nullable Throwable failure;

    /** Request memory reserved for the result. */
    private long reservedBytes;

    private boolean isLarge;

    /** Whether the reply has been written. Like {@code done}, confined to the event loop. */
    boolean ended;

    /** Whether the result is available. */
    boolean done;

    PendingReply(
            RedisConnection connection,
            RedisCommand definition,
            long began,
            boolean isWrite,
            long bytes,
            boolean silent,
            Reply<T> reply) {
        super(connection);
        this.definition = definition;
        this.began = began;
        this.isWrite = isWrite;
        this.bytes = bytes;
        this.silent = silent;
        this.beginsPipeline = connection.beginsPipeline();
        this.reply = reply;
    }

    /** Accepts the result on any thread. */
    @Override
    public void accept(@Nullable T value, @Nullable Throwable thrown) {
        set(value, thrown);
        connection.enqueue(this);
    }

    private void set(@Nullable T value, @Nullable Throwable thrown) {
        long size = ResultSizes.bytes(value);
        if (connection.share().tryReserveResult(size)) {
            reservedBytes = size;
            isLarge = ResultSizes.isLarge(value, size);
            result = value;
            failure = thrown;
        } else {
            failure = ResultSizes.noMemory(definition.group == Group.READ || definition.group == Group.READ_ALL);
        }
    }

    @Override
    void deliver() {
        connection.replies().pending().done(this);
        if (beginsPipeline && failure != null) {
            connection.firstCommandFailed(failure);
        }
    }

    /** Accepts the result on the event loop. */
    void complete(@Nullable T value, @Nullable Throwable thrown) {
        set(value, thrown);
        deliver();
    }

    /** Accepts the result on the event loop, and takes over the memory reserved for it. */
    void complete(@Nullable T value, @Nullable Throwable thrown, long reserved) {
        reservedBytes = reserved;
        isLarge = ResultSizes.isLarge(value, reserved);
        result = value;
        failure = thrown;
        deliver();
    }

    /** Returns whether the reply is too large to encode on the event loop. */
    boolean isLarge() {
        return isLarge;
    }

    void write(RespOutput out) {
        if (failure == null) {
            out.write(reply, result, reservedBytes);
        } else {
            out.error(RedisErrors.line(failure));
        }
    }

    /** Releases the result's memory once the reply has been written or abandoned. */
    void end() {
        ended = true;
        connection.share().release(reservedBytes);
    }
}
