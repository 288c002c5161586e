package io.stave.server.redis;

import io.stave.server.redis.Verb.Group;
import java.util.ArrayDeque;
import java.util.Iterator;
import org.jspecify.annotations.Nullable;

/** The commands of a connection that have no reply yet, in their order. For its event loop. */
final class PendingReplies {

    /** So many may be under way, and have so many bytes, before no more are read. */
    private static final int MOST = 1_000;

    private static final long MOST_BYTES = 256 << 10;

    private final ArrayDeque<Pending<?>> replies = new ArrayDeque<>();
    private long bytes;

    /** How many they may have now. */
    private long most = MOST_BYTES;

    private int writes;
    private int scripts;

    /** The command whose reply the next command has to wait for. */
    private @Nullable Pending<?> barrier;

    /** Says how much memory there is for them, about. */
    void limit(long available) {
        most = Math.min(MOST_BYTES, available);
    }

    /** How many bytes they have, about. */
    long bytes() {
        return bytes;
    }

    void add(Pending<?> reply) {
        replies.add(reply);
        bytes += reply.bytes;
        writes += reply.isWrite ? 1 : 0;
        scripts += reply.verb.isScript() ? 1 : 0;
    }

    boolean isEmpty() {
        return replies.isEmpty();
    }

    /** Whether something may be changed by them, so that a read must not pass. */
    boolean hasWrites() {
        return writes > 0;
    }

    /** Whether another command than those has to wait: for scripts, or for anything else. */
    boolean holdsUp(Verb verb) {
        return verb.isScript() ? scripts < replies.size() : scripts > 0;
    }

    /** Whether a read is under way, which must not see what is written after it. */
    boolean hasReads() {
        for (Pending<?> reply : replies) {
            if (reply.isWrite) {
                return false; // behind it reads go the same way as writes
            }
            if (!reply.done) {
                return true;
            }
        }
        return false;
    }

    /** The last one that may send messages when it takes effect; null if there is none. */
    @Nullable
    Pending<?> publisher() {
        for (Iterator<Pending<?>> latest = replies.descendingIterator(); latest.hasNext(); ) {
            Pending<?> reply = latest.next();
            if (reply.verb.isScript() || reply.verb.group == Group.TRANSACTION) {
                return reply;
            }
        }
        return null;
    }

    /** Whether the next command has to wait. */
    boolean isFull() {
        return barrier != null || replies.size() >= MOST || bytes >= most;
    }

    /** Has the next command wait for the reply to the last one. */
    void bar() {
        barrier = replies.peekLast();
    }

    /** Takes note that the result for one is known. */
    void done(Pending<?> reply) {
        reply.done = true;
    }

    /** Whether the next reply can be written. */
    boolean isReady() {
        Pending<?> first = replies.peek();
        return first != null && first.done;
    }

    /** Takes out the next one. */
    Pending<?> remove() {
        Pending<?> first = replies.remove();
        bytes -= first.bytes;
        writes -= first.isWrite ? 1 : 0;
        scripts -= first.verb.isScript() ? 1 : 0;
        if (barrier == first) {
            barrier = null;
        }
        return first;
    }

    /** Gives them all up. */
    void close() {
        replies.clear();
    }
}
