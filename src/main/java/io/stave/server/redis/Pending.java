package io.stave.server.redis;

import io.stave.server.redis.resp.ErrorLines;
import io.stave.server.redis.resp.Output;
import io.stave.server.redis.resp.Reply;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** A command whose reply cannot be written yet: it waits for its result, or for the replies before it. */
final class Pending<T extends @Nullable Object> extends Arrival
        implements BiConsumer<@Nullable T, @Nullable Throwable> {

    final Verb verb;
    final long began;

    /** Whether it may change something, so that later reads must not pass it. */
    final boolean isWrite;

    /** About how much memory its commands take. */
    final long bytes;

    /** Whether the client wants no reply. */
    final boolean silent;

    private final Reply<T> answer;

    // Written by whoever completes it; the event loop sees them, for it takes this from a queue then.
    private @Nullable T result;
    private @Nullable Throwable failure;

    /** What its result has taken of the memory for requests. */
    private long held;

    private boolean isLong;

    /** Whether the reply is written; for the event loop, as the next one is. */
    boolean ended;

    /** Whether the result is known. */
    boolean done;

    Pending(
            Connection connection,
            Verb verb,
            long began,
            boolean isWrite,
            long bytes,
            boolean silent,
            Reply<T> answer) {
        super(connection);
        this.verb = verb;
        this.began = began;
        this.isWrite = isWrite;
        this.bytes = bytes;
        this.silent = silent;
        this.answer = answer;
    }

    /** Takes the result, on any thread. */
    @Override
    public void accept(@Nullable T value, @Nullable Throwable thrown) {
        set(value, thrown);
        connection.arrived(this);
    }

    private void set(@Nullable T value, @Nullable Throwable thrown) {
        long size = Results.bytes(value);
        if (connection.share().take(size)) {
            held = size;
            isLong = Results.isLong(value, size);
            result = value;
            failure = thrown;
        } else {
            failure = Results.noMemory(verb);
        }
    }

    @Override
    void arrive() {
        connection.replies().pending().done(this);
    }

    /** Takes the result on the event loop. */
    void complete(@Nullable T value, @Nullable Throwable thrown) {
        set(value, thrown);
        arrive();
    }

    /** Whether it takes long to write the reply. */
    boolean isLong() {
        return isLong;
    }

    void write(Output out) {
        if (failure == null) {
            out.write(answer, result);
        } else {
            out.error(ErrorLines.line(failure));
        }
    }

    /** Called when the reply is written, or will never be. */
    void end() {
        ended = true;
        connection.share().give(held);
    }
}
