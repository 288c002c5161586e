package io.stave.server.redis;

import io.stave.server.redis.RedisCommand.Group;
import java.util.ArrayDeque;
import java.util.Iterator;
import org.jspecify.annotations.Nullable;

/** The queue of a connection's unanswered commands, in command order. Confined to the event loop. */
final class PendingReplies {

    /** Reading pauses once this many commands, or bytes, are in flight. */
    private static final int MAX_PENDING = 1_000;

    private static final long MAX_PENDING_BYTES = 256 << 10;

    private final ArrayDeque<PendingReply<?>> replies = new ArrayDeque<>();
    private long bytes;

    /** The current byte limit. */
    private long byteLimit = MAX_PENDING_BYTES;

    private int writes;
    private int scripts;

    /** If set, no further command executes until this one has replied. */
    private @Nullable PendingReply<?> barrier;

    /** Adjusts the byte limit to the memory currently available. */
    void limit(long available) {
        byteLimit = Math.min(MAX_PENDING_BYTES, available);
    }

    /** Returns the approximate size of the pending commands. */
    long bytes() {
        return bytes;
    }

    void add(PendingReply<?> reply) {
        replies.add(reply);
        bytes += reply.bytes;
        writes += reply.isWrite ? 1 : 0;
        scripts += reply.definition.isScript() ? 1 : 0;
    }

    boolean isEmpty() {
        return replies.isEmpty();
    }

    /** Returns whether any pending command may write, so that a read must not overtake it. */
    boolean hasWrites() {
        return writes > 0;
    }

    /** Returns whether a command must wait: scripts and other commands are never in flight together. */
    boolean blocks(RedisCommand definition) {
        return definition.isScript() ? scripts < replies.size() : scripts > 0;
    }

    /** Returns the last pending command that may publish messages when it commits, or null. */
    @Nullable
    PendingReply<?> publisher() {
        for (Iterator<PendingReply<?>> latest = replies.descendingIterator(); latest.hasNext(); ) {
            PendingReply<?> reply = latest.next();
            if (reply.definition.isScript() || reply.definition.group == Group.TRANSACTION) {
                return reply;
            }
        }
        return null;
    }

    /** Returns whether the next command must wait. */
    boolean isFull() {
        return barrier != null || replies.size() >= MAX_PENDING || bytes >= byteLimit;
    }

    /** Holds back further commands until the last one added has replied. */
    void setBarrier() {
        barrier = replies.peekLast();
    }

    /** Marks a command's result as available. */
    void done(PendingReply<?> reply) {
        reply.done = true;
    }

    /** Returns whether the next reply can be written. */
    boolean isReady() {
        PendingReply<?> first = replies.peek();
        return first != null && first.done;
    }

    /** Returns whether all replies before this one have been written. */
    boolean isNext(PendingReply<?> reply) {
        return replies.peek() == reply;
    }

    /** Removes the oldest command. */
    PendingReply<?> remove() {
        PendingReply<?> first = replies.remove();
        bytes -= first.bytes;
        writes -= first.isWrite ? 1 : 0;
        scripts -= first.definition.isScript() ? 1 : 0;
        if (barrier == first) {
            barrier = null;
        }
        return first;
    }

    /** Discards all pending replies. */
    void close() {
        replies.clear();
    }
}
